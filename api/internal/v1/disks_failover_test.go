package v1_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

// withNamedDisk records the root disk of the instance "web" with IDs such as the driver gives.
func (d *diskCloud) withNamedDisk(t *testing.T) {
	t.Helper()
	d.Do(t, fsm.RecordDisks{
		Host: "vol1@aa", Epoch: 1,
		Owner: fsm.DiskOwner{ID: webID, Name: "web", Project: apitest.Project, Host: "c1", Generation: "none", Stage: fsm.DisksReplicated},
		Disks: []fsm.FoundDisk{{ID: webDiskID, Name: webID + "_disk", Size: 2, Replicated: true}},
	})
}

func (d *diskCloud) failOver(t *testing.T) {
	t.Helper()
	d.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	d.Finish(t, fsm.OldSiteClosed)
}

func TestADiskThatStayedBehindHasItsNameAndItsOwnAdvice(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	d.withNamedDisk(t)
	d.failOver(t)
	cl, _ := d.Known().Cluster(apitest.ClusterAA)
	d.Do(t, fsm.LocateDisks{Host: "vol1@aa", Epoch: cl.Epoch, Instance: webID, ComputeHost: "c1", LeftAt: "default", Problem: "site-b has no disk"})

	p := must(d.api.Protection(t.Context(), client.ProtectionQuery{}, time.Minute))
	wantServers(t, p, map[string]judged{webID: {"unprotected", []string{"disks_left_behind", "old_connection"}}})
	c := p.Causes[0]
	if remedy := advice.Protect(c); remedy.Task.Kind != advice.TaskShowInstances || c.Remedy != remedy.String() || c.Site != "default" || c.Example != "web" {
		t.Errorf("got %+v", c)
	}
	if err := d.api.ForgetVolume(t.Context(), webDiskID, "default"); !strings.Contains(fmt.Sprint(err), "is a disk of instance "+webID) {
		t.Errorf("forget: got %v", err)
	}
	failed := []client.FailedVolume{{ID: webDiskID}}
	if d.api.NameDisks(t.Context(), apitest.ClusterAA, failed); failed[0].Name != "web_disk" {
		t.Errorf("got %+v", failed)
	}
}

func TestNoInstanceCountsAsReplicatedAfterAForcedFailover(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	for _, name := range []string{"followed", "missed", "outdated", "pending"} {
		d.boot(t, fromImage(name, "shop"), fsm.DisksReplicated, "")
	}
	d.boot(t, fromImage("flattening", "shop"), fsm.DisksFlattening, "")
	d.Do(t, volumeOf("data", "shop", true))
	d.Locate(t)
	verification := must(d.api.Protection(t.Context(), client.ProtectionQuery{}, time.Minute)).Verification[0]
	if verification.Disks != 4 {
		t.Errorf("got %+v", verification)
	}

	d.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	d.Claim(t)
	f, _ := d.Failover()
	d.Do(t, fsm.StageResults{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Results: []fsm.VolumeResult{
		{VolumeID: "missed_disk", Failed: true}, {VolumeID: "pending_disk", Failed: true, PendingAt: "site-b"},
	}})
	d.Do(t, fsm.FailoverCompleted{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Results: 2, OldSite: fsm.OldSiteClosed})
	for _, m := range f.Members {
		d.Switched(t, m.Host, "")
	}
	d.Do(t, fsm.FinishFailover{Failover: f.ID, Attempt: f.Attempt, Term: 1})
	cl := must(d.api.Cluster(t.Context(), apitest.ClusterAA))
	d.Do(t, fsm.LocateDisks{Host: "vol1@aa", Epoch: cl.Epoch, Instance: "outdated", ComputeHost: "c1", LeftAt: "default", Problem: "site-b has no disk"})

	got := must(d.api.DiskReplication(t.Context(), apitest.ClusterAA))
	stages := map[string]string{}
	for _, in := range got.Instances {
		stages[in.ID] = in.Stage
	}
	want := map[string]string{
		"followed": "not_reprotected", "missed": "left_behind", "outdated": "left_behind", "flattening": "left_behind", "pending": "failover_pending",
	}
	if !reflect.DeepEqual(stages, want) || got.Problems != 5 {
		t.Errorf("got %+v", got)
	}
	const progress = "0 of 5 instances replicated, 1 without replicas until the reprotect, 1 with a pending failover, 3 left behind by a failover"
	if text := advice.DiskProgress(got); text != progress {
		t.Errorf("got %q", text)
	}
	if text := advice.GlanceAt(cl, advice.Cluster(cl), nil).Facts[5].More; !strings.Contains(text, "2 disks stayed behind") {
		t.Errorf("got %q", text)
	}
}

func TestAnInstanceThatHasNotFollowedItsDisksIsNotProtected(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "default", At: time.Now(), Reachable: true, Healthy: true}}
		}
	})
	d.boot(t, fromImage("stayed", "shop"), fsm.DisksReplicated, "")
	d.boot(t, fromImage("moved", "shop"), fsm.DisksReplicated, "")
	d.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Planned, Attached: true})
	d.Finish(t, "")
	d.nova.Edit("moved", func(g *novatest.Guest) { g.Host = "c2" })
	d.RecordDisks(t, fsm.DiskOwner{ID: "moved", Host: "c2", Generation: "none", Stage: fsm.DisksReplicated}, "_disk")
	p := must(d.api.Protection(t.Context(), client.ProtectionQuery{Cause: client.CauseOldConnection}, time.Minute))
	if len(p.Servers) != 1 || p.Servers[0].ID != "stayed" {
		t.Errorf("got %+v", p.Servers)
	}
}

func TestTheLostWritesOfADiskBecomeAVolumeOfItsProject(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t, func(cfg *api.Config) {
		cfg.LostWrites = func(_ context.Context, _, _, after string, _ int) ([]api.LostCopy, error) {
			if after == "image" {
				return nil, nil
			}
			return []api.LostCopy{{Reference: "image", StorageID: webDiskID, SizeGiB: 2}}, nil
		}
	})
	d.withNamedDisk(t)
	d.failOver(t)
	if got := must(d.api.LostWrites(t.Context(), apitest.ClusterAA, "default")); got[0].Kind != "disk" || got[0].Name != "web_disk" {
		t.Errorf("got %+v", got)
	}
	d.Do(t, fsm.SetClusterDisabled{Cluster: apitest.ClusterAA})
	id := must(d.api.Rescue(t.Context(), apitest.ClusterAA, "default", client.RescueRequest{Reference: "image"}))
	v, _ := d.Known().Volume(id)
	if v.ProjectID != apitest.Project || v.Name != "web_disk-rescued" || v.Size != 2 || !v.Bootable || v.Role != "" {
		t.Errorf("got %+v", v)
	}
}

func TestARescuedDiskGetsAReplicatedTypeThatFits(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t, func(cfg *api.Config) {
		cfg.LostWrites = func(context.Context, string, string, string, int) ([]api.LostCopy, error) {
			return []api.LostCopy{{Reference: "image", StorageID: webDiskID, SizeGiB: 2}}, nil
		}
	})
	d.withNamedDisk(t)
	d.failOver(t)
	replicated := fsm.KeyValue{Key: client.SpecReplicated, Value: client.SpecYes}
	onBackend := func(name string) []fsm.KeyValue {
		return []fsm.KeyValue{replicated, {Key: "volume_backend_name", Value: name}}
	}
	for _, added := range []struct {
		fsm.VolumeType

		fits bool
	}{
		{fsm.VolumeType{Name: "private", Private: true, ExtraSpecs: onBackend("aa")}, false},
		{fsm.VolumeType{Name: "elsewhere", ExtraSpecs: onBackend("bb")}, false},
		{fsm.VolumeType{Name: "shared", ExtraSpecs: []fsm.KeyValue{{Key: "multiattach", Value: client.SpecYes}, replicated}}, false},
		{fsm.VolumeType{Name: "usable", ExtraSpecs: onBackend("aa")}, true},
	} {
		added.ID = "id-" + added.Name
		d.Do(t, fsm.CreateVolumeType{Type: added.VolumeType})
		id := must(d.api.Rescue(t.Context(), apitest.ClusterAA, "default", client.RescueRequest{Reference: "image"}))
		v, _ := d.Known().Volume(id)
		if v.Replicated != added.fits || (v.VolumeType == added.Name) != added.fits {
			t.Errorf("with the type %s: got %+v", added.Name, v)
		}
	}
}

func TestTheAdviceForOutdatedReplicasAlsoHoldsAfterASiteLoss(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	d.boot(t, fromImage("web", "shop"), fsm.DisksReplicated, "")
	d.RecordDisks(t, fsm.DiskOwner{ID: "web", Host: "c1", Stage: fsm.DisksCopying}, "_disk")
	plan := must(d.api.PlanServers(t.Context(), client.FollowRequest{Cluster: apitest.ClusterAA}, "site-b", client.Forced))
	if got := fmt.Sprint(plan.Servers[0].Obstacles); !strings.Contains(got, "if its site works, wait") || !strings.Contains(got, "if the site is lost") {
		t.Errorf("got %s", got)
	}
}

func TestTheErrorOfARunNamesItsInstance(t *testing.T) {
	t.Parallel()
	d := newDiskCloud(t)
	const runID = "00000000-0000-5000-8000-0000000000f1"
	d.Do(t, fsm.RequestFailover{ID: runID, Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Planned, Run: &fsm.RunOptions{Servers: true}})
	task := d.ClaimStep(t)
	blocked := fsm.RunServer{ID: webID, Name: "web", State: fsm.ServerBlocked, Problem: "no disk"}
	d.Do(t, fsm.ReportServers{Task: task, Servers: []fsm.RunServer{blocked}}, fsm.EndStep{Task: task})
	run := must(d.api.Run(t.Context(), runID))
	if want := "first web (" + webID[:8] + ")"; !strings.Contains(run.Error, want) || !strings.Contains(run.Steps[task.Step].Message, want) {
		t.Errorf("got %+v, want %q", run, want)
	}
}
