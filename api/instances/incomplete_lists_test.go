package instances_test

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// followNova gives the sites an inventory that sees all that Nova shows.
func (s *twoSites) followNova() (stop func()) {
	inventory := instances.NewInventory(s, s.log.Applied)
	s.compute = inventoriedSites{twoSites: s, inventory: inventory}
	return runInventory(s.log.t, inventory)
}

// addOld adds a server with a local disk and no volume, which no list of changes has.
func (s *twoSites) addOld(id, host string) {
	old := instances.Server{ID: id, Name: id, Host: host, State: instances.Active, LocalDisk: true, UpdatedAt: stamp(time.Now().Add(-time.Hour))}
	if err := s.Add(old); err != nil {
		s.log.t.Fatal(err)
	}
}

func (s *twoSites) wantRemembered(want string) {
	s.log.t.Helper()
	var ids []string
	for _, server := range instances.RememberedServers(s.compute) {
		ids = append(ids, server.ID)
	}
	if got := strings.Join(ids, " "); got != want {
		s.log.t.Errorf("the inventory has %q, want %q", got, want)
	}
}

func TestAFirstPassIsNotBelievedAlone(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addOld("old", "a1")
		s.FailQueries(1)
		defer s.followNova()()
		s.wantRemembered("old")
		time.Sleep(10 * time.Minute)
		if got := s.Passes(); got != 3 {
			t.Errorf("got %d passes, want one that fails, and two that agree", got)
		}
	})
}

func TestARunNamesAServerThatTheListOfItsHostOmits(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		s.addOld("old", "a2")
		defer s.keepInventory(0)()
		s.FailQueries(2)
		s.lose()
		plan := s.look(instances.Question{Forced: true, HostsOff: true})
		if len(plan.Servers) != 2 || plan.Count(instances.Blocked) != 1 {
			t.Errorf("got %+v", plan.Servers)
		}
	})
}

func TestARunNamesTheRememberedServersOfACellThatIsDown(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		s.addOld("old", "a2")
		defer s.followNova()()
		s.FailCell("a2")
		s.lose()
		plan := s.look(instances.Question{Forced: true, LostHosts: []string{"a1", "a2"}})
		isDown := func(n instances.Note) bool { return n.Code == "cell_down" }
		if len(plan.Servers) != 2 || plan.Count(instances.Blocked) != 1 || !slices.ContainsFunc(plan.Warnings, isDown) {
			t.Errorf("got %+v", plan)
		}
	})
}

func TestACellThatStaysDownCausesNoFurtherPasses(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addOld("hidden", "a2")
		s.addOld("shown", "a1")
		s.FailCell("a2")
		defer s.followNova()()
		for range 60 {
			if got, err := instances.ListServers(t.Context(), s.compute); len(got) != 1 || !errors.Is(err, instances.ErrCellDown) {
				t.Fatalf("got %v and %v", got, err)
			}
			time.Sleep(10 * time.Second)
		}
		if got := s.Passes(); got > 2 {
			t.Errorf("got %d passes in 10 minutes", got)
		}

		s.FailCell()
		time.Sleep(30 * time.Second)
		s.wantRemembered("hidden shown")
	})
}

func TestEmptyListsOfChangesProveNothingWhileAllCellsAreDown(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addOld("old", "a1")
		defer s.followNova()()
		s.Edit("old", func(g *novatest.Guest) {
			g.State = instances.Stopped
			g.UpdatedAt = stamp(time.Now())
		})
		s.FailCell("a1", "a2", "b1", "b2")
		time.Sleep(10*time.Minute + time.Second)
		if _, err := instances.ListServers(t.Context(), s.compute); err == nil {
			t.Error("the inventory counts as current")
		}

		s.FailCell()
		if got, err := instances.ListServers(t.Context(), s.compute); err != nil || len(got) != 1 || got[0].State != instances.Stopped {
			t.Errorf("got %+v, %v", got, err)
		}
	})
}

func TestAnUnmappedServerIsReportedAndLooksLikeNoRestore(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("leftover")
		s.Edit("leftover", func(g *novatest.Guest) {
			g.Unmapped = true
			g.UpdatedAt = stamp(time.Now().Add(-time.Hour))
		})
		defer s.followNova()()
		time.Sleep(10 * time.Minute)
		if got := s.Passes(); got != 2 || instances.Distrusts(s.compute) != 0 {
			t.Errorf("got %d passes", got)
		}
		if got := s.look(instances.Question{Forced: true}).Servers; len(got) != 1 || got[0].Outlook != instances.Blocked || got[0].Obstacles[0].Code != "unmapped" {
			t.Errorf("got %+v", got)
		}

		s.Edit("leftover", func(g *novatest.Guest) { g.Unmapped = false })
		if got := s.look(instances.Question{Forced: true}); got.Count(instances.Follows) != 1 {
			t.Errorf("once it is mapped, got %+v", got.Servers)
		}
	})
}

func TestACancelledBuildLeavesTheInventoryWithoutAPass(t *testing.T) {
	withInventory(t, func(t *testing.T, n *changingNova, _ func()) {
		n.change(instances.Server{ID: "new", State: "building"})
		n.change(instances.Server{ID: "b", State: instances.Stopped})
		n.locked(func() { delete(n.rows, "new") })
		time.Sleep(15 * time.Second)
		n.want(t, 1, "a active, b stopped")
	})
}

// rewindingNova shows an earlier moment of each server than its lists.
type rewindingNova struct{ *novatest.Nova }

func (n rewindingNova) Server(ctx context.Context, id string) (instances.Server, error) {
	s, err := n.Nova.Server(ctx, id)
	s.UpdatedAt = "1999"
	return s, err
}

func TestNoAnswerOfNovaCausesPassesInALoop(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.addOld("old", "a1")
		s.Edit("old", func(g *novatest.Guest) { g.UpdatedAt = stamp(time.Now().Add(time.Hour)) })
		defer runInventory(t, instances.NewInventory(rewindingNova{s.Nova}, fsm.NewState))()
		time.Sleep(time.Hour)
		if got := s.Passes(); got > 12 {
			t.Errorf("got %d passes in an hour", got)
		}
	})
}

func TestNoVolumeIsFreeOnTheStrengthOfOneList(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		state string
		skips int
		want  int // servers of the volume; -1 if it stays closed
	}{
		"a query fails once":    {instances.Active, 1, -1},
		"its server can return": {instances.SoftDeleted, 0, 1},
	} {
		nova := novatest.New(func(fsm.Command) error { return nil }, "c1")
		if err := nova.Add(instances.Server{ID: "user", Host: "c1", State: c.state, Volumes: []string{"free"}}); err != nil {
			t.Fatal(err)
		}
		nova.FailQueries(c.skips)
		uses, err := instances.FindUses(t.Context(), nova, restoredState(t))
		got := -1
		if i := slices.IndexFunc(uses, func(u fsm.VolumeUse) bool { return u.VolumeID == "free" }); i >= 0 {
			got = len(uses[i].Servers)
		}
		if err != nil || got != c.want {
			t.Errorf("%s: got %+v, %v", name, uses, err)
		}
	}
}

func TestTheInventoryFileOf070Opens(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("testdata/84f3403d/instances.json")
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, time.February, 1, 0, 0, 0, 0, time.UTC)))
		n := &changingNova{}
		n.inventory = instances.NewInventory(n, fsm.NewState)
		if err := n.inventory.Load(strings.NewReader(string(file))); err != nil {
			t.Fatal(err)
		}
		all := instances.RememberedServers(n)
		i := slices.IndexFunc(all, func(s instances.Server) bool { return s.Name == "db" })
		if len(all) != 3 || i < 0 || all[i].Host != "east1" || len(all[i].Volumes) != 1 || n.inventory.Status().Partial {
			t.Errorf("got %+v", all)
		}
	})
}

func TestG18_ALiveHostIsNotEvacuatedWhateverItsReportInterval(t *testing.T) {
	for _, watched := range []time.Duration{15 * time.Second, 2*time.Minute + 15*time.Second} {
		t.Run(watched.String(), func(t *testing.T) {
			atTwoSites(t, func(_ *testing.T, s *twoSites) {
				s.ReportInterval = 30 * time.Second
				s.add("plain")
				defer s.followNova()()
				time.Sleep(watched)
				s.request(cluster, "site-b", fsm.Forced)
				s.play(nil)
				s.log.want("plain", "blocked active []", "sends heartbeats")
			})
		})
	}
}

// rankingSites prefers some projects.
type rankingSites struct{ *twoSites }

func (rankingSites) PriorityProjects() []string { return []string{"plain", "shop"} }

func TestAPriorityProjectWithoutInstancesIsNamed(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		s.compute = rankingSites{s}
		if got := s.look(instances.Question{Forced: true}).Warnings; len(got) != 1 || !strings.Contains(got[0].Message, `has "shop"`) {
			t.Errorf("got %v", got)
		}
	})
}

// glanceSites has the image of the server shelved-local in some stores.
type glanceSites struct {
	*twoSites

	named, holding []string
}

func (s glanceSites) ImageInventory(context.Context) (instances.ImageInventory, error) {
	image := instances.StoredImage{ID: "i", ShelvedServer: "shelved-local", Stores: s.holding}
	return instances.ImageInventory{Stores: s.named, Images: []instances.StoredImage{image}}, nil
}

func TestAShelvedServerIsBackOnlyIfItsImageIsAtBothSites(t *testing.T) {
	both := []string{"a", "b"}
	for want, stores := range map[fsm.ServerState][2][]string{
		fsm.ServerCurrent: {both, both}, fsm.ServerBlocked: {both, both[:1]}, fsm.ServerLeft: {nil, both},
	} {
		t.Run(string(want), func(t *testing.T) {
			atTwoSites(t, func(t *testing.T, s *twoSites) {
				s.add("shelved-local")
				for _, action := range []instances.Action{instances.Shelve, instances.Offload} {
					if err := s.Act(t.Context(), "shelved-local", action); err != nil {
						t.Fatal(err)
					}
					time.Sleep(time.Minute)
				}
				s.compute = glanceSites{twoSites: s, named: stores[0], holding: stores[1]}
				s.log.oldSite = fsm.OldSiteUnreachable
				s.recoverFromLoss(nil)
				if got := s.log.record("shelved-local"); got.State != want || (got.Problem == "") != (want == fsm.ServerCurrent) {
					t.Errorf("got %+v", got)
				}
			})
		})
	}
}

func TestAnOldPlanKeepsNoBlockerThatACommandMayHaveRemoved(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("one-local", "two-local")
		plan := s.look(instances.Question{Forced: true})
		s.log.do(fsm.RecordDisks{
			Host: member, Epoch: 1, Owner: fsm.DiskOwner{ID: "one-local", Host: "a1", Stage: fsm.DisksReplicated},
			Disks: []fsm.FoundDisk{{ID: "root", Name: "one_disk", Size: 1, Replicated: true}},
		})
		s.add("new")
		now := plan.Completed(s.log.Applied(), nil, cluster)
		if plan.Count(instances.Blocked) != 2 || now.Count(instances.Blocked) != 1 || now.Count(instances.Unknown) != 2 {
			t.Errorf("got %+v, and then %+v", plan.Servers, now.Servers)
		}
	})
}

// Tests that return a host within a minute of its loss must wait for a heartbeat, and not for Nova's state.
func TestAFailbackIsRefusedBetweenTheOldHeartbeatsOfAHostAndItsNewOnes(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		took := s.recoverFromLoss(nil)
		time.Sleep(58*time.Second - took)
		s.Restart("a1", 5*time.Second)
		s.Restart("a2", 5*time.Second)
		for _, isRefused := range []bool{false, true, false} {
			if err := s.look(instances.Question{Target: fsm.DefaultBackendID}).Refusal(); (err != nil) != isRefused {
				t.Errorf("got %v, want refused = %t", err, isRefused)
			}
			time.Sleep(3 * time.Second)
		}
	})
}
