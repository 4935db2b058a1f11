package instances_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// addTo creates a server of a project, with properties such as "wait=60".
func (s *twoSites) addTo(project, id string, properties ...string) {
	s.add(id)
	s.Edit(id, func(g *novatest.Guest) {
		g.Project = project
		g.Metadata = map[string]string{}
		for _, property := range properties {
			key, value, _ := strings.Cut(property, "=")
			g.Metadata["lockstep:"+key] = value
		}
	})
}

// recordOf returns a server's record in the last run of its cluster.
func (s *twoSites) recordOf(id string) fsm.RunServer {
	name := cluster
	if strings.Contains(id, "second") {
		name = second
	}
	r, _ := s.log.Applied().LastRun(name)
	record, _ := r.Server(id)
	return record
}

// watchBoots records when each server first gets an action that lets it run.
func (s *twoSites) watchBoots() func(id string) fsm.Time {
	boots := map[string]fsm.Time{}
	s.before = func(id string, _ instances.Action) {
		s.log.mu.Lock()
		defer s.log.mu.Unlock()
		if boots[id] == 0 {
			boots[id] = fsm.TimeOf(time.Now())
		}
	}
	s.beforeStart = s.before
	return func(id string) fsm.Time {
		defer delete(boots, id)
		return boots[id]
	}
}

func wantBetween(t *testing.T, what string, got, least, most time.Duration) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s: got %s, want %s to %s", what, got, least, most)
	}
}

func TestAnApplicationBootsAfterItsDatabase(t *testing.T) {
	for _, ids := range [][2]string{{"db", "app"}, {"db", "second-app"}, {"second-db", "app"}} {
		for _, mode := range []fsm.Mode{fsm.Forced, fsm.Planned} {
			atTwoSites(t, func(t *testing.T, s *twoSites) {
				db := ids[0]
				app := ids[1]
				s.addTo("shop", db, "priority=10", "boot_time=40")
				s.addTo("shop", app, "wait=600")
				s.addTo("shop", "impatient")
				s.addTo("blog", "stranger", "wait=600")
				bootOf := s.watchBoots()
				check := func(what string) {
					up := s.recordOf(db).EndedAt
					wantBetween(t, fmt.Sprint(what, ids), bootOf(app).Sub(up), 40*time.Second, 45*time.Second)
					for _, id := range []string{"impatient", "stranger"} {
						if s.recordOf(id).EndedAt > up+fsm.Time(10*time.Second/time.Microsecond) {
							t.Errorf("%s %s: %s has waited", what, ids, id)
						}
					}
					if record := s.recordOf(app); record.State != fsm.ServerFollowed || record.AwaitsTier || record.Problem != "" {
						t.Errorf("%s %s: got %+v", what, ids, record)
					}
				}
				if mode == fsm.Forced {
					s.lose()
				}
				s.failOver("site-b", mode)
				check(string(mode))
				if mode == fsm.Planned {
					s.failOver("default", mode)
					check("failback")
				}
			})
		}
	}
}

func TestAnEvacuationOverlapsTheWaitWhereNovaCanLeaveTheServerStopped(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.addTo("shop", "db", "priority=10", "boot_time=120")
		for _, id := range []string{"app", "pinned", "failing"} {
			s.addTo("shop", id, "wait=600")
		}
		s.Disturb = func(id string) novatest.Fault {
			if id == "failing" && s.recordOf("db").State != fsm.ServerFollowed {
				return novatest.Fails
			}
			return novatest.NoFault
		}
		s.recoverFromLoss(func(passed time.Duration) {
			if passed == 100*time.Second {
				s.want("app", "moving stopped az2/ [evacuate]")
				s.want("pinned", "waiting active az1/az1 []")
				s.want("failing", "moving error az1/ [evacuate]")
			}
		})
		s.want("app", "followed active az2/ [os-start]")
		s.want("pinned", "followed active az2/az1 [evacuate]")
		s.want("failing", "followed active az2/ [evacuate]")
	})
}

func TestAServerThatIsEvacuatedEarlyEndsAsItsOwnerWants(t *testing.T) {
	recoverAgain := func(s *twoSites) {
		s.log.do(fsm.CancelRun{ID: s.log.last().ID})
		s.play(nil)
		s.log.do(fsm.FollowServers{ID: "again", Cluster: cluster, Options: fsm.RunOptions{HostsOff: true}})
	}
	stop := func(s *twoSites) { s.Edit("pinned", func(g *novatest.Guest) { g.Task = "powering-off" }) }
	for name, c := range map[string]struct {
		during func(*twoSites)
		pinned string
	}{
		"the member dies":  {func(*twoSites) {}, "followed active"},
		"another run":      {recoverAgain, "followed active"},
		"the owner's stop": {stop, "followed stopped"},
	} {
		t.Run(name, func(t *testing.T) {
			atTwoSites(t, func(_ *testing.T, s *twoSites) {
				s.addTo("shop", "db", "priority=10", "boot_time=120")
				s.addTo("shop", "app", "wait=600")
				s.addTo("shop", "pinned", "wait=600") // Nova cannot leave it stopped
				s.addTo("shop", "batch", "wait=600", "stay_off=true")
				s.addTo("shop", "off", "wait=600")
				crashes := 0
				s.crashes = func() bool {
					crashes++
					return name == "the member dies" && crashes < 6
				}
				s.recoverFromLoss(func(passed time.Duration) {
					if passed == 100*time.Second {
						c.during(s)
					}
				})
				s.begins("app", "followed active")
				s.begins("pinned", c.pinned)
				if name != "another run" {
					s.begins("batch", "followed stopped")
					s.begins("off", "followed stopped")
				}
			})
		})
	}
}

func TestAWaitSaysWhyAndLeavesTheClustersEnabled(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addTo("shop", "db", "priority=10", "boot_time=300")
		s.addTo("shop", "app", "wait=600")
		s.addTo("shop", "second-app", "wait=600")
		s.lose()
		for i, name := range []string{cluster, second} {
			options := fsm.RunOptions{Servers: true, Enable: true, HostsOff: true, With: []string{[]string{second, cluster}[i]}}
			s.log.do(fsm.RequestFailover{ID: name, Cluster: name, Target: "site-b", Mode: fsm.Forced, Run: &options})
		}
		s.play(func(passed time.Duration) {
			if passed != 2*time.Minute {
				return
			}
			const want = `boots once the project's instances with a priority above 0 are up: instance "db"; its lockstep:wait allows 10m0s`
			for name, id := range map[string]string{cluster: "app", second: "second-app"} {
				if record := s.recordOf(id); !record.AwaitsTier || record.Problem != want {
					t.Errorf("%s: got %+v", id, record)
				}
				r, _ := s.log.Applied().LastRun(name)
				if enable := r.Steps[len(r.Steps)-1]; enable.Kind != fsm.StepEnable || enable.State != fsm.StepDone {
					t.Errorf("%s: the last step is %+v", name, enable)
				}
			}
		})
		s.begins("second-app", "followed active")
	})
}

func TestAWaitEndsInTimeAlthoughTheMemberChanges(t *testing.T) {
	for _, format := range []uint8{fsm.PreviousFormat, fsm.Format} {
		atTwoSitesOf(t, format, func(t *testing.T, s *twoSites) {
			s.addTo("shop", "db", "priority=10", "boot_time=900")
			s.addTo("shop", "app", "wait=120")
			s.addTo("shop", "cache", "priority=5", "wait=90")
			bootOf := s.watchBoots()
			began := time.Now()
			crashed := false
			s.crashes = func() bool { // with the boot of the cache
				isDue := !crashed && time.Since(began) > time.Minute
				crashed = crashed || isDue
				return isDue
			}
			s.lose()
			s.failOver("site-b", fsm.Forced)
			wantBetween(t, fmt.Sprint("the wait in format ", format), bootOf("app").Sub(bootOf("db")), 100*time.Second, 125*time.Second)
			if !crashed {
				t.Error("the member has not changed")
			}
			s.begins("app", "followed active")
		})
	}
}

func TestNoServerWaitsForOneThatWillNotComeUp(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addTo("shop", "blocked", "priority=10")
		s.addTo("shop", "db-off", "priority=10", "boot_time=300")
		s.addTo("shop", "archive", "priority=10", "boot_time=300", "stay_off=true")
		s.addTo("shop", "app", "wait=600")
		s.setTPM("blocked", true)
		s.lose()
		began := fsm.TimeOf(time.Now())
		s.failOver("site-b", fsm.Forced)
		wantBetween(t, "the recovery", s.recordOf("app").EndedAt.Sub(began), 0, time.Minute)
	})
}

func TestAServerThatStaysOffBootsOnlyWhereNovaMust(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addTo("shop", "batch", "stay_off=True")
		s.addTo("shop", "pinned", "stay_off=true")
		s.addTo("shop", "resized", "stay_off=true")
		s.Edit("resized", func(g *novatest.Guest) { g.State = instances.Resized })
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.want("batch", "followed stopped az2/ [evacuate]")
		s.want("resized", "followed stopped az2/ [os-resetState evacuate]")
		s.want("pinned", "followed stopped az2/az1 [evacuate os-stop]")
		if record := s.recordOf("batch"); !record.Running || !record.StaysOff {
			t.Errorf("got %+v", record)
		}
	})
	inCloud(t, func(_ *testing.T, c *cloud) { // its Nova cannot stop an evacuated server
		staysOff := map[string]string{"lockstep:stay_off": "true"}
		c.add(instances.Server{ID: "lost", Host: "a", Metadata: staysOff}, instances.Server{ID: "live", Metadata: staysOff})
		c.Kill("a")
		c.run(fsm.RunDone, losing("a"))
		c.want("lost", "followed stopped [evacuate os-stop]")
		c.want("live", "followed stopped [os-stop migrate confirmResize]")
	})
}

func TestAPlannedMoveKeepsThePowerStateOfAServerThatStaysOff(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.addTo("shop", "batch", "stay_off=true")
		for _, target := range []string{"site-b", "default"} {
			s.failOver(target, fsm.Planned)
			s.begins("batch", "followed active")
		}

		// A later run for the servers is forced, but its switch was not.
		s.log.do(fsm.RequestFailover{ID: "bare", Cluster: cluster, Target: "site-b", Mode: fsm.Planned, Attached: true})
		s.lead()
		s.log.do(fsm.FollowServers{ID: "later", Cluster: cluster})
		s.play(nil)
		s.begins("batch", "followed active")
	})
}

// addLongWait adds a project that keeps the move step open for 10 minutes.
func (s *twoSites) addLongWait(db, app string) {
	s.addTo("shop", db, "priority=1", "boot_time=900")
	s.addTo("shop", app, "wait=600")
}

func TestAWaitDelaysNoRetryOfAnotherProject(t *testing.T) {
	// The third value is the cluster whose run reaches its move last.
	for _, ids := range [][3]string{{"db", "app", second}, {"second-db", "second-app", second}, {"second-db", "second-app", cluster}} {
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			s.addLongWait(ids[0], ids[1])
			s.addTo("blog", "stranger")
			s.setTPM("stranger", true)
			bootOf := s.watchBoots()
			s.lose()
			s.stalled = ids[2]
			s.request(cluster, "site-b", fsm.Forced, second)
			s.request(second, "site-b", fsm.Forced, cluster)
			s.play(func(passed time.Duration) {
				switch passed { //nolint:exhaustive // a duration is no enumeration
				case time.Second:
					s.stalled = ""
				case 2 * time.Minute:
					s.begins("stranger", "blocked")
					s.setTPM("stranger", false)
					s.log.do(fsm.RetryRun{ID: "1"})
				case 3 * time.Minute:
					s.begins("stranger", "followed active")
				}
			})
			wantBetween(t, fmt.Sprint("the wait of ", ids), bootOf(ids[1]).Sub(bootOf(ids[0])), 590*time.Second, 610*time.Second)
		})
	}
}

// refusingSites refuses to place the server "stranger" before some time.
type refusingSites struct {
	*twoSites

	until time.Time
}

func (s refusingSites) Place(ctx context.Context, id string, action instances.Action, to instances.Destination) error {
	if id == "stranger" && time.Now().Before(s.until) {
		return instances.ErrRefused
	}
	return s.twoSites.Place(ctx, id, action, to)
}

func TestAWaitDelaysNoAutomaticRetry(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.addLongWait("db", "app")
		s.addTo("blog", "stranger")
		s.compute = refusingSites{twoSites: s, until: time.Now().Add(2 * time.Minute)}
		s.fenceByPolicy()
		s.play(func(passed time.Duration) {
			if passed == 4*time.Minute {
				s.begins("stranger", "followed active")
				s.begins("app", "moving stopped")
			}
		})
		s.begins("app", "followed active")
	})
}

func TestAWaitDelaysNoRetryAfterADrill(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.addLongWait("db", "app")
		s.addTo("blog", "stranger", "priority=-1")
		s.MemoryMB["b1"] = 3
		s.MemoryMB["b2"] = 0
		s.configure(fsm.Abilities{Zones: bySite("az1", "az2"), Drill: true})
		s.log.do(fsm.RequestDrill{ID: "drill", Cluster: cluster, Boot: &fsm.Boot{Within: time.Minute, Twins: []fsm.Twin{{Server: "db", ID: "b1-twin"}}}})
		if err := s.Add(described("b1-twin")); err != nil {
			s.log.t.Fatal(err)
		}
		s.lose()
		s.request(cluster, "site-b", fsm.Forced)
		s.play(func(passed time.Duration) {
			switch passed { //nolint:exhaustive // a duration is no enumeration
			case time.Minute:
				s.begins("stranger", "blocked")
				s.Edit("b1-twin", func(g *novatest.Guest) { g.State = instances.Deleted })
			case 2 * time.Minute:
				s.begins("stranger", "followed active")
			}
		})
		s.begins("app", "followed active")
	})
}

func TestAWaitOutlastsTheLateTurnOfItsDatabase(t *testing.T) {
	for stall, want := range map[time.Duration]time.Duration{5 * time.Minute: 6 * time.Minute, 40 * time.Minute: 30 * time.Minute} {
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			s.addTo("shop", "both-db", "priority=1", "boot_time=900")
			s.addTo("shop", "app", "wait=60")
			bootOf := s.watchBoots()
			s.lose()
			s.stalled = second
			began := fsm.TimeOf(time.Now())
			s.request(cluster, "site-b", fsm.Forced, second)
			s.request(second, "site-b", fsm.Forced, cluster)
			s.play(func(passed time.Duration) {
				if passed == stall {
					s.stalled = ""
				}
			})
			wantBetween(t, "the boot of the application", bootOf("app").Sub(began), want, want+30*time.Second)
		})
	}
}

func TestAWaitIsNoPartOfTheTimeOfAMove(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addLongWait("db", "app")
		s.failOver("site-b", fsm.Planned)
		record := s.recordOf("app")
		wantBetween(t, "the move", record.EndedAt.Sub(record.MovingAt), 0, time.Minute)
	})
}

func TestAWaitEnablesNoClusterWhoseServersAreStillDue(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addLongWait("db", "app")
		s.addTo("blog", "second-stranger")
		s.add("second-left")
		s.lose()
		s.stalled = second
		for i, name := range []string{cluster, second} {
			// The first run moves no server for a peer with other options.
			options := fsm.RunOptions{Servers: true, Enable: true, HostsOff: true, With: []string{[]string{second, cluster}[i]}}
			if name == second {
				options.Leave = []string{"second-left"}
			}
			s.log.do(fsm.RequestFailover{ID: name, Cluster: name, Target: "site-b", Mode: fsm.Forced, Run: &options})
		}
		s.play(func(passed time.Duration) {
			if passed == time.Second {
				s.stalled = ""
			}
			r, _ := s.log.Applied().LastRun(second)
			if isEnabled := r.Steps[len(r.Steps)-1].State == fsm.StepDone; passed == 2*time.Minute && isEnabled {
				t.Errorf("the cluster is enabled with %+v", r.Servers)
			}
		})
		s.begins("second-stranger", "followed active")
	})
}

func TestBadPropertiesGetANoteAndBlockNothing(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addTo("shop", "app", "priority=high", "wait=5m", "boot_time=99999999999999999999", "stay_off=maybe")
		plan := s.look(instances.Question{Forced: true})
		for _, want := range []string{
			"lockstep:priority is not a whole number, and counts as 0",
			"lockstep:wait is not a number of seconds from 0 to 900, and counts as 0",
			"lockstep:boot_time is not a number of seconds from 0 to 900, and counts as 900",
			"lockstep:stay_off is neither true nor false, and counts as false",
		} {
			if !strings.Contains(fmt.Sprint(plan.Servers[0].Losses), want) {
				t.Errorf("%q is missing in %v", want, plan.Servers[0].Losses)
			}
		}
		if !strings.Contains(fmt.Sprint(plan.Warnings), `bad_property instance "app" has a bad property`) {
			t.Errorf("the warnings are %v", plan.Warnings)
		}
		s.failOver("site-b", fsm.Planned)
		s.begins("app", "followed active")
	})
}

// rankedProjects is a Nova whose operator has set priority_projects.
type rankedProjects struct {
	*twoSites

	first []string
}

func (r rankedProjects) PriorityProjects() []string { return r.first }

func TestProjectsTakeTurnsUnlessTheOperatorRanksThem(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		for _, id := range []string{"greedy1", "greedy2", "greedy3"} {
			s.addTo("greedy", id, "priority=2000000000")
		}
		s.addTo("shop", "db", "priority=1")
		s.addTo("shop", "app")
		s.addTo("lab", "idle-off")
		s.addTo("blog", "modest", "priority=-1")
		for first, want := range map[string]string{
			"":          "greedy1 db greedy2 app greedy3 idle-off modest",
			"shop blog": "db app modest greedy1 greedy2 greedy3 idle-off",
		} {
			s.compute = rankedProjects{s, strings.Fields(first)}
			var order []string
			for _, v := range s.look(instances.Question{Forced: true}).Servers {
				order = append(order, v.ID)
			}
			if !slices.Equal(order, strings.Fields(want)) {
				t.Errorf("with %q first: got %s, want %s", first, order, want)
			}
		}
	})
}

func TestTheWordForASiteCoversOnlyItsHosts(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		run := fsm.Run{Cluster: cluster, From: "default", Target: "site-b"}
		hostsOf := func(ctx context.Context) string {
			return fmt.Sprint(instances.HostsOfSiteLeft(ctx, s, s.log.Applied(), &run))
		}
		if got := hostsOf(t.Context()); got != "[a1 a2] <nil>" {
			t.Errorf("got %s", got)
		}
		s.configure(fsm.Abilities{Zones: bySite("az1", "az1")})
		if got := hostsOf(t.Context()); got != "[] <nil>" {
			t.Errorf("sites that share their hosts: got %s", got)
		}
	})
}
