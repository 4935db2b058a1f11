package v1_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// slowingNova has an inventory. Once it is slow, it needs 25 s for a list.
type slowingNova struct {
	*novatest.Nova

	inventory *instances.Inventory
	isSlow    atomic.Bool
}

func (n *slowingNova) Inventory() *instances.Inventory { return n.inventory }

func (n *slowingNova) wait(ctx context.Context) {
	if n.isSlow.Load() {
		select {
		case <-ctx.Done():
		case <-time.After(25 * time.Second):
		}
	}
}

func (n *slowingNova) Hosts(ctx context.Context) ([]instances.Host, error) {
	n.wait(ctx)
	return n.Nova.Hosts(ctx)
}

func (n *slowingNova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	n.wait(ctx)
	return n.Nova.Servers(ctx, since)
}

func TestReportsAnswerFromThePeriodicCheckWhileNovaIsSlow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.Offer(t)
		commit := func(cmd fsm.Command) error {
			n.Do(t, cmd)
			return nil
		}
		nova := &slowingNova{Nova: novatest.New(commit, "c1", "c2")}
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: "web", ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}})
		n.Locate(t)
		if err := nova.Add(instances.Server{ID: "web-id", Name: "web", Host: "c1", State: instances.Active, Volumes: []string{"web"}}); err != nil {
			t.Fatal(err)
		}
		nova.inventory = instances.NewInventory(nova, n.Known)
		go nova.inventory.Run(t.Context())
		synctest.Wait()
		plan := must(instances.Look(t.Context(), nova, n.Known(), instances.Question{Cluster: apitest.ClusterAA, Target: "site-b", Forced: true, SiteLost: true}))
		c := goClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
			cfg.Compute = nova
			cfg.LastServerPlan = func(*fsm.Cluster, string) instances.Plan { return plan }
		}))
		quick := must(c.Protection(t.Context(), client.ProtectionQuery{All: true}, 20*time.Second))

		nova.isSlow.Store(true)
		time.Sleep(7 * time.Minute)
		began := time.Now()
		slow := must(c.Protection(t.Context(), client.ProtectionQuery{All: true}, 20*time.Second))
		if !slow.NovaAnswered || slow.ServerCounts != quick.ServerCounts || !strings.Contains(strings.Join(slow.Warnings, ""), "found them 7m ago") {
			t.Errorf("got %+v, and with a quick Nova %+v", slow, quick)
		}
		listed := must(c.PlanServers(t.Context(), client.FollowRequest{Cluster: apitest.ClusterAA}, "site-b", client.Forced))
		if len(listed.Servers) != 1 || listed.Servers[0].Outlook != client.ServerFollows || !strings.HasPrefix(listed.Age, "7m") {
			t.Errorf("got %+v", listed)
		}
		if named := must(instances.ServersNamed(t.Context(), nova, "web")); len(named) != 1 {
			t.Errorf("got %+v", named)
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the reports have waited %s for Nova", took)
		}
	})
}

// slowOriginals needs a minute to describe a server.
type slowOriginals struct{ originals }

func (n slowOriginals) TwinOf(ctx context.Context, id string) (fsm.Twin, error) {
	select {
	case <-ctx.Done():
		return fsm.Twin{}, ctx.Err()
	case <-time.After(time.Minute):
		return n.originals.TwinOf(ctx, id)
	}
}

func TestADrillWaitsForASlowNovaInOneRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.Drillable(t)
		n.Do(t, fsm.AnnounceSteps{Host: "vol1@aa", Offer: fsm.Offer{Nova: true}})
		c := goClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Compute = slowOriginals{} }))
		began := time.Now()
		_, err := c.RequestDrill(t.Context(), client.DrillRequest{Cluster: apitest.ClusterAA, BackendID: "site-b", Boot: &client.DrillBoot{Servers: []string{"db"}}}, "")
		if took := time.Since(began); err != nil || took != time.Minute {
			t.Errorf("got %v after %s", err, took)
		}
	})
}
