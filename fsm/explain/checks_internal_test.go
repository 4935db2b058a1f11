package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestNoMessageRoundsALagToNothing(t *testing.T) {
	t.Parallel()
	var replicating, unmeasured preflight.Replication
	replicating.Health = preflight.Follows
	replicating.Lag = 20 * time.Millisecond
	unmeasured.Health = preflight.Unmeasured
	unmeasured.Contact.LagKnown = true
	unmeasured.Contact.LagMS = 20
	broken := replicating
	broken.Health = preflight.Broken

	for _, message := range []string{
		replicationWords(replicating, fsm.Forced).Message,
		replicationWords(replicating, fsm.Planned).Message,
		replicationWords(unmeasured, fsm.Forced).Message,
		replicationWords(broken, fsm.Forced).Message,
		Loss(preflight.Loss{Writes: replicating.Lag}, IDs{}),
		LagBound(0),
	} {
		if !strings.Contains(message, "100ms") {
			t.Errorf("got %q, want a lag of 100ms", message)
		}
	}
}
