package agent

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// tiredNova lists its servers once, and then hangs.
type tiredNova struct {
	*novatest.Nova

	listed atomic.Bool
}

func (n *tiredNova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	if n.listed.Swap(true) {
		<-ctx.Done()
		return nil, since, ctx.Err()
	}
	return n.Nova.Servers(ctx, since)
}

func TestServersAreCheckedOnOrdinaryDays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		const host = "n1@files"
		state, index := fsm.NewState(), uint64(0)
		commit := func(cmd fsm.Command) error {
			index++
			return state.Apply(fsm.Meta{Index: index, Term: 1, At: fsm.TimeOf(time.Now())}, cmd)
		}
		must(commit(fsm.FinalizeFormat{Format: fsm.Format}))
		must(commit(fsm.RegisterService{Host: host, Node: "n1", Cluster: "prod@files", Targets: []string{"b", "c"}}))
		must(commit(fsm.MemberSwitched{Host: host, Epoch: 1, ActiveBackendID: fsm.DefaultBackendID}))
		nova := &tiredNova{Nova: novatest.New(commit, "c1", "c2")}
		for _, id := range []string{"web", "db", "cache"} {
			must(commit(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Host: host, ProjectID: "p", Size: 1, Replicated: id != "cache"}}))
			must(commit(fsm.EndOperation{Operation: state.Owed(host, 1)[0].ID, Host: host, Epoch: 1}))
			inputs := serverCheckInputsOf(state, nova)
			must(nova.Add(instances.Server{ID: id, Host: "c1", State: instances.Active, LocalDisk: id == "cache", Volumes: []string{id}}))
			if serverCheckInputsOf(state, nova) == inputs {
				t.Error("a new attachment does not bring the check forward")
			}
		}
		must(nova.Add(instances.Server{ID: "batch", Host: "c1", State: instances.Active, LocalDisk: true}))
		check := &serverCheck{node: "n1", nova: nova, state: func() *fsm.State { return state }, logger: hclog.NewNullLogger()}
		registry := prometheus.NewRegistry()
		must(registry.Register(check))
		go func() { _ = check.Run(t.Context()) }()
		page, err := os.ReadFile("../../../../docs/reference/metrics.md")
		must(err)

		for _, want := range []string{"", " blocked b=1 c=1 check_failed b=0 c=0 checked b=3 c=3 unknown b=0 c=0", " check_failed b=1 c=1"} {
			families, err := registry.Gather()
			must(err)
			var got strings.Builder
			for _, f := range families {
				got.WriteString(strings.Replace(f.GetName(), "lockstep_servers_", " ", 1))
				for _, m := range f.GetMetric() {
					fmt.Fprintf(&got, " %s=%v", m.GetLabel()[0].GetValue(), m.GetGauge().GetValue())
				}
				if row := fmt.Sprintf("| `%s` | gauge | `backend_id`, `cluster` | %s |", f.GetName(), f.GetHelp()); !strings.Contains(string(page), row) {
					t.Errorf("metrics.md lacks %s", row)
				}
			}
			if got.String() != want {
				t.Errorf("got %q, want %q", got.String(), want)
			}
			cl, _ := state.Cluster("prod@files")
			if plan := check.lastPlan(&cl, "b"); (len(plan.Servers) == 3) != (want != "") {
				t.Errorf("with %q, the last plan has %d instances", want, len(plan.Servers))
			}
			if got := strings.Join(check.lastUnselected(), " "); (got == "batch") != (want != "") {
				t.Errorf("with %q, the unselected instances are %q", want, got)
			}
			time.Sleep(checkServersEvery - time.Minute)
			if want != "" {
				time.Sleep(checkServersLimit + checkServersEvery)
			}
		}
	})
}

// slowNova counts its lists of servers, each of which takes a while.
type slowNova struct {
	*novatest.Nova

	takes time.Duration
	lists atomic.Int64
}

func (n *slowNova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	n.lists.Add(1)
	select {
	case <-ctx.Done():
	case <-time.After(n.takes):
	}
	return n.Nova.Servers(ctx, since)
}

func TestServersAreCheckedAtOnceAfterAChangeUnlessNovaNeedsARest(t *testing.T) {
	t.Parallel()
	for takes, want := range map[time.Duration]int64{time.Second: 2, 30 * time.Second: 2, 3 * time.Minute: 1} {
		synctest.Test(t, func(t *testing.T) {
			const host = "n1@ceph"
			var current atomic.Pointer[fsm.State]
			var commands []fsm.Command
			commit := func(more ...fsm.Command) {
				t.Helper()
				commands = append(commands, more...)
				state := fsm.NewState()
				for _, cmd := range commands {
					if err := state.Apply(fsm.Meta{Index: state.Index() + 1, Term: 1, At: fsm.TimeOf(time.Now())}, cmd); err != nil {
						t.Fatal(err)
					}
				}
				current.Store(state)
			}
			commit(
				fsm.FinalizeFormat{Format: fsm.Format},
				fsm.RegisterService{Host: host, Node: "n1", Cluster: "prod@ceph", Targets: []string{"b"}},
				fsm.MemberSwitched{Host: host, Epoch: 1, ActiveBackendID: fsm.DefaultBackendID},
			)
			nova := &slowNova{Nova: novatest.New(nil, "c1"), takes: takes}
			check := &serverCheck{node: "n1", nova: nova, state: current.Load, logger: hclog.NewNullLogger()}
			go func() { _ = check.Run(t.Context()) }()

			time.Sleep(4 * time.Minute)
			commit(fsm.RecordDisks{
				Host: host, Epoch: 1, Owner: fsm.DiskOwner{ID: "web", Host: "c1", Stage: fsm.DisksReplicated},
				Disks: []fsm.FoundDisk{{ID: "root", Name: "web_disk", Size: 1, Replicated: true}},
			})
			time.Sleep(2 * time.Second)
			if got := nova.lists.Load(); got != want {
				t.Errorf("a Nova that needs %v has listed its servers %d times, want %d", takes, got, want)
			}
		})
	}
}

// inventoriedNova is a Nova with an inventory.
type inventoriedNova struct {
	*novatest.Nova

	inventory *instances.Inventory
}

func (n inventoriedNova) Inventory() *instances.Inventory { return n.inventory }

func TestACheckKeepsNoResultFromADistrustedInventory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const host = "n1@files"
		state := fsm.NewState()
		for _, cmd := range []fsm.Command{
			fsm.FinalizeFormat{Format: fsm.Format},
			fsm.RegisterService{Host: host, Node: "n1", Cluster: "prod@files", Targets: []string{"b"}},
			fsm.MemberSwitched{Host: host, Epoch: 1, ActiveBackendID: fsm.DefaultBackendID},
		} {
			if err := state.Apply(fsm.Meta{Index: state.Index() + 1, Term: 1, At: fsm.TimeOf(time.Now())}, cmd); err != nil {
				t.Fatal(err)
			}
		}
		nova := inventoriedNova{Nova: novatest.New(nil, "c1")}
		if err := nova.Add(instances.Server{ID: "older", Host: "c1", State: instances.Active, UpdatedAt: "1998"}); err != nil {
			t.Fatal(err)
		}
		empty := nova.CopyDatabase()
		nova.Edit("older", func(g *novatest.Guest) { g.UpdatedAt = "1999" })
		if err := nova.Add(instances.Server{ID: "batch", Host: "c1", State: instances.Active, LocalDisk: true}); err != nil {
			t.Fatal(err)
		}
		nova.inventory = instances.NewInventory(nova.Nova, func() *fsm.State { return state })
		go nova.inventory.Run(t.Context())
		check := &serverCheck{node: "n1", nova: nova, state: func() *fsm.State { return state }, logger: hclog.NewNullLogger()}
		go func() { _ = check.Run(t.Context()) }()
		time.Sleep(firstServerCheck + checkServersTick/2)
		if got := check.lastUnselected(); len(got) != 1 {
			t.Fatalf("the first check has found %q", got)
		}

		nova.RestoreDatabase(empty)
		if _, err := instances.ListServers(t.Context(), nova); err != nil {
			t.Fatal(err)
		}
		if found := check.current(); found != nil {
			t.Errorf("the check has kept %+v", found)
		}
		time.Sleep(time.Minute)
		if found := check.current(); found == nil || len(found.unselected) > 0 {
			t.Errorf("the next check has found %+v", found)
		}
	})
}

func TestAPlanThatARunOutdatesCausesNoSeriesOfChecks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const host = "n1@files"
		state := fsm.NewState()
		apply := func(cmd fsm.Command) error {
			return state.Apply(fsm.Meta{Index: state.Index() + 1, Term: 1, At: fsm.TimeOf(time.Now())}, cmd)
		}
		var current atomic.Pointer[fsm.State]
		commit := func(commands ...fsm.Command) {
			t.Helper()
			for _, cmd := range commands {
				if err := apply(cmd); err != nil {
					t.Fatal(err)
				}
			}
			current.Store(state)
		}
		commit(fsm.FinalizeFormat{Format: fsm.Format})
		for _, member := range []string{host, "n1@other"} {
			commit(
				fsm.RegisterService{Host: member, Node: "n1", Cluster: strings.Replace(member, "n1", "prod", 1), Targets: []string{"b"}},
				fsm.MemberSwitched{Host: member, Epoch: 1, ActiveBackendID: fsm.DefaultBackendID},
				fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Nova: true}},
			)
		}
		for _, id := range []string{"root", "data"} {
			commit(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Host: host, ProjectID: "p", Size: 1}})
			commit(fsm.EndOperation{Operation: state.Owed(host, 1)[0].ID, Host: host, Epoch: 1})
		}
		nova := &slowNova{Nova: novatest.New(apply, "c1", "c2")}
		if err := nova.Add(instances.Server{ID: "blocked", Host: "c1", State: instances.Active, LocalDisk: true, Volumes: []string{"root"}}); err != nil {
			t.Fatal(err)
		}
		check := &serverCheck{node: "n1", nova: nova, state: current.Load, logger: hclog.NewNullLogger()}
		go func() { _ = check.Run(t.Context()) }()
		time.Sleep(firstServerCheck + checkServersTick/2)
		synctest.Wait()

		commit(
			fsm.FollowServers{ID: "run", Cluster: "prod@files"},
			fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "new", VolumeID: "data", Instance: "blocked"}},
		)
		time.Sleep(time.Minute)
		if got := nova.lists.Load(); got != 2 {
			t.Errorf("Nova has listed its servers %d times, want 2", got)
		}
	})
}
