package fsm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// guardedSite returns a log in which the host c1 has a replicated volume and an enforcing guard.
func guardedSite(t *testing.T) *log {
	t.Helper()
	l := settled(t)
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node1", Site: "site-b"}}, fsm.RegisterNode{Node: fsm.Node{ID: "node2", Site: "default"}})
	l.addsWriter("c1")
	l.enforcesGuard("c1", "default")
	return l
}

func (l *log) attachesAt(host, volume string) {
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: volume, VolumeID: volume, HostName: host, Status: fsm.AttachAttached}})
}

func (l *log) addsWriter(host string) {
	l.volume("on-"+host, true)
	l.attachesAt(host, "on-"+host)
}

func (l *log) enforcesGuard(host, site string) {
	l.do(fsm.AddGuard{Host: host, Site: site, TokenHash: "hash of " + host}, fsm.SetGuardMode{Host: host, Enforce: true})
	l.do(l.guardReport(host))
}

func (l *log) guardReport(host string) fsm.ReportGuard {
	g, _ := l.s.Guard(host)
	return fsm.ReportGuard{Host: host, Version: g.Version, Enforcing: true, Exempt: l.s.ExemptVolumes()[host]}
}

func (l *log) writersAre(want ...fsm.WriterHost) {
	l.tb.Helper()
	equalList(l.tb, "writers", l.s.GuardCoverage([]string{dev}, "default").Writers, want...)
}

// fencesByGuards applies every command of guards that a format has, in a cluster of its own.
func (l *log) fencesByGuards(format uint8) {
	const member = "node9@guarded"
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node9", Site: "default"}}, fsm.RegisterNode{Node: fsm.Node{ID: "node8", Site: "far"}},
		fsm.RegisterService{Host: member, Node: "node9", Targets: []string{"far"}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "guarded", Size: 1, Host: member, Replicated: true}})
	l.finishOps(member)
	l.attachesAt("c1", "guarded")
	l.enforcesGuard("c1", "default")
	l.enforcesGuard("c2", "default")

	task := fsm.StepTask{Run: "guarded", Step: 1, Kind: fsm.StepFence, Name: fsm.GuardFence}
	l.do(fsm.RequestFailover{ID: task.Run, Cluster: member, Mode: fsm.Forced},
		fsm.AssignStep{Task: task, State: fsm.StepDue, Term: l.term, To: member})
	task = l.s.StepsOf(member)[0].Task
	l.do(fsm.ClaimStep{Task: task}, fsm.RevokeGuards{Task: task})
	if format > 5 {
		l.do(fsm.ReportGuardProblem{Host: "c1", Version: l.index, Enforcing: true, Problem: "the disk is full"},
			fsm.RecordRunningServers{Task: task, Servers: []fsm.RunningServer{{ID: "db", Host: "c1"}}})
	}
	l.do(fsm.EndStep{Task: task})
	if format > 6 {
		l.do(fsm.StartCompute{Host: "c1"}, fsm.RecordUnselected{Host: member, ComputeHost: "c1", Instances: []string{"web"}})
	}
	l.do(l.guardReport("c1"), fsm.ReadmitGuard{Host: "c1"}, fsm.RemoveGuard{Host: "c2", Force: true})
}

// fencingPolicy returns a log whose policy has begun the built-in fence.
func fencingPolicy(t *testing.T) (*unattended, fsm.StepTask) {
	t.Helper()
	l := &unattended{log: guardedSite(t)}
	l.do(fsm.SetAuto{Name: "p", Terms: fsm.AutoTerms{Clusters: []string{dev}, Target: "site-b", Mode: fsm.AutoOn, After: time.Minute}})
	l.confirmOutage()
	return l, l.claimStep(fsm.GuardFence)
}

func TestG24_TheFenceCountsOnlyIfEveryWriterIsGuarded(t *testing.T) {
	t.Parallel()
	l, task := fencingPolicy(t)
	forced := fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Forced}
	equal(t, "the fence of a manual failover", l.s.PlannedSteps(forced)[1].Name, fsm.GuardFence)

	for _, host := range []string{"c2", "c3", "c4"} {
		l.addsWriter(host)
	}
	l.enforcesGuard("c3", "site-b")
	l.do(fsm.AddGuard{Host: "c4", Site: "default"})
	l.do(l.guardReport("c4"))
	l.restart()
	l.writersAre(
		fsm.WriterHost{Host: "c1"},
		fsm.WriterHost{Host: "c2", Gap: fsm.GapNoGuard},
		fsm.WriterHost{Host: "c3", Gap: fsm.GapOtherSite},
		fsm.WriterHost{Host: "c4", Gap: fsm.GapNotEnforcing},
	)
	l.refused(fsm.RevokeGuards{Task: task}, fsm.ErrConflict)
	equal(t, "the steps of a manual failover", len(l.s.PlannedSteps(forced)), 0)
}

func TestG24_AReleasedGuardCountsOnlyAfterANewConfirmation(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	late := l.guardReport("c1")
	equal(t, "a repeated report is written", late.Changes(l.s), false)
	l.do(fsm.SetGuardMode{Host: "c1"})
	l.refused(fsm.RemoveGuard{Host: "c1"}, fsm.ErrConflict)
	l.refused(fsm.AddGuard{Host: "c1", Site: "default", TokenHash: "other"}, fsm.ErrConflict)
	l.do(fsm.SetGuardMode{Host: "c1", Enforce: true})
	l.refused(late, fsm.ErrStale)
	l.writersAre(fsm.WriterHost{Host: "c1", Gap: fsm.GapNotEnforcing})
	l.do(l.guardReport("c1"))
	l.writersAre(fsm.WriterHost{Host: "c1"})
}

func TestG24_AnExemptionLastsUntilTheGuardConfirmsItsEnd(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	l.volume("plain", false)
	l.attachesAt("c1", "plain")
	l.do(l.guardReport("c1"))
	l.writersAre(fsm.WriterHost{Host: "c1"})
	l.do(fsm.CorrectReplication{ID: "plain", Replicated: true})
	for range 2 { // one report gives the new order, and the next confirms it
		l.writersAre(fsm.WriterHost{Host: "c1", Gap: fsm.GapExemptVolume})
		l.do(l.guardReport("c1"))
	}
	l.writersAre(fsm.WriterHost{Host: "c1"})
}

func TestG24_AHostStaysFencedUntilItsGuestsAndTheRunHaveEnded(t *testing.T) {
	t.Parallel()
	l, task := fencingPolicy(t)
	readmit := fsm.ReadmitGuard{Host: "c1"}
	l.do(fsm.RevokeGuards{Task: task})
	l.refused(fsm.SetGuardMode{Host: "c1"}, fsm.ErrConflict)
	equal(t, "the refusal", l.refusal(readmit, fsm.ErrConflict).Reason, fsm.GuardFenceUnconfirmed)
	l.do(l.guardReport("c1"))
	l.refused(readmit, fsm.ErrConflict)
	l.refused(fsm.RemoveGuard{Host: "c1", Force: true}, fsm.ErrConflict)

	l.do(fsm.CancelRun{ID: task.Run})
	l.refused(fsm.RevokeGuards{Task: task}, fsm.ErrStale)
	l.do(fsm.EndStep{Task: task, Interrupted: true}, readmit)
}

func TestG24_APolicyRepeatsItsFenceForANewWriter(t *testing.T) {
	t.Parallel()
	l, task := fencingPolicy(t)
	l.do(fsm.RevokeGuards{Task: task}, fsm.EndStep{Task: task, Fenced: []string{"c1"}})
	l.addsWriter("c2")
	l.confirmOutage()
	equal(t, "the stage", l.s.AutoStage("p"), fsm.AutoFencing)
	equal(t, "the failover", l.lastRun().Failover, "")
}

func TestG24_ARetriedPromotionWaitsForTheFenceOfANewWriter(t *testing.T) {
	t.Parallel()
	l, task := fencingPolicy(t)
	l.volume("late", true)
	l.do(fsm.RevokeGuards{Task: task}, fsm.EndStep{Task: task, Fenced: []string{"c1"}})
	l.confirmOutage()
	l.attachesAt("c2", "late")
	l.failPromotion()
	l.waitSeconds(60)
	equal(t, "the policy decides again", l.s.HeldByPolicy(dev), true)
}

func TestG24_NoGuardCountsAfterAQuorumRecovery(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	recovered, _ := fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index + 1}, fsm.Directory{})
	if g, _ := recovered.Guard("c1"); g.Enforcing || g.Confirmed || !g.Hold {
		t.Errorf("the guard is %+v", g)
	}
}

func TestG24_AProblemWithAnOrderIsShownAndConfirmsNothing(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	l.do(fsm.SetGuardMode{Host: "c1"}, fsm.SetGuardMode{Host: "c1", Enforce: true})
	report := fsm.ReportGuardProblem{Host: "c1", Version: l.index, Enforcing: true, Problem: "the disk is full"}
	equal(t, "a new problem is written", report.Changes(l.s), true)
	l.do(report)
	equal(t, "a repeated problem is written", report.Changes(l.s), false)
	if g, _ := l.s.Guard("c1"); g.Problem != report.Problem || g.Confirmed || g.Enforcing {
		t.Errorf("got the guard %+v, want only the problem", g)
	}

	l.do(l.guardReport("c1"))
	report.Enforcing = false
	l.do(report)
	l.writersAre(fsm.WriterHost{Host: "c1", Gap: fsm.GapNotEnforcing})
	l.do(fsm.SetGuardMode{Host: "c1"})
	l.refused(report, fsm.ErrStale)
}

func TestG24_AGuestMayUseOnlyVolumesThatAreConnectedToItsHost(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	for volume, status := range map[string]fsm.AttachStatus{"attached": fsm.AttachAttached, "reserved": fsm.AttachReserved} {
		l.volume(volume, true)
		l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: volume, VolumeID: volume, Instance: "db", HostName: "c1", Status: status}})
	}
	l.volume("detached", true)
	for _, tc := range []struct {
		host, server, volume string
		want                 bool
	}{
		{host: "c1", server: "db", volume: "attached", want: true},
		{host: "c1", server: "db", volume: "of another storage service", want: true},
		{host: "c2", server: "db", volume: "attached", want: false},
		{host: "c1", server: "web", volume: "attached", want: false},
		{host: "c1", server: "db", volume: "reserved", want: false},
		{host: "c1", server: "db", volume: "detached", want: false},
	} {
		equal(t, fmt.Sprintf("%+v", tc), l.s.MayUseVolume(tc.host, tc.server, tc.volume), tc.want)
	}

	l.do(fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Forced})
	l.runSwitches()
	equal(t, "after a failover", l.s.MayUseVolume("c1", "db", "attached"), false)
}

func TestG24_ARunRestoresTheServersThatRanBeforeTheFence(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	l.enforcesGuard("unfenced", "default")
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true}},
		fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Forced, Run: &fsm.RunOptions{Servers: true}})
	fence := l.claimStep(fsm.GuardFence)
	record := fsm.RecordRunningServers{Task: fence, Servers: []fsm.RunningServer{{ID: "db", Host: "c1"}, {ID: "web", Host: "unfenced"}}}
	l.do(fsm.RevokeGuards{Task: fence}, record, fsm.EndStep{Task: fence})
	l.refused(record, fsm.ErrStale)
	l.restart()

	// By now, Nova shows all three as stopped.
	l.runsStep("list", fsm.RunServer{ID: "db", Host: "c1"}, fsm.RunServer{ID: "off", Host: "c1"}, fsm.RunServer{ID: "web", Host: "unfenced"})
	run := l.lastRun()
	for id, want := range map[string]bool{"db": true, "off": false, "web": false} {
		server, _ := run.Server(id)
		equal(t, id+" counts as running", server.Running, want)
	}

	l.runSwitches()
	l.do(fsm.CancelRun{ID: "f"}, l.guardReport("c1"), fsm.ReadmitGuard{Host: "c1"})
	g, _ := l.s.Guard("c1")
	equal(t, "the servers of a readmitted host", len(g.Running), 0)
}

func TestAGuardTokenBelongsToOneHost(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	l.refused(fsm.AddGuard{Host: "c2", Site: "site-b", TokenHash: "hash of c1"}, fsm.ErrConflict)
	l.do(fsm.AddGuard{Host: "c1", Site: "default", TokenHash: "hash of c1"})
}

// BenchmarkGuardScans times what the leader repeats for the guards of 1,000 hosts. Every second volume
// is attached, and a tenth of those is exempt. The baseline reads each attachment and its volume.
func BenchmarkGuardScans(b *testing.B) {
	const hosts = 1000
	sizes(b, func(b *testing.B, volumes int) {
		l, names := fill(b, volumes)
		l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node1", Site: "site-b"}}, fsm.RegisterNode{Node: fsm.Node{ID: "node2", Site: "default"}})
		for i, name := range names[:volumes/2] {
			l.attachesAt(fmt.Sprint("compute", i/10%hosts), name)
		}
		for i := range hosts {
			host := fmt.Sprint("compute", i)
			l.do(fsm.AddGuard{Host: host, Site: "default", TokenHash: "hash of " + host}, fsm.SetGuardMode{Host: host, Enforce: true})
		}
		exempt := l.s.ExemptVolumes()
		for _, g := range slices.Collect(l.s.Guards()) {
			l.do(fsm.ReportGuard{Host: g.Host, Version: g.Version, Enforcing: true, Exempt: exempt[g.Host]})
		}

		w := stopwatch{}
		for b.Loop() {
			w.time("exempt", func() { l.s.ExemptVolumes() })
			w.time("coverage", func() {
				if !l.s.GuardCoverage([]string{dev}, "default").Complete() {
					b.Fatal("the guards do not cover the site")
				}
			})
			w.time("baseline", func() {
				for a := range l.s.EveryAttachment(0) {
					l.s.Volume(a.VolumeID)
				}
			})
		}
		w.report(b)
	})
}
