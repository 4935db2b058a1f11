package fsm_test

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

var update = flag.Bool("update", false, "rewrite the golden files, except those of closed formats")

// closedFormat is the newest format that a release has written. Raise it with the release
// that first writes a newer one.
const closedFormat = 7

// openNext says what to do about a change that a closed format cannot take.
var openNext = fmt.Sprintf("formats up to %d are closed: open format %d, see DESIGN.md", closedFormat, closedFormat+1)

// The golden files of a format hold what a deployment with that format has written: every
// kind of command in hex, with the term of its entry before it, and the digest of the
// resulting state. The flag -update never writes those of a closed format.
func goldenLog(format uint8) string      { return fmt.Sprintf("testdata/log-%d.txt", format) }
func goldenSnapshot(format uint8) string { return fmt.Sprintf("testdata/snapshot-%d.cbor", format) }

// everything applies every kind of command of a format. The resulting state has records of
// every kind.
func (l *log) everything(format uint8) {
	if format > l.s.Format() {
		l.do(fsm.FinalizeFormat{Format: format})
	}
	if format > 1 {
		l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node3"}}, fsm.SetVote{Node: "node3", Vote: fsm.VoteNever, Reason: "disk swap"})
		if format > 6 {
			l.confirmsVolumes()
		} else {
			l.do(l.upload(backup(l.tb, l.s)))
		}
	}
	l.administers()
	l.endsFailovers()
	l.changesVolumes()
	l.bindsSites()
	l.reprotects()
	l.describes()
	l.adopts()
	l.groups()
	if format > 1 {
		l.fails()
	}
	if format > 2 {
		l.surveys()
		l.copies()
		l.offers()
		l.follows(format)
		l.drills()
	}
	if format > 3 {
		l.bootsTwin()
		l.outlasts()
		l.done(rescueAs("rescued"), fsm.SettleVolumes{Cluster: dev, Volumes: []string{"rescued"}})
		l.saves(fsm.SaveRecord{VolumeID: "rescued", AdminMetadata: setting("format", "qcow2")})
		l.backsUp()
		l.places()
		l.migrates()
		l.setsAPolicy()
	}
	if format > 4 {
		l.do(fsm.CorrectReplication{ID: "rescued", Replicated: !l.vol("rescued").Replicated})
		l.tracksStores()
		l.takesOver()
		l.reportsRecovery()
		l.retainsVolumes()
		l.recordsRescueSource()
		l.schedulesBackups()
	}
	if format > 5 {
		l.verifies()
		if format > 6 {
			l.comparesChanges()
		}
		l.repeatsDeletions()
		l.amendsARun()
		if format > 7 {
			l.outlivesDisks()
		}
		l.locksRetention()
		l.recordsDisks()
	}
	if format > 6 {
		l.blocksVolumes()
		l.keepsPoints()
		l.replicatesDefault()
		l.followsATransfer()
	}
	if format > 7 {
		l.claimsRollback()
	}
	l.leavesUnfinished(format)
	if format > 3 {
		l.notifies()
	}
	if format > 4 {
		l.fencesByGuards(format)
	}
}

// administers applies the commands about nodes, services and types.
func (l *log) administers() {
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node1", Raft: "10.0.0.1:9777", API: "http://10.0.0.1:9776", Gossip: "10.0.0.1:9778", Release: "1.0.0", Format: 1}},
		fsm.RegisterNode{Node: fsm.Node{ID: "node9"}}, fsm.RemoveNode{ID: "node9"},
		fsm.RegisterNode{Node: fsm.Node{ID: "node2", Site: "north"}}, fsm.SetVote{Node: "node2", Vote: fsm.VoteNever},
		fsm.RegisterService{Host: "node9@files", Node: "node9", Cluster: dev}, fsm.DeleteService{Host: "node9@files", Term: l.term, Lost: true},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t1", Name: "gold", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t2", Name: "tin"}}, fsm.DeleteVolumeType{ID: "t2"},
		fsm.SetServiceDisabled{Host: n3, Disabled: true, Reason: "disk swap"}, fsm.SetClusterDisabled{Cluster: dev},
		fsm.SetFrozen{Cluster: dev, Frozen: true, Owner: n2}, fsm.FreezeReported{Cluster: dev, Host: n2, Frozen: true}, fsm.SetFrozen{Cluster: dev})
}

// endsFailovers makes volumes and snapshots, and ends a failover in each way.
func (l *log) endsFailovers() {
	for i, replicated := range []bool{true, true, false} {
		l.volume(fmt.Sprint("v", i), replicated)
	}
	l.snapshot("s0", "v0")
	l.snapshot("s1", "v2")
	l.do(fsm.DeleteSnapshot{ID: "s1"})
	l.finishOps(n1)
	l.ask("aborted", "site-b")
	l.do(fsm.AbortFailover{ID: "aborted"})
	l.claimed("failed", "site-b")
	l.do(l.driverRefuses("failed", fsm.InvalidReplicationTarget))
	l.ask("given-up", "site-c")
	l.do(l.giveUp("given-up"))
	l.claimed("done", "site-b")
	l.do(l.ended("done"))
	l.assign("done", n2)
	l.claim("done")
	l.stage("done", fsm.VolumeResult{VolumeID: "v0", ProviderLocation: "/b/v0", ReplicationDriverData: "d"},
		fsm.VolumeResult{VolumeID: "v1", Failed: true})
	l.do(l.completed("done", 2))
	l.tell()
	l.do(l.switched(n2, "no route"), fsm.FinishFailover{Failover: "done", Attempt: 2, Term: l.term})
	l.settle()
	l.do(fsm.SetClusterDisabled{Cluster: dev})
}

// changesVolumes leaves operations that are owed, and requests that are remembered.
func (l *log) changesVolumes() {
	l.volume("v5", true)
	_ = l.request("request-1", fsm.ExtendVolume{ID: "v0", Size: 2, Host: n1})
	_ = l.request("request-2", fsm.ExtendVolume{ID: "nobody", Size: 2})
	l.do(fsm.MoveOperations{From: n1, To: n3, Term: l.term},
		fsm.CreateVolume{Volume: fsm.Volume{
			ID: "v3", Name: "café", Size: 7, Host: n2, Replicated: true, VolumeType: "gold", ProjectID: "p", UserID: "u",
			Description: "d", Metadata: []fsm.KeyValue{{Key: "k", Value: "v"}},
		}}, fsm.ForgetVolume{ID: "v1", Site: "default"}, fsm.DeleteVolume{ID: "v5"})
}

// bindsSites applies the commands about the identity of storage.
func (l *log) bindsSites() {
	l.do(fsm.ReportSites{Host: lone, Sites: []fsm.SiteReport{
		{BackendID: "default", Identity: "A", Epoch: 25, Claim: 30, InUse: true, SinceEpoch: 24, SinceClaim: 30, Volumes: 3}, {BackendID: "site-b", Identity: "B"},
	}}, fsm.AdoptCluster{Cluster: lone, ActiveBackendID: "default", Epoch: 25, Claim: 30, AdoptedBy: "op"}, fsm.ReportSites{Host: n1}, fsm.ReportSites{Host: n1, More: true, Sites: []fsm.SiteReport{{BackendID: "site-c", Identity: "C"}}}, fsm.ForgetSite{Cluster: dev, BackendID: "site-c"})
	l.do(fsm.RegisterService{Host: "node9@files", Node: "node9", Cluster: "old@files"}, fsm.ReportSites{Host: "node9@files", Sites: []fsm.SiteReport{
		{BackendID: "default", Identity: "O", Epoch: 2, Claim: 3, InUse: true, SinceEpoch: 2, SinceClaim: 3},
	}}, fsm.AdoptCluster{Cluster: "old@files", ActiveBackendID: "default", Epoch: 2, Claim: 3, AdoptedBy: "op"})
	l.do(l.remove("node9@files"), fsm.RemoveCluster{Cluster: "old@files"})
}

// leavesUnfinished leaves a failover in its promotion, with troubled members and taken locks.
func (l *log) leavesUnfinished(format uint8) {
	l.claimed("promoting", "site-c")
	l.stage("promoting", fsm.VolumeResult{VolumeID: "v0", Failed: true})
	l.do(fsm.ReportStuck{Host: n1, Stuck: true}, fsm.ReportStuck{Host: n3, Stuck: true}, fsm.ReportStuck{Host: n3},
		fsm.ReportServiceError{Host: n2, Error: "open driver: no such directory"})
	if format > 1 {
		l.do(fsm.ReportTarget{Host: n1, BackendID: "site-c", Reason: "no route"}, fsm.ReportQuorum{Quorum: fsm.Quorum{Leader: "node1", Voters: 3, Up: 2}},
			fsm.AdvanceWebhook{Name: "pager", Delivered: 3},
			fsm.RecordRequest{},
			fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: new(3), RemoveNodeAfter: new(48 * time.Hour)}, Unset: []string{fsm.RuleReplaceVoterAfter}},
			fsm.TakeLock{Host: n1, Name: "a", Ticket: 1}, fsm.TakeLock{Host: n2, Name: "b", Ticket: 2}, fsm.TakeLock{Host: n3, Name: "c", Ticket: 3},
			fsm.ReleaseLock{Host: n2, Ticket: 2}, fsm.FreeLocks{Host: n3, Term: l.term})
	}
}

// fails leaves a volume and a snapshot in error.
func (l *log) fails() {
	l.volume("broken", true)
	l.do(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "torn", VolumeID: "broken"}, Host: n1}, fsm.ExtendVolume{ID: "broken", Size: 2, Host: n1})
	for _, op := range l.s.Owed(n1, 100) {
		l.do(l.end(op, "no space"))
	}
}

// reprotects applies every command about old sites, and leaves one that must be closed.
func (l *log) reprotects() {
	for _, id := range []string{"away", "back"} {
		l.do(fsm.RequestFailover{ID: id, Cluster: lone, Target: map[string]string{"away": "site-b", "back": "default"}[id], Mode: fsm.Forced},
			fsm.MemberDrained{Failover: id, Host: lone})
		l.assign(id, lone)
		l.claim(id)
		done := l.completed(id, 0)
		done.OldSite = fsm.OldSiteUnreachable
		l.do(done)
		if id == "away" {
			l.do(fsm.SiteClosed{Host: lone, BackendID: "default", Epoch: l.cluster(lone).Epoch}, fsm.ReprotectSite{Cluster: lone, AskedBy: "op"})
			l.do(fsm.SiteResynced{Host: lone, BackendID: "default", Epoch: l.cluster(lone).Epoch, AskedIn: l.index, Remaining: 3, Note: "copying"},
				fsm.SiteFailed{Host: lone, BackendID: "default", Epoch: l.cluster(lone).Epoch, Error: "no route"})
		}
	}
}

// describes applies every command that changes the description of a record.
func (l *log) describes() {
	name, yes := "renamed", true
	l.volume("v4", true)
	l.snapshot("s4", "v4")
	l.finishOps(n1)
	l.do(fsm.EditVolume{ID: "v4", Edit: fsm.Edit{Name: &name, Metadata: []fsm.KeyValue{{Key: "a", Value: "1"}}}, Bootable: &yes, Readonly: &yes},
		fsm.EditSnapshot{ID: "s4", Edit: fsm.Edit{Description: &name}},
		fsm.ResetVolume{ID: "v4", Status: fsm.StatusError, MigrationStatus: "starting"},
		fsm.ResetVolume{ID: "v4", Status: fsm.StatusAvailable},
		fsm.ResetSnapshot{ID: "s4", Status: fsm.StatusError},
		fsm.MoveAttaching{VolumeID: "v4", Step: fsm.StepReserve}, fsm.MoveAttaching{VolumeID: "v4", Step: fsm.StepUnreserve},
		fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a1", VolumeID: "v4"}},
		fsm.UpdateAttachment{ID: "a1", HostName: "h", Mountpoint: "/dev/vdb", Mode: "rw"},
		fsm.DeleteAttachments{VolumeID: "v4", ID: "a1"},
		fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a2", VolumeID: "v4", Mode: "ro", Status: fsm.AttachAttached}},
		fsm.SetQuota{ProjectID: "p", Limits: []fsm.Limit{{Resource: "volumes", Max: 20}, {Resource: "gigabytes", Max: -1}}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t3", Name: "unused"}},
		fsm.SetExtraSpecs{ID: "t3", Set: []fsm.KeyValue{{Key: "k", Null: true}, {Key: "b", Value: "c"}}, Drop: "b"},
		fsm.EditVolumeType{ID: "t1", Description: &name})
}

// adopts applies every command about data that existed before its volume.
func (l *log) adopts() {
	l.do(fsm.ManageVolume{Volume: fsm.Volume{ID: "m1", Host: n1, Reference: "lun-1", ProjectID: "p", VolumeType: fsm.DefaultTypeName}},
		fsm.ManageVolume{Volume: fsm.Volume{ID: "m2", Host: n1, Reference: "lun-2", ProjectID: "p", Replicated: true, VolumeType: "gold"}})
	for _, op := range l.s.Owed(n1, 100) {
		end := l.end(op, "")
		end.Size = 3
		l.do(end)
	}
	l.do(fsm.RetypeVolume{ID: "m1", Type: "t1", Host: n1}, fsm.UnmanageVolume{ID: "m2", Host: n1})
	l.finishOps(n1)
	l.do(fsm.RetypeVolume{ID: "m1", Type: fsm.DefaultTypeName, Host: n2}, fsm.ResetSnapshot{ID: "s4", Status: fsm.StatusDeleting},
		fsm.ManageVolume{Volume: fsm.Volume{ID: "m3", Host: n2, Reference: "lun-3"}})
}

// groups applies every command about groups, and leaves one group with a site of its own.
func (l *log) groups() {
	l.replicationGroup("g1", "gv0", "gv1")
	l.group("g2", "plain")
	l.do(fsm.CreateGroupType{Type: fsm.GroupType{ID: "gt9", Name: "gone"}}, fsm.DeleteGroupType{ID: "gt9"},
		fsm.EditGroupType{ID: "replicating", Name: new("r"), Set: []fsm.KeyValue{{Key: "k", Value: "v"}}},
		fsm.EditGroup{ID: "g2", Name: new("two"), Add: []string{"v4"}},
		fsm.ResetGroup{ID: "g2", Status: fsm.GroupError})
	l.group("g3", "plain")
	l.do(fsm.DeleteGroup{ID: "g3"})
	l.claimedGroup("group", "default")
	l.stage("group", fsm.VolumeResult{VolumeID: "gv1", Failed: true}, fsm.VolumeResult{VolumeID: "v0", Failed: true})
	l.do(l.completed("group", 2))
	l.tell()
	l.do(fsm.FinishFailover{Failover: "group", Attempt: 1, Term: l.term})
	l.settle()
}

// surveys ends the survey of an adopted storage, and discards what a site has set aside.
func (l *log) surveys() {
	const host = "node1@found"
	aside := fsm.Aside{Copies: 1, Mark: "m", Note: "in aside/"}
	l.do(fsm.RegisterService{Host: host, Node: "node1", Targets: []string{"site-b"}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "surveyed", Size: 1, Host: host, Replicated: true}})
	l.finishOps(host)
	l.do(fsm.ReportSites{Host: host, Sites: []fsm.SiteReport{
		{BackendID: "default", Identity: "FA", Epoch: 4, Claim: 5, InUse: true}, {BackendID: "site-b", Identity: "FB", Aside: aside},
	}}, fsm.DiscardAside{Cluster: host, BackendID: "site-b", Mark: aside.Mark}, fsm.AdoptCluster{Cluster: host, ActiveBackendID: "default", Epoch: 4, Claim: 5})
	cl := l.cluster(host)
	l.do(fsm.ReportFound{Host: host, Epoch: cl.Epoch, Survey: cl.Survey.AskedIn, Done: true, Volumes: []fsm.VolumeFound{{ID: "surveyed", Site: "site-b", Size: 2}}})
	l.do(fsm.KeepExport{
		Host: host, Epoch: cl.Epoch, VolumeID: "surveyed", Update: fsm.VolumeUpdate{ProviderAuth: "k.auth", ProviderData: "{}"}, Initiator: "iqn", InitiatorData: "k.chap",
	})
}

// copies applies every command about images, snapshots and copies of groups.
func (l *log) copies() {
	l.done(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Images: true, Zones: []fsm.KeyValue{{Key: "default", Value: "a"}}}},
		fsm.RecordUnplaced{Volume: fsm.Volume{ID: "unplaced", Size: 1}, Why: "no such vendor"},
		fromImage("root"), fsm.EditImageMetadata{ID: "root", Set: []fsm.Property{{Key: "k", Value: "v"}}}, fsm.UploadVolume{ID: "root", Image: fsm.Image{ID: "i"}},
		fsm.ManageSnapshot{Snapshot: fsm.Snapshot{ID: "ms", VolumeID: "root", Reference: "nightly"}}, fsm.RevertVolume{ID: "root", SnapshotID: "ms"},
		fsm.UnmanageSnapshot{ID: "ms"}, fsm.UpdateSnapshotStatus{ID: "s4", Status: fsm.StatusDeleting, Progress: "9%"},
		serverAt("a3", "root", fsm.AttachReserved), reimage("root", "second"))
	l.done(fsm.StrikeServerEvents{Numbers: []uint64{l.s.ServerEvents(1)[0].Number}}, reimage("root", "third"))
	l.replicationGroup("g4", "gv2", "gv3")
	l.done(groupSnapshot(l.s, "gs1", "g4"), groupSnapshot(l.s, "gs2", "g4"), fsm.ResetGroupSnapshot{ID: "gs2", Status: fsm.StatusError}, fsm.DeleteGroupSnapshot{ID: "gs2"})
	l.done(groupCopy(l.s, "g5", "gs1"))
}

// outlasts lets a request expire, and a failover survive the loss of a lease.
func (l *log) outlasts() {
	l.ask("expired", "site-c")
	l.do(fsm.MemberDrained{Failover: "expired", Host: n1}, fsm.ExpireRequest{ID: "expired", Term: l.term})
	l.claimed("lapsed", "site-c")
	l.do(l.lapsed("lapsed"))
	l.do(fsm.Assign{Failover: "lapsed", Attempt: 1, ClaimIndex: l.failover("lapsed").ClaimIndex, Executor: n2, Term: l.term, LeaseLost: true})
	l.claim("lapsed")
	if l.s.Format() > 4 {
		l.do(l.progressed("lapsed"))
	}
	l.do(l.completed("lapsed", 0))
	l.tell()
	l.do(fsm.FinishFailover{Failover: "lapsed", Attempt: 2, Term: l.term})
	l.settle()
	l.failsOver("returned", "site-b")
	l.settle()
}

// reportsRecovery records the recovery points of a failover, and dismisses the warning about a group.
func (l *log) reportsRecovery() {
	l.claimed("recovered", "site-c")
	done := l.completed("recovered", 0)
	done.Recovery = &fsm.FailoverRecovery{
		MeasuredAt: 9, RecoveryPoint: 7, Unmeasured: true, InconsistentServers: 2, InconsistentGroups: 1,
		ExceptionCount: 3, Exceptions: []fsm.RecoveryException{{VolumeID: "v0", Cause: fsm.RecoveryBroken, RecoveryPoint: 5}},
	}
	l.do(done)
	l.tell()
	l.settle()
	l.failsOver("recovered-back", "site-b")
	l.settle()
	l.do(fsm.EditGroup{ID: "g5", DismissWarning: true})
}

// recordsRescueSource rescues a volume that remembers its source.
func (l *log) recordsRescueSource() {
	rescue := rescueAs("rescued-with-source")
	rescue.Volume.RescuedFrom = "copy"
	l.do(rescue)
}

// offers applies every command that gives types and volumes to projects.
func (l *log) offers() {
	l.volume("gift", true)
	offer := func(project string) fsm.Command {
		return fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "gift", ProjectID: project, KeyHash: "h"}}
	}
	l.do(fsm.EditVolumeType{ID: "t3", Private: new(true)}, fsm.SetTypeAccess{TypeID: "t3", ProjectID: "q", Granted: true}, fsm.SetDefaultType{ProjectID: "q", TypeID: "t3"},
		fsm.CreateQoS{ID: "q1", Name: "slow", Consumer: fsm.ConsumerBoth}, fsm.EditQoS{ID: "q1", Set: []fsm.KeyValue{{Key: "b", Value: "2"}}}, fsm.AssociateQoS{ID: "q1", TypeID: "t3"},
		fsm.CreateQoS{ID: "q2", Name: "fast"}, fsm.DisassociateQoS{ID: "q2", TypeID: "t3"}, fsm.DeleteQoS{ID: "q2"},
		offer(""), fsm.DeleteTransfer{ID: "t"}, offer(""), fsm.AcceptTransfer{ID: "t", ProjectID: "q", UserID: "u"}, offer("q"),
		fsm.DismissFailure{Number: slices.Collect(l.s.Failures(0))[0].Number})
}

func TestGolden(t *testing.T) {
	t.Parallel()
	for format := uint8(1); format <= fsm.Format; format++ {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			if *update && format > closedFormat {
				writeGolden(t, format)
			}
			readGolden(t, format)
		})
	}
}

// readGolden replays the log and the snapshot of a format.
func readGolden(t *testing.T, format uint8) {
	t.Helper()
	text, err := os.ReadFile(goldenLog(format))
	if err != nil {
		t.Fatal(err)
	}
	l := newLog(t)
	missing, want := map[string]bool{}, ""
	for _, cmd := range commands() {
		if entry, err := fsm.Encode(fsm.Meta{}, cmd); err != nil || entry[0] <= format {
			missing[fmt.Sprintf("%T", cmd)] = true
		}
	}
	for line := range strings.Lines(string(text)) {
		first, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if first == "digest" {
			want = rest
			break
		}
		entry, err := hex.DecodeString(rest)
		if err != nil {
			t.Fatal(err)
		}
		m, cmd, err := fsm.Decode(entry)
		if err != nil {
			t.Fatal(err)
		}
		l.index++
		m.Index = l.index
		if _, err := fmt.Sscan(first, &m.Term); err != nil {
			t.Fatal(err)
		}
		if err := l.s.Apply(m, cmd); err == nil {
			delete(missing, fmt.Sprintf("%T", cmd))
		}
	}
	equal(t, "format", l.s.Format(), format)
	cure := "run with -update"
	if format <= closedFormat {
		cure = openNext
	}
	if got := digest(t, l.s); got != want {
		t.Errorf("the golden log leads to the digest %s, not %s: %s", got, want, cure)
	}
	if len(missing) > 0 {
		t.Errorf("the golden log lacks %v: %s", missing, cure)
	}
	equal(t, "digest of the snapshot", digest(t, read(t, goldenState(t, format))), want)
}

func writeGolden(t *testing.T, format uint8) {
	t.Helper()
	var text strings.Builder
	l := newLog(t)
	l.seen = func(m fsm.Meta, cmd fsm.Command) {
		entry, err := fsm.Encode(m, cmd)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&text, "%d %x\n", m.Term, entry)
	}
	l.movesInAndOut()
	for _, host := range []string{n1, n2, n3} {
		l.do(fsm.RegisterService{Host: host, Node: host[:5], Cluster: dev, Targets: []string{"site-b", "site-c"}})
	}
	l.do(fsm.RegisterService{Host: lone, Node: "node1", Targets: []string{"site-b"}})
	l.everything(format)
	fmt.Fprintf(&text, "digest %s\n", digest(t, l.s))
	var snapshot bytes.Buffer
	if _, err := l.s.WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{goldenLog(format): []byte(text.String()), goldenSnapshot(format): snapshot.Bytes()} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
