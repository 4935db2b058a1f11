package keep_test

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// scribble is what a tester writes to the copies of a drill. No volume ever has that number.
const scribble = 99999999

// drill ends the open drill, or begins one and writes to its copies. They stay for the next steps.
func (h *history) drill() {
	s := h.state()
	if open, ok := s.OpenDrill(cluster); ok {
		_, err := h.do(fsm.CancelRun{ID: open.ID})
		h.tell("cancel the drill: %v", err)
		return
	}
	cl, _ := s.Cluster(cluster)
	if h.serves(s) {
		h.drillAt(s.Standbys(&cl)[h.drills.IntN(2)])
	}
}

func (h *history) drillAt(target string) {
	s := h.state()
	if len(h.lost) > 0 || h.blind {
		return
	}
	id, err := h.do(fsm.RequestDrill{ID: fmt.Sprint("drill", s.Index()), Cluster: cluster, Target: target, Options: fsm.DrillOptions{Keep: fsm.MaxKeep}})
	var r fsm.Run
	rests := func(s *fsm.State) bool {
		r, _ = s.Run(id)
		_, open := s.OpenDrill(cluster)
		return r.KeptUntil() != 0 || !open
	}
	if err == nil && h.await(rests) && r.KeptUntil() != 0 {
		for _, v := range r.Drill.Volumes {
			if v.Copied {
				h.must(writeNumber(v.Location, scribble))
			}
		}
	}
	h.tell("drill at %s: %v %+v", target, err, r.Error)
}

// checkScribbles checks that nothing written to a copy has reached a volume or a replica.
func (h *history) checkScribbles() {
	if i := slices.IndexFunc(h.seen, func(c copyOf) bool { return c.number == scribble }); i >= 0 {
		h.fail("scribbled: a drill has changed %+v", h.seen[i])
	}
}

// endDrills checks that no copy is left, unless a backup has replaced the log that knew of it.
func (h *history) endDrills() {
	if _, open := h.state().OpenDrill(cluster); open && h.serves(h.state()) {
		h.drill()
		closed := func(s *fsm.State) bool { _, open = s.OpenDrill(cluster); return !open }
		if h.await(closed); !h.await(closed) { // a clean-up that has failed pauses for as long as one wait
			r, _ := h.state().OpenDrill(cluster)
			h.fail("stuck: the drill does not end: %v", r.CleanUpError())
		}
	}
	if _, open := h.state().OpenDrill(cluster); !open && !h.refounded {
		if left, _ := filepath.Glob(filepath.Join(h.path("*"), "drills", "*")); len(left) > 0 {
			h.fail("leaked: %q", left)
		}
	}
}
