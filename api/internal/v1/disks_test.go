package v1_test

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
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
	commit := func(cmd fsm.Command) error {
		_, err := d.Propose(t.Context(), "", cmd)
		return err
	}
	d.nova = &novatest.Sites{
		Nova:  novatest.New(commit, "c1", "c2"),
		Zones: map[string]string{"c1": "az1", "c2": "az2"}, MemoryMB: map[string]int64{"c1": 1 << 20, "c2": 1 << 20}, Disks: instances.DisksInSitePool,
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
func (d *diskCloud) boot(t *testing.T, s instances.Server, stage fsm.DiskStage, problem string) {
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

func fromImage(name, project string) instances.Server {
	return instances.Server{ID: name, Name: name, Project: project, Host: "c1", State: instances.Active, Status: "ACTIVE", LocalDisk: true}
}

func TestASelectionOfInstancesIsStoredAndKeepsItsRate(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	if got := must(d.api.DiskReplication(t.Context(), apitest.ClusterAA)).Selection; got.SelectsAny() || got.Rate != fsm.DefaultFlattenRate {
		t.Errorf("at first: got %+v", got)
	}
	must(d.api.SelectDisks(t.Context(), apitest.ClusterAA, client.DiskSelection{All: true, Rate: 8 << 20}))
	got := must(d.api.SelectDisks(t.Context(), apitest.ClusterAA, client.DiskSelection{Projects: []string{emptyProject}, Property: "dr=yes"})).Selection
	if want := (client.DiskSelection{Projects: []string{emptyProject}, Property: "dr=yes", Rate: 8 << 20}); !reflect.DeepEqual(got, want) {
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

	selection := client.DiskSelection{Projects: []string{"shop", emptyProject}, Rate: 32 << 20}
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
	if plan.Problems != 1 || !strings.Contains(plan.Instances[0].Problem, "compute host c2") || !strings.Contains(fmt.Sprint(plan.Warnings), emptyProject) {
		t.Errorf("got %+v", plan)
	}

	if !strings.Contains(fmt.Sprint(plan.Warnings), "no disk of 1 selected instance with local disks, such as diskless on c1") {
		t.Errorf("got the warnings %q, want the instance whose disks are elsewhere", plan.Warnings)
	}

	d.storage.Problem = "the pool has no trash"
	if plan = must(d.api.PlanDisks(t.Context(), apitest.ClusterAA, selection)); plan.Problem != d.storage.Problem || plan.Problems != 2 || plan.Cost != nil {
		t.Errorf("with a problem of the driver: got %+v", plan)
	}
	if cl, _ := d.Known().Cluster(apitest.ClusterAA); cl.Disks != nil {
		t.Errorf("a dry run has stored %+v", cl.Disks)
	}
}

const emptyProject = "0123456789abcdef0123456789abcdef"

func TestTheDryRunRefusesTheNameOfAProjectAndWarnsOfWhatSelectsNothing(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	web := fromImage("web", "p1")
	web.Metadata = map[string]string{"dr": "yes"}
	d.boot(t, web, "", "")
	d.Do(t, fsm.SelectDisks{Cluster: apitest.ClusterAA, Selection: fsm.DiskSelection{Projects: []string{"emptied"}}})
	if _, err := d.api.SelectDisks(t.Context(), apitest.ClusterAA, client.DiskSelection{Projects: []string{"shop"}}); err == nil {
		t.Error("the name of a project is selected without a dry run")
	}
	for _, try := range []struct {
		selection client.DiskSelection
		warnings  int
		refused   string // a project
	}{
		{client.DiskSelection{Projects: []string{"p1"}, Property: "dr=yes"}, 0, ""},
		{client.DiskSelection{Projects: []string{"p1", "shop"}}, 0, "shop"},
		{client.DiskSelection{Projects: []string{emptyProject, emptyProject + emptyProject, webID, "emptied"}}, 4, ""},
		{client.DiskSelection{Projects: []string{"p1"}, Property: "dr=true"}, 1, ""},
	} {
		plan, err := d.api.PlanDisks(t.Context(), apitest.ClusterAA, try.selection)
		if len(plan.Warnings) != try.warnings || (err == nil) != (try.refused == "") ||
			(err != nil && !refusesField(err, client.CodeInvalid, "projects", try.refused)) {
			t.Errorf("%+v: got %q and %v", try.selection, plan.Warnings, err)
		}
	}
}

func TestTheDryRunCountsTheInstancesWhoseReplicasAwaitAMeasurement(t *testing.T) {
	t.Parallel()
	for name, try := range map[string]struct {
		link api.Replication
		want int
	}{
		"measured":          {api.Replication{Reachable: true, Healthy: true}, 0},
		"newer than a sync": {api.Replication{Reachable: true, Healthy: true, Lag: time.Minute}, 1},
		"a lost target":     {api.Replication{}, 0},
	} {
		d := newDiskCloud(t, func(cfg *api.Config) {
			cfg.Replication = func(string) []api.Replication {
				link := try.link
				link.BackendID = "site-b"
				link.At = time.Now()
				return []api.Replication{link, {BackendID: "site-c", At: time.Now()}}
			}
		})
		d.boot(t, fromImage("web", "shop"), fsm.DisksReplicated, "")
		d.boot(t, fromImage("new", "shop"), fsm.DisksCopying, "")
		if got := must(d.api.PlanDisks(t.Context(), apitest.ClusterAA, client.DiskSelection{All: true})).Unmeasured; got != try.want {
			t.Errorf("%s: got %d, want %d", name, got, try.want)
		}
	}
}

func TestAnInstanceIsProtectedOnlyOnceItsDisksAreReplicated(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	d.boot(t, fromImage("unselected", "shop"), "", "")
	d.boot(t, fromImage("waiting", "shop"), fsm.DisksWaiting, "the pool has no trash")
	d.boot(t, fromImage("flattening", "shop"), fsm.DisksFlattening, "")
	d.boot(t, fromImage("copying", "shop"), fsm.DisksCopying, "")
	d.boot(t, fromImage("replicated", "shop"), fsm.DisksReplicated, "")
	vault := fromImage("vault", "shop")
	vault.TPM = true
	d.boot(t, vault, fsm.DisksReplicated, "")
	mixed := fromImage("mixed", "shop")
	mixed.Volumes = []string{"data"}
	d.Do(t, volumeOf("data", "shop", true))
	d.Locate(t)
	d.boot(t, mixed, fsm.DisksFlattening, "")
	d.RecordDisks(t, fsm.DiskOwner{ID: "deleted", Stage: fsm.DisksReplicated, Problem: "Nova has deleted the instance"}, "_disk")

	p := must(d.api.WholeProtection(t.Context(), client.ProtectionQuery{All: true}, time.Minute))
	wantServers(t, p, map[string]judged{
		"unselected": {"unprotected", []string{"disks_unselected"}},
		"waiting":    {"unprotected", []string{"disks_waiting"}},
		"flattening": {"unprotected", []string{"disks_flattening"}},
		"mixed":      {"unprotected", []string{"disks_flattening"}},
		"copying":    {"unprotected", []string{"disks_copying"}},
		"vault":      {"unprotected", []string{"vtpm"}},
		"replicated": {"protected", nil},
	})
	for _, want := range []string{"the pool has no trash", "1.0 GiB left", "lockstep instances protect --all", "1 disk of deleted instances"} {
		if got := fmt.Sprint(p.Causes, p.Warnings); !strings.Contains(got, want) {
			t.Errorf("%q is missing in %s", want, got)
		}
	}
	if len(p.Volumes) != 1 {
		t.Errorf("disks are listed as volumes: %+v", p.Volumes)
	}
	ofCluster := must(d.api.Protection(t.Context(), client.ProtectionQuery{Cluster: apitest.ClusterAA}, time.Minute))
	if want := (client.ProtectionCount{Protected: 1, Unprotected: 5}); ofCluster.ServerCounts != want {
		t.Errorf("the cluster has %+v, want %+v", ofCluster.ServerCounts, want)
	}
}

func TestUnselectedDisksAreOneCauseWithOrWithoutAVolume(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	d.Do(t, volumeOf("data", "shop", true))
	d.Locate(t)
	mixed := fromImage("mixed", "shop")
	mixed.Volumes = []string{"data"}
	d.boot(t, mixed, "", "")
	d.boot(t, fromImage("bare", "shop"), "", "")
	p := must(d.api.Protection(t.Context(), client.ProtectionQuery{}, time.Minute))
	if len(p.Causes) != 1 || p.Causes[0].Code != client.CauseDisksUnselected || p.Causes[0].Servers != 2 {
		t.Errorf("got %+v", p.Causes)
	}
}

func TestAClusterCountsTheInstancesThatAreStillUnselected(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t, func(cfg *api.Config) {
		cfg.LastUnselectedServers = func() []string { return []string{"web", "batch", "selected"} }
	})
	d.boot(t, fromImage("selected", "shop"), fsm.DisksFlattening, "")
	cl := must(d.api.Cluster(t.Context(), apitest.ClusterAA))
	if fact := advice.GlanceAt(cl, advice.Cluster(cl), nil).Facts[1]; cl.Coverage.UnselectedServers != 2 || fact.Task.Kind != advice.TaskShowAllProtection {
		t.Errorf("got %+v and %+v", cl.Coverage, fact)
	}
}

func TestTheCountsOfAClusterIncludeInstancesWithOnlyNovasDisks(t *testing.T) {
	t.Parallel()
	var plan instances.Plan
	d := newDiskCloud(t, func(cfg *api.Config) {
		cfg.LastServerPlan = func(*fsm.Cluster, string) instances.Plan { return plan }
	})
	d.boot(t, fromImage("replicated", "shop"), fsm.DisksReplicated, "")
	d.boot(t, fromImage("flattening", "shop"), fsm.DisksFlattening, "")
	counts := func() client.ProtectionCount {
		return must(d.api.Cluster(t.Context(), apitest.ClusterAA)).Coverage.Servers
	}
	if got := counts(); got != (client.ProtectionCount{Unprotected: 1, Unknown: 1}) {
		t.Errorf("before the dry run: %+v", got)
	}
	plan = must(instances.Look(t.Context(), d.nova, d.Known(), instances.Question{Cluster: apitest.ClusterAA, Target: "site-b", Forced: true, SiteLost: true}))
	if got := counts(); got != (client.ProtectionCount{Protected: 1, Unprotected: 1}) {
		t.Errorf("after the dry run: %+v", got)
	}
}

func TestTheReplicaOfADiskCountsLikeThatOfAVolume(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", At: time.Now(), Reachable: true, Healthy: true, Lag: time.Hour}, {BackendID: "site-c", At: time.Now()}}
		}
	})
	d.boot(t, fromImage("web", "shop"), fsm.DisksReplicated, "")
	must(d.api.SetPromise(t.Context(), apitest.ClusterAA, client.Terms{MaxLoss: "5m"}))
	p := must(d.api.Protection(t.Context(), client.ProtectionQuery{}, time.Minute))
	wantServers(t, p, map[string]judged{"web": {"unprotected", []string{"lag"}}})
	if !strings.Contains(p.Causes[0].Detail, "disk web_disk") {
		t.Errorf("got %+v", p.Causes)
	}
}

const (
	webID     = "00000000-0000-4000-8000-000000000eb0"
	webDiskID = "00000000-0000-5000-8000-00000000d15c"
)

func TestCindersAPIShowsNothingOfADisk(t *testing.T) {
	t.Parallel()
	// Two deployments get the same history, but only one has a disk.
	with := newDiskCloud(t)
	without := newDiskCloud(t)
	with.withNamedDisk(t)
	compare := func(when string) {
		for _, path := range []string{
			"volumes/detail", "volumes/detail?all_tenants=1", "volumes/summary", "volumes/summary?all_tenants=1", "volumes/" + webDiskID,
			"volumes?name=" + webID + "_disk", "messages", "messages?all_tenants=1", "messages?resource_uuid=" + webDiskID, "attachments", "limits",
			"os-quota-sets/" + apitest.Project + "?usage=true", "os-hosts/vol1@aa",
		} {
			ask := func(d *diskCloud) apitest.Answer {
				return apitest.NewClient(t, d.server).With("OpenStack-API-Version", "volume 3.70").Do(http.MethodGet, "/v3/"+apitest.Project+"/"+path, nil)
			}
			got := ask(with)
			want := ask(without)
			if isMessage := strings.Contains(string(got.Body), `"resource_type":"INSTANCE"`); isMessage && !strings.Contains(string(got.Body), webDiskID) {
				continue // the owner is told about the instance
			}
			isAnswered := got.Status == http.StatusOK || path == "volumes/"+webDiskID
			if !isAnswered || got.Status != want.Status || string(got.Body) != string(want.Body) {
				t.Errorf("%s, %s: got %d %s, want %d %s", when, path, got.Status, got.Body, want.Status, want.Body)
			}
		}
	}
	compare("at first")
	with.failOver(t)
	without.failOver(t)
	compare("after a forced failover")
}

// imageBooted is a Nova whose instances have a local root disk and the volume "drilled".
type imageBooted struct{ originals }

func (imageBooted) TwinOf(_ context.Context, id string) (fsm.Twin, error) {
	return fsm.Twin{Server: id, Disks: []fsm.TwinDisk{{}, {Volume: "drilled"}}}, nil
}

func TestATestInstanceBootsFromTheCopiesOfReplicatedDisks(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Drillable(t)
	n.OfferDisks(t)
	n.Do(t, fsm.AnnounceSteps{Host: "vol1@aa", Offer: fsm.Offer{Nova: true}})
	c := goClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Compute = imageBooted{} }))
	drill := func(stage fsm.DiskStage) error {
		n.RecordDisks(t, fsm.DiskOwner{ID: dbID, Host: "c1", Stage: stage}, "_disk.swap", "_disk.config", "_disk.eph0", "_disk")
		_, err := c.RequestDrill(t.Context(), client.DrillRequest{Cluster: apitest.ClusterAA, BackendID: "site-b", Boot: &client.DrillBoot{Servers: []string{dbID}}}, "")
		return err
	}
	if err := drill(fsm.DisksCopying); !strings.Contains(fmt.Sprint(err), "lockstep instances protect") {
		t.Errorf("during the first copy: got %v", err)
	}
	if err := drill(fsm.DisksReplicated); err != nil {
		t.Fatal(err)
	}
	run, _ := n.Known().OpenDrill(apitest.ClusterAA)
	var disks []string
	for _, d := range run.Drill.Twins()[0].Disks {
		disks = append(disks, strings.TrimPrefix(d.Volume, dbID))
	}
	if got, want := strings.Join(disks, " "), "_disk _disk.eph0 _disk.swap drilled"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	root := run.Drill.Twins()[0].Disks[0].ID
	shown := apitest.NewClient(t, apitest.NewServer(t, n)).Do(http.MethodGet, "/v3/"+apitest.Project+"/volumes/"+root, nil)
	if got := fmt.Sprint(shown.At(t, "volume", "size"), " ", shown.At(t, "volume", "bootable")); got != "2 true" {
		t.Errorf("Nova would see %s", shown.Body)
	}
}

func TestTheLargestSelectionOfProjectsHasADryRun(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	var selection client.DiskSelection
	for i := range 1000 {
		selection.Projects = append(selection.Projects, fmt.Sprintf("%032x", i))
	}
	d.boot(t, fromImage("web", selection.Projects[999]), "", "")
	if plan := must(d.api.PlanDisksWithCost(t.Context(), apitest.ClusterAA, selection)); plan.Start != 1 || plan.Cost == nil {
		t.Errorf("%d instances start, at the cost %v", plan.Start, plan.Cost)
	}
	must(d.api.SelectDisks(t.Context(), apitest.ClusterAA, selection))
}
