package fsm_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// backup returns a backup of the state.
func backup(tb testing.TB, s *fsm.State) []byte {
	tb.Helper()
	var file bytes.Buffer
	if err := fsm.WriteBackup(&file, fsm.Backup{Deployment: "east", Node: "node1"}, s); err != nil {
		tb.Fatal(err)
	}
	return file.Bytes()
}

// upload brings a backup into the log in several parts, and returns the command that
// restores it.
func (l *log) upload(file []byte) fsm.RestoreBackup {
	l.tb.Helper()
	half := len(file) / 2
	id := fmt.Sprint("restore-", l.index)
	l.do(fsm.BackupPart{Restore: id, Part: file[:half]}, fsm.BackupPart{Restore: id, Offset: uint64(half), Part: file[half:]})
	return fsm.RestoreBackup{Restore: id, Size: uint64(len(file)), Deployment: "east", Node: "node1", By: "op", Reason: "a script deleted all"}
}

// settled returns a log of the newest format whose members all work at the first site.
func settled(tb testing.TB) *log {
	tb.Helper()
	l := deploymentIn(tb, 1)
	l.do(fsm.FinalizeFormat{Format: fsm.Format})
	l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: 1, InUse: true}, {BackendID: "site-b", Identity: "B"}}})
	l.tell()
	return l
}

func TestRestoreInFormat2KnowsADeletedVolume(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 2)
	l.volume("v", true)
	file := backup(t, l.s)
	l.do(fsm.DeleteVolume{ID: "v"})
	l.finishOps(n1)
	l.do(l.upload(file))
	equal(t, "its status, without data", l.vol("v").Status, fsm.StatusError)
}

// Everything that users had made is back. What they have made since stays, as does what the
// nodes know about each other.
func TestRestoreBringsBackWhatUsersHadMade(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("v1", true)
	l.snapshot("s1", "v1")
	l.do(fsm.SetQuota{ProjectID: "p", Limits: []fsm.Limit{{Resource: "volumes", Max: 20}}})
	file := backup(t, l.s)
	l.do(fsm.DeleteSnapshot{ID: "s1"})
	l.finishOps(n1)
	l.do(fsm.DeleteVolume{ID: "v1"})
	l.finishOps(n1)
	l.volume("v2", true)
	l.do(fsm.SetServiceDisabled{Host: n2, Disabled: true}, fsm.SetFrozen{Cluster: dev, Frozen: true},
		fsm.RegisterNode{Node: fsm.Node{ID: "node1", Directory: fsm.Directory{ID: "d1", Start: 7}}},
		fsm.RegisterService{Host: "node4@files", Node: "node4", Cluster: dev})
	restore := l.upload(file)
	equal(t, "volumes before the last command", l.s.VolumeCount(), 1)
	l.do(restore)

	v, ok := l.s.Volume("v1")
	equal(t, "the deleted volume is back", ok, true)
	equal(t, "its status, without data", v.Status, fsm.StatusError)
	if s, ok := l.s.Snapshot("s1"); !ok || s.Status != fsm.StatusError {
		t.Errorf("the record of the deleted snapshot is not back, or says that it has data: %+v", s)
	}
	if _, ok := l.s.Volume("v2"); !ok {
		t.Error("the newer volume v2 is forgotten")
	}
	if _, ok := l.s.Service("node4@files"); !ok {
		t.Error("a service that runs is not registered any more")
	}
	svc, _ := l.s.Service(n2)
	equal(t, "disabled", svc.Disabled, false)
	equal(t, "frozen", l.cluster(dev).Frozen, false)
	node, _ := l.s.Node("node1")
	equal(t, "directory", node.Directory.Start, 7)
	last, _ := l.s.Recovered()
	equal(t, "by", last.By, "op")
	equal(t, "reason", last.Reason, "a script deleted all")
	equal(t, "no node is left behind", l.s.Lineage(), 0)
	equal(t, "the state after a snapshot", digest(t, read(t, snapshotOf(t, l.s))), digest(t, l.s))
	l.tell()
	l.failsOver("f1", "site-b")
	equal(t, "volumes without data that did not follow", l.failover("f1").FailedCount, 0)
}

// A restore does not move the data of a volume. If the volume missed the last switch, it is
// still out of reach, whatever the backup says, and if it has followed since, it is in reach.
func TestRestoreKeepsWhichVolumesFollowed(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("stays", true)
	l.volume("follows", true)
	l.failsOver("f1", "site-b", fsm.VolumeResult{VolumeID: "follows", Failed: true})
	file := backup(t, l.s)
	l.failsOver("f2", "default")
	l.failsOver("f3", "site-b", fsm.VolumeResult{VolumeID: "stays", Failed: true})
	l.do(l.upload(file))
	equal(t, "the volume that missed the last switch", l.vol("stays").Status, fsm.StatusError)
	equal(t, "the volume that has followed since", l.vol("follows").Status, fsm.StatusAvailable)
}

func snapshotOf(tb testing.TB, s *fsm.State) []byte {
	tb.Helper()
	var file bytes.Buffer
	if _, err := s.WriteTo(&file); err != nil {
		tb.Fatal(err)
	}
	return file.Bytes()
}

// A member serves only after its driver was told the site again, with a greater token. So
// no call from before the restore reaches the storage after it.
func TestRestoreClosesEveryGateAndRaisesTheToken(t *testing.T) {
	t.Parallel()
	l := settled(t)
	file := backup(t, l.s)
	l.volume("v1", true)
	for range 3 { // an operator may repeat it
		was := l.cluster(dev)
		fence := l.s.Fence(was.Claim)
		if was.Survey.AskedIn != 0 {
			l.survey(fsm.ReportFound{})
		}
		equal(t, "gate before", l.s.Admit(n1, was.Epoch, fsm.CallLook), nil)
		l.do(l.upload(file))
		for _, host := range []string{n1, n2, n3} {
			if err := l.s.Admit(host, was.Epoch, fsm.CallLook); !errors.Is(err, fsm.ErrBehind) {
				t.Errorf("%s serves as if nothing had happened: %v", host, err)
			}
			task, _ := l.s.Todo(host, was.Epoch)
			equal(t, "owes", task.Kind, fsm.TaskSwitch)
			equal(t, "site", task.Target, "default")
			if task.Epoch <= was.Epoch || task.Claim <= fence {
				t.Errorf("the token went from (%d, %d) to (%d, %d)", was.Epoch, fence, task.Epoch, task.Claim)
			}
		}
		equal(t, "no storage is ahead", l.s.AheadReason(dev), nil)
		l.tell()
	}
}

// The cluster has failed over since the backup. It serves nothing before an operator has
// adopted the storage, and then works at the site that has the data.
func TestRestoreOfAnOutdatedBackupNeedsAnAdoption(t *testing.T) {
	t.Parallel()
	for name, since := range map[string]func(l *log){
		"failed over": func(l *log) { l.failsOver("f1", "site-b") },
		"failed over and back": func(l *log) {
			l.failsOver("f1", "site-b")
			l.failsOver("f2", "default")
		},
		"failed over a single group": func(l *log) { l.groupFailsOver("f1", "site-b") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := settled(t)
			l.replicationGroup("g1", "v1")
			file := backup(t, l.s)
			since(l)
			was := l.cluster(dev)
			l.do(l.upload(file))

			if says := explain.Refusal(l.s.AheadReason(dev)); !strings.Contains(says, "lockstep cluster adopt dev@files") {
				t.Errorf("no advice: %q", says)
			}
			if err := l.s.Admit(n1, was.Epoch, fsm.CallVolume); !errors.Is(err, fsm.ErrAhead) {
				t.Errorf("the gate is open: %v", err)
			}
			l.refused(fsm.RequestFailover{ID: "f9", Cluster: dev, Target: "site-c", Mode: fsm.Forced}, fsm.ErrAhead)
			most, _ := l.s.Ahead(dev)
			active, _ := l.s.InUse(dev) // the last report of the storage is from before the failover
			equal(t, "site in use", active.BackendID, was.ActiveBackendID)
			l.do(fsm.AdoptCluster{Cluster: dev, ActiveBackendID: active.BackendID, Epoch: most.Seen.Epoch, Claim: most.Seen.Claim})
			now := l.cluster(dev)
			equal(t, "site", now.ActiveBackendID, was.ActiveBackendID)
			equal(t, "epoch", now.Epoch, was.Epoch+1)
			equal(t, "reason", l.s.AheadReason(dev), nil)
			l.survey(fsm.ReportFound{})
			l.tell()
			equal(t, "gate", l.s.Admit(n1, now.Epoch, fsm.CallLook), nil)
		})
	}
}

// The operator took the wrong backup first. With the right one, nothing is left to adopt.
func TestRestoreOfANewerBackupAfterAnOutdatedOne(t *testing.T) {
	t.Parallel()
	l := settled(t)
	old := backup(t, l.s)
	l.failsOver("f1", "site-b")
	file := backup(t, l.s)
	l.do(l.upload(old))
	equal(t, "outdated", l.s.AheadReason(dev) != nil, true)
	l.do(l.upload(file))
	equal(t, "reason", l.s.AheadReason(dev), nil)
	equal(t, "site", l.cluster(dev).ActiveBackendID, "site-b")
}

// A cluster that was held, or whose storage was ahead, is so after the restore, too.
func TestRestoreOpensNoGate(t *testing.T) {
	t.Parallel()
	l := settled(t)
	file := backup(t, l.s)
	l.claimed("f1", "site-b")
	l.do(l.ended("f1"), l.giveUp("f1"))
	l.do(l.upload(file))
	equal(t, "held", l.cluster(dev).Held, true)

	l = settled(t)
	file = backup(t, l.s)
	l.older()
	l.do(l.upload(file))
	equal(t, "ahead", l.s.AheadReason(dev) != nil, true)
}

func TestRestoreIsRefused(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("v1", true)
	file := backup(t, l.s)
	restore := l.upload(file)
	l.ask("f1", "site-b")
	l.refused(restore, fsm.ErrFailingOver)
	l.do(fsm.AbortFailover{ID: "f1"})

	other := restore
	other.Deployment = "west"
	equal(t, "reason", l.refusal(other, fsm.ErrConflict).Reason, fsm.BackupOfAnother)
	other = restore
	other.Size++
	l.refused(other, fsm.ErrStale)
	l.do(restore)
	l.refused(restore, fsm.ErrStale) // its parts are gone

	damaged := bytes.Clone(file)
	damaged[len(damaged)/2] ^= 1
	l.refused(l.upload(damaged), fsm.ErrInvalid)
	l.refused(fsm.BackupPart{Restore: "x", Offset: 1, Part: []byte("late")}, fsm.ErrStale)

	young := deploymentIn(t, 1)
	equal(t, "reason", young.refusal(young.upload(file), fsm.ErrInvalid).Reason, fsm.BackupUnreadable)
	young = newLog(t)
	young.do(fsm.FinalizeFormat{Format: fsm.Format})
	equal(t, "reason", young.refusal(young.upload(file), fsm.ErrConflict).Reason, fsm.BackupAhead)
}

// A command that has died in the middle leaves its parts. They do not stay for good.
func TestPartsOfAnAbandonedRestoreAreForgotten(t *testing.T) {
	t.Parallel()
	l := settled(t)
	before := len(snapshotOf(t, l.s))
	l.do(fsm.BackupPart{Restore: "x", Part: make([]byte, fsm.MaxBackupPart)})
	if len(snapshotOf(t, l.s)) < before+fsm.MaxBackupPart {
		t.Error("a snapshot lacks the part")
	}
	l.now += 3601 * second
	l.do(fsm.SetServiceDisabled{Host: n1})
	if size := len(snapshotOf(t, l.s)); size > before+100 {
		t.Errorf("the state still takes %d bytes, and %d before", size, before)
	}
}

// A server was connected since the backup, and may write. Its volume must not look free.
func TestRestoreKeepsTheConnectionsOfServers(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("v1", true)
	l.volume("v2", true)
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a2", VolumeID: "v2", Status: fsm.AttachAttached}})
	file := backup(t, l.s)
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a1", VolumeID: "v1", Status: fsm.AttachAttached}},
		fsm.DeleteAttachments{VolumeID: "v2", ID: "a2"})
	l.volume("v3", true)
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a3", VolumeID: "v3", Status: fsm.AttachAttached}})
	l.do(l.upload(file))
	for _, id := range []string{"v1", "v3"} {
		v, _ := l.s.Volume(id)
		equal(t, id, v.Status, fsm.StatusInUse)
		equal(t, "attachments of "+id, len(l.s.Attachments(id)), 1)
	}
	if _, ok := l.s.Attachment("a2"); ok {
		t.Error("an ended attachment is back")
	}
}

// Members that were lost since the backup cannot do what they owed then.
func TestRestoreRepeatsNoFinishedOperation(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v1", Size: 1, Host: n1}}, fsm.CreateVolume{Volume: fsm.Volume{ID: "v2", Size: 1, Host: n3}})
	file := backup(t, l.s)
	l.finishOps(n3)
	l.do(l.upload(file))
	equal(t, "owed by the member that has finished", len(l.s.Owed(n3, 9)), 0)
	v, _ := l.s.Volume("v2")
	equal(t, "volume that was created since", v.Status, fsm.StatusAvailable)
	l.finishOps(n1)
	v, _ = l.s.Volume("v1")
	equal(t, "volume that is still being created", v.Status, fsm.StatusAvailable)
}

// An outdated backup was restored, and saved again before its storage was adopted.
func TestRestoreOfAnUnadoptedBackupNeedsAnAdoption(t *testing.T) {
	t.Parallel()
	l := settled(t)
	old := backup(t, l.s)
	l.failsOver("f1", "site-b")
	l.do(l.upload(old))
	l.do(l.upload(backup(t, l.s)))
	equal(t, "it serves records from before its failover", l.s.AheadReason(dev) == nil, false)
}

// An operator compares the number of volumes before the adoption. At other times it is not worth
// a commit.
func TestAdoptionAfterARestoreShowsCurrentCounts(t *testing.T) {
	t.Parallel()
	l := settled(t)
	report := fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "b", Volumes: 2}}}
	l.do(report)
	old := backup(t, l.s)
	l.failsOver("f1", "site-b")
	report.Sites[0].Volumes++
	equal(t, "current before the restore", l.s.SitesCurrent(report), true)
	l.do(l.upload(old))
	equal(t, "current after it", l.s.SitesCurrent(report), false)
	l.do(report)
	equal(t, "current after the report", l.s.SitesCurrent(report), true)
}

// survey ends the survey that is due, with the given findings.
func (l *log) survey(found fsm.ReportFound) {
	l.tb.Helper()
	cl := l.cluster(dev)
	found.Host = n1
	found.Epoch = cl.Epoch
	found.Survey = cl.Survey.AskedIn
	found.Done = true
	if found.Survey != 0 {
		l.do(found)
	}
}
