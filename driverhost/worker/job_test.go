package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// vault is a driver with blocks, and a store. A copy has two halves, with the call "halfway" between them.
type vault struct {
	*driver
	driverhost.BlockDriver
	driverhost.ImageCopier
	worker.ImageService
}

const half = 8 << 20

func (d vault) OpenBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.OpenedBlocks, error) {
	if req.Note == "" {
		return driverhost.OpenedBlocks{Note: "attaching", Again: true}, nil
	}
	if req.Freeze {
		_ = d.call(ctx, "frozen copy", "") // it is only heard
	}
	return driverhost.OpenedBlocks{Size: 1 << 30, Note: req.Note}, d.call(ctx, "attach", fmt.Sprint("resume=", req.Resume))
}

func (d vault) CloseBlocks(ctx context.Context, req driverhost.BlocksJob) error {
	return d.call(ctx, "detach", fmt.Sprint("track=", req.Track))
}

func (vault) ReadBlocks(context.Context, driverhost.BlocksRequest, []byte) error  { return nil }
func (vault) WriteBlocks(context.Context, driverhost.BlocksRequest, []byte) error { return nil }

func (d vault) FlushBlocks(ctx context.Context, _ driverhost.BlocksRequest) error {
	return d.call(ctx, "flush", "")
}

func (vault) Locate(b backupstore.Backup) (backupstore.BackupPlace, error) {
	return backupstore.BackupPlace{Key: b.Time.Format(time.TimeOnly)}, nil
}

func (d vault) Save(ctx context.Context, _ backupstore.Backup, from backupstore.Disk, p backupstore.Progress) (int, error) {
	return 2, d.copyWith(ctx, from.Read, p)
}

func (d vault) Restore(ctx context.Context, _ backupstore.Backup, to backupstore.Disk, p backupstore.Progress) error {
	if changed, _ := to.Changed(ctx, driverhost.Extent{Length: half}); len(changed) == 0 { // the disk of a check
		p.Reached(half, 2*half)
		return d.call(ctx, "verify", "")
	}
	return d.copyWith(ctx, to.Write, p)
}

func (vault) ChangedExtents(_ context.Context, req driverhost.BlocksRequest) ([]driverhost.Extent, error) {
	return []driverhost.Extent{req.Extent}, nil
}

func (d vault) copyWith(ctx context.Context, move func(context.Context, []byte, int64) error, p backupstore.Progress) error {
	if err := move(ctx, make([]byte, half-p.From), p.From); err != nil {
		return err
	}
	p.Reached(half, 2*half)
	if err := d.call(ctx, "halfway", fmt.Sprint("from=", p.From/half)); err != nil {
		return err
	}
	return move(ctx, make([]byte, half), half)
}

func (vault) Measure(context.Context, backupstore.Backup) (int64, error) { return 1 << 30, nil }

func (d vault) Describe(ctx context.Context, _ backupstore.Backup) (backupstore.BackedUpVolume, error) {
	return backupstore.BackedUpVolume{}, d.call(ctx, "describe", "")
}

func (d vault) Delete(ctx context.Context, _ backupstore.Backup) error {
	return d.call(ctx, "erase", "")
}

// withVault starts a member with the volumes "idle" and "used", and the backup "old".
func withVault(t *testing.T) *node {
	t.Helper()
	d := vault{driver: newDriver()}
	d.can.Blocks, d.can.Images, d.can.Drafts = true, true, true
	n := start(newWorld(t), d.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.Backups = worker.Backups{Offered: []fsm.BackupStore{{Name: "s"}}, Stores: map[string]backupstore.Store{"s": d}}
		cfg.Key = func(ctx context.Context, id string) ([]byte, error) { return []byte(id), d.call(ctx, "key", id) }
		cfg.CheckSpareKey = func(ctx context.Context, id string) error { return d.call(ctx, "spare", id) }
		cfg.Images, svc.Open = d, opener(d.driver, d)
	})
	n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
	n.must(fsm.FinalizeFormat{Format: fsm.Format})
	n.lease.grant()
	synctest.Wait()
	for _, id := range []string{"idle", "used"} {
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: hostName, Replicated: true}})
	}
	time.Sleep(time.Minute)
	n.must(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "used"}})
	n.must(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "used", Status: fsm.AttachAttached}})
	n.works("attach resume=false, halfway from=0, detach track=true", func() { n.must(backUp("old", "idle")) })
	return n
}

func backUp(id, volume string) fsm.Command {
	return fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: id, VolumeID: volume}, Force: true}
}

func backUpSnapshot(id string) fsm.Command {
	return fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: id, VolumeID: "used", SnapshotID: "s"}}
}

// works expects exactly some calls of a vault within a minute of an event.
func (n *node) works(want string, event func()) {
	n.tb.Helper()
	before := len(n.heard())
	event()
	time.Sleep(time.Minute)
	calls := slices.DeleteFunc(n.heard()[before:], func(call string) bool {
		return !slices.Contains([]string{"attach", "detach", "halfway", "flush", "erase", "publish", "abandon"}, strings.Fields(call)[0])
	})
	if got := strings.Join(calls, ", "); got != want {
		n.tb.Errorf("got the calls %q, want %q", got, want)
	}
}

// holds commits a command, and leaves its job hanging in a call.
func (n *node) holds(call string, cmd fsm.Command) {
	n.on(call, untilCancelled)
	n.must(cmd)
	time.Sleep(time.Minute)
	n.on(call, nil)
}

func (n *node) stalls() {
	n.lease.lapse()
	synctest.Wait()
	n.lease.grant()
}

func (n *node) backupIs(status fsm.VolumeStatus, why string) {
	n.tb.Helper()
	if b, _ := n.Applied().VolumeBackup("b"); b.Status != status || b.Remains != "" || !strings.Contains(explain.Refusal(b.Problem), why) {
		n.tb.Errorf("the backup is %s (%s), want %s (%s)", b.Status, explain.Refusal(b.Problem), status, why)
	}
}

func TestAJobContinuesOnlyWithTheSameBytes(t *testing.T) {
	t.Parallel()
	restore, failover := fsm.RestoreVolume{ID: "idle", BackupID: "old"}, func(n *node) { n.switchTo("f") }
	for name, test := range map[string]struct {
		ask   fsm.Command
		event func(*node)
		calls string
	}{
		"backup, stall":           {backUp("b", "idle"), (*node).stalls, "attach resume=true, halfway from=1, detach track=true"},
		"backup, failover":        {backUp("b", "idle"), failover, "detach track=false, erase, attach resume=false, halfway from=0, detach track=true"},
		"frozen backup, failover": {backUp("b", "used"), failover, "attach resume=true, halfway from=1, detach track=false"},
		"snapshot, failover":      {backUpSnapshot("b"), failover, "detach track=false, erase, attach resume=false, halfway from=0, detach track=false"},
		"restore, stall":          {restore, (*node).stalls, "attach resume=true, halfway from=1, flush, detach track=false"},
		"restore, failover":       {restore, failover, "detach track=false, attach resume=false, halfway from=0, flush, detach track=false"},
	} {
		bubble(t, name, func(t *testing.T) {
			n := withVault(t)
			n.holds("halfway", test.ask)
			n.works(test.calls, func() { test.event(n) })
			n.shows("idle", fsm.StatusAvailable)
			for b := range n.Applied().VolumeBackups(0) {
				if b.Status != fsm.StatusAvailable || b.Objects != 2 {
					t.Errorf("got %+v", b)
				}
			}
		})
	}
}

func TestAJobCommitsBeforeItCleansUp(t *testing.T) {
	t.Parallel()
	bubble(t, "its success", func(t *testing.T) {
		n := withVault(t)
		n.holds("detach", backUp("b", "used"))
		n.works("detach track=true", n.stalls)
		n.backupIs(fsm.StatusAvailable, "")
	})
	bubble(t, "its failure", func(t *testing.T) {
		n := withVault(t)
		n.on("halfway", answers(errBroken))
		n.holds("erase", backUp("b", "idle"))
		n.on("halfway", nil)
		n.works("detach track=false, erase", n.stalls)
		n.backupIs(fsm.StatusError, errBroken.Error())
	})
	bubble(t, "and only writes that are flushed", func(t *testing.T) {
		n := withVault(t)
		n.on("flush", untilCancelled)
		n.holds("halfway", fsm.RestoreVolume{ID: "idle", BackupID: "old"})
		n.on("flush", nil)
		n.works("attach resume=true, halfway from=0, flush, detach track=false", n.stalls)
	})
}

func TestASilentStore(t *testing.T) {
	t.Parallel()
	bubble(t, "holds up neither a drain nor a restore", func(t *testing.T) {
		n := withVault(t)
		for i := range 20 {
			n.holds("halfway", backUpSnapshot(fmt.Sprint("b", i)))
		}
		n.works("attach resume=false, halfway from=0, flush, detach track=false", func() { n.must(fsm.RestoreVolume{ID: "idle", BackupID: "old"}) })
		n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
		synctest.Wait()
		if n.proposed("MemberDrained") != 1 {
			t.Errorf("no drain after %q", n.heard())
		}
	})
	bubble(t, "does not hinder a cancel", func(t *testing.T) {
		n := withVault(t)
		n.holds("halfway", backUp("b", "idle"))
		n.works("detach track=false, erase", func() { n.must(fsm.SteerJob{Operation: n.Applied().JobsOf("b")[0].ID, Cancel: true}) })
		n.backupIs(fsm.StatusError, "cancelled")
	})
	bubble(t, "fails a backup in the end", func(t *testing.T) {
		n := withVault(t)
		n.on("halfway", answers(driverhost.RetryAfter(time.Second, errBroken)))
		n.must(backUp("b", "idle"))
		time.Sleep(9 * time.Minute)
		n.backupIs(fsm.StatusCreating, "")
		if waits := n.Applied().JobsOf("b")[0].Job.Waits; waits != errBroken.Error() {
			t.Errorf("the job waits for %q", waits)
		}
		time.Sleep(2 * time.Minute)
		n.backupIs(fsm.StatusError, errBroken.Error())
	})
}

func TestAJobKeepsItsBandwidth(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := withVault(t)
		n.on("attach", func(context.Context) error { time.Sleep(time.Second); return nil })
		n.must(backUp("b", "idle"))
		n.must(fsm.SteerJob{Operation: n.Applied().JobsOf("b")[0].ID, Bandwidth: new(int64(1))})
		time.Sleep(12 * time.Second) // of 16 MiB, the first call's are free
		n.backupIs(fsm.StatusCreating, "")
		time.Sleep(6 * time.Second)
		n.backupIs(fsm.StatusAvailable, "")
	})
}

func TestABackupThatCannotBeDeletedCanBeForgotten(t *testing.T) {
	t.Parallel()
	bubble(t, "and its problem has the command", func(t *testing.T) {
		n := withVault(t)
		n.commitAndWait(backUp("b", "idle"))
		n.on("erase", answers(backupstore.ErrNotDeletable))
		n.commitAndWait(fsm.DeleteVolumeBackup{ID: "b"})
		n.backupIs(fsm.StatusError, "(lockstep volume backup forget b)")

		n.must(fsm.DeleteVolumeBackup{ID: "b", Forget: true})
	})
}
