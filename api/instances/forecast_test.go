package instances_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestWhatCannotBeKnownIsUnknown(t *testing.T) {
	for want, change := range map[string]func(*twoSites){
		"unknown groups []": func(s *twoSites) { s.NoGroups = io.EOF },
		"unknown specs []": func(s *twoSites) {
			s.HostAggregates = []room.Aggregate{{Hosts: []string{"a1"}, Metadata: map[string]string{"filter_tenant_id": "plain"}}}
		},
		"unknown capacity []":                       func(s *twoSites) { s.NoPlacement = io.EOF },
		"unknown no_sites [no_sites]":               func(s *twoSites) { s.configure(fsm.Abilities{}) },
		"follows [no_sites]":                        func(s *twoSites) { clear(s.Zones) },
		"follows []":                                func(s *twoSites) { s.configure(fsm.Abilities{ComputeHosts: bySite("az1", "az1")}) },
		"blocked no_host [compute_hosts]":           func(s *twoSites) { s.configure(fsm.Abilities{ComputeHosts: bySite("az1", "typo")}) },
		"unknown no_sites [compute_hosts no_sites]": func(s *twoSites) { s.configure(fsm.Abilities{ComputeHosts: bySite("typo", "az2")}) },
		"unknown zone []": func(s *twoSites) {
			s.configure(fsm.Abilities{Zones: bySite("az1", "az1"), ComputeHosts: bySite("az1", "az2")})
		},
		"follows [no_volumes]": func(s *twoSites) { _ = s.Add(described("bare")) },
	} {
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			s.add("plain")
			change(s)
			var warnings []string
			for _, n := range s.look(instances.Question{Forced: true}).Warnings {
				warnings = append(warnings, n.Code)
				if !strings.HasSuffix(n.Message, ": "+n.Remedy()) {
					t.Errorf("%q does not end with its remedy %q", n.Message, n.Remedy())
				}
			}
			if got := fmt.Sprint(s.forecast(fsm.Forced)["plain"], " ", warnings); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

// populate adds random servers and groups, and leaves the target room for some of them.
func (s *twoSites) populate(r *rand.Rand) {
	s.MemoryMB["b1"], s.MemoryMB["b2"] = r.Int64N(25), r.Int64N(25)
	s.ServerGroups = []room.Group{{ID: "apart", Policy: room.AntiAffinity}, {ID: "near", Policy: room.Affinity}}
	for n := range 14 {
		words := slices.DeleteFunc(strings.Fields("a2 off image large first second both pinned"), func(string) bool { return r.IntN(3) > 0 })
		id := strings.Join(append(words, fmt.Sprint(n)), "-")
		s.add(id)
		g := &s.ServerGroups[n%2]
		beside := slices.ContainsFunc(g.Members, func(other string) bool { return described(other).Host == described(id).Host })
		if r.IntN(2) == 0 && (len(g.Members) == 0 || beside == (g.Policy == room.Affinity)) {
			g.Members = append(g.Members, id)
		}
	}
}

func TestTheForecastIsTheOutcomeThroughCrashes(t *testing.T) {
	seeds := uint64(60)
	if testing.Short() {
		seeds = 6
	}
	for seed := range seeds {
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			r := rand.New(rand.NewPCG(seed, 0))
			s.populate(r)
			mode, forecast := fsm.Planned, s.forecast(fsm.Planned)
			if strings.Contains(fmt.Sprint(forecast), "blocked") {
				mode, forecast = fsm.Forced, s.forecast(fsm.Forced)
				s.lose()
			}
			var actions atomic.Int64
			every := 4 + r.Int64N(12)
			s.crashes = func() bool { return actions.Add(1)%every == 0 }
			s.failOver("site-b", mode)
			for id, outlook := range forecast {
				want := "blocked " + described(id).State + " az1"
				if outlook == instances.Follows {
					want = "followed " + described(id).State + " az2"
				}
				if got := s.outcome(id); !strings.HasPrefix(got, want) || strings.Count(got, "evacuate")+strings.Count(got, "unshelve") > 1 {
					t.Errorf("seed %d, %s, %s: got %s after the forecast %s; %s", seed, mode, id, got, outlook, s.log.record(id).Problem)
				}
			}
		})
	}
}

// Placement already counts the member that is being unshelved, so a successor must not reserve its room again.
func TestACrashBetweenTheUnshelvesOfAnAffinityGroupLeavesRoomForOthers(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		const early, late, other = "member", "first-member", "other"
		s.add(early, late, other)
		s.ServerGroups = []room.Group{{ID: "near", Policy: room.Affinity, Members: []string{early, late}}}
		s.MemoryMB["b1"] = 3
		s.MemoryMB["b2"] = 0

		// The mover dies after the first unshelve, before Nova receives the others.
		var crashed atomic.Bool
		dead := make(chan struct{})
		s.before = func(id string, _ instances.Action) {
			if id != early {
				<-dead
			}
		}
		s.crashes = func() bool { return !crashed.Swap(true) }
		s.afterCrash = func() { close(dead) }
		s.failOver("site-b", fsm.Planned)

		if !crashed.Load() {
			t.Error("the mover did not crash")
		}
		for _, id := range []string{early, late, other} {
			s.want(id, "followed active az2/ [os-stop shelve unshelve]")
		}
	})
}

func TestAMoveWaitsForPlacementButNotForLong(t *testing.T) {
	for back, want := range map[time.Duration]string{10 * time.Second: "blocked active az1/ []", time.Hour: "failed error az1/ [evacuate evacuate evacuate"} {
		atTwoSites(t, func(_ *testing.T, s *twoSites) {
			s.add("first", "large")
			s.MemoryMB["b1"], s.MemoryMB["b2"], s.NoPlacement = 1, 0, io.EOF
			s.lose()
			s.request(cluster, "site-b", fsm.Forced)
			s.play(func(passed time.Duration) {
				if passed == back {
					s.Edit("", func(*novatest.Guest) { s.NoPlacement = nil })
				}
			})
			s.want("first", "followed active az2/ [evacuate]")
			s.begins("large", want)
		})
	}
}

func TestServersGetTheRoomOfADrillsTwins(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("first", "plain")
		s.MemoryMB["b1"], s.MemoryMB["b2"] = 2, 0
		s.configure(fsm.Abilities{Zones: bySite("az1", "az2"), Drill: true})
		s.log.do(fsm.RequestDrill{ID: "drill", Cluster: cluster, Boot: &fsm.Boot{Within: time.Minute, Twins: []fsm.Twin{{Server: "first", ID: "b1-twin"}}}})
		if err := s.Add(described("b1-twin")); err != nil || !strings.Contains(fmt.Sprint(s.look(instances.Question{Forced: true}).Warnings), "test instances") {
			t.Errorf("the plan does not name the twins: %v", err)
		}
		s.lose()
		s.request(cluster, "site-b", fsm.Forced)
		s.play(func(passed time.Duration) {
			if passed == time.Minute {
				s.want("first", "followed active az2/ [evacuate]")
				s.Edit("b1-twin", func(g *novatest.Guest) { g.State = instances.Deleted })
			}
		})
		s.want("plain", "followed active az2/ [evacuate]")
	})
}

func TestAVolumeAtAnUnknownSiteIsADoubt(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		const lvm = "n1@lvm"
		s.add("plain")
		s.log.do(fsm.RegisterService{Host: lvm, Node: "n1", Cluster: "east@lvm"}, fsm.MemberSwitched{Host: lvm, Epoch: 1, ActiveBackendID: "default"},
			fsm.CreateVolume{Volume: fsm.Volume{ID: "scratch", Host: lvm, ProjectID: "plain", Size: 1}})
		s.Edit("plain", func(g *novatest.Guest) { g.Volumes = append(g.Volumes, "scratch") })
		if got := s.forecast(fsm.Forced)["plain"]; got != "unknown other_cluster" {
			t.Error(got)
		}
	})
}

func TestAfterAForcedFailoverTheOldHostsMustShowLife(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("a1", "a2")
		s.Kill("a1")
		s.log.do(fsm.RequestFailover{ID: "f", Cluster: cluster, Mode: fsm.Forced})
		s.lead()
		for _, want := range []string{"unknown unknown", "unknown follows", "blocked follows"} {
			p, err := instances.Look(t.Context(), s, s.log.Applied(), instances.Question{Cluster: cluster, Forced: true})
			if err != nil || p.Servers[0].Outlook+" "+p.Servers[1].Outlook != want {
				t.Errorf("got %+v, %v; want %s", p.Servers, err, want)
			}
			time.Sleep(35 * time.Second)
		}
	})
}
