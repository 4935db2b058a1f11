package fsm_test

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

const migratedID = "0b1c2d3e-0000-4000-8000-000000000001"

// cinderAt returns records of every kind. The volume c-plain is at the primary site, wherever
// the cluster is.
func cinderAt(cluster, site string) []fsm.Record {
	volume := func(v fsm.Volume) fsm.Record {
		v.Host = "cinder@files"
		v.Cluster = cluster
		v.ProjectID = "c"
		v.Size = 2
		v.VolumeType = "cinder"
		v.CreatedAt = second
		v.UpdatedAt = 2 * second
		v.Replicated = v.BackendID == ""
		return fsm.Record{Volume: &v}
	}
	all := []fsm.Record{
		{Attachment: &fsm.Attachment{ID: "c-a", VolumeID: "c-used", Status: fsm.AttachAttached, Connected: true, CreatedAt: second, Export: fsm.Export{Info: "chap"}}},
		{Snapshot: &fsm.Snapshot{ID: "c-s", VolumeID: "c-used", ProjectID: "c", Size: 2, Status: fsm.StatusAvailable, GroupSnapshotID: "c-gs"}},
		volume(fsm.Volume{ID: "c-used", Status: fsm.StatusInUse, GroupID: "c-g", NameID: migratedID, ProviderAuth: "chap", Origin: fsm.VolumeOrigin{Host: "cinder@files#a"}}),
		volume(fsm.Volume{ID: "c-plain", Status: fsm.StatusAvailable, BackendID: "default"}),
		volume(fsm.Volume{ID: "c-gift", Status: fsm.StatusAwaitingTransfer}),
		{Transfer: &fsm.Transfer{ID: "c-t", VolumeID: "c-gift", ProjectID: "c"}},
		{Backend: &fsm.Backend{Cluster: cluster, Site: site}},
		{VolumeType: &fsm.VolumeType{ID: "c-type", Name: "cinder", Private: true}},
		{TypeAccess: &fsm.TypeAccess{TypeID: "c-type", ProjectID: "c"}},
		{QoS: &fsm.QoS{ID: "c-q", Name: "c-q", Types: []string{"c-type"}}},
		{DefaultType: &fsm.ProjectDefault{ProjectID: fsm.DefaultQuota, TypeID: "c-type"}},
		{Quota: &fsm.Quota{ProjectID: "c", Limits: []fsm.Limit{{Resource: "volumes", Max: 1}}}},
		{GroupType: &fsm.GroupType{ID: "c-gt", Name: "c-gt"}},
		{Group: &fsm.Group{ID: "c-g", ProjectID: "c", Cluster: cluster, GroupType: "c-gt", VolumeTypes: []string{"c-type"}, Status: fsm.GroupAvailable}},
		{GroupSnapshot: &fsm.GroupSnapshot{ID: "c-gs", GroupID: "c-g", Status: fsm.StatusAvailable}},
		{Initiator: &fsm.Initiator{Cluster: cluster, Name: "iqn", Data: "chap"}},
	}
	fsm.Arrange(all)
	return all
}

// awaiting is like newDeployment, but waits for an import.
func awaiting(tb testing.TB) *log {
	tb.Helper()
	l := newLog(tb)
	l.do(fsm.FinalizeFormat{Format: fsm.Format})
	for _, host := range []string{n1, n2, n3} {
		l.do(fsm.RegisterService{Host: host, Node: host[:5], Cluster: dev, Targets: []string{"site-c", "site-b"}, AwaitImport: true})
	}
	l.do(fsm.RegisterService{Host: lone, Node: "node1", Targets: []string{"site-b"}})
	return l
}

func (l *log) imports(records []fsm.Record) {
	l.tb.Helper()
	l.do(fsm.ImportRecords{Put: records}, fsm.FinishImport{Tally: fsm.TallyOf(records)})
}

// checks makes a member end its check, and returns the command that opens the deployment.
func (l *log) checks(host string, found ...fsm.Finding) fsm.OpenImport {
	l.tb.Helper()
	b, _ := l.s.OwedCheck(host, 100)
	b.Report.Findings = found
	b.Report.OldSite = fsm.OldSiteUnreachable
	l.do(b.Report)
	return fsm.OpenImport{Round: l.s.Move().Round}
}

func importedAt(tb testing.TB, site string) *log {
	tb.Helper()
	l := awaiting(tb)
	l.imports(cinderAt(dev, site))
	l.do(l.checks(n1))
	return l
}

// movesInAndOut applies every command of a move to an empty log.
func (l *log) movesInAndOut() {
	const host = "node1@moved"
	l.do(fsm.FinalizeFormat{Format: 3}, fsm.RegisterService{Host: host, Node: "node1", Targets: []string{"site-b"}, AwaitImport: true})
	l.imports(cinderAt(host, "site-b"))
	open := l.checks(host, fsm.Finding{VolumeID: "c-used", Kind: fsm.FindingNotFollowing})
	open.Accept = true
	l.do(open, fsm.BeginExport{By: "op"}, fsm.EndExport{}, fsm.CancelExport{By: "op"})
}

// shut checks that users can change nothing, and whether drivers must rest.
func (l *log) shut(resting bool) {
	l.tb.Helper()
	l.refused(fsm.DeleteVolume{ID: "c-plain"}, fsm.ErrMoving)
	l.refused(fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-c", Mode: fsm.Forced}, fsm.ErrMoving)
	l.refused(fsm.RestoreBackup{}, fsm.ErrMoving)
	_, told := l.s.Todo(n1, 0)
	equal(l.tb, "drivers are told a site", told, !resting)
	equal(l.tb, "drivers may look", l.s.Admit(n1, l.cluster(dev).Epoch, fsm.CallLook) == nil, !resting)
	equal(l.tb, "digest after a snapshot", digest(l.tb, restored(l.tb, l.s)), digest(l.tb, l.s))
}

func TestImportOpensOnlyWhenWholeAndChecked(t *testing.T) {
	t.Parallel()
	l := awaiting(t)
	records := cinderAt(dev, "default")
	l.do(fsm.ImportRecords{Put: cinderAt(dev, "site-b")})
	l.shut(true)
	l.refused(fsm.FinishImport{Tally: fsm.TallyOf(records)}, fsm.ErrConflict)
	l.refused(fsm.OpenImport{}, fsm.ErrConflict)
	l.refused(fsm.CancelExport{}, fsm.ErrConflict)
	l.imports(records)
	l.shut(false)
	equal(t, "a call on a volume", fsm.CodeOf(l.s.Admit(n1, l.cluster(dev).Epoch, fsm.CallVolume)), fsm.ErrMoving)
	l.refused(fsm.OpenImport{Round: l.s.Move().Round, Accept: true}, fsm.ErrConflict)
	early := l.checks(n1)
	l.do(fsm.ImportRecords{Put: records[:1]})
	l.refused(early, fsm.ErrConflict)
	l.imports(records)
	open := l.checks(n1)
	l.do(open, open)
	equal(t, "records", fsm.TallyOf(slices.Collect(l.s.Records(fsm.RecordKey{}))), fsm.TallyOf(append(records, fsm.Record{Backend: &fsm.Backend{Cluster: lone, Site: "default"}})))
	equal(t, "usage above the quota", l.s.Usage("c"), fsm.Usage{Volumes: 3, Snapshots: 1, Gigabytes: 8, Groups: 1})
	equal(t, "default type", l.s.DefaultTypeOf("any"), "c-type")
	l.volume("a-new", true)
	equalList(t, "list", listedVolumes(l.s), "a-new", "c-used", "c-plain", "c-gift")
	l.refused(fsm.ManageVolume{Volume: fsm.Volume{ID: "m", Host: n1, Reference: "own-" + migratedID}}, fsm.ErrConflict)
}

func listedVolumes(s *fsm.State) (ids []string) {
	for v := range s.Volumes(0) {
		ids = append(ids, v.ID)
	}
	return ids
}

func TestImportNeverReplacesLiveRecords(t *testing.T) {
	t.Parallel()
	for _, l := range []*log{newDeployment(t), importedAt(t, "default")} {
		l.do(fsm.RegisterService{Host: "node4@new", Node: "node4", AwaitImport: true})
		l.refused(fsm.ImportRecords{Put: cinderAt(dev, "default"), Replace: true}, fsm.ErrConflict)
		l.do(fsm.BeginExport{})
		l.refused(fsm.FinishImport{Tally: l.s.Move().Tally}, fsm.ErrConflict)
	}
}

func TestImportRefusesTheWrongDump(t *testing.T) {
	t.Parallel()
	l := awaiting(t)
	l.do(fsm.ImportRecords{Source: fsm.ImportSource{Cloud: "east", At: noon}})
	l.refused(fsm.ImportRecords{Source: fsm.ImportSource{Cloud: "west", At: noon}}, fsm.ErrConflict)
	l.refused(fsm.ImportRecords{Source: fsm.ImportSource{Cloud: "east", At: second}}, fsm.ErrConflict)
	l.refused(fsm.ImportRecords{Put: append(cinderAt(dev, "default"), fsm.Record{}), Replace: true}, fsm.ErrInvalid)
	for want, records := range map[fsm.Reason][]fsm.Record{fsm.ImportWithoutMember: cinderAt("a@b", "default"), fsm.ImportSiteUnknown: cinderAt(dev, "site-x")} {
		l = awaiting(t)
		l.do(fsm.ImportRecords{Put: records})
		equal(t, "reason", l.refusal(fsm.FinishImport{Tally: fsm.TallyOf(records)}, fsm.ErrConflict).Reason, want)
	}
}

// connected checks that the imported attachment counts as current, and has its connection.
func (l *log) connected(want bool) {
	l.tb.Helper()
	a, _ := l.s.Attachment("c-a")
	_, stale := l.s.Stale(&a)
	_, kept := l.s.Exported(&a)
	equal(l.tb, "current", !stale, want)
	equal(l.tb, "kept", kept, want)
}

func TestImportOfAFailedOverCinderFailsBack(t *testing.T) {
	t.Parallel()
	l := importedAt(t, "site-b")
	equal(t, "reason", l.cluster(dev).DisabledReason, fsm.ReasonFailedOver)
	equal(t, "left behind", l.vol("c-plain").Status, fsm.StatusError)
	equal(t, "Cinder's time", l.vol("c-used").UpdatedAt, 2*second)
	l.connected(true)
	equal(t, "sites to close", len(l.s.OwedSites(n1)), 1)
	l.refused(fsm.RequestFailover{ID: "f", Cluster: dev, Target: "default", Mode: fsm.Planned}, fsm.ErrConflict)
	l.failsOver("back", "default")
	equal(t, "disabled", l.cluster(dev).Disabled, false)
	equal(t, "within reach again", l.vol("c-plain").Status, fsm.StatusAvailable)
	l.connected(false)
}

func TestImportKeepsWhatOperatorsHadSet(t *testing.T) {
	t.Parallel()
	for _, b := range []fsm.Backend{
		{Cluster: dev, Site: "site-b", Enabled: true},
		{Cluster: dev, Site: "site-b", Disabled: true, DisabledReason: "full", Frozen: true},
	} {
		l := awaiting(t)
		l.imports([]fsm.Record{{Backend: &b}})
		l.do(l.checks(n1))
		equal(t, "backend", *slices.Collect(l.s.Records(fsm.RecordKey{}))[0].Backend, b)
	}
}

func TestImportCheckOutlivesItsMember(t *testing.T) {
	t.Parallel()
	l := awaiting(t)
	l.imports(cinderAt(dev, "site-b"))
	first, _ := l.s.OwedCheck(n1, 1)
	first.Report.Unchecked = "sizes"
	l.do(first.Report)
	l.refused(first.Report, fsm.ErrStale)
	late, _ := l.s.OwedCheck(n1, 100)
	o := l.sees()
	o.Live[n1] = false
	o.LeaseExpired[n1] = true
	l.do(l.s.Plan(o)...)
	l.refused(late.Report, fsm.ErrStale)
	failed, _ := l.s.OwedCheck(n2, 100)
	failed.Report.Error = "no route"
	l.do(failed.Report)
	rest, _ := l.s.OwedCheck(n3, 100)
	equal(t, "volumes left", len(rest.Volumes), 1)
	equal(t, "snapshots left", len(rest.Snapshots), 1)
	rest.Report.Unchecked = "replicas; sizes"
	l.do(rest.Report)
	check := slices.Collect(l.s.ImportChecks())[0]
	equal(t, "checked", check.Checked, 3)
	equal(t, "total", check.Total, 3)
	equal(t, "out of reach", check.OutOfReach, 1)
	equal(t, "done", check.Done, true)
	equal(t, "not checked", check.Unchecked, "sizes; replicas")
}

func TestImportedVolumeWithAFindingNeverFollows(t *testing.T) {
	t.Parallel()
	l := awaiting(t)
	l.imports(cinderAt(dev, "default"))
	open := l.checks(n1, fsm.Finding{VolumeID: "c-used", Kind: fsm.FindingNotFollowing},
		fsm.Finding{VolumeID: "c-gift", Kind: fsm.FindingMissing}, fsm.Finding{SnapshotID: "c-s", Kind: fsm.FindingMissing})
	l.refused(open, fsm.ErrConflict)
	l.shut(true)
	open.Accept = true
	l.do(open)
	sn, _ := l.s.Snapshot("c-s")
	equal(t, "the missing volume", l.vol("c-gift").Status, fsm.StatusError)
	equal(t, "the missing snapshot", sn.Status, fsm.StatusError)
	equal(t, "volumes that would stay", len(slices.Collect(l.s.LeftBehind(dev, "site-b"))), 3)
	l.connected(true)
}

func TestImportPassesTheTokensOfAFormerDeployment(t *testing.T) {
	t.Parallel()
	l := awaiting(t)
	shows := func(epoch uint64) bool {
		l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: epoch, Claim: 900}}})
		return l.s.AheadReason(dev) != nil
	}
	equal(t, "ahead while importing", shows(7), false)
	l.imports(cinderAt(dev, "default"))
	equal(t, "epoch", l.cluster(dev).Epoch, 8)
	equal(t, "ahead while checking", shows(20), false)
	l.do(l.checks(n1))
	equal(t, "ahead while serving", shows(30), true)
	l.refused(fsm.BeginExport{}, fsm.ErrAhead)
}

func TestBackupOfAnUnfinishedImportNeverServes(t *testing.T) {
	t.Parallel()
	l := awaiting(t)
	l.imports(cinderAt(dev, "default"))
	open := l.checks(n1)
	file := backup(t, l.s)
	founded, _ := fsm.Recover(l.s, fsm.Recovery{Index: l.index + 1}, fsm.Directory{})
	equal(t, "phase after a recovery", founded.Move().Phase, fsm.MoveImporting)
	l.do(open)
	equal(t, "reason", l.refusal(l.upload(file), fsm.ErrConflict).Reason, fsm.BackupOfAnImport)
}

func TestRestoreAfterAnImportTellsForgottenFromDeleted(t *testing.T) {
	t.Parallel()
	l := importedAt(t, "default")
	early := backup(t, l.s)
	l.volume("new", true)
	l.do(fsm.BeginExport{})
	paused := backup(t, l.s)
	l.do(fsm.CancelExport{}, fsm.DeleteVolume{ID: "c-plain"})
	l.finishOps(n1)
	l.do(l.upload(early))
	equal(t, "deleted", l.vol("c-plain").Status, fsm.StatusError)
	l.do(l.upload(paused))
	equal(t, "forgotten", l.vol("new").Status, fsm.StatusAvailable)
	equal(t, "phase", l.s.Move().Phase, "")
}

func TestSurveySparesWhatCinderFailedToCreate(t *testing.T) {
	t.Parallel()
	l := awaiting(t)
	records := append(cinderAt(dev, "default"), fsm.Record{Volume: &fsm.Volume{ID: "half", Host: n1, Cluster: dev, Size: 1, Status: fsm.StatusError, Uncreated: true}})
	fsm.Arrange(records)
	l.imports(records)
	l.do(l.checks(n1), fsm.BeginExport{}, fsm.CancelExport{})
	cl := l.cluster(dev)
	l.do(fsm.ReportFound{Host: n1, Epoch: cl.Epoch, Survey: cl.Survey.AskedIn, Volumes: []fsm.VolumeFound{{ID: "half", Site: "default"}}})
	equal(t, "status", l.vol("half").Status, fsm.StatusError)
}

func TestExportPausesUntilItIsCancelled(t *testing.T) {
	t.Parallel()
	l := importedAt(t, "default")
	l.do(fsm.ExtendVolume{ID: "c-plain", Size: 3})
	l.refused(fsm.BeginExport{}, fsm.ErrConflict)
	l.finishOps(n1)
	l.committed("f1", "site-b", fsm.VolumeResult{VolumeID: "c-used", Failed: true})
	l.refused(fsm.BeginExport{}, fsm.ErrFailingOver)
	l.do(fsm.FinishFailover{Failover: "f1", Attempt: 1, Term: l.term}, fsm.BeginExport{})
	l.shut(false)
	used := slices.Collect(l.s.Records(fsm.RecordKey{Kind: fsm.RecordVolume, ID: "c-plain"}))[0]
	equal(t, "site of a volume with an unsettled result", used.Volume.BackendID, "default")
	equal(t, "its status", used.Shown.Status, fsm.StatusError)
	end := fsm.EndExport{Index: l.s.Move().Index}
	l.do(end, end)
	l.shut(true)
	l.do(fsm.BeginExport{})
	l.refused(end, fsm.ErrConflict)
	l.do(fsm.CancelExport{})
	equal(t, "a survey comes first", fsm.CodeOf(l.s.Admit(n1, l.cluster(dev).Epoch, fsm.CallVolume)), fsm.ErrBehind)
	l.refused(fsm.EndExport{}, fsm.ErrConflict)
}
