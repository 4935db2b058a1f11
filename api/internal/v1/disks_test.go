package v1_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/api/servers/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// diskCloud is a deployment whose instances boot from images. Host c1 is at the primary, and c2 at site-b.
type diskCloud struct {
	*apitest.Node

	nova    *novatest.Sites
	storage api.DiskAnswer
	server  *api.Server
	api     *client.Client
}

func newDiskCloud(t *testing.T, opts ...func(*api.Config)) *diskCloud {
	t.Helper()
	d := &diskCloud{Node: apitest.NewNode(t), storage: api.DiskAnswer{Instances: map[string]api.DiskUsage{}}}
	d.Offer(t)
	d.OfferDisks(t)
	d.nova = &novatest.Sites{
		Nova:  novatest.New(func(cmd fsm.Command) error { d.Do(t, cmd); return nil }, "c1", "c2"),
		Zones: map[string]string{"c1": "az1", "c2": "az2"}, MemoryMB: map[string]int64{"c1": 1 << 20, "c2": 1 << 20}, Disks: servers.DisksInSitePool,
	}
	connect := func(cfg *api.Config) {
		cfg.Compute = d.nova
		cfg.Disks = func(context.Context, api.DiskQuestion) (api.DiskAnswer, error) { return d.storage, nil }
	}
	d.server = apitest.NewServer(t, d.Node, append([]func(*api.Config){inSync, connect}, opts...)...)
	d.api = goClient(t, d.server)
	return d
}

// boot adds an instance with one disk. Unless the stage is empty, that disk has a record.
func (d *diskCloud) boot(t *testing.T, s servers.Server, stage fsm.DiskStage, problem string) {
	t.Helper()
	if err := d.nova.Add(s); err != nil {
		t.Fatal(err)
	}
	usage := api.DiskUsage{Disks: 1}
	if stage != fsm.DisksReplicated && stage != fsm.DisksCopying {
		usage = api.DiskUsage{Disks: 1, UsedBytes: 3 << 30, SharedBytes: 1 << 30}
	}
	d.storage.Instances[s.ID] = usage
	if stage != "" {
		d.RecordDisks(t, fsm.DiskOwner{ID: s.ID, Name: s.Name, Project: s.Project, Host: s.Host, Generation: "none", Stage: stage, Problem: problem}, "_disk")
	}
}

func fromImage(name, project string) servers.Server {
	return servers.Server{ID: name, Name: name, Project: project, Host: "c1", State: servers.Active, Status: "ACTIVE", LocalDisk: true}
}

func TestASelectionOfInstancesIsStoredAndKeepsItsRate(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	if got := must(d.api.DiskReplication(t.Context(), apitest.ClusterAA)).Selection; got.SelectsAny() || got.Rate != fsm.DefaultFlattenRate {
		t.Errorf("at first: got %+v", got)
	}
	must(d.api.SelectDisks(t.Context(), apitest.ClusterAA, client.DiskSelection{All: true, Rate: 8 << 20}))
	got := must(d.api.SelectDisks(t.Context(), apitest.ClusterAA, client.DiskSelection{Projects: []string{"shop"}, Property: "dr=yes"})).Selection
	if want := (client.DiskSelection{Projects: []string{"shop"}, Property: "dr=yes", Rate: 8 << 20}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAnImpossibleSelectionIsRefusedAlsoInADryRun(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	withoutNova := goClient(t, apitest.NewServer(t, d.Node))
	for _, try := range []struct {
		api           *client.Client
		cluster, says string
		selection     client.DiskSelection
	}{
		{withoutNova, apitest.ClusterAA, "openstack.nova", client.DiskSelection{All: true}},
		{d.api, "solo@bb", "nova_pool", client.DiskSelection{All: true}},
		{d.api, "absent@aa", "absent@aa", client.DiskSelection{All: true}},
		{d.api, apitest.ClusterAA, "KEY=VALUE", client.DiskSelection{Property: "dr"}},
		{d.api, apitest.ClusterAA, "rate", client.DiskSelection{All: true, Rate: 5}},
	} {
		_, planErr := try.api.PlanDisks(t.Context(), try.cluster, try.selection)
		_, err := try.api.SelectDisks(t.Context(), try.cluster, try.selection)
		if !strings.Contains(fmt.Sprint(planErr), try.says) || !strings.Contains(fmt.Sprint(err), try.says) {
			t.Errorf("%+v: got %v and %v, want %q", try.selection, planErr, err, try.says)
		}
		if cl, _ := d.Known().Cluster(try.cluster); cl.Disks != nil {
			t.Errorf("%+v was stored", try.selection)
		}
	}
	must(withoutNova.SelectDisks(t.Context(), apitest.ClusterAA, client.DiskSelection{}))
}

func TestTheProgressOfDisksListsTheWorstFirst(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	d.boot(t, fromImage("a", "shop"), fsm.DisksReplicated, "")
	d.boot(t, fromImage("b", "shop"), fsm.DisksCopying, "")
	d.boot(t, fromImage("c", "shop"), fsm.DisksFlattening, "")
	d.boot(t, fromImage("d", "shop"), fsm.DisksCopying, "the link is down")
	got := must(d.api.DiskReplication(t.Context(), apitest.ClusterAA))
	var order string
	for _, in := range got.Instances {
		order += in.ID
	}
	if order != "dcba" || got.Replicated != 1 || got.Copying != 2 || got.Flattening != 1 || got.Problems != 1 || got.Advancing != 2 || got.SharedBytes != 1<<30 {
		t.Errorf("got %+v", got)
	}
}

func TestTheDryRunOfASelectionNamesItsChangesAndCost(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	d.boot(t, fromImage("kept", "shop"), fsm.DisksReplicated, "")
	d.boot(t, fromImage("new", "shop"), "", "")
	d.boot(t, fromImage("dropped", "lab"), fsm.DisksReplicated, "")
	d.boot(t, fromImage("other", "lab"), "", "")
	d.boot(t, fromImage("diskless", "shop"), "", "")
	delete(d.storage.Instances, "diskless")
	remote := fromImage("remote", "shop")
	remote.Host = "c2"
	d.boot(t, remote, "", "")

	selection := client.DiskSelection{Projects: []string{"shop", "typo"}, Rate: 32 << 20}
	plan := must(d.api.PlanDisksWithCost(t.Context(), apitest.ClusterAA, selection))
	var changes []string
	for _, in := range plan.Instances {
		changes = append(changes, in.ID+" "+in.Change)
	}
	if got, want := strings.Join(changes, ", "), "remote start, dropped stop, new start, kept keep"; got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
	if want := (client.DiskCost{FlattenBytes: 2 << 30, TargetBytes: 6 << 30, FlattenTime: "1m4s"}); *plan.Cost != want {
		t.Errorf("got the cost %+v, want %+v", *plan.Cost, want)
	}
	if plan.Problems != 1 || !strings.Contains(plan.Instances[0].Problem, "is at site-b") || !strings.Contains(fmt.Sprint(plan.Warnings), "typo") {
		t.Errorf("got %+v", plan)
	}

	d.storage.Problem = "the pool has no trash"
	if plan = must(d.api.PlanDisks(t.Context(), apitest.ClusterAA, selection)); plan.Problem != d.storage.Problem || plan.Problems != 2 || plan.Cost != nil {
		t.Errorf("with a problem of the driver: got %+v", plan)
	}
	if cl, _ := d.Known().Cluster(apitest.ClusterAA); cl.Disks != nil {
		t.Errorf("a dry run has stored %+v", cl.Disks)
	}
}
