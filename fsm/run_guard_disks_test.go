package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// putsDiskOn records a replicated root disk of an instance on a compute host of the active site.
func (l *log) putsDiskOn(host, instance string) {
	cl, _ := l.s.Cluster(dev)
	l.do(fsm.RecordDisks{
		Host: n1, Epoch: cl.Epoch, Owner: fsm.DiskOwner{ID: instance, Host: host, Stage: fsm.DisksReplicated},
		Disks: []fsm.FoundDisk{{ID: "root-of-" + instance, Name: instance + "_disk", Size: 1, Replicated: true}},
	})
}

func (l *log) findsInstanceOn(host, site, instance string) {
	cl, _ := l.s.Cluster(dev)
	l.do(fsm.LocateDisks{Host: n1, Epoch: cl.Epoch, Instance: instance, ComputeHost: host, HostSite: site})
}

// diskReport is the report of a guard that has stored all of its order.
func (l *log) diskReport(host string) fsm.ReportGuard {
	g, _ := l.s.Guard(host)
	report := l.guardReport(host)
	report.Disks = l.s.GuardsMustStopDisks()
	report.StopsDisks = g.Disks
	return report
}

// guardsDisks lets some guards get their order, and confirm it.
func (l *log) guardsDisks(hosts ...string) {
	for _, host := range hosts {
		l.do(l.diskReport(host))
		l.do(l.diskReport(host))
	}
}

func TestG24_GuardsStopDisksFromTheSelectionUntilTheLastReplica(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	equal(t, "without a selection", l.s.GuardsMustStopDisks(), false)
	equal(t, "a report is written", l.diskReport("c1").Changes(l.s), false)

	siteHosts := []fsm.KeyValue{{Key: "default", Value: "a"}, {Key: "site-b", Value: "b"}}
	for svc := range l.s.Clone().Members(dev) {
		l.do(fsm.ReportAbilities{Host: svc.Host, Abilities: fsm.Abilities{Disks: true, ComputeHosts: siteHosts}})
	}
	l.do(fsm.SelectDisks{Cluster: dev, Selection: fsm.DiskSelection{All: true}})
	equal(t, "with a selection", l.s.GuardsMustStopDisks(), true)
	l.putsDiskOn("c1", "db")
	l.do(fsm.SelectDisks{Cluster: dev})
	equal(t, "with a remaining replica", l.s.GuardsMustStopDisks(), true)
	l.do(fsm.RecordDisks{Host: n1, Epoch: 1, Owner: fsm.DiskOwner{ID: "db"}})
	equal(t, "at the end", l.s.GuardsMustStopDisks(), false)
}

func TestG24_TheHostOfAReplicatedDiskIsAWriter(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	l.putsDiskOn("c1", "db")
	l.guardsDisks("c1")
	l.putsDiskOn("c2", "web")
	l.putsDiskOn("", "deleted")
	l.restart()
	l.writersAre(fsm.WriterHost{Host: "c1"}, fsm.WriterHost{Host: "c2", Gap: fsm.GapNoGuard})

	l.findsInstanceOn("c3", "", "web")
	l.writersAre(fsm.WriterHost{Host: "c1"}, fsm.WriterHost{Host: "c3", Gap: fsm.GapNoGuard})
	l.findsInstanceOn("b1", "site-b", "web")
	l.findsInstanceOn("b1", "", "web")
	l.writersAre(fsm.WriterHost{Host: "c1"})
}

func TestG24_AGuardCountsForDisksOnlyWhileItConfirmsThem(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	ignoring := fsm.WriterHost{Host: "c1", Gap: fsm.GapIgnoresDisks}
	l.putsDiskOn("", "db") // any instance may just have migrated to c1
	for range 2 {          // one report gives the new order, and the next confirms it
		l.writersAre(ignoring)
		l.do(l.diskReport("c1"))
	}
	l.writersAre(fsm.WriterHost{Host: "c1"})
	equal(t, "a repeated report is written", l.diskReport("c1").Changes(l.s), false)

	ofOlderRelease := l.diskReport("c1")
	ofOlderRelease.StopsDisks = false
	equal(t, "a downgrade is written", ofOlderRelease.Changes(l.s), true)
	l.do(ofOlderRelease)
	l.writersAre(ignoring)

	l.guardsDisks("c1")
	l.do(fsm.ReportGuardProblem{Host: "c1", Version: ofOlderRelease.Version, Enforcing: true, Problem: "the disk is full"})
	l.writersAre(ignoring)

	// The guard may store an order without disks before the log knows.
	l.do(fsm.RecordDisks{Host: n1, Epoch: 1, Owner: fsm.DiskOwner{ID: "db"}})
	l.do(l.diskReport("c1"))
	l.putsDiskOn("c1", "db")
	l.writersAre(ignoring)
}

func TestG24_TheFenceRevokesTheHostToWhichADiskHasJustMigrated(t *testing.T) {
	t.Parallel()
	l := guardedSite(t)
	l.enforcesGuard("c2", "default")
	l.putsDiskOn("c1", "db")
	l.guardsDisks("c1", "c2")
	l.do(fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Forced})
	fence := l.claimStep(fsm.GuardFence)
	l.do(fsm.RecordRunningServers{Task: fence, Servers: []fsm.RunningServer{{ID: "db", Host: "c2"}}}, fsm.RevokeGuards{Task: fence})
	g, _ := l.s.Guard("c2")
	equal(t, "the mode of the new host", g.Mode, fsm.GuardFenced)
}

func TestG24_AGuestMayUseItsDisksOnlyOnItsHostAndAtTheirSite(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.putsDiskOn("c1", "db")
	equal(t, "on its host", l.s.MayUseDisks("c1", "db"), true)
	equal(t, "without records", l.s.MayUseDisks("c1", "unselected"), true)
	l.findsInstanceOn("c2", "default", "db")
	equal(t, "after an evacuation", l.s.MayUseDisks("c1", "db"), false)
	equal(t, "on its new host", l.s.MayUseDisks("c2", "db"), true)

	l.do(fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Forced, Run: &fsm.RunOptions{Enable: true}})
	l.runSwitches()
	equal(t, "the run", l.lastRun().State, fsm.RunDone)
	equal(t, "after a failover", l.s.MayUseDisks("c2", "db"), false)
	l.findsInstanceOn("c2", "default", "db")
	equal(t, "after the comparison with Nova", l.s.MayUseDisks("c2", "db"), false)
	equal(t, "the disk is stale", l.s.IsDiskStale(&l.s.DisksOf("db")[0]), true)
}

func TestG24_ARunKeepsTheHostOfDisksCurrent(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.putsDiskOn("c1", "db")
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true}},
		fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: fsm.Planned, Run: &fsm.RunOptions{Servers: true}})
	equal(t, "before the run has asked Nova", l.s.MayUseDisks("c1", "db"), false)
	server := fsm.RunServer{ID: "db", Host: "c1", State: fsm.ServerWaiting}
	l.runsStep("list", server)
	equal(t, "once the run has listed it", l.s.MayUseDisks("c1", "db"), true)

	server.State = fsm.ServerStopped
	l.runsStep("stop", server)
	l.runSwitches()
	server.State = fsm.ServerFollowed
	server.NewHost = "b1"
	l.do(fsm.ReportServers{Task: l.claimStep("move"), Servers: []fsm.RunServer{server}})
	equal(t, "on its old host", l.s.MayUseDisks("c1", "db"), false)
	equal(t, "on its new host", l.s.MayUseDisks("b1", "db"), true)
	disk := l.s.DisksOf("db")[0]
	equal(t, "it is written at the target", disk.MayBeWrittenAt("site-b"), true)
	equal(t, "the disk is stale", l.s.IsDiskStale(&disk), false)
}
