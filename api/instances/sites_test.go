package instances_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestEveryKindOfServerOutlivesItsSiteAsForecast(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		cases := map[string][2]string{
			"plain":      {"follows", "followed active az2/ [evacuate]"},
			"pinned":     {"follows", "followed active az2/az1 [evacuate]"},
			"pinned-off": {"follows", "followed stopped az2/az1 [evacuate]"},
			"image":      {"follows", "followed active az2/ [evacuate]"},
			"second":     {"follows", "followed active az2/ [evacuate]"},
			"both":       {"follows", "followed active az2/ [evacuate]"},
			"b1-pinned":  {"follows", "followed active az2/az2 [shelve unshelve]"},
			"numa":       {"unknown specs", "followed active az2/ [evacuate]"},
			"local":      {"blocked local_disk", "blocked active az1/ []"},
			"ephemeral":  {"blocked local_disk", "blocked active az1/ []"},
			"apart":      {"blocked anti_affinity", "blocked active az1/ []"},
			"a2-first":   {"follows", "followed active az2/ [evacuate]"},
			"near":       {"blocked affinity", "blocked active az1/ []"},
			"near-too":   {"blocked affinity", "blocked active az1/ []"},
		}
		s.add(slices.Sorted(maps.Keys(cases))...)
		s.ServerGroups = []room.Group{
			{ID: "1", Policy: room.AntiAffinity, Members: []string{"apart", "a2-first", "b1-pinned"}},
			{ID: "2", Policy: room.Affinity, Members: []string{"near", "near-too"}},
		}
		forecast := s.forecast(fsm.Forced)
		s.lose()
		s.failOver("site-b", fsm.Forced)
		for id, want := range cases {
			if s.want(id, want[1]); forecast[id] != want[0] {
				t.Errorf("%s: the forecast was %q, want %q", id, forecast[id], want[0])
			}
		}
		s.ServerGroups = nil
		s.log.do(fsm.RetryRun{ID: "1"})
		s.play(nil)
		s.want("near", "followed active az2/ [evacuate]")
		s.want("both", "followed active az2/ []")
	})
}

func TestAPlannedFailoverEmptiesTheSiteAndAFailbackBringsAllHome(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		cases := map[string]string{
			"plain":        "active ZONE/ [os-stop shelve unshelve]",
			"a2-pinned":    "active ZONE/ZONE [os-stop shelve unshelve]",
			"second":       "active ZONE/ [os-stop shelve unshelve]",
			"both":         "active ZONE/ [os-stop shelve unshelve]",
			"image":        "active ZONE/ [os-stop shelve unshelve]",
			"off":          "stopped ZONE/ [migrate confirmResize]",
			"pinned-off":   "stopped ZONE/ZONE [migrate shelve unshelve os-stop]",
			"ephemeral":    "active ZONE/ [os-stop migrate confirmResize os-start]",
			"pinned-local": "active ZONE/ZONE [os-stop migrate shelve shelveOffload unshelve]",
			"near":         "active ZONE/ [os-stop shelve unshelve]",
			"near-local":   "active ZONE/ [os-stop shelve shelveOffload unshelve]",
			"b1-pinned":    "active az2/az2 [os-stop shelve unshelve]",
		}
		s.add(slices.Sorted(maps.Keys(cases))...)
		s.ServerGroups = []room.Group{{ID: "1", Policy: room.Affinity, Members: []string{"near", "near-local"}}}
		for _, to := range [][2]string{{"site-b", "az2"}, {"default", "az1"}} {
			s.failOver(to[0], fsm.Planned)
			for id, want := range cases {
				s.want(id, "followed "+strings.ReplaceAll(want, "ZONE", to[1]))
			}
		}
		for id := range cases {
			if now, _ := s.Server(t.Context(), id); now.Host != described(id).Host {
				t.Errorf("%s is on %s, want its old host", id, now.Host)
			}
		}
	})
}

func TestAFailbackReturnsEachPinToItsZoneOfTheSite(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.Zones["a2"] = "az3"
		s.HostAggregates = []room.Aggregate{{Name: "hall", Hosts: []string{"a1", "a2"}}}
		s.configure(fsm.Abilities{ComputeHosts: bySite("hall", "az2")})
		s.add("pinned", "a2-pinned-off")
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.Revive("a1")
		s.failOver("default", fsm.Planned)
		s.want("pinned", "waiting active az2/az1 [evacuate]")
		s.Revive("a2")
		s.log.do(fsm.RetryRun{ID: "3"})
		s.play(nil)
		s.want("pinned", "followed active az1/az1 [os-stop shelve unshelve]")
		s.want("a2-pinned-off", "followed stopped az3/az3 [evacuate migrate confirmResize]")
	})
}

func TestAnEphemeralDiskIsNeverShelved(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("pinned-ephemeral")
		if got := s.forecast(fsm.Planned)["pinned-ephemeral"]; got != "unknown pin" {
			t.Errorf("the forecast is %q", got)
		}
		s.failOver("site-b", fsm.Planned)
		s.want("pinned-ephemeral", "failed stopped az1/az1 [os-stop migrate migrate migrate]")
	})
}

func TestASmallTargetKeepsItsRoomForThePriorityOfASlowCluster(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("a-off", "both-first", "plain", "second-first")
		s.MemoryMB["b1"], s.MemoryMB["b2"], s.stalled = 2, 1, second
		s.lose()
		s.request(cluster, "site-b", fsm.Forced, second)
		s.request(second, "site-b", fsm.Forced, cluster)
		s.play(func(passed time.Duration) {
			if passed == 6*time.Minute {
				s.want("plain", "followed active az2/ [evacuate]")
				s.want("both-first", "waiting active az1/ []")
				s.stalled = ""
			}
		})
		s.want("both-first", "followed active az2/ [evacuate]")
		s.want("second-first", "followed active az2/ [evacuate]")
		s.want("a-off", "blocked stopped az1/ []")
	})
}

func TestAServerFollowsWithTheLastOfItsClusters(t *testing.T) {
	for _, with := range [][]string{nil, {second}} { // in the second case, the other request is lost
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			s.add("both", "second")
			if err := s.look(instances.Question{}).Refusal(); !strings.Contains(fmt.Sprint(err), "--site default --instances --mode planned") {
				t.Errorf("a planned failover of one cluster: got %v", err)
			}
			s.lose()
			s.request(cluster, "site-b", fsm.Forced, with...)
			s.play(nil)
			s.log.want("both", "blocked active []", "east@more, which is still at the primary site")
			s.begins("second", map[bool]string{true: "blocked", false: ""}[with == nil]+" active az1/ []")
			p, err := instances.Look(t.Context(), s, s.log.Applied(), instances.Question{Cluster: cluster, Forced: true, HostsOff: true, With: []string{second}})
			if err != nil || p.Count(instances.Follows) != 1 {
				t.Errorf("together with the other cluster: got %+v, %v", p, err)
			}
			s.request(second, "site-b", fsm.Forced)
			s.play(nil)
			s.want("both", "followed active az2/ [evacuate]")
		})
	}
}

func TestAServerThatAnotherRunHasStoppedRunsAgain(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("both")
		s.configure(fsm.Abilities{}) // so that one cluster may go alone
		s.stalled = cluster
		s.request(cluster, "site-b", fsm.Planned)
		s.play(func(passed time.Duration) {
			if passed == 30*time.Second {
				s.request(second, "site-b", fsm.Planned)
			}
			if passed == time.Minute {
				s.stalled = ""
			}
		})
		s.want("both", "followed active az1/ [os-stop shelve unshelve]")
	})
}

func TestG18_NoHostOfASiteIsEvacuatedWithoutAWordOrWhileItLives(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain", "a2")
		s.Kill("a1")
		s.Edit("a2", func(g *novatest.Guest) { g.TPM = true })
		s.log.do(losing())
		s.play(nil)
		s.log.want("plain", "blocked active []", "--hosts-off")
		s.Edit("a2", func(g *novatest.Guest) { g.TPM = false })
		s.log.do(fsm.FollowServers{ID: "again", Cluster: cluster, Options: fsm.RunOptions{HostsOff: true}})
		s.play(nil)
		s.want("plain", "followed active az2/ [evacuate]")
		s.log.want("a2", "blocked active []", "sends heartbeats")
	})
}

func TestAVolumeKeepsItsZoneUntilItsServerIsEvacuated(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		var zones []string
		s.before = func(id string, _ instances.Action) {
			v, _ := s.log.Applied().Volume(id + secondMember)
			zones = append(zones, s.log.Applied().ShownZone(&v))
		}
		s.add("second")
		s.lose()
		s.failOver("site-b", fsm.Forced)
		if s.before("second", ""); fmt.Sprint(zones) != "[az1 az2]" {
			t.Errorf("got %s during and after", zones)
		}
	})
}

func TestAServerEndsAsItWasAlthoughAnAttemptAtTheOtherSiteFails(t *testing.T) {
	for _, mode := range []fsm.Mode{fsm.Forced, fsm.Planned} {
		for _, id := range []string{"pinned-off", "off", "pinned-image", "image-off"} {
			for call := range 4 {
				atTwoSites(t, func(t *testing.T, s *twoSites) {
					if s.add(id); mode == fsm.Forced {
						s.lose()
					}
					calls := 0
					s.log.reject = func(fsm.Command) bool { calls++; return calls == call+1 }
					s.failOver("site-b", mode)
					if got := s.outcome(id); !strings.HasPrefix(got, "followed "+described(id).State+" az2") || !strings.HasSuffix(got, "]") {
						t.Errorf("%s, %s, call %d: got %s; %s", mode, id, call, got, s.log.record(id).Problem)
					}
				})
			}
		}
	}
}

func TestARepeatedRequestMovesTheRestAndTheyFindHome(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("a2", "a2-second-first")
		s.MemoryMB["b1"], s.MemoryMB["b2"] = 0, 0
		s.lose()
		s.failOver("site-b", fsm.Forced)
		for _, id := range []string{"a2-second-first", "a2"} {
			s.want("a2", "blocked active az1/ []")
			s.MemoryMB["b1"]++
			s.failOver("site-b", fsm.Forced)
			s.want(id, "followed active az2/ [evacuate]")
		}
		s.Revive("a1")
		s.Revive("a2")
		if got := s.look(instances.Question{Target: "default"}).Servers[0].NewHost; got != "a2" {
			t.Errorf("it would return to %q", got)
		}
	})
}

func TestG18_OneRunAtATimeMovesAndACancelledOneLendsNoServer(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain", "second")
		s.lose()
		s.request(cluster, "site-b", fsm.Forced, second)
		s.request(second, "site-b", fsm.Forced, cluster)
		s.play(func(passed time.Duration) {
			if passed != 5*time.Second { // the hosts have not missed a heartbeat yet
				return
			}
			owed := slices.Concat(s.log.Applied().StepsOf(member), s.log.Applied().StepsOf(secondMember))
			if len(owed) != 1 {
				t.Fatalf("got the steps %+v, want one move", owed)
			}
			other := map[string]string{"1": "2", "2": "1"}[owed[0].Task.Run]
			s.log.do(fsm.CancelRun{ID: other})
			r, _ := s.log.Applied().Run(other)
			s.log.do(fsm.ReportServers{Task: owed[0].Task, For: other, Servers: []fsm.RunServer{{ID: r.Servers[0].ID, State: fsm.ServerMoving}}})
		})
		got := []string{s.outcome("plain"), s.outcome("second")}
		if slices.Sort(got); !slices.Equal(got, []string{"followed active az2/ [evacuate]", "waiting active az1/ []"}) {
			t.Errorf("got %q", got)
		}
	})
}

func TestWithoutSitesNoPinChanges(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.configure(fsm.Abilities{})
		s.add("pinned-off", "pinned-local")
		s.MemoryMB["a2"] = 0
		s.failOver("site-b", fsm.Planned)
		s.begins("pinned-off", "followed stopped az1/az1")
		s.begins("pinned-local", "followed active az1/az1")
	})
}

func TestARepeatedFailbackKeepsThePins(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("b1-pinned")
		s.failOver("site-b", fsm.Planned)
		s.request(cluster, "default", fsm.Planned)
		s.play(func(time.Duration) { s.setTPM("b1-pinned", s.log.record("b1-pinned").State == fsm.ServerStopped) })
		s.setTPM("b1-pinned", false)
		s.request(cluster, "default", fsm.Planned)
		s.play(nil)
		s.begins("b1-pinned", "followed active az2/az2")
	})
}

func TestTheRemedyForARootVolumeIsNotToDetachIt(t *testing.T) {
	for name, wantDetach := range map[string]bool{"plain": false, "local": true} {
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			s.log.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "stays", Host: member, ProjectID: name, Size: 1}})
			s.log.do(fsm.EndOperation{Operation: s.log.Applied().Owed(member, 1)[0].ID, Host: member, Epoch: 1})
			server := described(name)
			server.Volumes = []string{"stays"}
			if err := s.Add(server); err != nil {
				t.Fatal(err)
			}
			got := fmt.Sprint(s.look(instances.Question{}).Servers[0].Obstacles)
			if !strings.Contains(got, "retype it") || strings.Contains(got, "detach") != wantDetach {
				t.Errorf("%s: the blockers are %s", name, got)
			}
		})
	}
}

// A restored state lacks the failover that tells which site the cluster has left.
func TestAServerLeavesTheLostSiteAfterAnAdoption(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.lose()
		s.log.do(
			fsm.ReportSites{Host: member, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Epoch: 9, Claim: 3, InUse: true}}},
			fsm.AdoptCluster{Cluster: cluster, ActiveBackendID: "site-b", Epoch: 9, Claim: 3},
		)
		adopted, _ := s.log.Applied().Cluster(cluster)
		s.log.do(
			fsm.MemberSwitched{Host: member, Epoch: adopted.Epoch, ActiveBackendID: "site-b"},
			fsm.FollowServers{ID: "1", Cluster: cluster, Options: fsm.RunOptions{HostsOff: true}},
		)
		s.play(nil)
		s.want("plain", "followed active az2/ [evacuate]")
	})
}
