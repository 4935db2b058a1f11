package explain

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// ReturnCapacity returns the words for the capacity that the returns to recovery points need.
func ReturnCapacity(c preflight.ReturnCapacity, scope preflight.ReturnScope, n Naming) Words {
	const blocked = "an instance whose return does not fit stays blocked until there is capacity"
	w := Words{Value: "unknown", Threshold: "the returns to recovery points fit"}
	site := n.SiteName(scope.Target)
	if c.Measured == 0 {
		w.Message = fmt.Sprintf("it is unknown whether the returns to recovery points fit at %s: %s; %s", site, c.Problem, blocked)
		return w
	}

	limit, needsAny := c.Tightest()
	amount := ByteSize
	if limit.Objects {
		amount = func(objects uint64) string { return fmt.Sprint(objects, " objects") }
	}
	w.Value = amount(limit.Needed)
	w.Message = "the returns to recovery points need no capacity at " + site
	if needsAny {
		w.Message = fmt.Sprintf("the returns to recovery points need up to %s at %s, and %s has %s free", w.Value, site, limit.Name, amount(limit.Free))
	}
	if c.Measured < c.Returns {
		w.Message += fmt.Sprintf(" (estimated from %d of %d instances)", c.Measured, c.Returns)
	}
	if limit.Fits() {
		return w
	}

	alternative := "use --recovery newest"
	if scope.Moment.Before != 0 {
		alternative = "choose a later --point"
	}
	w.Message += fmt.Sprintf(", of which %s must stay free; %s: add %s, or %s",
		amount(limit.Spared), blocked, amount(limit.Needed+limit.Spared-limit.Free), alternative)
	return w
}
