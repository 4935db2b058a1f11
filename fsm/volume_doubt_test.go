package fsm_test

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// losesItsLog continues from the present state as if it were an old backup.
func (l *log) losesItsLog() {
	l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.s.Index() + 1, Backup: true}, fsm.Directory{ID: "new"})
	l.index = l.s.Index()
}

func attachmentAt(id, volume, server string) fsm.CreateAttachment {
	return fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: volume, Instance: server, Status: fsm.AttachReserved}}
}

// confirmsVolumes applies the commands about doubts and certificates, for the golden log. It leaves a doubt behind.
func (l *log) confirmsVolumes() {
	const member = "node6@restored"
	earlier := newLog(l.tb)
	earlier.do(fsm.FinalizeFormat{Format: 7}, fsm.RegisterService{Host: member, Node: "node6"})
	for _, id := range []string{"doubted", "confirmed"} {
		earlier.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: "old", Size: 1, Host: member}})
		earlier.finishOps(member)
	}
	earlier.losesItsLog()
	for l.index <= earlier.s.Index() { // a backup must end before the restoring entry
		l.do(fsm.RecordNodeKey{Node: "node6", Key: "0a"})
	}
	l.do(l.upload(backup(l.tb, earlier.s)))
	use := fsm.VolumeUse{VolumeID: "doubted", Servers: []fsm.ServerUse{{Instance: "vm", ProjectID: "new", AttachmentID: "of-nova"}}}
	l.do(fsm.ReportUses{Incarnation: l.s.Incarnation(), Volumes: []fsm.VolumeUse{use}},
		fsm.ConfirmVolumes{IDs: []string{"confirmed"}},
		fsm.RecordNodeKey{Node: "node6", Key: "0a"},
		fsm.RevokeNodeKeys{Node: "node6"},
		fsm.NamePrimary{Cluster: dev, Name: "fra1"})
}

func (g *generator) confirms(s *fsm.State) fsm.Command {
	server := fsm.ServerUse{Instance: "vm", ProjectID: "p", AttachmentID: "nova-" + pick(g, "a", "b", "c")}
	return pick[fsm.Command](g,
		fsm.ReportUses{Incarnation: s.Incarnation(), Volumes: []fsm.VolumeUse{{VolumeID: g.volumeOf(s), Servers: []fsm.ServerUse{server}}}},
		fsm.ConfirmVolumes{IDs: []string{g.volumeOf(s)}, ProjectID: pick(g, "", "q")},
		fsm.ConfirmVolumes{All: true},
		fsm.RecordNodeKey{Node: "node1", Key: pick(g, "0a", "0b")},
		fsm.RevokeNodeKeys{Node: "node1", Key: pick(g, "", "0b")},
		fsm.NamePrimary{Cluster: g.clusterName(), Name: pick(g, "", "fra1", "site-b")},
	)
}

// withDoubts returns a deployment that was founded from a backup with the volume v, and has been surveyed.
func withDoubts(t *testing.T, before func(*log)) *log {
	t.Helper()
	l := settled(t)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "old", Size: 1, Host: n1, Cluster: dev}})
	l.finishOps(n1)
	l.snapshot("s", "v")
	before(l)
	l.losesItsLog()
	l.survey(fsm.ReportFound{})
	return l
}

func TestG17_AVolumeFromABackupIsClosedUntilItIsConfirmed(t *testing.T) {
	t.Parallel()
	for name, cmd := range map[string]fsm.Command{
		"attach":          attachmentAt("a", "v", "vm"),
		"reserve":         fsm.MoveAttaching{VolumeID: "v", Step: fsm.StepReserve},
		"delete":          fsm.DeleteVolume{ID: "v", Cascade: true, Others: true},
		"extend":          fsm.ExtendVolume{ID: "v", Size: 2},
		"offer":           offerOf("old"),
		"clone":           fsm.CreateVolume{Volume: fsm.Volume{ID: "c", Size: 1, Host: n1, Cluster: dev, SourceVolumeID: "v"}},
		"copy a snapshot": fsm.CreateVolume{Volume: fsm.Volume{ID: "c", Size: 1, Host: n1, Cluster: dev, SnapshotID: "s"}},
		"delete snapshot": fsm.DeleteSnapshot{ID: "s"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := withDoubts(t, func(*log) {})
			l.refused(cmd, fsm.ErrConflict)
			l.do(fsm.ConfirmVolumes{All: true}, cmd)
		})
	}
}

func (l *log) losesItsQuorum() {
	l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.s.Index() + 1, At: l.now}, fsm.Directory{ID: "kept"})
	l.index = l.s.Index()
}

func TestG17_AQuorumRecoveryClosesVolumesButNotTheirCluster(t *testing.T) {
	t.Parallel()
	l := newDeployment(t) // its storage records neither owners nor the site
	l.volume("free", true)
	l.volume("used", true)
	l.do(attachmentAt("a", "used", "vm"))
	l.losesItsQuorum()

	equal(t, "the site is asked for", l.s.AwaitsSiteName(dev), false)
	l.refused(attachmentAt("second", "free", "other"), fsm.ErrConflict)
	l.do(attachmentAt("evacuation", "used", "vm"), fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Forced})
}

func TestG17_AServerWithoutARecordKeepsTheUseInDoubt(t *testing.T) {
	t.Parallel()
	for server, useInDoubt := range map[string]bool{"vm": false, "other": true} {
		l := settled(t)
		l.volume("v", true)
		l.do(attachmentAt("a", "v", "vm"))
		l.losesItsQuorum()
		use := fsm.VolumeUse{VolumeID: "v", Servers: []fsm.ServerUse{{Instance: server, ProjectID: l.vol("v").ProjectID}}}
		l.do(fsm.ReportUses{Incarnation: l.s.Incarnation(), Volumes: []fsm.VolumeUse{use}})

		doubt, _ := l.s.Doubt("v")
		equal(t, "the use is in doubt with server "+server, doubt.Use, useInDoubt)
		equal(t, "attachments", len(l.s.Attachments("v")), 1)
	}
}

func TestG17_AVolumeThatNovaContradictsOpensOnlyByItsName(t *testing.T) {
	t.Parallel()
	for project, usedBy := range map[string]string{"old": "", "new": "new"} {
		l := settled(t)
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "old", Size: 1, Host: n1, Cluster: dev}})
		l.finishOps(n1)
		l.do(attachmentAt("a", "v", "vm"), fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Owners: true}})
		l.losesItsQuorum()
		l.survey(fsm.ReportFound{})
		use := fsm.VolumeUse{VolumeID: "v", Servers: []fsm.ServerUse{{Instance: "other", ProjectID: project}}}
		l.do(fsm.ReportUses{Incarnation: l.s.Incarnation(), Volumes: []fsm.VolumeUse{use}}, fsm.ConfirmVolumes{All: true})

		doubt, _ := l.s.Doubt("v")
		equal(t, "doubt", doubt, fsm.Doubt{VolumeID: "v", Use: true, Recent: true, Server: "other", UsedBy: usedBy})
		l.do(fsm.ConfirmVolumes{IDs: []string{"v"}})
		equal(t, "doubts", l.s.DoubtCount(), 0)
	}
}

func TestTheTargetConfirmsTheOwnersThatALostSiteCouldNot(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("v", true)
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Owners: true}})
	l.losesItsQuorum()
	l.survey(fsm.ReportFound{Unreached: []string{fsm.DefaultBackendID}})
	equal(t, "a backup before the failover", fsm.CodeOf(l.s.Refuse("v", fsm.UseCopy)), fsm.ErrConflict)

	l.failsOver("f", "site-b")
	l.survey(fsm.ReportFound{Unreached: []string{fsm.DefaultBackendID}})
	doubt, _ := l.s.Doubt("v")
	equal(t, "the owner is in doubt", doubt.Owner, false)
}

func TestG17_ARetainedVolumeIsClosedToo(t *testing.T) {
	t.Parallel()
	l := withDoubts(t, func(l *log) {
		l.do(fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll}}, fsm.DeleteVolume{ID: "v", Cascade: true, Others: true})
	})
	l.refused(fsm.PurgeVolume{ID: "v"}, fsm.ErrConflict)
	l.do(fsm.UndeleteVolume{ID: "v"})
	l.refused(attachmentAt("a", "v", "vm"), fsm.ErrConflict)
}

func TestAQuorumRecoveryMakesARestoredRecordNoNewer(t *testing.T) {
	t.Parallel()
	l := withDoubts(t, func(*log) {})
	l.losesItsQuorum()
	doubt, _ := l.s.Doubt("v")
	equal(t, "doubt", doubt, fsm.Doubt{VolumeID: "v", Owner: true, Use: true})
}

func TestARecordedServerKeepsItsUnconfirmedVolume(t *testing.T) {
	t.Parallel()
	l := withDoubts(t, func(l *log) { l.do(attachmentAt("a", "v", "vm")) })
	l.do(attachmentAt("evacuation", "v", "vm"))
}

func TestNovaRestoresAForgottenAttachment(t *testing.T) {
	t.Parallel()
	for project, ownerInDoubt := range map[string]bool{"old": false, "new": true} {
		l := withDoubts(t, func(l *log) { l.do(attachmentAt("ended", "v", "former")) })
		use := fsm.VolumeUse{VolumeID: "v", Ended: []string{"ended"}, Servers: []fsm.ServerUse{{Instance: "vm", ProjectID: project, AttachmentID: "a"}}}
		l.refused(fsm.ReportUses{Volumes: []fsm.VolumeUse{use}}, fsm.ErrStale)
		l.do(fsm.ReportUses{Incarnation: l.s.Incarnation(), Volumes: []fsm.VolumeUse{use}})

		v, _ := l.s.Volume("v")
		doubt, _ := l.s.Doubt("v")
		equal(t, "status", v.Status, fsm.StatusInUse)
		equal(t, "attachments", len(l.s.Attachments("v")), 1)
		equal(t, "attachment", l.s.Attachments("v")[0].ID, "a")
		equal(t, "the owner is in doubt with a server of "+project, doubt.Owner, ownerInDoubt)
		l.refused(attachmentAt("second", "v", "other"), fsm.ErrConflict)
	}
}

func TestAnOperatorNamesTheOwnerOfARestoredVolume(t *testing.T) {
	t.Parallel()
	l := withDoubts(t, func(l *log) { l.do(attachmentAt("a", "v", "vm")) })
	l.do(fsm.ConfirmVolumes{IDs: []string{"v"}, ProjectID: "new"})
	v, _ := l.s.Volume("v")
	doubt, _ := l.s.Doubt("v")
	equal(t, "owner", v.ProjectID, "new")
	equal(t, "attachments of the former owner", len(l.s.Attachments("v")), 0)
	equal(t, "doubt", doubt, fsm.Doubt{VolumeID: "v", Use: true})
}

func TestG17_AVolumeThatAnotherProjectUsesOpensOnlyByItsName(t *testing.T) {
	t.Parallel()
	l := withDoubts(t, func(*log) {})
	use := fsm.VolumeUse{VolumeID: "v", Servers: []fsm.ServerUse{{Instance: "vm", ProjectID: "new", AttachmentID: "a"}}}
	l.do(fsm.ReportUses{Incarnation: l.s.Incarnation(), Volumes: []fsm.VolumeUse{use}}, fsm.ConfirmVolumes{All: true})
	doubt, _ := l.s.Doubt("v")
	equal(t, "doubt", doubt, fsm.Doubt{VolumeID: "v", Owner: true, UsedBy: "new"})

	l.do(fsm.ConfirmVolumes{IDs: []string{"v"}, ProjectID: "new"})
	attachment, _ := l.s.Attachment("a")
	equal(t, "project of the attachment", attachment.ProjectID, "new")
	equal(t, "status", l.vol("v").Status, fsm.StatusInUse)
	equal(t, "doubts", l.s.DoubtCount(), 0)
}

func TestG17_ARestoreOfLostEntriesDeclaresNoVolumeEmpty(t *testing.T) {
	t.Parallel()
	l := settled(t)
	present := l.s.Clone()
	l.volume("lost", true)
	branch, _ := fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.s.Index() + 1, At: l.now}, fsm.Directory{})
	l.s = present
	l.index += 10
	l.do(l.upload(backup(t, branch)))
	equal(t, "status", l.vol("lost").Status, fsm.StatusAvailable)
}

func TestAStorageThatKeepsOwnersConfirmsThem(t *testing.T) {
	t.Parallel()
	l := withDoubts(t, func(l *log) { l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Owners: true}}) })
	doubt, _ := l.s.Doubt("v")
	equal(t, "doubt", doubt, fsm.Doubt{VolumeID: "v", Use: true})
}

func TestG17_AnOperatorNamesTheSiteThatTheStorageDoesNotRecord(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	l.losesItsLog()
	equal(t, "the gate", fsm.CodeOf(l.s.Admit(n1, l.cluster(dev).Epoch, fsm.CallVolume)), fsm.ErrAhead)

	// Another restore does not answer the question.
	l.do(l.upload(backup(t, l.s)))
	equal(t, "the site is asked for", l.s.AwaitsSiteName(dev), true)

	l.refused(fsm.AdoptCluster{Cluster: dev, ActiveBackendID: "nowhere"}, fsm.ErrInvalid)
	l.do(fsm.AdoptCluster{Cluster: dev, ActiveBackendID: "site-b"})
	equal(t, "site", l.cluster(dev).ActiveBackendID, "site-b")
	equal(t, "the survey looks for moved volumes", l.cluster(dev).Survey.Moved, true)
	equal(t, "the site is asked for", l.s.AwaitsSiteName(dev), false)
}

func TestG17_ARestoreKeepsNewerRecordsAndThePresentAttachments(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("v", true)
	l.do(attachmentAt("ended", "v", "former"), fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "deleted", Name: "gold"}})
	saved := backup(t, l.s)

	l.do(fsm.DeleteAttachments{VolumeID: "v", ID: "ended"}, fsm.DeleteVolumeType{ID: "deleted"},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "newer", Name: "gold", Private: true}},
		fsm.SetTypeAccess{TypeID: "newer", ProjectID: "p", Granted: true},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "new", ProjectID: "p", Size: 1, Host: n1, Cluster: dev, VolumeType: "gold"}})
	l.finishOps(n1)
	l.snapshot("s", "new")
	l.do(attachmentAt("a", "new", "vm"))
	usage := l.s.Usage("p")
	l.do(l.upload(saved))

	old, _ := l.s.Volume("v")
	newer, _ := l.s.Volume("new")
	gold, _ := l.s.VolumeType("gold")
	equal(t, "the detached volume", old.Status, fsm.StatusAvailable)
	equal(t, "the newer volume", newer.Status, fsm.StatusReserved)
	equal(t, "its attachments", len(l.s.Attachments("new")), 1)
	equalList(t, "its snapshots", l.s.VolumeSnapshots("new"), "s")
	equalList(t, "the projects of its type", l.s.TypeProjects(gold.ID), "p")
	equal(t, "usage", l.s.Usage("p"), usage)
	equal(t, "doubts", l.s.DoubtCount(), 0)
}

func TestARevocationOutlastsARestore(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.refused(fsm.RevokeNodeKeys{Node: "node2"}, fsm.ErrNotFound)
	l.do(fsm.RecordNodeKey{Node: "node2", Key: "0a"})
	saved := backup(t, l.s)
	l.do(fsm.RevokeNodeKeys{Node: "node2"}, fsm.RecordNodeKey{Node: "node2", Key: "0a"}, fsm.RecordNodeKey{Node: "node2", Key: "0b"})
	l.do(l.upload(saved))
	valid := slices.DeleteFunc(l.s.KeysOfNode("node2"), func(k fsm.NodeKey) bool { return k.Revoked })
	equal(t, "valid keys", len(valid), 1)
	equal(t, "the valid key", valid[0].Key, "0b")
}
