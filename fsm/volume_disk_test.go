package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func canReplicateDisks(host string) fsm.Command {
	zones := []fsm.KeyValue{{Key: "default", Value: "east"}, {Key: "site-b", Value: "west"}}
	return fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Disks: true, Zones: zones}}
}

// disksOf returns n1's report that an instance has replicated disks. Their ids are INSTANCE-NAME.
func disksOf(s *fsm.State, instance string, names ...string) fsm.RecordDisks {
	cl, _ := s.Cluster(dev)
	owner := fsm.DiskOwner{ID: instance, Name: "web", Project: "p", Host: "a1", Generation: "req-1", LaunchedAt: "noon", Stage: fsm.DisksReplicated}
	cmd := fsm.RecordDisks{Host: n1, Epoch: cl.Epoch, Owner: owner}
	for _, name := range names {
		cmd.Disks = append(cmd.Disks, fsm.FoundDisk{ID: instance + "-" + name, Name: instance + "_" + name, Size: 2, Replicated: true})
	}
	return cmd
}

func locatedAt(s *fsm.State, instance, leftAt string) fsm.LocateDisks {
	cl, _ := s.Cluster(dev)
	return fsm.LocateDisks{Host: n1, Epoch: cl.Epoch, Instance: instance, ComputeHost: "a2", LeftAt: leftAt, Problem: "outdated"}
}

// disks returns the ids of all disks, as a replica that has read a snapshot has them.
func (l *log) disks() string {
	var ids []string
	for v := range restored(l.tb, l.s).Disks() {
		ids = append(ids, v.ID)
	}
	return fmt.Sprint(ids)
}

// recordsDisks applies the commands about Nova's own disks.
func (l *log) recordsDisks() {
	const member = "node8@disks"
	l.do(fsm.RegisterService{Host: member, Node: "node8", Targets: []string{"site-b"}}, canReplicateDisks(member))
	report := disksOf(l.s, "instance", "root", "swap")
	report.Host = member
	report.Epoch = 1
	report.Disks[1].Replicated = false
	report.Disks[1].SharedBytes = 7
	l.do(fsm.SelectDisks{Cluster: member, Selection: fsm.DiskSelection{All: true, Projects: []string{"p"}, Property: "dr=yes", Rate: 1 << 21}},
		report, fsm.LocateDisks{Host: member, Epoch: 1, Instance: "instance", ComputeHost: "b1", LeftAt: "site-b", Problem: "outdated"})
}

func (g *generator) disks(s *fsm.State) fsm.Command {
	instance := pick(g, "i0", "i1")
	report := disksOf(s, instance, pick(g, nil, []string{"root"}, []string{"root", "swap"})...)
	report.Host = g.host()
	report.Epoch = g.off(report.Epoch)
	report.Owner.Generation = pick(g, "req-1", "req-2")
	for i := range report.Disks {
		report.Disks[i].Replicated = !g.odds(3)
	}
	selection := fsm.SelectDisks{Cluster: g.clusterName(), Selection: fsm.DiskSelection{All: g.odds(2)}}
	return pick[fsm.Command](g, canReplicateDisks(g.host()), selection, report, report, locatedAt(s, instance, pick(g, "", g.target())))
}

func TestDisksAreSelectedOnlyWhereTheyCanFailOver(t *testing.T) {
	t.Parallel()
	l := settled(t)
	all := fsm.SelectDisks{Cluster: dev, Selection: fsm.DiskSelection{All: true}}
	l.conflict(all, fsm.CannotReplicateDisks)
	l.do(fsm.SelectDisks{Cluster: dev}, fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Disks: true}})
	l.conflict(all, fsm.DisksNeedSiteHosts)
	l.do(canReplicateDisks(n1), all)
	for _, wrong := range []fsm.DiskSelection{{Property: "dr"}, {Property: "=yes"}, {Projects: []string{""}}, {All: true, Rate: 1}} {
		l.refused(fsm.SelectDisks{Cluster: dev, Selection: wrong}, fsm.ErrInvalid)
	}
	l.do(fsm.ReportAbilities{Host: n2})
	l.conflict(all, fsm.CannotReplicateDisks)
}

func TestASelectionNeedsOneOfItsConditions(t *testing.T) {
	t.Parallel()
	some := &fsm.DiskSelection{Projects: []string{"p"}, Property: "dr=yes"}
	equal(t, "by project", some.Selects("p", nil), true)
	equal(t, "by property", some.Selects("q", map[string]string{"dr": " Yes"}), true)
	equal(t, "with another value", some.Selects("q", map[string]string{"dr": "no"}), false)
	equal(t, "by an empty property", new(fsm.DiskSelection).Selects("q", map[string]string{"": ""}), false)
}

func TestAReportReplacesTheDisksOfOneInstance(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.volume("i-taken", true)
	l.do(disksOf(l.s, "i", "root", "swap"), disksOf(l.s, "j", "root"))
	created := l.vol("i-root").CreatedAt
	l.do(disksOf(l.s, "i", "root", "eph"))
	equal(t, "disks", l.disks(), "[i-eph i-root j-root]")
	equal(t, "creation of the same image", l.vol("i-root").CreatedAt, created)

	rebuilt := disksOf(l.s, "i", "root")
	rebuilt.Owner.Generation = "req-2"
	l.do(rebuilt)
	equal(t, "a new image has a new record", l.vol("i-root").CreatedAt > created, true)

	l.refused(disksOf(l.s, "i", "taken"), fsm.ErrExists)
	elsewhere := disksOf(l.s, "i", "root")
	elsewhere.Host = lone
	l.refused(elsewhere, fsm.ErrExists)
	l.do(disksOf(l.s, "i"))
	equal(t, "disks at the end", l.disks(), "[j-root]")
}

func TestTenantsNoticeNothingOfADisk(t *testing.T) {
	t.Parallel()
	l := notifying(t)
	l.do(disksOf(l.s, "i", "root"))
	_, isVisible := l.s.VisibleVolume("i-root")
	equal(t, "visible", isVisible, false)
	equal(t, "volumes", l.s.VolumeCount()+len(slices.Collect(l.s.Volumes(0))), 0)
	equal(t, "quota use", l.s.Usage("p"), fsm.Usage{})
	equal(t, "allocation", l.s.Allocation(dev, ""), fsm.Allocation{})
	before := l.vol("i-root")
	for _, cmd := range []fsm.Command{
		fsm.DeleteVolume{ID: "i-root"},
		fsm.DeleteVolume{ID: "i-root", Force: true},
		fsm.UnmanageVolume{ID: "i-root", Host: n1},
		fsm.ExtendVolume{ID: "i-root", Size: 9, Host: n1},
		fsm.DeleteRemains{ID: "i-root"},
		fsm.CorrectReplication{ID: "i-root"},
	} {
		if err := l.try(cmd); err == nil {
			t.Errorf("%T is accepted for a disk", cmd)
		}
	}
	equal(t, "status", l.vol("i-root").Status, before.Status)
	l.do(disksOf(l.s, "i"))
	equal(t, "notifications", l.sent(), eventsOf(nil))
}

func TestG17_NoReportAboutDisksCountsDuringAFailoverOrAfterIt(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(disksOf(l.s, "i", "root"))
	gone := disksOf(l.s, "i")
	located := locatedAt(l.s, "i", "")
	l.claimed("f1", "site-b")
	l.refused(gone, fsm.ErrStale)
	l.refused(located, fsm.ErrStale)
	l.do(l.completed("f1", 0))
	l.tell()
	equal(t, "reason", l.refusal(gone, fsm.ErrStale).Reason, fsm.EpochNotCommitted)
	l.refused(located, fsm.ErrStale)
}

func TestNoDiskIsRecordedWhileAPlannedFailoverStopsTheInstances(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true}},
		fsm.RequestFailover{ID: "f1", Cluster: dev, Target: "site-b", Mode: fsm.Planned, Run: &fsm.RunOptions{Servers: true}})
	l.refused(disksOf(l.s, "i", "root"), fsm.ErrStale)
}

func TestG17_AnOutdatedDiskStaysAtTheFormerPrimaryUntilAFailback(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(disksOf(l.s, "current", "root"), disksOf(l.s, "outdated", "root"))
	awaitsCheck := func() bool { return l.s.AwaitsCheck(new(l.vol("current-root"))) }
	equal(t, "awaits a check at first", awaitsCheck(), false)
	l.failsOver("f1", "site-b")
	equal(t, "awaits a check after the failover", awaitsCheck(), true)

	l.refused(locatedAt(l.s, "outdated", "site-b"), fsm.ErrInvalid)
	l.do(locatedAt(l.s, "current", ""), locatedAt(l.s, "outdated", "default"))
	equal(t, "awaits another check", awaitsCheck(), false)
	equal(t, "site of the current disk", l.vol("current-root").Site, "site-b")
	equal(t, "site of the outdated disk", l.vol("outdated-root").Site, "default")
	equal(t, "losses", l.s.OutOfReach(dev), 1)

	l.failsOver("f2", "default")
	equal(t, "losses after the failback", l.s.OutOfReach(dev), 0)
}

func TestARestoreKeepsThePresentDisksAndTheirSelection(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(canReplicateDisks(n1), fsm.SelectDisks{Cluster: dev, Selection: fsm.DiskSelection{Projects: []string{"p"}}})
	l.do(disksOf(l.s, "deleted", "root"), disksOf(l.s, "resized", "root", "swap"))
	file := backup(t, l.s)
	l.do(fsm.SelectDisks{Cluster: dev, Selection: fsm.DiskSelection{All: true}})
	l.do(disksOf(l.s, "deleted"), disksOf(l.s, "resized", "root"), disksOf(l.s, "new", "root"), locatedAt(l.s, "new", "site-b"))
	l.do(l.upload(file))
	equal(t, "disks", l.disks(), "[new-root resized-root]")
	equal(t, "their number", l.s.DiskCount(), 2)
	equal(t, "site of a disk that was left behind", l.vol("new-root").Site, "site-b")
	equal(t, "all are selected", l.cluster(dev).Disks.All, true)
}

func TestARestoreGivesANewDeploymentTheDisksAndTheirSelection(t *testing.T) {
	t.Parallel()
	old := settled(t)
	old.do(canReplicateDisks(n1), fsm.SelectDisks{Cluster: dev, Selection: fsm.DiskSelection{All: true}}, disksOf(old.s, "i", "root", "swap"))

	l := newLog(t)
	l.now += 60 * second
	l.index = old.index
	l.do(fsm.RegisterService{Host: n1, Node: "node1", Cluster: dev, Targets: []string{"site-c", "site-b"}, Origin: 7}, fsm.FinalizeFormat{Format: fsm.Format})
	l.do(l.upload(backup(t, old.s)))
	equal(t, "disks", l.disks(), "[i-root i-swap]")
	equal(t, "selection", l.cluster(dev).Disks.SelectsAny(), true)
	equal(t, "volumes of users", l.s.VolumeCount(), 0)
}

func TestAnExportWaitsUntilNoDiskIsReplicated(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(disksOf(l.s, "i", "root"))
	l.conflict(fsm.BeginExport{}, fsm.ExportOfDisks)
	l.do(disksOf(l.s, "i"), fsm.BeginExport{})
}

func TestG17_AResizeKeepsTheFindingThatAReplicaDiffers(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	report := disksOf(l.s, "i", "root", "swap")
	l.do(report)
	for _, id := range []string{"i-root", "i-swap"} {
		l.reportsVerification(fsm.VerificationReport{VolumeID: id, Site: "site-b", Problem: "differs at 7"})
	}

	// The resize removes the swap disk. The generation is empty until the disks have their new label.
	report.Disks = report.Disks[:1]
	report.Disks[0].Size++
	for _, generation := range []string{"", "req-2"} {
		report.Owner.Generation = generation
		l.do(report)
	}
	equal(t, "findings about the resized disk", len(l.s.SuspectsOf("i-root")), 1)
	equal(t, "findings about the removed disk", len(l.s.SuspectsOf("i-swap")), 0)

	report.Disks[0].Replicated = false
	l.do(report)
	equal(t, "findings about a new image", len(l.s.SuspectsOf("i-root")), 0)
}
