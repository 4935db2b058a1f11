package fsm_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

const otherHost = "node1@other"

// moving is a log in which the volume v migrates, with a model of what each name on the storage holds.
type moving struct {
	*log

	held    map[string]string // "empty" or "data"
	arrived bool              // the copy has reached its replica
	failure string            // of the next call
}

func mirroredType() fsm.CreateVolumeType {
	return fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "mirrored", Name: "mirrored", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}}}
}

// newMoving returns a log with v on a host. Only the cluster of n1 fails over.
func newMoving(t *testing.T, host string) *moving {
	t.Helper()
	l := &moving{log: settled(t), held: map[string]string{"v": "data"}}
	l.do(fsm.RegisterService{Host: otherHost, Node: "node1", Targets: []string{"site-b"}}, offersStores(n1), offersStores(otherHost), mirroredType())
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "p", Size: 1, Host: host, Replicated: true}})
	l.finishOps(host)
	return l
}

func migrationTo(host string) fsm.MigrateVolume {
	return fsm.MigrateVolume{ID: "v", CopyID: "copy", Type: "mirrored", Host: host}
}

func (l *moving) nameOf(id string) string { return cmp.Or(l.vol(id).NameID, id) }

// step lets the leader or a member do one thing.
func (l *moving) step() bool {
	o := l.sees()
	o.Date = l.now
	for _, cmd := range l.s.Plan(o) {
		switch cmd.(type) {
		case fsm.AdvanceMigration, fsm.DeleteRemains:
			l.do(cmd)
			return true
		}
	}
	return slices.ContainsFunc(slices.Concat(l.s.Owed(n1, 9), l.s.Owed(otherHost, 9)), l.work)
}

func (l *moving) work(op fsm.Operation) bool {
	switch mg, _ := l.s.Migration("v"); {
	case l.failure != "":
	case op.Kind == fsm.OpLendVolume && !op.Job.Cancelled:
		opened := progressOf(l.s, op)
		opened.Progress.Total = 1 << 30
		return op.Job.Total == 0 && l.try(opened) == nil
	case op.Kind == fsm.OpCreateVolume:
		l.held[l.nameOf(op.VolumeID)] = "empty"
	case op.Kind == fsm.OpDeleteVolume:
		delete(l.held, l.nameOf(op.VolumeID))
	case op.Job.Cancelled:
		l.failure = "cancelled"
	case op.Kind == fsm.OpReceiveVolume && mg.Server == "":
		l.held["copy"] = l.held["v"]
	case op.Kind == fsm.OpAwaitReplica:
		l.arrived = true
	}
	l.do(l.end(op, l.failure))
	l.failure = ""
	return true
}

// run takes all steps that are due, and returns their number.
func (l *moving) run(most int) (steps int) {
	l.tb.Helper()
	for ; steps < most && l.step(); steps++ {
		if l.held[l.nameOf("v")] != "data" || l.held["v"] == "" && !l.arrived {
			l.tb.Fatalf("the volume is %s, and the storage has %v; a replica: %v", l.nameOf("v"), l.held, l.arrived)
		}
	}
	return steps
}

// ends checks that the storage has just the volumes that the user sees, and returns them.
func (l *moving) ends() string {
	l.tb.Helper()
	l.run(99)
	l.now += 3600 * second // a deletion that has failed is repeated
	l.run(99)
	l.restart()
	var seen []string
	ofType := int64(0)
	for v := range l.s.Volumes(0) {
		seen = append(seen, fmt.Sprint(v.ID, "=", l.nameOf(v.ID), " ", v.Status))
		ofType += int64(strings.Count(v.VolumeType, "mirrored"))
		delete(l.held, l.nameOf(v.ID))
	}
	equal(l.tb, "orphans", fmt.Sprint(l.held, slices.Collect(l.s.InternalVolumes()), slices.Collect(l.s.Migrations())), "map[] [] []")
	equal(l.tb, "the quota", fmt.Sprint(l.s.Usage("p").Volumes, l.s.UsageOfType("p", "mirrored").Volumes), fmt.Sprint(len(seen), ofType))
	return strings.Join(seen, ", ")
}

func (l *moving) loseSite() {
	if mg, _ := l.s.Migration("v"); !l.arrived && mg.To.Cluster == dev && l.held["copy"] != "" && !mg.Switched {
		l.held["copy"] = "half"
	}
	if l.arrived {
		l.confirmsReplicas()
	}
	l.failsOver("f1", "site-b")
}

func TestG21_MigrationLeavesOneWholeVolume(t *testing.T) {
	t.Parallel()
	const moved, stayed = "v=copy available", "v=v available"
	for name, disturb := range map[string]func(l *moving, before []byte){
		"restart":         func(l *moving, _ []byte) { l.restart() },
		"restore":         func(l *moving, _ []byte) { l.do(l.upload(backup(l.tb, l.s))) },
		"restore earlier": func(l *moving, before []byte) { l.do(l.upload(before)) },
		"restore later":   func(l *moving, _ []byte) { now := backup(l.tb, l.s); l.run(99); l.do(l.upload(now)) },
		"failure":         func(l *moving, _ []byte) { l.failure = "broken" },
		"failover":        func(l *moving, _ []byte) { l.loseSite() },
		"cancel": func(l *moving, _ []byte) {
			mg, _ := l.s.Migration("v")
			_ = l.try(fsm.SteerJob{Operation: mg.ID, Cancel: true}) // it may have ended
		},
	} {
		for from, to := range map[string]string{n1: otherHost, otherHost: n1} {
			t.Run(name+" to "+to, func(t *testing.T) {
				t.Parallel()
				var ends []string
				for at, more := 0, true; more; at++ {
					l := newMoving(t, from)
					before := backup(t, l.s)
					l.do(migrationTo(to))
					more = l.run(at) == at
					disturb(l, before)
					ends = append(ends, l.ends())
				}
				slices.Sort(ends)
				equal(t, "the ends", strings.Join(slices.Compact(ends), "; "), map[bool]string{true: moved, false: moved + "; " + stayed}[strings.HasPrefix(name, "rest")])
			})
		}
	}
}

func TestG21_RecoveryKeepsBothSidesOfAMigration(t *testing.T) {
	t.Parallel()
	l := newMoving(t, otherHost)
	l.do(migrationTo(n1))
	l.run(4)
	l.index++
	l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index, At: l.now}, fsm.Directory{})
	equal(t, "the end", l.ends(), "copy=copy error, v=v available")
}

// The new site may have only a part of the copy, and its replica would confirm that part.
func TestG21_ACopyWithoutItsReplicaIsLostWithItsSite(t *testing.T) {
	t.Parallel()
	l := newMoving(t, otherHost)
	l.do(migrationTo(n1))
	for l.held["copy"] != "data" && l.step() {
	}
	l.loseSite()
	equal(t, "the end", l.ends(), "v=v available")
	equal(t, "it has waited for a replica", l.arrived, false)
}

func TestG21_ACheckedCopyOutlivesItsSource(t *testing.T) {
	t.Parallel()
	l := newMoving(t, otherHost)
	l.do(migrationTo(n1))
	for !l.arrived && l.step() {
	}
	l.do(fsm.SetFrozen{Cluster: otherHost, Frozen: true})
	l.loseSite()
	l.run(99)
	equal(t, "the data", l.nameOf("v"), "copy")
}

func TestG21_AMigratingVolumeDoesNotChange(t *testing.T) {
	t.Parallel()
	l := newMoving(t, n1)
	l.snapshot("s", "v")
	l.conflict(migrationTo(otherHost), fsm.MigrationOfSnapshots)
	l.done(fsm.DeleteSnapshot{ID: "s"})
	l.do(migrationTo(otherHost))
	l.run(1)
	for _, id := range []string{"v", "copy"} {
		l.conflict(fsm.DeleteVolume{ID: id, Force: true}, fsm.VolumeMigrating)
		l.conflict(fsm.ResetVolume{ID: id, Status: fsm.StatusAvailable}, fsm.VolumeMigrating)
		l.conflict(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: id}}, fsm.VolumeMigrating)
		l.refused(fsm.DeleteRemains{ID: id}, fsm.ErrStale)
	}
	l.conflict(fsm.BeginExport{}, fsm.ExportMigrating)
	l.run(99)
	l.refused(fsm.MigrateVolume{ID: "v", CopyID: "copy", Host: otherHost}, fsm.ErrExists)
}

func TestAThrottleChangesBothEndsOfAMigration(t *testing.T) {
	t.Parallel()
	l := newMoving(t, otherHost)
	l.do(migrationTo(n1))
	mg, _ := l.s.Migration("v")
	l.do(fsm.SteerJob{Operation: mg.ID, Bandwidth: new(int64(1))})
	for mg.Phase != fsm.MigrationCopying && l.step() {
		mg, _ = l.s.Migration("v")
	}
	l.do(fsm.SteerJob{Operation: mg.ID, Bandwidth: new(int64(50))})
	loan, _ := l.s.Operation(mg.Loan)
	work, _ := l.s.Operation(mg.Work)
	equal(t, "the limits", fmt.Sprint(loan.Job.Bandwidth, work.Job.Bandwidth), "50 50")
}

func TestARetypeThatTheDriverCannotDoMigrates(t *testing.T) {
	t.Parallel()
	l := newMoving(t, n1)
	l.do(fsm.RetypeVolume{ID: "v", Type: "mirrored", CopyID: "copy"})
	end := l.end(l.s.Owed(n1, 1)[0], "not in place")
	end.Cause = fsm.DriverCannot
	l.do(end)
	equal(t, "the end", l.ends()+l.why("v"), "v=copy available")
}

func TestG21_NovaMigratesAnAttachedVolume(t *testing.T) {
	t.Parallel()
	attach := func(id, volume string) fsm.Command {
		return fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: volume, Instance: "server"}}
	}
	done := fsm.CompleteMigration{ID: "v", CopyID: "copy"}
	acts := map[string]func(*moving){
		"begin": func(l *moving) {
			l.do(fsm.MoveAttaching{VolumeID: "v", Step: fsm.StepBeginDetaching}, attach("new", "copy"))
		},
		"connect": func(l *moving) { l.do(fsm.UpdateAttachment{ID: "new", HostName: "h"}) },
		"pivot": func(l *moving) {
			l.held["copy"] = "data"
			l.do(fsm.UpdateAttachment{ID: "new", Complete: true}, fsm.DeleteAttachments{VolumeID: "v", ID: "old"})
		},
		"report": func(l *moving) { l.do(done) },
		"lie":    func(l *moving) { l.conflict(done, fsm.MigrationNotCopied) },
		"refuse": func(l *moving) { l.do(fsm.CompleteMigration{ID: "v", CopyID: "copy", Refused: "stopped"}) },
		"fail": func(l *moving) {
			l.do(fsm.DeleteAttachments{VolumeID: "copy"}, fsm.CompleteMigration{ID: "v", CopyID: "copy", Failed: true})
		},
		"evacuate": func(l *moving) { l.do(attach("next", "v"), fsm.UpdateAttachment{ID: "next", HostName: "g"}) },
		"reserve":  func(l *moving) { l.do(attach("next", "v")); l.run(99) },
		"reset":    func(l *moving) { l.conflict(fsm.ResetVolume{ID: "v", MigrationStatus: "none"}, fsm.VolumeMigrating) },
		"failover": (*moving).loseSite,
	}
	for story, want := range map[string]string{
		"begin refuse connect pivot report report": "v=copy in-use",
		"lie":    "v=v in-use",
		"refuse": "v=v in-use",
		"begin connect reserve pivot reset report": "v=copy in-use",
		"begin":                               "v=v in-use",
		"begin fail":                          "v=v in-use",
		"begin evacuate":                      "v=v in-use",
		"begin failover":                      "v=v in-use",
		"begin connect lie fail":              "copy=copy error, v=v in-use",
		"begin connect evacuate":              "copy=copy error, v=v in-use",
		"begin connect pivot":                 "copy=v available, v=copy in-use",
		"begin connect pivot report failover": "copy=v available, v=copy error",
	} {
		l := newMoving(t, otherHost)
		l.do(attach("old", "v"), fsm.UpdateAttachment{ID: "old", Complete: true}, migrationTo(n1))
		l.run(99)
		equal(t, "what Nova is asked", l.s.ServerEvents(9)[0].CopyID, "copy")
		for act := range strings.FieldsSeq(story) {
			acts[act](l)
		}
		equal(t, story, l.ends(), want)
		equal(t, "events after "+story, len(l.s.ServerEvents(9)), 0)
	}
}

// migrates applies each command of migrations, keys and the cache, for the golden log.
func (l *log) migrates() {
	l.do(fsm.RegisterService{Host: otherHost, Node: "node1"}, offersStores(otherHost))
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "luks", Name: "luks"}}, withLUKS("luks"))
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "moving", Size: 1, Host: otherHost}, Image: fsm.Image{ID: "i", Hash: "h"}, CacheID: "cached"})
	l.finishOps(otherHost)
	l.do(fsm.ClearImageCache{}, fsm.DeleteRemains{ID: "cached"}, fsm.MigrateVolume{ID: "moving", CopyID: "copy", Type: "luks", KeyID: "key", Host: otherHost})
	l.finishOps(otherHost)
	l.do(fsm.AdvanceMigration{VolumeID: "moving"}, fsm.CompleteMigration{ID: "moving", CopyID: "copy", Refused: "too early"})
}
