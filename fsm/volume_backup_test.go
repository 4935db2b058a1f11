package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

const posix = "cinder.backup.drivers.posix.PosixBackupDriver"

func offersStores(host string) fsm.ReportAbilities {
	return fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Blocks: true, NameID: true, ImageCache: fsm.ImageCache{Images: 2}, Stores: []fsm.BackupStore{
		{Name: "retired", Service: "old"},
		{Name: "near", Service: posix, Site: "default", For: []string{"site-c"}},
		{Name: "far", Service: posix, Site: "site-b", For: []string{"site-b"}},
	}}}
}

func backUp(id, volume string) fsm.CreateVolumeBackup {
	return fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: id, VolumeID: volume, ProjectID: "p"}, Force: true}
}

func increment(id, project string) fsm.CreateVolumeBackup {
	return fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: id, VolumeID: "v", ProjectID: project}, Incremental: true}
}

func importOf(id, project, key string) fsm.ImportVolumeBackup {
	return fsm.ImportVolumeBackup{Backup: fsm.VolumeBackup{ID: id, VolumeID: "gone", ProjectID: project, Size: 1, Service: posix, Key: key}}
}

func progressOf(s *fsm.State, op fsm.Operation) fsm.ReportJob {
	cl, _ := s.Cluster(op.Cluster)
	return fsm.ReportJob{Operation: op.ID, Host: op.Host, Epoch: cl.Epoch, Progress: fsm.JobProgress{Reports: op.Job.Reports + 1, Epoch: cl.Epoch, Key: "key", Done: 7}}
}

// backedUp returns a log with the volume v and its backup "full".
func backedUp(t *testing.T) *log {
	t.Helper()
	l := settled(t)
	l.volume("v", true)
	l.conflict(backUp("full", "v"), fsm.BackupStoreMissing)
	l.do(offersStores(n1))
	l.done(backUp("full", "v"))
	return l
}

func (l *log) volumeBackup(id string) fsm.VolumeBackup {
	b, _ := l.s.VolumeBackup(id)
	return b
}

// backsUp applies each command of backups, for the golden log.
func (l *log) backsUp() {
	for _, svc := range slices.Collect(l.s.Members(dev)) {
		l.do(offersStores(svc.Host))
	}
	l.do(backUp("b0", "rescued"))
	op := l.s.JobsOf("b0")[0]
	l.do(progressOf(l.s, op), fsm.SteerJob{Operation: op.ID, Bandwidth: new(int64(9))}, l.end(op, ""))
	l.done(importOf("b1", "p", "key"), fsm.RestoreVolume{ID: "rescued", BackupID: "b0"})
	l.do(fsm.EditVolumeBackup{ID: "b0", Edit: fsm.Edit{Name: new("nightly")}}, fsm.ResetVolumeBackup{ID: "b1", Status: fsm.StatusError})
	l.done(fsm.DeleteVolumeBackup{ID: "b1"}, fsm.ReportBackup{Host: n1, ID: "b0", Error: "damaged"})
}

// checkBackups checks that the statuses of backups agree with their jobs, and the counts with the records.
func (h *history) checkBackups() {
	h.Helper()
	usage := map[string]fsm.BackupUsage{}
	for b := range h.s.VolumeBackups(0) {
		changes := slices.ContainsFunc(h.s.JobsOf(b.ID), func(op fsm.Operation) bool { return op.UsesBackupStore() && op.Kind != fsm.OpRestoreVolume })
		if changes != busy(b.Status, false) || b.Usable() && (!b.Whole || len(h.s.BackupChain(b.ID)) == 0) {
			h.Errorf("%+v has the jobs %+v", b, h.s.JobsOf(b.ID))
		}
		if b.Schedule != "" {
			continue
		}
		usage[b.ProjectID] = fsm.BackupUsage{Backups: usage[b.ProjectID].Backups + 1, Gigabytes: usage[b.ProjectID].Gigabytes + b.Size}
	}
	equal(h, "the usage of backups", h.s.BackupUsage("p"), usage["p"])
	for op := range h.s.Jobs() {
		if _, ok := h.s.VolumeBackup(op.Job.BackupID); !ok {
			h.Errorf("%+v has lost its backup", op)
		}
	}
}

func TestAChainOfBackupsStaysInOneProjectAndStore(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	equal(t, "the store for a site that none names", l.volumeBackup("full").Store, "near")
	l.conflict(increment("i1", "q"), fsm.BackupParentMissing)
	l.done(increment("i1", "p"))
	l.done(increment("i2", "p"))
	equal(t, "length of the chain", len(l.s.BackupChain("i2")), 3)
	l.conflict(fsm.DeleteVolumeBackup{ID: "i1", Force: true}, fsm.VolumeBackupHasIncrements)
	l.done(fsm.ReportBackup{Host: n1, ID: "full", Error: "damaged"}, increment("anew", "p"))
	equal(t, "the parent in a damaged chain", l.volumeBackup("anew").ParentID, "")
	l.done(fsm.ReportBackup{Host: n1, ID: "i2"}, fsm.DeleteVolumeBackup{ID: "anew"})
	equal(t, "in doubt after it was read", l.s.BackupInDoubt("i1"), false)
	l.done(fsm.ExtendVolume{ID: "v", Size: 2})
	l.done(increment("grown", "p"))
	equal(t, "the parent of a larger backup", l.volumeBackup("grown").ParentID, "")
	l.failsOver("f", "site-b")
	l.done(increment("moved", "p"))
	equal(t, "store and parent after a failover", l.volumeBackup("moved").Store+l.volumeBackup("moved").ParentID, "far")
	for resource, most := range map[string]int64{fsm.ResourceBackups: 5, fsm.ResourceBackupGigabytes: 8} {
		l.do(fsm.SetQuota{ProjectID: "p"}, fsm.SetQuota{ProjectID: "p", Limits: []fsm.Limit{{Resource: resource, Max: most}}})
		l.refused(backUp("more", "v"), fsm.ErrOverQuota)
	}
}

func TestAHalfMadeBackupIsNeverAvailable(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(backUp("half", "v"))
	op := l.s.JobsOf("half")[0]
	l.do(progressOf(l.s, op))
	l.refused(progressOf(l.s, op), fsm.ErrStale)
	l.do(l.end(op, "the store is full"), fsm.DeleteVolumeBackup{ID: "full"})
	l.do(l.end(l.s.JobsOf("full")[0], "the store is silent"))
	l.conflict(fsm.ResetVolumeBackup{ID: "half", Status: fsm.StatusAvailable}, fsm.VolumeBackupPartial)
	for _, id := range []string{"half", "full"} {
		l.conflict(fsm.RestoreVolume{ID: "v", BackupID: id}, fsm.VolumeBackupStatusInvalid)
	}
}

func TestAForcedDeletionCancelsABackupFirst(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(backUp("b", "v"))
	op := l.s.JobsOf("b")[0]
	l.conflict(fsm.DeleteVolumeBackup{ID: "b"}, fsm.VolumeBackupStatusInvalid)
	l.do(progressOf(l.s, op), fsm.DeleteVolumeBackup{ID: "b", Force: true})
	equal(t, "cancelled", l.s.JobsOf("b")[0].Job.Cancelled, true)
	l.do(l.end(op, "cancelled"))
	equal(t, "the backup", l.volumeBackup("b").Status, fsm.StatusDeleting)
	equal(t, "the volume", l.vol("v").Status, fsm.StatusAvailable)
}

func TestABackupLeavesAVolumeToItsServers(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v", Instance: "server", Status: fsm.AttachAttached}}, backUp("b", "v"))
	l.conflict(backUp("second", "v"), fsm.VolumeStatusInvalid)
	l.conflict(fsm.ExtendVolume{ID: "v", Size: 2, InUse: true}, fsm.SourceBeingCopied)
	l.failsOver("f", "site-b")
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "evacuated", VolumeID: "v", Instance: "server"}})
	l.done(fsm.ResetVolume{ID: "v", Status: fsm.StatusAvailable})
	l.conflict(fsm.RestoreVolume{ID: "v", BackupID: "b"}, fsm.VolumeAttached)
}

func TestAVolumeFromABackupIsAvailableOnlyWithItsData(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "w", Size: 1, Host: n1}, BackupID: "full"})
	for _, status := range []fsm.VolumeStatus{fsm.StatusCreating, fsm.StatusRestoringBackup} {
		equal(t, "the volume", l.vol("w").Status, status)
		l.conflict(fsm.DeleteVolumeBackup{ID: "full", Force: true}, fsm.VolumeBackupStatusInvalid)
		end := l.end(l.s.JobsOf("full")[0], "")
		end.Restored = &fsm.BackedUpVolume{Name: "db"}
		l.do(end)
	}
	w := l.vol("w")
	equal(t, "the volume", fmt.Sprintln(w.Status, w.Name, w.Bootable, w.Metadata), "available db false [{src_backup_id full false}]\n")
}

func TestAnImportedRecordReachesNoOtherProject(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.conflict(importOf("alias", "q", "x_backup_full"), fsm.BackupOfAnotherProject)
	l.conflict(importOf("alias", "q", `x_backup_\u0066ull`), fsm.BackupOfAnotherProject)
	child := importOf("child", "q", "key")
	child.Backup.ParentID = "full"
	l.conflict(child, fsm.BackupParentUnknown)
	l.do(importOf("forged", "p", "x_backup_full"))
	l.do(l.end(l.s.JobsOf("forged")[0], "another size"), fsm.DeleteVolumeBackup{ID: "forged"})
	equal(t, "deletions at the store", len(l.s.JobsOf("forged")), 0)
}

func TestARestoredStateKeepsTheBackupsThatTheStoresHave(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	file := backup(t, l.s)
	l.volume("later", true)
	l.done(backUp("newer", "later"), fsm.DeleteVolumeBackup{ID: "full"})
	l.do(backUp("running", "later"))
	l.do(l.upload(file))
	for id, want := range map[string]fsm.VolumeStatus{"full": "", "newer": fsm.StatusAvailable, "running": fsm.StatusCreating} {
		equal(t, id, l.volumeBackup(id).Status, want)
	}
}

func TestABackupThatOnlyARestoredStateKnowsIsChecked(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	file := backup(t, l.s)
	l.do(l.upload(file))
	l.done(fsm.DeleteVolumeBackup{ID: "full"})
	l.do(l.upload(file))
	equal(t, "the status before the check", l.volumeBackup("full").Status, fsm.StatusCreating)
	l.do(l.end(l.s.JobsOf("full")[0], "it is missing"))
	equal(t, "the status", l.volumeBackup("full").Status, fsm.StatusError)
}

func TestAJobThatWasNotClosedIsClosedAlone(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(backUp("b", "v"))
	op := l.s.JobsOf("b")[0]
	report := progressOf(l.s, op)
	report.Progress.Note = "attached"
	l.do(report, l.end(op, ""), backUp("next", "v"))
	l.conflict(fsm.DeleteVolumeBackup{ID: "b"}, fsm.SourceBeingCopied)
}
