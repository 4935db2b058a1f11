package instances_test

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// currentNova has quotas, and metadata that Lockstep can remove.
type currentNova struct {
	*twoSites

	own       instances.Quota
	quotaErr  error
	removeErr error
}

func (s *twoSites) withCurrentNova() *currentNova {
	n := &currentNova{twoSites: s, own: instances.Quota{MemoryMB: instances.Allowance{Limit: -1}}}
	s.compute = n
	return n
}

func (n *currentNova) Quota(_ context.Context, project string) (instances.Quota, error) {
	if project == "" {
		return n.own, n.quotaErr
	}
	return instances.Quota{MemoryMB: instances.Allowance{Limit: 20}}, n.quotaErr
}

func (n *currentNova) RemoveProperty(_ context.Context, server, key string) error {
	if n.removeErr != nil {
		return n.removeErr
	}
	n.Edit(server, func(g *novatest.Guest) {
		g.Metadata = maps.Clone(g.Metadata)
		delete(g.Metadata, key)
	})
	return nil
}

func TestAServerIsShelvedOnlyIfItsQuotaIsKnownToAllowTheUnshelve(t *testing.T) {
	for name, tc := range map[string]struct {
		used int64
		err  error
		want string
	}{
		"it fits":          {19, nil, "[os-stop shelve unshelve]"},
		"it exceeds":       {20, nil, "[os-stop migrate confirmResize os-start]"},
		"it is unknown":    {0, errors.New("no answer"), "[os-stop migrate confirmResize os-start]"},
		"Nova checks none": {20, errors.ErrUnsupported, "[os-stop shelve unshelve]"},
	} {
		t.Run(name, func(t *testing.T) {
			atTwoSites(t, func(_ *testing.T, s *twoSites) {
				nova := s.withCurrentNova()
				nova.own.MemoryMB.Used = tc.used
				nova.quotaErr = tc.err
				s.add("plain")
				s.failOver("site-b", fsm.Planned)
				s.want("plain", "followed active az2/ "+tc.want)
			})
		})
	}
}

func TestAServerThatMustBeShelvedOverItsQuotaKeepsRunning(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.withCurrentNova().own.MemoryMB.Used = 20
		s.Disks = instances.DisksInSitePool
		s.add("swap")
		s.wantForecast(instances.Question{}, map[string]string{"swap": "blocked quota"})
		s.failOver("site-b", fsm.Planned)
		s.want("swap", "waiting active az1/ []")
	})
}

func TestALimitOfLockstepsOwnProjectHasItsOwnRemedy(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.withCurrentNova().own.MemoryMB.Limit = 2
		s.Disks = instances.DisksInSitePool
		s.add("swap-large")
		blockers := s.look(instances.Question{}).Servers[0].Obstacles
		if len(blockers) != 1 || !strings.HasSuffix(blockers[0].Message, ": raise the quota of the project in auth.keystone") {
			t.Errorf("got %+v", blockers)
		}
	})
}

func TestASoftDeletedServerNeitherMovesNorBlocks(t *testing.T) {
	for _, mode := range []fsm.Mode{fsm.Planned, fsm.Forced} {
		atTwoSites(t, func(_ *testing.T, s *twoSites) {
			s.add("plain", "gone")
			s.Edit("gone", func(g *novatest.Guest) {
				g.State = instances.SoftDeleted
				g.PoweredOn = false
			})
			if mode == fsm.Forced {
				s.lose()
			}
			s.failOver("site-b", mode)
			s.begins("plain", "followed active az2/")
			s.want("gone", "current soft-delete az1/ []")
		})
	}
}

func (s *twoSites) acceptBlankDisks() {
	s.Edit("local", func(g *novatest.Guest) { g.Metadata = map[string]string{"lockstep:local_disk": "accept-blank"} })
}

func TestG25_AConsentToBlankDisksAppliesToOneRun(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.withCurrentNova()
		s.add("local", "local-disposable")
		s.acceptBlankDisks()
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.want("local", "followed active az2/ [evacuate]")
		s.Revive("a1")
		s.failOver("default", fsm.Planned)
		s.wantForecast(instances.Question{Forced: true}, map[string]string{"local": "blocked local_disk", "local-disposable": "follows"})
	})
}

func TestG25_AConsentIsSpentAlthoughTheServerIsUnreachable(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("local")
		s.acceptBlankDisks()
		nova := s.withCurrentNova()
		neutron := s.addNeutron()
		neutron.inactive = []string{"local"}
		s.compute = struct {
			*withNeutron
			instances.PropertyRemover
		}{neutron, nova}

		s.loseSiteAndRecover()
		s.wantUnreachable("local", "has not activated its port")
		if got, _ := s.Server(t.Context(), "local"); len(got.Metadata) > 0 {
			t.Errorf("the server still has %v", got.Metadata)
		}
	})
}

func TestAConsentThatNovaKeepsIsNamed(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.withCurrentNova().removeErr = instances.ErrUnavailable
		s.add("local")
		s.acceptBlankDisks()
		s.lose()
		s.failOver("site-b", fsm.Forced)
		if got := s.log.record("local"); got.State != fsm.ServerFollowed || !strings.Contains(got.Problem, "openstack server unset") {
			t.Errorf("got %+v", got)
		}
	})
}

// fenceByGuard begins a forced failover whose built-in fence has stopped the guests of a1.
func (s *twoSites) fenceByGuard() {
	l := s.log
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "n1", Site: "site-b"}}, fsm.RegisterNode{Node: fsm.Node{ID: "n2", Site: "default"}},
		fsm.AddGuard{Host: "a1", Site: "default"}, fsm.SetGuardMode{Host: "a1", Enforce: true})
	guard, _ := l.Applied().Guard("a1")
	l.do(fsm.ReportGuard{Host: "a1", Version: guard.Version, Enforcing: true}, losing())
	for range 5 { // the leader decides one thing at a time
		s.lead()
	}
	for _, owed := range l.Applied().StepsOf(member) {
		if task := owed.Task; task.Name == fsm.GuardFence {
			l.do(fsm.ClaimStep{Task: task}, fsm.RevokeGuards{Task: task}, fsm.EndStep{Task: task, Fenced: []string{"a1"}})
			return
		}
	}
	l.t.Fatalf("the run has no built-in fence: %+v", l.last().Steps)
}

func TestAFencedHostIsEvacuatedOnceItsComputeServiceHasEnded(t *testing.T) {
	const lingers = 160 * time.Second
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		s.fenceByGuard()
		var ended time.Duration
		s.play(func(passed time.Duration) {
			ended = passed
			if passed == lingers {
				s.log.want("plain", "waiting active []", "still sends heartbeats")
				s.Kill("a1")
			}
		})
		s.want("plain", "followed active az2/ [evacuate]")
		if ended > lingers+time.Minute {
			t.Errorf("the run has taken %v", ended)
		}
	})
}

func TestAHostThatItsGuardHasFencedStaysLostForLaterRuns(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("local")
		s.Kill("a1")
		s.fenceByGuard()
		s.play(nil)
		s.log.do(fsm.CancelRun{ID: "f"})
		s.acceptBlankDisks()
		plan, err := instances.Look(t.Context(), s, s.log.Applied(), instances.Question{Cluster: cluster, Forced: true})
		if err != nil || len(plan.DownHosts) > 0 || plan.Count(instances.Follows) != 1 {
			t.Errorf("got %+v and %v", plan, err)
		}
	})
}
