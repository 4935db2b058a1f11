package instances_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAServerOnALostHostIsRecoveredFromAnyState(t *testing.T) {
	cases := []struct {
		id, state        string
		guestOn, guarded bool
		want             string
	}{
		{id: "paused", state: instances.Paused, want: "followed stopped az2/ [os-resetState evacuate os-stop]"},
		{id: "suspended", state: instances.Suspended, want: "followed stopped az2/ [os-resetState evacuate os-stop]"},
		{id: "rescued", state: instances.Rescued, guestOn: true, want: "followed stopped az2/ [os-resetState evacuate os-stop]"},
		{id: "resized", state: instances.Resized, guestOn: true, want: "followed active az2/ [os-resetState evacuate]"},
		{id: "resized-off", state: instances.Resized, want: "followed stopped az2/ [os-resetState evacuate os-stop]"},
		{id: "rebooted", state: instances.Broken, guarded: true, want: "followed active az2/ [evacuate]"},
	}
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		forecast := map[string]string{}
		for _, c := range cases {
			s.add(c.id)
			s.Edit(c.id, func(g *novatest.Guest) {
				g.State = c.state
				g.PoweredOn = c.guestOn
				g.GuestPaused = c.guarded
				g.Locked = true
			})
			forecast[c.id] = instances.Follows
		}
		s.wantForecast(instances.Question{Forced: true}, forecast)
		s.lose()
		s.failOver("site-b", fsm.Forced)
		for _, c := range cases {
			s.want(c.id, c.want)
			if now, _ := s.Server(t.Context(), c.id); !now.Locked {
				t.Errorf("%s has lost its lock", c.id)
			}
		}
	})
}

// loseOnlyTheStorage forces a failover without a lost host. Host a1 hangs as soon as the server first-off
// is migrated, and awaits its confirmation.
func (s *twoSites) loseOnlyTheStorage(meanwhile func(hangsFor time.Duration)) {
	s.add("first-off", "plain")
	s.Serial = true
	s.log.do(fsm.RequestFailover{ID: "f", Cluster: cluster, Mode: fsm.Forced, Run: &fsm.RunOptions{Servers: true}})
	var hungAt time.Time
	s.play(func(time.Duration) {
		if now, _ := s.Server(s.log.t.Context(), "first-off"); now.State == instances.Resized && hungAt.IsZero() {
			s.Kill("a1")
			hungAt = time.Now()
		}
		if !hungAt.IsZero() {
			meanwhile(time.Since(hungAt))
		}
	})
}

func TestARunNamesAHostThatHangsAndAcceptsItAsLost(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.loseOnlyTheStorage(func(hangsFor time.Duration) {
			if hangsFor != 40*time.Second {
				return
			}
			const advice = "`lockstep instances recover east@files --lost-host a1 --wait`"
			if problem := s.log.record("first-off").Problem; !strings.Contains(problem, advice) {
				t.Errorf("the problem is %q, want the advice %s", problem, advice)
			}
			s.log.do(fsm.AmendRun{ID: "f", LostHosts: []string{"a1"}})
		})
		if r := s.log.last(); r.ID != "f" || r.State != fsm.RunDone {
			t.Errorf("run %s is %s", r.ID, r.State)
		}
		s.want("first-off", "followed stopped az2/ [migrate confirmResize os-resetState os-stop]")
		s.begins("plain", "followed active az2/")
	})
}

func TestAConfirmationWhoseSourceIsDownEndsTheRunAndALaterOneCompletesIt(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		var waited time.Duration
		s.loseOnlyTheStorage(func(hangsFor time.Duration) { waited = hangsFor })
		s.log.want("first-off", "blocked resized [migrate confirmResize]", "compute host a1 is down")
		if waited > 90*time.Second {
			t.Errorf("the run has waited %s for a host that Nova calls down after a minute", waited)
		}

		s.log.do(fsm.FollowServers{ID: "again", Cluster: cluster, Options: fsm.RunOptions{HostsOff: true}})
		s.play(nil)
		s.want("first-off", "followed stopped az2/ [migrate confirmResize os-resetState os-stop]")
	})
}

func TestASecondFailoverResetsAMigrationWhoseSourceIsLost(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.loseOnlyTheStorage(func(time.Duration) {})
		s.log.want("first-off", "blocked resized [migrate confirmResize]", "compute host a1 is down")

		options := &fsm.RunOptions{Servers: true, LostHosts: []string{"a1"}}
		s.log.do(fsm.RequestFailover{ID: "back", Cluster: cluster, Target: fsm.DefaultBackendID, Mode: fsm.Forced, Run: options})
		s.play(nil)
		s.begins("first-off", "followed stopped")
	})
}

func TestHostsThatAreDeclaredLostForOneClusterCountForItsSite(t *testing.T) {
	for _, amended := range []string{"1", "2"} {
		atTwoSites(t, func(_ *testing.T, s *twoSites) {
			s.add("plain", "second")
			s.lose()
			for id, names := range map[string][2]string{"1": {cluster, second}, "2": {second, cluster}} {
				s.log.do(fsm.RequestFailover{ID: id, Cluster: names[0], Mode: fsm.Forced, Run: &fsm.RunOptions{Servers: true, With: names[1:]}})
			}
			s.play(func(passed time.Duration) {
				if passed == 30*time.Second {
					s.log.do(fsm.AmendRun{ID: amended, HostsOff: true})
				}
			})
			s.want("plain", "followed active az2/ [evacuate]")
			s.want("second", "followed active az2/ [evacuate]")
		})
	}
}

func TestARetriedActionShowsNovasError(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		faults := []novatest.Fault{novatest.Fails, novatest.NoFault}
		s.Disturb = func(string) novatest.Fault {
			next := faults[0]
			faults = faults[1:]
			return next
		}
		var shown string
		s.before = func(id string, _ instances.Action) { shown = s.log.record(id).Problem }
		s.lose()
		s.failOver("site-b", fsm.Forced)
		if want := "evacuate has failed, and is retried: Binding failed for a port."; shown != want {
			t.Errorf("during the second try the problem is %q, want %q", shown, want)
		}
		s.want("plain", "followed active az2/ [evacuate evacuate]")
	})
}

// deadCell is a Nova that reads its healthy cell, and then waits a minute for another.
type deadCell struct{ *twoSites }

func (n deadCell) Hosts(ctx context.Context) ([]instances.Host, error) {
	all, err := n.twoSites.Hosts(ctx)
	time.Sleep(time.Minute)
	for i := range all {
		all[i].Silent += time.Minute
		all[i].Up = false
	}
	return all, err
}

func (deadCell) Servers(context.Context, time.Time) ([]instances.Server, time.Time, error) {
	time.Sleep(time.Minute)
	return nil, time.Now(), instances.ErrCellDown
}

func TestADeadCellDoesNotStopTheRecoveryInAHealthyOne(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain", "a2")
		s.compute = deadCell{s}
		if warnings := s.look(instances.Question{Forced: true}).Warnings; len(warnings) != 1 || warnings[0].Code != "cell_down" {
			t.Errorf("the warnings are %v", warnings)
		}
		s.Kill("a1") // a2 is declared lost too, but sends heartbeats
		s.request(cluster, "site-b", fsm.Forced)
		s.play(nil)
		s.want("plain", "followed active az2/ [evacuate]")
		s.want("a2", "blocked active az1/ []")
	})
}

func TestADeletedServerWithoutAnAttachmentIsNoOtherConsumer(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		s.Disturb = func(string) novatest.Fault { return novatest.Fails }
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.Edit("plain", func(g *novatest.Guest) { g.State = instances.Deleted })
		if got := s.look(instances.Question{Target: "default"}).Others; len(got) != 1 {
			t.Errorf("with its attachment, the other consumers are %q", got)
		}
		s.log.do(fsm.DeleteAttachments{VolumeID: "plain" + member})
		if got := s.look(instances.Question{Target: "default"}).Others; len(got) != 0 {
			t.Errorf("without its attachment, the other consumers are %q", got)
		}
	})
}

func TestAHostThatMayHaveLostItsPoolGetsNoWorkUntilItHasShownLife(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		atTwoSites(t, func(_ *testing.T, s *twoSites) {
			s.add("plain")
			s.Disks = instances.DisksInSitePool
			s.log.oldSite = fsm.OldSiteUnreachable
			s.log.do(fsm.RequestFailover{ID: "f", Cluster: cluster, Mode: fsm.Forced, Run: &fsm.RunOptions{Servers: true}})
			s.play(func(passed time.Duration) {
				if passed != time.Minute { // nova-compute has measured its pool by now
					return
				}
				s.log.want("plain", "waiting active []", "--lost-host a1")
				if hangs {
					s.Kill("a1")
				}
			})
			if hangs {
				s.log.want("plain", "blocked active []", "--lost-host a1")
			} else {
				s.want("plain", "followed active az2/ [shelve unshelve]")
			}
		})
	}
}

func TestAPlannedFailoverStopsNoServerWhileAnotherHasATask(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain", "second")
		s.Edit("second", func(g *novatest.Guest) { g.Task = "shelving" })
		s.wantForecast(instances.Question{Cluster: second}, map[string]string{"second": "unknown task"})

		s.request(cluster, "site-b", fsm.Planned, second)
		s.request(second, "site-b", fsm.Planned, cluster)
		s.play(func(passed time.Duration) {
			if passed != time.Minute {
				return
			}
			run := s.log.last()
			if step, _ := run.WaitingStep(); !strings.Contains(fmt.Sprint(step.Fault), "task state shelving") {
				t.Errorf("the run waits for %v", step.Fault)
			}
			s.want("plain", "waiting active az1/ []")
			s.Edit("second", func(g *novatest.Guest) { g.Task = "" })
		})
		s.want("plain", "followed active az2/ [os-stop shelve unshelve]")
	})
}

func TestAServerThatStayedOnItsLostHostComesBackThereInAnyMode(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("local")
		s.Disks = instances.DisksInSitePool
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.Revive("a1")
		for _, forced := range []bool{false, true} {
			s.wantForecast(instances.Question{Target: "default", Forced: forced, SiteLost: true}, map[string]string{"local": "follows"})
		}
	})
}
