package instances_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAClusterThatHasStayedKeepsNoRoom(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain", "second-first")
		s.MemoryMB["b1"], s.MemoryMB["b2"] = 1, 0
		s.lose()
		s.request(cluster, "site-b", fsm.Forced, second)
		s.play(nil)
		time.Sleep(time.Hour)
		s.log.do(fsm.FollowServers{ID: "again", Cluster: cluster, Options: fsm.RunOptions{HostsOff: true}})
		s.play(nil)
		s.begins("plain", "followed")
	})
}

func TestARepeatedRequestMayLeaveAServerOfAFinishedCluster(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain", "second")
		s.setTPM("plain", true)
		s.lose()
		ask := func(id, name string, with ...string) {
			s.log.do(fsm.RequestFailover{ID: id, Cluster: name, Target: "site-b", Mode: fsm.Forced, Run: &fsm.RunOptions{Servers: true, HostsOff: true, Leave: []string{"second"}, With: with}})
		}
		ask("1", cluster, second)
		ask("2", second, cluster)
		s.play(nil)
		s.setTPM("plain", false)
		ask("3", cluster)
		s.play(nil)
		if r := s.log.last(); r.State != fsm.RunDone {
			t.Error(r.State, r.Steps[len(r.Steps)-1].Error, s.outcome("plain"))
		}
	})
}

func TestAForgottenRunOfAnotherClusterHoldsNoEvacuation(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		clear(s.Zones)
		s.add("both", "second")
		s.lock("second", true)
		s.request(second, "site-b", fsm.Planned)
		s.play(nil)
		s.Kill("a1")
		s.log.do(losing("a1"))
		s.play(nil)
		s.begins("both", "followed")
	})
}

func TestAPlannedFailoverLetsAnotherRunFinishItsMove(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		clear(s.Zones)
		s.add("both")
		s.request(cluster, "site-b", fsm.Planned)
		s.play(func(time.Duration) {
			if s.runs == 1 && s.log.record("both").State == fsm.ServerMoving {
				s.request(second, "site-b", fsm.Planned)
			}
		})
		s.want("both", "followed active / [os-stop shelve unshelve os-stop shelve unshelve]")
	})
}

func TestClustersThatShareAServerStopNothingInVainAndAreRetriedTogether(t *testing.T) {
	for _, locked := range []string{"both", "second"} {
		atTwoSites(t, func(_ *testing.T, s *twoSites) {
			s.add("both", "plain", "second")
			s.lock(locked, true)
			s.failOver("site-b", fsm.Planned)
			s.want("plain", "waiting active az1/ []")
			s.lock(locked, false)
			time.Sleep(time.Hour)
			s.log.do(fsm.RetryRun{ID: "1"})
			s.play(nil)
			for _, id := range []string{"both", "plain", "second"} {
				s.want(id, "followed active az2/ [os-stop shelve unshelve]")
			}
		})
	}
}

func TestNoClusterSwitchesIfItsPartnerCannotStopItsServers(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("both", "plain", "second")
		s.Finished = func(g *novatest.Guest) {
			if g.ID == "second" { // its host has not carried the stop out
				g.State = instances.Active
			}
		}
		s.failOver("site-b", fsm.Planned)
		s.want("plain", "restarted active az1/ [os-stop os-start]")
		s.log.do(fsm.CancelRun{ID: "2"})
		s.play(nil)
		s.want("both", "restarted active az1/ [os-stop os-start]")
	})
}

func TestAServerWhoseSecondFailoverIsAbortedFollowsItsRepetition(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("both")
		s.stalled = second
		s.request(cluster, "site-b", fsm.Planned, second)
		s.request(second, "site-b", fsm.Planned, cluster)
		s.play(func(passed time.Duration) {
			if passed == 2*time.Minute {
				s.log.do(fsm.AbortFailover{ID: "2"})
			}
		})
		s.want("both", "blocked+failed stopped az1/ [os-stop]")
		s.stalled = ""
		s.log.do(fsm.CancelRun{ID: "2"})
		s.failOver("site-b", fsm.Planned)
		s.want("both", "followed active az2/ [shelve unshelve]")
	})
}
