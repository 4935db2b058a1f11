package drills_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func TestTwinsBootFromTheirCopiesAndAreTimed(t *testing.T) {
	t.Parallel()
	for _, expect := range []string{"", "log.n:"} {
		inWorld(t, 9, func(w *world) {
			w.withNova()
			r := w.boot(expect)
			if !r.Passed() || !slices.Equal(w.asked, []string{"v0", "v1", "v2"}) {
				w.Errorf("got %s with %v, after copies of %v", r.State, r.Error, w.asked)
			}
			for _, twin := range r.Drill.Twins() {
				if twin.Host != "b" || twin.StartedAt.Sub(twin.ReservedAt) != startsAfter || (twin.ReadyAt.Sub(twin.ReservedAt) == promptsAfter) != (expect != "") {
					w.Errorf("with %q: got %+v", expect, twin)
				}
			}
		})
	}
}

func TestTwinsStartAtTheTarget(t *testing.T) {
	t.Parallel()
	for want, tt := range map[string]struct {
		able   fsm.Abilities
		places int64
	}{
		"done : :":         {fsm.Abilities{}, 2},
		"done az2: az2:":   {fsm.Abilities{Zones: perSite("az1", "az2")}, 2},
		"done az2:b az2:b": {fsm.Abilities{ComputeHosts: perSite("east", "west")}, 2},
		"failed":           {fsm.Abilities{ComputeHosts: perSite("east", "west")}, 1},
	} {
		inWorld(t, 3, func(w *world) {
			n := w.withNova()
			w.withSites(tt.able, tt.places)
			got := []string{string(w.boot("").State)}
			for _, g := range n.guests {
				got = append(got, g.Zone+":"+g.Host)
			}
			if strings.Join(got, " ") != want {
				w.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func failing(call string, err error) func(*nova) {
	return func(n *nova) { n.hook = func(name string) error { return map[string]error{call: err}[name] } }
}

func TestATwinThatDoesNotComeUpFailsItsDrill(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[string]func(*nova){
		"13 bytes on its console do not match": func(*nova) {},
		"could not start it: No valid host":    func(n *nova) { n.fault = "No valid host" },
		"db: refused: quota":                   failing("boot", fmt.Errorf("%w: quota", instances.ErrRefused)),
		"no route":                             failing("boot", errors.New("no route")),
		"cannot be read: 501":                  failing("console", errors.New("501")),
	} {
		inWorld(t, 3, func(w *world) {
			n := w.withNova()
			spoil(n)
			r := w.boot("never")
			if said := explain.Refusal(r.Error); r.State != fsm.RunFailed || !strings.Contains(said, want) || strings.Contains(said, "secret") || n.left() != nil {
				w.Errorf("want %q: got %s with %q, and %v are left", want, r.State, said, n.left())
			}
		})
	}
}

func TestG19_NoTwinIsLeftOrDoubledWheneverADrillIsDisturbed(t *testing.T) {
	t.Parallel()
	for name, disturb := range map[string]func(*world){
		"lost request": func(*world) {},
		"crash":        func(w *world) { w.interrupt() },
		"cancel":       func(w *world) { w.do(fsm.CancelRun{ID: "d"}); w.interrupt() },
	} {
		for moment, reached := 1, true; reached; moment++ {
			inWorld(t, 3, func(w *world) {
				n := w.withNova()
				reached = false
				n.hook = atCall(moment, func() { reached = true; disturb(w) })
				r := w.boot("login:")
				if !r.State.Terminal() || !r.Passed() && name != "cancel" || len(n.guests) > 2 || n.left() != nil || w.copies != nil {
					w.Errorf("%s at call %d: %s with %v and %d twins; %v and %v are left", name, moment, r.State, r.Error, len(n.guests), n.left(), w.copies)
				}
			})
		}
	}
}

// atCall returns a hook that fails one call.
func atCall(n int, do func()) func(string) error {
	return func(string) error {
		if n--; n != 0 {
			return nil
		}
		do()
		return errors.New("no answer")
	}
}

func TestG19_TheCleanUpDeletesForgottenTwinsAndNoOtherServer(t *testing.T) {
	t.Parallel()
	inWorld(t, 1, func(w *world) {
		n, mark := w.withNova(), map[string]string{"lockstep:twin_cluster": cluster}
		n.guests = []*guest{
			{id: "unmarked"},
			{id: "real", Metadata: mark, Disks: []string{"v0"}},
			{id: "forgotten", Metadata: mark, Disks: []string{"c0"}},
		}
		r := w.drill(fsm.DrillOptions{})
		for _, g := range n.guests {
			if g.deleted.IsZero() == (g.id == "forgotten") {
				w.Errorf("%s is deleted at %v", g.id, g.deleted)
			}
		}
		if said := r.Steps[len(r.Steps)-1].Message; r.State != fsm.RunDone || !strings.Contains(said, "server real") {
			w.Errorf("got %s with %q", r.State, said)
		}
	})
}
