package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// fleet is a cluster with many instances of two disks, whose rollbacks take a second each.
type fleet struct {
	*database

	instances []string
	slower    time.Duration // adds to each rollback

	guard    sync.Mutex
	working  map[string]string // instance -> host
	began    []string          // instances, in the order of their tries
	byHost   map[string]int    // finished rollbacks
	problems map[string]error  // by instance
	broken   string            // a host whose tries fail at once
	hang     chan struct{}     // the tries of the first instance ignore their cancellation until it is closed
	pending  string            // a volume that the next failover cannot promote
}

// fleetDriver is the driver process of one member.
type fleetDriver struct {
	*pointStorage

	fleet *fleet
	host  string
	lost  chan struct{}
	crash func()
}

func (d *fleetDriver) Lost() <-chan struct{} { return d.lost }

func (d *fleetDriver) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	result, err := d.pointStorage.Failover(ctx, req)
	d.fleet.locked(func() {
		for i := range result.Volumes {
			r := &result.Volumes[i]
			r.Pending = r.VolumeID == d.fleet.pending
			r.Failed = r.Pending
		}
		d.fleet.pending = ""
	})
	return result, err
}

func (d *fleetDriver) ReturnToPoint(ctx context.Context, req driverhost.PointRequest) error {
	instance, _, _ := strings.Cut(req.Volumes[0].ID, "-")
	problem := d.fleet.begins(instance, d.host)
	defer d.fleet.locked(func() { delete(d.fleet.working, instance) })
	if d.host == d.fleet.broken {
		return errBroken
	}
	if d.fleet.hang != nil && instance == d.fleet.instances[0] {
		<-d.fleet.hang
	}
	if problem == driverhost.ErrDriverLost { //nolint:errorlint // the test has set this value
		time.Sleep(time.Second / 2)
		d.crash()
	}

	select {
	case <-time.After(time.Second + d.fleet.slower):
	case <-d.lost:
		return driverhost.ErrDriverLost
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if problem != nil {
		return problem
	}
	d.fleet.locked(func() { d.fleet.byHost[d.host]++ })
	return d.pointStorage.ReturnToPoint(ctx, req)
}

func (d *fleetDriver) PrunePoints(ctx context.Context, req driverhost.PruneRequest) error {
	for _, v := range req.Volumes {
		if d.fleet.Applied().RollbackAdvances(v.Volume.ID) {
			d.fleet.tb.Errorf("%s is pruned while it returns", v.Volume.ID)
		}
	}
	return d.pointStorage.PrunePoints(ctx, req)
}

func (f *fleet) locked(do func()) {
	f.guard.Lock()
	defer f.guard.Unlock()
	do()
}

func (f *fleet) begins(instance, host string) (problem error) {
	f.locked(func() {
		if other := f.working[instance]; other != "" {
			f.tb.Errorf("%s and %s both return %s", other, host, instance)
		}
		f.working[instance] = host
		f.began = append(f.began, instance)
		problem = f.problems[instance]
	})
	return problem
}

// workOf returns the instances that a host is returning, in order.
func (f *fleet) workOf(host string) (instances []string) {
	f.locked(func() {
		for _, id := range f.instances {
			if f.working[id] == host {
				instances = append(instances, id)
			}
		}
	})
	return instances
}

func (f *fleet) startMember(w *world, host string) *node {
	n := start(w, f.storage.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.StatsEvery = 2 * time.Second
		svc.Host = host
		svc.Node, _, _ = strings.Cut(host, "@")
		svc.Targets = []string{"site-b"}
		svc.Open = func(context.Context, driverhost.OpenRequest) (driverhost.Process, error) {
			d := &fleetDriver{pointStorage: f.storage, fleet: f, host: host, lost: make(chan struct{})}
			d.crash = sync.OnceFunc(func() { close(d.lost) })
			return d, nil
		}
	})
	n.lease.grant()
	synctest.Wait()
	return n
}

// runningFleet returns instances that have a point, and have written to both disks since.
func runningFleet(t *testing.T, format uint8, count int, peers ...string) *fleet {
	t.Helper()
	f := &fleet{
		database: &database{storage: newPointStorage(), peers: map[string]*node{}},
		working:  map[string]string{}, byHost: map[string]int{}, problems: map[string]error{},
	}
	f.node = f.startMember(newWorld(t), hostName)
	for _, host := range peers {
		f.peers[host] = f.startMember(f.world, host)
	}
	if format > fsm.PreviousFormat {
		f.must(fsm.FinalizeFormat{Format: format})
	}
	f.must(fsm.SetClusterDisabled{Cluster: clusterName})

	for i := range count {
		instance := fmt.Sprintf("i%03d", i)
		f.instances = append(f.instances, instance)
		for _, id := range []string{instance + "-a", instance + "-b"} {
			f.must(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: instance, Size: 1, Host: hostName, Replicated: true}})
			synctest.Wait()
			f.must(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Instance: instance, Status: fsm.AttachAttached}})
			f.attached = append(f.attached, id)
		}
	}
	f.coordinates(func() bool {
		return f.Applied().InconsistentServers(clusterName, "", "site-b", fsm.RecoveryMoment{}) == 0
	})
	f.writes(3 * time.Second)
	return f
}

// switches loses the site, and waits for the end of the failover.
func (f *fleet) switches() string {
	id := f.losesSite(fsm.RecoveryMoment{})
	f.coordinates(func() bool { return f.failover(id).Phase == fsm.Done })
	return id
}

// blocked returns the instances that have a blocked disk. It checks that the others have the data of their point.
func (f *fleet) blocked() (instances []string) {
	f.tb.Helper()
	for _, id := range f.instances {
		if f.volume(id+"-a").Blocked|f.volume(id+"-b").Blocked != 0 {
			instances = append(instances, id)
		} else if a, b := f.disk(id+"-a").record, f.disk(id+"-b").record; a != 0 || b != 0 {
			f.tb.Fatalf("%s is usable with the records %d and %d", id, a, b)
		}
	}
	return instances
}

func TestG27_TheSwitchWaitsForNoRollback(t *testing.T) {
	t.Parallel()
	for _, format := range []uint8{7, fsm.Format} {
		bubble(t, fmt.Sprint("format ", format), func(t *testing.T) {
			f := runningFleet(t, format, 100, otherHost)
			id := f.switches()
			if blocked := len(f.blocked()); blocked < 70 || f.failover(id).Recovery.Points.Unfinished != 100 {
				t.Errorf("the failover has ended with %d blocked instances, and %+v", blocked, f.failover(id).Recovery.Points)
			}

			f.coordinates(func() bool { return len(f.blocked()) == 0 })
			if took := time.Since(f.failover(id).SwitchedAt.Time()); took > 8*time.Second {
				t.Errorf("the last instance is usable %v after the switch", took)
			}
			if len(f.began) != 100 || !slices.Contains(f.began[:2*4], "i000") {
				t.Errorf("the rollbacks began in the order %v", f.began)
			}
			if isShared := f.byHost[hostName] > 25 && f.byHost[otherHost] > 25; isShared != (format > 7) {
				t.Errorf("the members have made these rollbacks: %v", f.byHost)
			}
			if commits := f.proposed("ClaimRollbacks") + f.proposed("ReportRollback"); commits > 220 {
				t.Errorf("100 rollbacks took %d commits", commits)
			}
		})
	}
}

func TestG27_AnotherMemberTakesOverTheRollbacksOfALostOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := runningFleet(t, fsm.Format, 40, otherHost)
		f.slower = 10 * time.Second // so both members are still at work after the switch
		id := f.switches()
		claimed := f.workOf(otherHost)

		// The claims outlast the lease, until the leader knows that it has ended.
		f.peers[otherHost].lease.lapse()
		delete(f.peers, otherHost)
		time.Sleep(time.Minute)
		synctest.Wait()
		if blocked := f.blocked(); len(blocked) == 0 || !slices.Equal(blocked, claimed) {
			t.Errorf("before the takeover, the instances %v are blocked, and the lost member had %v", blocked, claimed)
		}

		f.must(fsm.FreeLocks{Host: otherHost, Term: 1})
		if counted := f.awaitsEnd(id); counted != (fsm.FailoverPoints{Returned: 40}) || len(f.blocked()) > 0 {
			t.Errorf("after it: %+v", counted)
		}
	})
}

func TestG27_ARollbackThatKeepsFailingCostsOnlyItsInstance(t *testing.T) {
	t.Parallel()
	for name, problem := range map[string]error{"an error": errBroken, "a crash": driverhost.ErrDriverLost} {
		bubble(t, name, func(t *testing.T) {
			f := runningFleet(t, fsm.Format, 20)
			f.locked(func() { f.problems["i000"] = problem })
			id := f.switches()
			f.coordinates(func() bool { return len(f.blocked()) == 1 && !f.Applied().RollbackAdvances("i000-a") })
			f.coordinates(func() bool { return f.Applied().PointHistory(clusterName, "i000").Rollback.IsStuck() })

			f.locked(func() { clear(f.problems) })
			if counted := f.awaitsEnd(id); counted != (fsm.FailoverPoints{Returned: 20}) {
				t.Errorf("after the repair: %+v", counted)
			}
		})
	}
}

func TestAMemberWithAFaultOfItsOwnMakesNoRollbackStuck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := runningFleet(t, fsm.Format, 150, otherHost)
		f.broken = otherHost
		f.slower = 20 * time.Second
		id := f.switches()
		f.coordinates(func() bool { return !f.Applied().AwaitsRollbacks(new(f.failover(id))) })
		if blocked := f.blocked(); len(blocked) > 0 {
			t.Errorf("nothing waits for %d blocked instances", len(blocked))
		}
	})
}

func TestNothingWaitsForARollbackThatHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := runningFleet(t, fsm.Format, 3, otherHost)
		f.hang = make(chan struct{})
		id := f.switches()
		time.Sleep(3 * time.Minute)
		r := f.Applied().PointHistory(clusterName, "i000").Rollback
		if f.Applied().AwaitsRollbacks(new(f.failover(id))) || !strings.Contains(r.Problem, "hangs") {
			t.Errorf("the failover waits for %+v", r)
		}

		close(f.hang)
		if counted := f.awaitsEnd(id); counted != (fsm.FailoverPoints{Returned: 3}) {
			t.Errorf("after the repair: %+v", counted)
		}
	})
}

func TestG27_ARollbackLeavesDisksThatItCannotImprove(t *testing.T) {
	t.Parallel()
	losePoint := func(db *database) {
		db.writes(time.Minute)
		db.storage.locked(func() {
			for _, version := range db.storage.disks["a"].versions {
				clear(version.points)
			}
		})
	}
	for name, test := range map[string]struct {
		before    func(*database)
		isEarlier bool
		want      fsm.FailoverPoints
		wantKept  string
	}{
		"no disk has changed":           {before: func(*database) {}, want: fsm.FailoverPoints{OneChanged: 1}},
		"a disk lacks the point":        {before: losePoint, want: fsm.FailoverPoints{Uncovered: 1}},
		"a disk lacks an earlier point": {before: losePoint, isEarlier: true, want: fsm.FailoverPoints{Uncovered: 1}, wantKept: "b"},
	} {
		bubble(t, name, func(t *testing.T) {
			db := runningDatabase(t)
			time.Sleep(time.Minute)
			test.before(db)
			var moment fsm.RecoveryMoment
			if test.isEarlier {
				moment.Before = fsm.TimeOf(time.Now())
			}
			got := db.awaitsEnd(db.losesSite(moment))

			var inLog, atStorage string
			for _, id := range db.attached {
				for _, p := range db.history().Points {
					if _, has := p.Disk(id); has && p.Kept {
						inLog += id
					}
				}
				for point := range db.disk(id).points {
					if strings.HasPrefix(point, driverhost.KeptPrefix) {
						atStorage += id
					}
				}
			}
			if got != test.want || inLog != test.wantKept || atStorage != test.wantKept {
				t.Errorf("got %+v, with kept writes of %q in the log and of %q at the storage", got, inLog, atStorage)
			}
		})
	}
}

func TestG27_AnOperationFromBeforeAFailoverWaitsForTheRollback(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.writes(time.Minute)
		db.on("snapshot", untilCancelled)
		db.must(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "a"}, Force: true})
		synctest.Wait()
		db.on("snapshot", nil)

		release := make(chan struct{})
		reached := db.interrupts(3, func(context.Context) error {
			<-release
			return nil
		})
		id := db.losesSite(fsm.RecoveryMoment{})
		db.coordinates(reached)
		time.Sleep(30 * time.Second)
		if calls := db.count("snapshot"); calls != 1 {
			t.Errorf("with half of the rollback done, the driver has had %d calls for the snapshot", calls)
		}

		close(release)
		db.awaitsEnd(id)
		if sn, _ := db.Applied().Snapshot("s"); sn.Status != fsm.StatusAvailable || db.count("snapshot") != 2 {
			t.Errorf("after it, the snapshot is %s", sn.Status)
		}
	})
}

func TestG27_ARollbackWhoseReportWasLostKeepsItsWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.writes(time.Minute)
		db.loseCommands(func(cmd fsm.Command) error {
			if _, isReport := cmd.(fsm.ReportRollback); isReport && db.proposed("ReportRollback") == 1 {
				return fsm.ErrNoLeader
			}
			return nil
		})

		// The second try finds the disks equal to their point.
		counted := db.awaitsEnd(db.losesSite(fsm.RecoveryMoment{}))
		hasKept := slices.ContainsFunc(db.history().Points, func(p fsm.Point) bool { return p.Kept && len(p.Disks) == 2 })
		if counted != (fsm.FailoverPoints{Returned: 1}) || !hasKept {
			t.Errorf("got %+v, and the points %+v", counted, db.history().Points)
		}
	})
}

func TestG27_APendingVolumeReturnsWithItsCompletion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := runningFleet(t, fsm.Format, 40, otherHost)
		f.locked(func() { f.pending = "i000-b" })
		first := f.switches()
		f.coordinates(func() bool { return f.volume("i000-a").Blocked == 0 })

		// The completion interrupts the other rollbacks, which still count for the first failover.
		f.must(fsm.RequestFailover{ID: "completion", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced, OnlyCompletes: true})
		if counted := f.awaitsEnd("completion"); counted != (fsm.FailoverPoints{Returned: 1}) {
			t.Errorf("the completion has counted %+v", counted)
		}
		if counted := f.awaitsEnd(first); counted != (fsm.FailoverPoints{Returned: 40}) || len(f.blocked()) > 0 {
			t.Errorf("the failover has counted %+v", counted)
		}
	})
}

func TestG27_ASecondSiteLossReleasesNoTornInstance(t *testing.T) {
	t.Parallel()
	for seconds := range 4 {
		bubble(t, fmt.Sprint("after ", seconds, " s"), func(t *testing.T) {
			f := runningFleet(t, fsm.Format, 60, otherHost)
			f.switches()
			time.Sleep(time.Duration(seconds)*time.Second + time.Second/2)
			f.switches()

			// An instance whose return had not been confirmed at the other site stays blocked.
			f.coordinates(func() bool { return f.blocked() == nil || !f.Applied().HasOpenRollbacks(clusterName) })
			for _, id := range f.blocked() {
				if blocked := f.volume(id + "-a").Blocked; blocked != fsm.CauseRevert {
					t.Errorf("%s is blocked by %v", id, blocked.Names())
				}
			}
		})
	}
}
