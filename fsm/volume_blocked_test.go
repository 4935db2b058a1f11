package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// ownedByOld returns a log with the replicated volume v of the project "old", its snapshot s, and its backup b.
func ownedByOld(t *testing.T) *log {
	t.Helper()
	l := settled(t)
	l.done(
		offersStores(n1),
		fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "old", UserID: "alice", Size: 1, Host: n1, Replicated: true}},
		fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v", ProjectID: "old"}},
		backUp("b", "v"),
	)
	l.volume("other", true)
	return l
}

// confirmation returns the report that a site has all that v has now.
func (l *log) confirmation(site string) fsm.ConfirmReplicas {
	return fsm.ConfirmReplicas{Host: n1, Epoch: l.cluster(dev).Epoch, Site: site, BeganIn: l.s.Index(), Volumes: []string{"v"}}
}

// confirmsReplicas reports that all replicas of dev have all changes.
func (l *log) confirmsReplicas() {
	l.tb.Helper()
	for _, d := range slices.Collect(l.s.UnconfirmedReplicas(dev)) {
		report := l.confirmation(d.Site)
		report.Volumes = []string{d.VolumeID}
		l.do(report)
	}
}

// blockOf returns the status of a volume, and the causes of its block.
func (l *log) blockOf(id string) string {
	v := l.vol(id)
	return strings.TrimSpace(string(v.Status) + " " + strings.Join(v.Blocked.Names(), ","))
}

func acceptV(project string, causes ...string) fsm.AcceptVolume {
	return fsm.AcceptVolume{ID: "v", ProjectID: project, Causes: causes}
}

func (l *log) switchesOver(id, target string) {
	l.tb.Helper()
	l.do(fsm.RequestFailover{ID: id, Cluster: dev, Target: target, Mode: fsm.Planned})
	l.promotesWith(id, fsm.OldSiteProtected)
}

// blocksVolumes applies the commands about blocked volumes, for the golden log. It leaves divergences behind.
func (l *log) blocksVolumes() {
	const member = "node6@blocked"
	l.do(fsm.RegisterService{Host: member, Node: "node6", Targets: []string{"far", "near"}})
	for _, id := range []string{"given", "written"} {
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: "old", UserID: "alice", Size: 1, Host: member, Replicated: true}})
		l.finishOps(member)
		l.do(fsm.CreateTransfer{Transfer: fsm.Transfer{ID: id, VolumeID: id, ProjectID: "old"}}, fsm.AcceptTransfer{ID: id, ProjectID: "new"})
	}
	l.do(fsm.RecordWriteAccess{VolumeID: "written"},
		fsm.ConfirmReplicas{Host: member, Epoch: 1, Site: "near", BeganIn: l.s.Index(), Volumes: []string{"given"}},
		fsm.RequestFailover{ID: "blocking", Cluster: member, Target: "far", Mode: fsm.Forced})
	l.drain("blocking")
	l.assign("blocking", member)
	l.claim("blocking")
	switched := l.completed("blocking", 0)
	switched.OldSite = fsm.OldSiteUnreachable
	l.do(switched)
	l.do(l.switched(member, ""), fsm.FinishFailover{Failover: "blocking", Attempt: 1, Term: l.term},
		fsm.AcceptVolume{ID: "given", ProjectID: "old", Causes: []string{"transfer"}})
}

func (g *generator) blocks(s *fsm.State) fsm.Command {
	cl, _ := s.Cluster(dev)
	if blocked := slices.Collect(s.BlockedVolumes(dev)); len(blocked) > 0 {
		d := pick(g, blocked...)
		v, _ := s.Volume(d.VolumeID)
		return fsm.AcceptVolume{ID: v.ID, Causes: d.Causes.Names(), ProjectID: d.Recipient(v.OwningProject())}
	}
	return pick[fsm.Command](g,
		fsm.ConfirmReplicas{Host: g.host(), Epoch: g.off(cl.Epoch), Site: g.target(), BeganIn: s.Index(), Volumes: []string{g.volumeOf(s)}},
		fsm.RecordWriteAccess{VolumeID: g.volumeOf(s)},
	)
}

func TestG26_AChangeBlocksItsVolumeUntilTheReplicaIsConfirmed(t *testing.T) {
	t.Parallel()
	changes := map[string]func(*log){
		"transfer": func(l *log) { l.transferV("new") },
		"offer":    func(l *log) { l.do(offerOf("old")) },
		"restore":  func(l *log) { l.done(fsm.RestoreVolume{ID: "v", BackupID: "b"}) },
		"reimage":  func(l *log) { l.done(reimage("v", "image")) },
		"revert":   func(l *log) { l.done(fsm.RevertVolume{ID: "v", SnapshotID: "s"}) },
	}
	for cause, change := range changes {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			l := ownedByOld(t)
			earlier := l.confirmation("site-b")
			change(l)
			l.do(earlier, l.confirmation("site-c"))
			l.s = restored(t, l.s)
			want := []fsm.BlockedVolume{{ID: "v", Causes: []string{cause}}}
			equal(t, "dry run", fmt.Sprint(l.s.VolumesToBlock(&fsm.Failover{Cluster: dev, Target: "site-b", Mode: fsm.Forced})), fmt.Sprint(want))
			l.failsOver("f", "site-b")
			equal(t, "volume", l.blockOf("v"), "error "+cause)
			equal(t, "snapshot", l.snap("s").Status, fsm.StatusError)
			equal(t, "other volume", l.blockOf("other"), "available")
			equal(t, "record", fmt.Sprint(l.failover("f").Blocked), fmt.Sprint(want))
			equal(t, "listed as in error", slices.ContainsFunc(slices.Collect(l.s.VolumesWith(fsm.ByStatus, "error", 0)),
				func(v fsm.Volume) bool { return v.ID == "v" }), true)

			l = ownedByOld(t)
			change(l)
			before := l.blockOf("v")
			l.do(l.confirmation("site-b"))
			l.failsOver("f", "site-b")
			equal(t, "with a confirmed replica", l.blockOf("v"), before)

			l = ownedByOld(t)
			change(l)
			l.switchesOver("f", "site-b")
			equal(t, "after a switchover", l.blockOf("v"), before)
		})
	}
}

func TestG26_ANewKeyIsNamed(t *testing.T) {
	t.Parallel()
	l := withKeys(t)
	create := encrypted("db", "before")
	create.Volume.Replicated = true
	l.done(create, backUpWithKey("k1"), fsm.RestoreVolume{ID: "db", BackupID: "b", KeyID: "after"})
	l.failsOver("f", "site-b")
	equal(t, "volume", l.blockOf("db"), "error restore,new_key")
}

func TestG26_AFirstCopyBlocksUnlessTheDriverKnowsThatItIsComplete(t *testing.T) {
	t.Parallel()
	for ancestry, want := range map[bool]string{false: "error first_copy", true: "available"} {
		l := ownedByOld(t)
		for _, host := range []string{n1, n2, n3} {
			report := offersStores(host)
			report.Abilities.Ancestry = ancestry
			l.do(report)
		}
		l.done(
			fsm.CreateVolume{Volume: fsm.Volume{ID: "clone", Size: 1, Host: n1, Replicated: true, SourceVolumeID: "v"}},
			fsm.CreateVolume{Volume: fsm.Volume{ID: "copy", Size: 1, Host: n1, Replicated: true, SnapshotID: "s"}},
			fsm.CreateVolume{Volume: fsm.Volume{ID: "root", Size: 1, Host: n1, Replicated: true}, Image: fsm.Image{ID: "image"}},
			fsm.CreateVolume{Volume: fsm.Volume{ID: "restored", Size: 1, Host: n1, Replicated: true}, BackupID: "b"},
		)
		l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t0", Name: "n0"}})
		l.manages("managed", true, 1, "")
		l.failsOver("f", "site-b")
		for _, id := range []string{"clone", "copy", "root", "managed"} {
			equal(t, id, l.blockOf(id), want)
		}
		equal(t, "volume from a backup", l.blockOf("restored"), "error restore")
	}
}

func TestG26_ADamagedReplicaIsBlocked(t *testing.T) {
	t.Parallel()
	drilled := func(found fsm.DrilledVolume) func(*log) {
		return func(l *log) {
			l.do(askDrill("d", fsm.DrillOptions{}))
			task := l.claimStep("copy")
			l.do(fsm.ReportDrill{Task: task, Chosen: 1, Volumes: []fsm.DrilledVolume{found}}, fsm.EndStep{Task: task})
			l.runsStep("forecast")
			l.runsStep("clean")
		}
	}
	for _, c := range []struct {
		name, want string
		find       func(*log)
	}{
		{"verification", "error damage", func(l *log) { l.reportsVerification(differingAt("site-b")) }},
		{"drill", "error damage", drilled(fsm.DrilledVolume{ID: "v", Follows: true, Copied: true, Problem: "differs"})},
		{"drill that could not read it", "available", drilled(fsm.DrilledVolume{ID: "v", Follows: true, Problem: "the pool is full"})},
		{"another site", "available", func(l *log) { l.reportsVerification(differingAt("site-c")) }},
	} {
		l := verifiable(t)
		c.find(l)
		l.failsOver("f", "site-b")
		equal(t, c.name, l.blockOf("v"), c.want)
	}
}

func TestG26_APendingVolumeIsBlockedByItsCompletion(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("sick", true)
	l.done(reimage("sick", "image"))
	l.ask("f1", "site-b")
	l.promotesWith("f1", fsm.OldSiteUnreachable, sickIsPending())
	equal(t, "while pending", l.blockOf("sick"), "error")
	l.ask("f2", "site-b")
	l.promotesWith("f2", fsm.OldSiteUnreachable)
	equal(t, "after the completion", l.blockOf("sick"), "error reimage")
	equal(t, "record", l.failover("f2").BlockedCount, 1)
}

func TestG26_AGroupBlocksOnlyItsOwnVolumes(t *testing.T) {
	t.Parallel()
	l := ownedByOld(t)
	l.replicationGroup("g1", "member")
	l.done(reimage("member", "image"), reimage("v", "image"))
	l.groupFailsOver("f", "site-b")
	equal(t, "member", l.blockOf("member"), "error reimage")
	equal(t, "volume outside the group", l.blockOf("v"), "available")
}

func TestG26_NothingReadsABlockedVolume(t *testing.T) {
	t.Parallel()
	l := ownedByOld(t)
	l.done(reimage("v", "image"))
	l.failsOver("f", "site-b")
	l.do(fsm.SetClusterDisabled{Cluster: dev}, fsm.ResetSnapshot{ID: "s", Status: fsm.StatusAvailable})
	ofSnapshot := backUp("b2", "v")
	ofSnapshot.Backup.SnapshotID = "s"
	for _, cmd := range []fsm.Command{
		fsm.ResetVolume{ID: "v", Status: fsm.StatusAvailable},
		fsm.MoveAttaching{VolumeID: "v", Step: fsm.StepReserve},
		fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v", Instance: "server"}},
		fsm.RecordWriteAccess{VolumeID: "v"},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "clone", Size: 1, Host: n1, SourceVolumeID: "v"}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "copy", Size: 1, Host: n1, SnapshotID: "s"}},
		fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s2", VolumeID: "v"}, Force: true},
		backUp("b2", "v"), ofSnapshot, offerOf("old"), reimage("v", "image"),
		fsm.UploadVolume{ID: "v", Image: fsm.Image{ID: "image"}, Force: true},
		fsm.RevertVolume{ID: "v", SnapshotID: "s"},
		fsm.MigrateVolume{ID: "v", CopyID: "c", Host: n1},
		fsm.UnmanageSnapshot{ID: "s"},
	} {
		l.refused(cmd, fsm.ErrConflict)
	}
	l.done(fsm.DeleteSnapshot{ID: "s"})
	l.conflict(fsm.UnmanageVolume{ID: "v"}, fsm.VolumeBlocked)
	l.done(fsm.DeleteVolume{ID: "v"})
	_, visible := l.s.VisibleVolume("v")
	equal(t, "visible after its deletion", visible, false)
}

func TestG26_AServerCanOnlyLeaveABlockedVolume(t *testing.T) {
	t.Parallel()
	l := ownedByOld(t)
	l.done(reimage("v", "image"), fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v", Instance: "server"}})
	l.failsOver("f", "site-b")
	l.conflict(fsm.UpdateAttachment{ID: "a", HostName: "host"}, fsm.VolumeBlocked)
	l.do(fsm.DeleteAttachments{VolumeID: "v", ID: "a"}, acceptV("old", "reimage"))
	equal(t, "volume", l.blockOf("v"), "available")
}

func TestG26_ACopyFromBeforeTheFailoverMustNotContinue(t *testing.T) {
	t.Parallel()
	for _, cmd := range []fsm.Command{
		backUp("b2", "v"),
		fsm.UploadVolume{ID: "v", Image: fsm.Image{ID: "image"}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "clone", Size: 1, Host: n1, SourceVolumeID: "v"}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "copy", Size: 1, Host: n1, SnapshotID: "s"}},
	} {
		l := ownedByOld(t)
		l.transferV("new")
		l.do(cmd)
		op := l.s.Owed(n1, 1)[0]
		equal(t, "refused before the failover", l.s.RefuseBlockedInput(op) != nil, false)
		l.failsOver("f", "site-b")
		equal(t, fmt.Sprintf("%T is refused", cmd), l.s.RefuseBlockedInput(op) != nil, true)
	}
}

func TestG26_AnAcceptedTransferReturnsToTheFormerOwner(t *testing.T) {
	t.Parallel()
	l := ownedByOld(t)
	l.do(fsm.EditVolume{ID: "v", Edit: fsm.Edit{Name: new("of old")}})
	l.transferV("second")
	l.transferV("third")
	l.do(fsm.EditVolume{ID: "v", Edit: fsm.Edit{Name: new("of third")}})
	l.done(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "later", VolumeID: "v", ProjectID: "third", Name: "of third"}})
	l.failsOver("f", "site-b")
	l.conflict(acceptV("third", "transfer"), fsm.BlockNotAsShown)
	l.conflict(acceptV("second", "transfer"), fsm.BlockNotAsShown)
	l.conflict(acceptV("old", "damage"), fsm.BlockNotAsShown)

	l.done(acceptV("old", "transfer"))
	equal(t, "volume", l.blockOf("v"), "available")
	equal(t, "owners", l.owners(), owners{volume: "old", snapshot: "old"})
	equal(t, "user", l.vol("v").UserID, "alice")
	equal(t, "name", l.vol("v").Name, "of old")
	equal(t, "name of the later snapshot", l.snap("later").Name, "")
	equal(t, "owner of the later snapshot", l.snap("later").ProjectID, "old")
	equal(t, "usage of the last owner", l.s.Usage("third"), fsm.Usage{})
	equal(t, "divergences", len(l.s.DivergencesOf("v")), 0)
	l.conflict(acceptV("old", "transfer"), fsm.VolumeNotBlocked)
}

func TestG26_AReturnedVolumeHasItsFormerKey(t *testing.T) {
	t.Parallel()
	l := withKeys(t)
	create := encrypted("db", "of-p")
	create.Volume.Replicated = true
	l.done(create,
		fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "db", ProjectID: "p"}, KeyID: "of-the-nodes"},
		fsm.AcceptTransfer{ID: "t", ProjectID: "new", KeyID: "of-new"})
	l.failsOver("f", "site-b")
	l.do(fsm.AcceptVolume{ID: "db", ProjectID: "p", Causes: []string{"transfer"}})
	equal(t, "key", l.vol("db").KeyID, "of-p")
}

func TestG26_NoProjectGetsAVolumeThatTwoHaveWrittenTo(t *testing.T) {
	t.Parallel()
	for _, access := range []fsm.Command{
		fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v", Instance: "server"}},
		fsm.MoveAttaching{VolumeID: "v", Step: fsm.StepReserve},
		fsm.RecordWriteAccess{VolumeID: "v"},
		reimage("v", "image"),
	} {
		l := ownedByOld(t)
		l.transferV("new")
		l.done(access)
		l.failsOver("f", "site-b")
		block, _ := l.s.Divergence("v", "site-b")
		equal(t, "recipient", block.Recipient("new"), "")
		for _, project := range []string{"old", "new", ""} {
			l.conflict(acceptV(project, block.Causes.Names()...), fsm.VolumeOfTwoProjects)
		}
	}
}

func TestG26_AnOfferedVolumeStaysWithItsOwner(t *testing.T) {
	t.Parallel()
	l := ownedByOld(t)
	l.do(offerOf("old"))
	l.failsOver("f", "site-b")
	l.refused(takenBy("new"), fsm.ErrConflict)
	l.conflict(acceptV("old", "offer"), fsm.BlockedVolumeOffered)
	l.do(fsm.DeleteTransfer{ID: "t"})
	equal(t, "after the withdrawal", l.blockOf("v"), "available")

	// A replica that is confirmed while the volume is on offer has nothing to hide from the next owner.
	l = ownedByOld(t)
	l.do(offerOf("old"))
	l.do(l.confirmation("site-b"), takenBy("new"))
	l.failsOver("f", "site-b")
	equal(t, "confirmed on offer", l.blockOf("v"), "available")
}

func TestG26_ADamagedSnapshotOfAFormerOwnerIsUnusable(t *testing.T) {
	t.Parallel()
	l := ownedByOld(t)
	l.transferV("new")
	l.do(fsm.ReportChangedSnapshots{Host: n1, Epoch: 1, Site: "site-b", Snapshots: []string{"s"}}, l.confirmation("site-b"))
	l.failsOver("f", "site-b")
	equal(t, "volume", l.blockOf("v"), "available")
	equal(t, "snapshot", l.snap("s").Status, fsm.StatusError)
}

func TestG26_TheFormerPrimaryKeepsTheIntactCopy(t *testing.T) {
	t.Parallel()
	blocked := func() *log {
		l := ownedByOld(t)
		l.transferV("new")
		l.leavesSite(fsm.OldSiteClosed)
		return l
	}
	reprotect := fsm.ReprotectSite{Cluster: dev}

	l := blocked()
	l.conflict(reprotect, fsm.SiteHasIntactCopy)
	equal(t, "a third site may be repaired", l.verification("site-c").MayRepair, false)
	l.failsOver("back", "default")
	equal(t, "after a forced failback", l.blockOf("v"), "available")
	equal(t, "owner", l.vol("v").ProjectID, "new")

	l = blocked()
	l.do(l.confirmation("site-c"))
	l.switchesOver("on", "site-c")
	equal(t, "at a third site", l.blockOf("v"), "error transfer")
	l.conflict(reprotect, fsm.SiteHasIntactCopy)

	l = blocked()
	l.do(fsm.ForgetSite{Cluster: dev, BackendID: "default"})
	l.failsOver("back", "default")
	equal(t, "at a replaced site", l.blockOf("v"), "error transfer")

	l = blocked()
	l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Aside: fsm.Aside{Copies: 1, Mark: "shown"}}}})
	discard := fsm.DiscardAside{Cluster: dev, BackendID: "default", Mark: "shown"}
	l.conflict(discard, fsm.SiteHasIntactCopy)
	l.done(acceptV("old", "transfer"), discard, reprotect)
}

func TestG26_ABlockOutlastsAFailbackAndARestore(t *testing.T) {
	t.Parallel()
	l := ownedByOld(t)
	before := backup(t, l.s)
	l.transferV("new")
	l.failsOver("f", "site-b") // the storage resynchronises the former primary by itself
	l.do(l.confirmation("site-b"), l.confirmation("default"))
	l.switchesOver("back", "default")
	equal(t, "after a failback", l.blockOf("v"), "error transfer")

	after := backup(t, l.s)
	l.do(l.upload(before))
	equal(t, "after the restore of an older backup", l.blockOf("v"), "error transfer")

	fresh := settled(t)
	fresh.index = l.index
	fresh.do(fresh.upload(after))
	block, _ := fresh.s.Divergence("v", "default")
	equal(t, "recipient in a new deployment", block.Recipient("new"), "old")
}
