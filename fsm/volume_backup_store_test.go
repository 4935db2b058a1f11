package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func outageOf(store, host string) fsm.ReportBackupStore {
	return fsm.ReportBackupStore{Host: host, Store: store, Error: "not mounted"}
}

func foreignMarker() fsm.ReportBackupStore {
	const store = "near"
	return fsm.ReportBackupStore{Host: n1, Store: store, Marker: fsm.StoreMarker{Deployment: "west", Origin: 99, Store: store}}
}

// tracksStores applies each command about backup stores, for the golden log.
func (l *log) tracksStores() {
	for _, svc := range slices.Collect(l.s.Members(dev)) {
		l.do(offersStores(svc.Host))
	}
	l.do(foreignMarker(), fsm.AdoptBackupStore{Store: "near"})
	l.do(fsm.ResetBackupStore{Store: "far"}, outageOf("retired", n1))
	l.do(backUp("moved", "rescued"))
	queued := l.s.JobsOf("moved")[0]
	others := slices.DeleteFunc(slices.Collect(l.s.Members(dev)), func(svc fsm.Service) bool { return svc.Host == queued.Host })
	l.do(fsm.MoveJob{Operation: queued.ID, To: others[0].Host, Term: l.term})
	l.do(l.end(l.s.JobsOf("moved")[0], ""))
}

func TestANewBackupAvoidsAStoreThatIsDown(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.done(outageOf("near", n1), increment("during", "p"))
	equal(t, "the store during the outage", l.volumeBackup("during").Store, "far")
	equal(t, "the parent in another store", l.volumeBackup("during").ParentID, "")

	l.done(outageOf("far", n1), backUp("nowhere", "v"))
	equal(t, "the store if only a retired one is up", l.volumeBackup("nowhere").Store, "near")

	l.do(fsm.ReportBackupStore{Host: n1, Store: "near"}, fsm.ReportBackupStore{Host: n1, Store: "far"})
	l.done(backUp("after", "v"))
	equal(t, "the store after the outage", l.volumeBackup("after").Store, "near")
	l.refused(outageOf("unknown", n1), fsm.ErrNotFound)
}

func TestAStoreKeepsItsFirstMarkerUntilItIsReset(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	own := fsm.StoreMarker{Deployment: "east", Origin: l.s.Origin(), Store: "near"}
	file := backup(t, l.s)
	l.do(fsm.ReportBackupStore{Host: n1, Store: "near", Marker: own}, foreignMarker())
	l.do(l.upload(file))
	equal(t, "the marker", l.s.StoreStatus("near").Marker, own)
	equal(t, "foreign", l.s.IsForeignStore("near"), false)

	l.do(fsm.AdoptBackupStore{Store: "near"}, fsm.ResetBackupStore{Store: "near"}, foreignMarker())
	equal(t, "foreign after a reset", l.s.IsForeignStore("near"), true)
	l.refused(fsm.ResetBackupStore{Store: "unknown"}, fsm.ErrNotFound)
}

func TestTheBackupOfAnotherDeploymentIsDeletedOnlyWithConsent(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.conflict(fsm.AdoptBackupStore{Store: "near"}, fsm.BackupStoreUnmarked)
	l.done(foreignMarker(), importOf("theirs", "p", "key"), importOf("other", "p", "key2"))
	l.conflict(fsm.DeleteVolumeBackup{ID: "theirs", Force: true}, fsm.BackupStoreForeign)
	l.done(fsm.DeleteVolumeBackup{ID: "other", Forget: true}, fsm.DeleteVolumeBackup{ID: "full"})
	l.done(fsm.AdoptBackupStore{Store: "near"}, fsm.DeleteVolumeBackup{ID: "theirs"})
	equal(t, "backups left", l.s.BackupUsage("p").Backups, 0)
}

func TestAnImportFromACatalogIgnoresQuotasAndCanBeRetried(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(fsm.SetQuota{ProjectID: "p", Limits: []fsm.Limit{{Resource: fsm.ResourceBackups, Max: 1}}})
	cmd := importOf("found", "p", "key")
	l.refused(cmd, fsm.ErrOverQuota)
	cmd.FromCatalog = true
	l.do(cmd)
	l.do(l.end(l.s.JobsOf("found")[0], "the store is unavailable"))
	l.done(cmd)
	equal(t, "the status", l.volumeBackup("found").Status, fsm.StatusAvailable)
	equal(t, "the usage", l.s.BackupUsage("p").Backups, 2)
	l.refused(cmd, fsm.ErrExists)
}

// balanceJobs commits the leader's decisions, and returns how many operations each member owes then.
func (l *log) balanceJobs(o fsm.Observation) string {
	for range 20 {
		l.do(l.s.Plan(o)...)
	}
	equal(l.tb, "further decisions", len(l.s.Plan(o)), 0)
	return fmt.Sprint(len(l.s.Owed(n1, 99)), len(l.s.Owed(n2, 99)), len(l.s.Owed(n3, 99)))
}

func TestQueuedJobsSpreadOverTheMembersThatReachTheStore(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(offersStores(n2), offersStores(n3), outageOf("near", n3))
	l.do(fsm.SetQuota{ProjectID: "p", Limits: []fsm.Limit{{Resource: fsm.ResourceBackups, Max: -1}, {Resource: fsm.ResourceVolumes, Max: -1}}})
	for i := range 12 {
		l.volume(fmt.Sprint("v", i), true)
	}
	for i := range 12 {
		l.do(backUp(fmt.Sprint("b", i), fmt.Sprint("v", i)))
	}
	running := l.s.JobsOf("b0")[0]
	l.do(progressOf(l.s, running))
	l.refused(fsm.MoveJob{Operation: running.ID, To: n2, Term: l.term}, fsm.ErrStale)

	equal(t, "jobs while the second member is lost", l.balanceJobs(gone(l.sees(), n2)), "12 0 0")
	equal(t, "jobs during the outage of the third", l.balanceJobs(l.sees()), "6 6 0")
	l.do(fsm.ReportBackupStore{Host: n3, Store: "near"})
	equal(t, "jobs", l.balanceJobs(l.sees()), "4 4 4")
}

func TestAWaitingJobLeavesAMemberThatCannotReachItsStore(t *testing.T) {
	t.Parallel()
	l := backedUp(t)
	l.do(offersStores(n2), backUp("b", "v"), outageOf("near", n1))
	report := progressOf(l.s, l.s.JobsOf("b")[0])
	report.Progress = fsm.JobProgress{Reports: 1, Waits: "not mounted"}
	l.do(report)
	lateStart := progressOf(l.s, l.s.JobsOf("b")[0])
	equal(t, "jobs", l.balanceJobs(l.sees()), "0 1 0")
	l.refused(lateStart, fsm.ErrStale)
}
