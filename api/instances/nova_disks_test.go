package instances_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// sitePools is Nova with images_type = rbd, and a pool for each zone. It records the harm of each action.
type sitePools struct {
	zones   map[string]string   // by host
	current map[string]string   // by server: the pool with its present disks; empty while it is offloaded
	old     map[string][]string // by server: the pools with earlier ones
}

// withSitePools must follow the creation of the servers.
func (s *twoSites) withSitePools(stated instances.NovaDisks, ids ...string) *sitePools {
	p := &sitePools{zones: s.Zones, current: map[string]string{}, old: map[string][]string{}}
	for _, id := range ids {
		p.current[id] = s.Zones[described(id).Host]
	}
	s.Disks = stated
	s.Finished = p.follow
	return p
}

func (p *sitePools) follow(g *novatest.Guest) {
	hasDisks := g.LocalDisk || g.Flavor.SwapMB > 0 || g.ConfigDrive
	from := p.current[g.ID]
	to := p.zones[g.Host]
	if !hasDisks || from == to {
		return
	}
	p.current[g.ID] = to
	if from != "" && to != "" { // only a shelve deletes the disks
		p.old[g.ID] = append(p.old[g.ID], from)
	}
	if g.State == instances.Resized && g.LocalDisk {
		g.Harm = append(g.Harm, "migrated without its disks")
	}
	if slices.Contains(p.old[g.ID], to) {
		g.Harm = append(g.Harm, "started on old disks")
	}
}

func withEachUnsafeSetting(t *testing.T, test func(*testing.T, *twoSites, instances.NovaDisks)) {
	t.Helper()
	for _, stated := range []instances.NovaDisks{instances.DisksInSitePool, instances.DisksUnknown} {
		t.Run(string(stated), func(t *testing.T) {
			atTwoSites(t, func(t *testing.T, s *twoSites) { test(t, s, stated) })
		})
	}
}

func TestNoMoveLosesADiskOfNovasOrLeavesOneBehind(t *testing.T) {
	withEachUnsafeSetting(t, func(t *testing.T, s *twoSites, stated instances.NovaDisks) {
		cases := []struct{ id, state, actions string }{
			{id: "local", state: "active", actions: "[os-stop shelve shelveOffload unshelve]"},
			{id: "ephemeral-disposable", state: "active", actions: "[os-stop shelve shelveOffload unshelve]"},
			{id: "swap-off", state: "stopped", actions: "[shelve unshelve os-stop]"},
			{id: "config-off", state: "stopped", actions: "[shelve unshelve os-stop]"},
			{id: "off", state: "stopped", actions: "[migrate confirmResize]"},
		}
		var ids []string
		for _, c := range cases {
			ids = append(ids, c.id)
		}
		s.add(ids...)
		pools := s.withSitePools(stated, ids...)

		for _, to := range []struct{ site, zone string }{{"site-b", "az2"}, {"default", "az1"}} {
			s.failOver(to.site, fsm.Planned)
			for _, c := range cases {
				s.want(c.id, fmt.Sprintf("followed %s %s/ %s", c.state, to.zone, c.actions))
			}
		}
		if len(pools.old) > 0 {
			t.Errorf("disks were left behind: %v", pools.old)
		}
	})
}

func TestAnEphemeralDiskThatMayBeInAPoolPreventsAPlannedFailover(t *testing.T) {
	withEachUnsafeSetting(t, func(_ *testing.T, s *twoSites, stated instances.NovaDisks) {
		s.add("ephemeral", "b1-ephemeral", "plain")
		s.withSitePools(stated, "ephemeral", "b1-ephemeral")
		s.wantForecast(instances.Question{}, map[string]string{
			"ephemeral":    "blocked ephemeral_disk",
			"b1-ephemeral": "follows", // it stays with its pool
			"plain":        "follows",
		})
		s.failOver("site-b", fsm.Planned)
		s.want("ephemeral", "waiting active az1/ []")
		s.want("plain", "waiting active az1/ []")
	})
}

func TestOldDisksNeverReturnUntilTheOperatorHasRemovedThem(t *testing.T) {
	withEachUnsafeSetting(t, func(_ *testing.T, s *twoSites, stated instances.NovaDisks) {
		ids := []string{"swap", "config", "ephemeral-disposable", "plain"}
		s.add(ids...)
		pools := s.withSitePools(stated, ids...)
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.Revive("a1")
		s.Revive("a2")
		s.log.do(fsm.SetClusterDisabled{Cluster: cluster})
		s.add("b1-swap") // it has never been at the primary site

		s.wantForecast(instances.Question{Target: "default"}, map[string]string{
			"swap":                 "blocked old_disks",
			"config":               "blocked old_disks",
			"ephemeral-disposable": "blocked old_disks",
			"plain":                "follows",
			"b1-swap":              "follows",
		})

		// The confirmation holds for later runs.
		clear(pools.old)
		s.log.do(fsm.FollowServers{ID: "confirmation", Cluster: cluster, Options: fsm.RunOptions{OldDisksRemoved: true}})
		s.play(nil)
		s.failOver("default", fsm.Planned)
		s.want("swap", "followed active az1/ [evacuate os-stop shelve unshelve]")

		// It does not cover the next loss.
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.Revive("a1")
		s.failOver("default", fsm.Planned)
		s.want("swap", "waiting active az2/ [evacuate]")
	})
}

func TestAFailbackCanConfirmThatOldDisksAreRemoved(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("swap")
		s.Disks = instances.DisksInSitePool
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.Revive("a1")
		s.oldDisksRemoved = true
		s.failOver("default", fsm.Planned)
		s.want("swap", "followed active az1/ [evacuate os-stop shelve unshelve]")
	})
}

func TestOldDisksAreAssumedOnceTheHistoryHasDroppedTheEvacuation(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("swap")
		s.Disks = instances.DisksInSitePool
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.Revive("a1")
		for n := range 17 {
			s.log.do(fsm.FollowServers{ID: fmt.Sprint("idle", n), Cluster: cluster})
			s.play(nil)
		}
		s.wantForecast(instances.Question{Target: "default"}, map[string]string{"swap": "blocked old_disks"})
	})
}

// poolGate quarantines a server's old disks at the active site of the cluster that it is asked about.
type poolGate struct {
	sites *twoSites
	pools *sitePools
}

func (g poolGate) PrepareDisks(_ context.Context, move instances.DiskMove) error {
	state := g.sites.log.Applied()
	cl, _ := state.Cluster(move.Cluster)
	isActive := func(zone string) bool { return zone == state.Zone(cl.Name, cl.ActiveBackendID) }
	g.sites.Edit(move.Server, func(*novatest.Guest) {
		g.pools.old[move.Server] = slices.DeleteFunc(g.pools.old[move.Server], isActive)
	})
	return nil
}

func TestG25_OldDisksNeverReturnWhileAnotherClusterWithNovasPoolHasYetToSwitch(t *testing.T) {
	for name, tc := range map[string]struct {
		id, stalled string
		withPool    []string
	}{
		"only the other cluster has the pool": {"swap", second, []string{secondMember}},
		"both have the pool":                  {"swap-second", cluster, []string{member, secondMember}},
	} {
		t.Run(name, func(t *testing.T) {
			atTwoSites(t, func(_ *testing.T, s *twoSites) {
				for _, host := range tc.withPool {
					s.log.do(fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Disks: true, Zones: bySite("az1", "az2")}})
				}
				s.add(tc.id)
				s.gate = poolGate{s, s.withSitePools(instances.DisksInSitePool, tc.id)}
				s.lose()
				s.failOver("site-b", fsm.Forced)
				s.Revive("a1")

				s.stalled = tc.stalled
				s.request(cluster, "default", fsm.Planned, second)
				s.request(second, "default", fsm.Planned, cluster)
				s.play(func(passed time.Duration) {
					if passed == 2*time.Minute {
						s.stalled = ""
					}
				})
				s.want(tc.id, "followed active az1/ [evacuate os-stop shelve unshelve]")
			})
		})
	}
}
