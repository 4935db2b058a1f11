package worker_test

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// image is a disk at one site. It holds the number of the last record that was written to it.
type image struct {
	at     time.Time
	record int
	points map[string]int
}

// mirroredDisk is a disk whose replica follows in order, after a delay.
type mirroredDisk struct {
	versions []image // the last one is the disk
	delay    time.Duration
	crashed  bool // its guest has left a lock behind, so it can get no point
}

// pointStorage is a driver with two sites and recovery points.
type pointStorage struct {
	*driver

	guard    sync.Mutex
	disks    map[string]*mirroredDisk
	active   string
	lostAt   time.Time // zero while the active site works
	taken    int       // snapshots
	freeGiB  float64
	complete bool                        // a forced failover gets the last writes
	step     func(context.Context) error // precedes each change of a rollback

	findsIdle     bool // an inspection can tell that a disk has not changed
	trimBacklog   uint64
	snapshotsEach uint32 // for one disk of a point
}

func newPointStorage() *pointStorage {
	d := &pointStorage{driver: newDriver(), disks: map[string]*mirroredDisk{}, active: "default", freeGiB: 50, step: answers(nil)}
	d.can.Points = true
	d.can.Reprotect = false
	return d
}

func (d *pointStorage) locked(f func()) {
	d.guard.Lock()
	defer d.guard.Unlock()
	f()
}

func (m *mirroredDisk) now() image { return m.versions[len(m.versions)-1] }

// asOf returns the version that the disk had at a time, or the first one.
func (m *mirroredDisk) asOf(t time.Time) image {
	for _, version := range slices.Backward(m.versions) {
		if !version.at.After(t) {
			return version
		}
	}
	return m.versions[0]
}

func (m *mirroredDisk) change(edit func(*image)) {
	next := m.now()
	next.at = time.Now()
	next.points = maps.Clone(next.points)
	edit(&next)
	m.versions = append(m.versions, next)
}

// replicatedUntil returns the time whose version the replica of a disk has.
func (d *pointStorage) replicatedUntil(m *mirroredDisk) time.Time {
	if d.lostAt.IsZero() {
		return time.Now().Add(-m.delay)
	}
	return d.lostAt.Add(-m.delay)
}

func (d *pointStorage) standby() string {
	return map[string]string{"default": "site-b", "site-b": "default"}[d.active]
}

func (d *pointStorage) CreateVolume(_ context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	d.locked(func() {
		d.disks[req.Volume.ID] = &mirroredDisk{versions: []image{{points: map[string]int{}}}, delay: time.Second}
	})
	return driverhost.VolumeUpdate{}, nil
}

func (d *pointStorage) Stats(context.Context) (driverhost.Stats, error) {
	d.guard.Lock()
	defer d.guard.Unlock()
	if !d.lostAt.IsZero() {
		return driverhost.Stats{}, errBroken
	}
	stats := driverhost.Stats{
		At: time.Now(), TotalCapacityGiB: 100, FreeCapacityGiB: d.freeGiB, TrimBacklog: d.trimBacklog, PointSnapshots: d.snapshotsEach,
		Targets: []driverhost.TargetStats{{BackendID: d.standby(), Healthy: true, Lag: time.Second}},
	}
	for id, m := range d.disks {
		stats.Replicas = append(stats.Replicas, driverhost.ReplicaStats{
			StorageID: id, BackendID: d.standby(), State: driverhost.ReplicaReplicating, RecoveryPoint: d.replicatedUntil(m),
		})
	}
	return stats, nil
}

func (d *pointStorage) Failover(_ context.Context, req driverhost.FailoverRequest) (result driverhost.FailoverResult, _ error) {
	d.guard.Lock()
	defer d.guard.Unlock()
	if d.active == req.Target {
		return result, nil
	}
	for id, m := range d.disks {
		promoted := m.asOf(d.replicatedUntil(m))
		if d.complete {
			promoted = m.now()
		}
		m.versions = []image{promoted}
		result.Volumes = append(result.Volumes, driverhost.VolumeResult{VolumeID: id, HasAllWrites: d.complete})
	}
	d.active = req.Target
	d.lostAt = time.Time{}
	return result, nil
}

// onSite runs a call that needs a site.
func (d *pointStorage) onSite(site string, f func()) error {
	d.guard.Lock()
	defer d.guard.Unlock()
	if site != d.active || !d.lostAt.IsZero() {
		return errBroken
	}
	f()
	return nil
}

// TakePoint leaves a torn point if the test makes it fail.
func (d *pointStorage) TakePoint(ctx context.Context, req driverhost.PointRequest) error {
	failure := d.call(ctx, "take", "")
	err := d.onSite(req.Site, func() {
		for i, v := range req.Volumes {
			if d.disks[v.ID].crashed {
				failure = errBroken
				return
			}
			d.taken++
			d.disks[v.ID].change(func(disk *image) {
				disk.points[req.ID] = disk.record
				if failure != nil {
					disk.points[req.ID] += 7 * i
				}
			})
		}
	})
	if failure != nil {
		return failure
	}
	return err
}

func (d *pointStorage) CheckPoint(_ context.Context, req driverhost.PointRequest) (check driverhost.PointCheck, _ error) {
	err := d.onSite(req.Site, func() {
		check.Usable = !slices.ContainsFunc(req.Volumes, func(v driverhost.Volume) bool {
			m := d.disks[v.ID]
			_, arrived := m.asOf(d.replicatedUntil(m)).points[req.ID]
			return !arrived
		})
	})
	return check, err
}

func (d *pointStorage) InspectPoint(_ context.Context, req driverhost.PointRequest) (found []driverhost.PointVolume, _ error) {
	err := d.onSite(req.Site, func() {
		for _, v := range req.Volumes {
			disk := d.disks[v.ID].now()
			record, has := disk.points[req.ID]
			changed := record != disk.record || !d.findsIdle
			found = append(found, driverhost.PointVolume{Missing: !has, Changed: changed, Abandoned: changed && d.disks[v.ID].crashed})
		}
	})
	return found, err
}

func (d *pointStorage) ReturnToPoint(ctx context.Context, req driverhost.PointRequest) error {
	keep := func(disk *image) {
		if _, has := disk.points[req.KeepAs]; !has {
			disk.points[req.KeepAs] = disk.record
		}
	}
	scramble := func(disk *image) { disk.record = -1 }
	restore := func(disk *image) { disk.record = disk.points[req.ID] }

	for _, v := range req.Volumes {
		for _, edit := range []func(*image){keep, scramble, restore} {
			var step func(context.Context) error
			d.locked(func() { step = d.step })
			if err := step(ctx); err != nil {
				return err
			}
			if err := d.onSite(req.Site, func() { d.disks[v.ID].change(edit) }); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *pointStorage) PrunePoints(ctx context.Context, req driverhost.PruneRequest) error {
	if err := d.call(ctx, "prune", ""); err != nil {
		return err
	}
	return d.onSite(req.Site, func() {
		for _, v := range req.Volumes {
			d.disks[v.Volume.ID].change(func(disk *image) {
				maps.DeleteFunc(disk.points, func(id string, _ int) bool { return v.Removes(id) })
			})
		}
	})
}

func (d *pointStorage) CopyPoint(_ context.Context, req driverhost.CopyPointRequest) (driverhost.VolumeUpdate, error) {
	return driverhost.VolumeUpdate{}, d.onSite(req.Source.Site, func() {
		copied := image{record: d.disks[req.Source.ID].now().points[req.Point], points: map[string]int{}}
		d.disks[req.Volume.ID] = &mirroredDisk{versions: []image{copied}}
	})
}
