package preflight_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestPlanAndRequestAgree(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		spoil           func(*scene)
		planned, forced string // the beginning of a line of the plan
	}{
		"a failover is under way": {
			func(s *scene) { s.do(fsm.RequestFailover{ID: "f", Cluster: cluster, Mode: fsm.Forced}) },
			"request failed", "request failed",
		},
		"a voter has lost its data": {
			func(s *scene) { s.Nodes[2].LastIndex = 0 },
			"quorum ok: 2 of 3", "quorum warning: if the nodes at site default are lost, too, 1 of 3",
		},
		"the target is out of reach": {
			func(s *scene) { s.Unreached = errors.New("no route") },
			"reach failed: no route", "reach warning: no route",
		},
		"the site in use was lost a minute ago": {
			(*scene).lose,
			"members ok", "replication warning: the target was 1s behind when the active site last worked",
		},
		"only the member that measures misses the site in use": {
			func(s *scene) { s.loseUnreported(); s.report(hosts[0], "no route") },
			"members ok", "replication warning: the target is not replicating, and is 1m1s behind",
		},
		"a member is down": {
			func(s *scene) { s.Live[hosts[1]] = false },
			"members warning", "members warning: 1 of 2 switches, without n2@files (down)",
		},
		"a volume is newer than the last sync": {
			func(s *scene) { s.create(fsm.Volume{ID: "v", Replicated: true}) },
			"volumes ok: 1 fails over\n", "volumes ok: 0 fail over, 1 created since the last sync may have no replica",
		},
		"the site was lost before a volume was copied": {
			func(s *scene) { s.create(fsm.Volume{ID: "v", Replicated: true}); s.lose() },
			"volumes ok", "volumes warning: 0 fail over, 1 created since",
		},
		"the site was lost after a volume was copied": {
			func(s *scene) { s.create(fsm.Volume{ID: "v", Replicated: true}); s.aMinuteLater(); s.lose() },
			"volumes ok", "volumes ok: 1 fails over\n",
		},
	} {
		s := newScene(t)
		tc.spoil(s)
		for mode, want := range map[fsm.Mode]string{fsm.Planned: tc.planned, fsm.Forced: tc.forced} {
			p := s.plan(mode)
			if got := linesOf(t, p); !strings.Contains(got, want) {
				t.Errorf("%s, %s: got\n%swant %q", name, mode, got, want)
			}
			var gathered preflight.Evidence
			if p.NeedsAnswers() {
				gathered.Unreached = s.Unreached
			}
			if vetoes := preflight.Vetoes(s.state, s.try(mode), gathered); p.Possible != (vetoes == nil) {
				t.Errorf("%s, %s: the plan is possible: %v, but the request meets %v", name, mode, p.Possible, vetoes)
			}
		}
	}
}

func linesOf(t *testing.T, p preflight.Plan) string {
	t.Helper()
	var lines strings.Builder
	for _, c := range p.Checks {
		w := explain.Finding(c.Finding, p.Mode, explain.IDs{})
		if w.Value == "" || w.Threshold == "" || w.Message == "" {
			t.Errorf("package explain lacks words for the check %s: %+v", c.Name, w)
		}
		fmt.Fprintf(&lines, "%s %s: %s\n", c.Name, c.Result, w.Message)
	}
	return lines.String()
}

// An operator could otherwise never confirm a plan for a busy cluster.
func TestNewVolumeKeepsThePlanValid(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	seen := s.plan(fsm.Forced).Version
	s.create(fsm.Volume{ID: "v", Replicated: true})
	if got := s.plan(fsm.Forced).Version; got != seen {
		t.Errorf("the version changed from %s to %s", seen, got)
	}
}
