package preflight_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestPlanAndRequestAgree(t *testing.T) {
	t.Parallel()
	noRoute := errors.New("no route")
	unreached := func(r preflight.Reach) bool { return r.NoExecutor == nil && errors.Is(r.Unreached, noRoute) }
	quorum := func(result preflight.Result, able int, fragile string) expectation {
		return checkWith("quorum", result, func(q preflight.Quorum) bool {
			return q.Votes.Able() == able && len(q.Votes) == 3 && q.Fragile == fragile
		})
	}
	for name, tc := range map[string]struct {
		spoil           func(*scene)
		planned, forced expectation
	}{
		"a failover is under way": {
			func(s *scene) { s.do(fsm.RequestFailover{ID: "f", Cluster: cluster, Mode: fsm.Forced}) },
			check("request", preflight.Failed), check("request", preflight.Failed),
		},
		"a voter has lost its data": {
			func(s *scene) { s.Nodes[2].LastIndex = 0 },
			quorum(preflight.Passed, 2, ""), quorum(preflight.Warning, 1, "default"),
		},
		"the target is out of reach": {
			func(s *scene) { s.Unreached = noRoute },
			checkWith("reach", preflight.Failed, unreached), checkWith("reach", preflight.Warning, unreached),
		},
		"the site in use was lost a minute ago": {
			(*scene).lose,
			check("members", preflight.Passed),
			checkWith("replication", preflight.Warning, func(r preflight.Replication) bool {
				lacks, _ := r.Lacks()
				return r.Health == preflight.Broken && r.SourceLost && r.Reachable && r.Contact.LagKnown && lacks == time.Second
			}),
		},
		"only the member that measures misses the site in use": {
			func(s *scene) { s.loseUnreported(); s.report(hosts[0], "no route") },
			check("members", preflight.Passed),
			checkWith("replication", preflight.Warning, func(r preflight.Replication) bool {
				return r.Health == preflight.Broken && !r.SourceLost && r.Lag == 61*time.Second
			}),
		},
		"a member is down": {
			func(s *scene) { s.Live[hosts[1]] = false },
			check("members", preflight.Warning),
			checkWith("members", preflight.Warning, func(m preflight.Members) bool {
				return m.All == 2 && slices.Equal(m.Absent, preflight.Absentees{{Host: hosts[1], MemberStatus: preflight.Down}})
			}),
		},
		"a volume is newer than the last sync": {
			func(s *scene) { s.create(fsm.Volume{ID: "v", Replicated: true}) },
			volumes(preflight.Passed, 1, 0, 0), volumes(preflight.Passed, 0, 0, 1),
		},
		"the site was lost before a volume was copied": {
			func(s *scene) { s.create(fsm.Volume{ID: "v", Replicated: true}); s.lose() },
			check("volumes", preflight.Passed), volumes(preflight.Warning, 0, 0, 1),
		},
		"the site was lost after a volume was copied": {
			func(s *scene) { s.create(fsm.Volume{ID: "v", Replicated: true}); s.aMinuteLater(); s.lose() },
			check("volumes", preflight.Passed), volumes(preflight.Passed, 1, 0, 0),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newScene(t)
			tc.spoil(s)
			for mode, want := range map[fsm.Mode]expectation{fsm.Planned: tc.planned, fsm.Forced: tc.forced} {
				p := s.plan(mode)
				wantIn(t, p, want)
				var gathered preflight.Evidence
				if p.NeedsAnswers() {
					gathered.Unreached = s.Unreached
				}
				if vetoes := preflight.Vetoes(s.state, s.try(mode), gathered); p.Possible != (vetoes == nil) {
					t.Errorf("%s: the plan is possible: %v, but the request meets %v", mode, p.Possible, vetoes)
				}
			}
		})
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
