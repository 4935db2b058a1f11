//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"
	"github.com/ceph/go-ceph/rbd/admin"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

const (
	// scheduleEvery is how often the driver checks the mirror snapshot schedules of a site.
	scheduleEvery = 30 * time.Second
	// managerTimeout bounds a command to ceph-mgr. It is long because of the hazard in [site.checkSchedule].
	managerTimeout = 10 * time.Minute
	// scheduleKey is the pool metadata with the interval that the driver has added, and may remove again.
	scheduleKey = "lockstep.schedule"
)

var errNoManager = errors.New("ceph-mgr does not answer")

// siteSchedule is the result of the last check of a site's schedules.
type siteSchedule struct {
	checked time.Time
	target  time.Duration // the RPO target
	err     error

	runningSince time.Time // of the next check; zero if none is under way
}

// problem returns why the schedule may be missing, or may not run.
func (s siteSchedule) problem() error {
	if !s.runningSince.IsZero() && time.Since(s.runningSince) > operationTimeout {
		return errNoManager
	}
	return s.err
}

// tendSchedules makes Ceph's managers take mirror snapshots often enough for the RPO target. Both
// sites get the schedule, so it also runs after a failover, and while Lockstep is down.
func (d *Driver) tendSchedules(ctx context.Context, target time.Duration) error {
	if !d.usesSnapshotMirroring() || target == 0 {
		return nil
	}
	return errors.Join(inParallel(slices.Sorted(maps.Keys(d.sites)), func(id string) error { return d.sites[id].tendSchedule(ctx, target) })...)
}

func (s *site) tendSchedule(ctx context.Context, target time.Duration) error {
	s.mu.Lock()
	last := s.schedule
	s.mu.Unlock()
	if last.target == target && time.Since(last.checked) < scheduleEvery {
		return last.problem()
	}
	if checkReachable(ctx, s) != nil {
		return nil // Sites reports a lost site
	}
	if !s.beginScheduleCheck() {
		return last.problem()
	}

	// Neither a failover nor this call waits long for a manager that is down. A schedule that arrives late does no harm.
	ctx, cancel := context.WithTimeoutCause(ctx, 2*operationTimeout, errNoManager)
	defer cancel()
	_, err := runCancellable(ctx, func() (struct{}, error) {
		err := s.checkSchedule(target)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.schedule = siteSchedule{checked: time.Now(), target: target, err: err}
		return struct{}{}, err
	})
	return err
}

// beginScheduleCheck reports false if a check is still under way.
func (s *site) beginScheduleCheck() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.schedule.runningSince.IsZero() {
		return false
	}
	s.schedule.runningSince = time.Now()
	return true
}

// checkSchedule uses a connection of its own, and closes it at once. If ceph-mgr answers a command
// that has timed out, librados writes the answer into freed memory, which crashes the driver.
func (s *site) checkSchedule(target time.Duration) error {
	p, err := openPool(s.cfg, s.names, managerTimeout, standardConnection)
	if err != nil {
		return err
	}
	defer p.close()
	if err := p.checkIdentity(s.boundIdentity()); err != nil {
		return err
	}
	return withErrno(p.ensureSchedule(s.cfg.Pool, replica.SnapshotInterval(target)))
}

// ensureSchedule adds an interval wherever a volume's schedule is slower. It never removes an
// operator's schedule.
func (p *pool) ensureSchedule(name string, interval time.Duration) error {
	manager := admin.NewFromConn(p.conn).MirrorSnashotSchedule()
	poolLevel := admin.NewLevelSpec(name, "", "")
	wanted := admin.Interval(fmt.Sprintf("%dm", interval/time.Minute))
	add := func(level admin.LevelSpec) error { return manager.Add(level, wanted, admin.NoStartTime) }

	schedules, err := manager.List(poolLevel)
	if err != nil {
		return fmt.Errorf("list the schedules: %w", err)
	}
	key, own, err := p.readOwnInterval()
	if err != nil {
		return err
	}
	outdated, _ := replica.ParseInterval(own)
	if outdated == interval {
		outdated = 0
	}

	// Ceph uses only the most specific schedule: that of the image, the namespace, the pool or the cluster.
	poolIsCovered := false
	for _, schedule := range schedules {
		below := strings.TrimPrefix(schedule.Name, name+"/")
		switch {
		case below == "": // the schedule of the pool
			poolIsCovered = isOftenEnough(schedule, interval, outdated)
		case below != "/" && !p.isVolume(below):
		// It is neither that of the default namespace nor that of a volume.
		case !isOftenEnough(schedule, interval, 0):
			if err := add(admin.NewRawLevelSpec(schedule.Name)); err != nil {
				return fmt.Errorf("add a schedule to %s: %w", schedule.Name, err)
			}
		}
	}
	if poolIsCovered && outdated == 0 {
		return nil
	}

	// Add before removing, so that a crash leaves too many snapshots and not too few.
	added := ""
	if !poolIsCovered {
		if err := add(poolLevel); err != nil {
			return fmt.Errorf("add a schedule: %w", err)
		}
		added = string(wanted)
	}
	if outdated != 0 {
		if err := manager.Remove(poolLevel, admin.Interval(own), admin.NoStartTime); err != nil {
			return fmt.Errorf("remove the schedule of the former RPO target: %w", err)
		}
	}
	if key != p.ownName(scheduleKey) {
		if err := rbd.SetPoolMetadata(p.io, key, ""); err != nil {
			return err
		}
	}
	return rbd.SetPoolMetadata(p.io, p.ownName(scheduleKey), added)
}

// readOwnInterval returns the interval that this backend may remove, and its key. In Nova's pool each backend has
// its own key, or it would remove the interval of another. The first to need it takes over that of an earlier release.
func (p *pool) readOwnInterval() (key, interval string, err error) {
	for _, key = range []string{p.ownName(scheduleKey), scheduleKey} {
		interval, err = rbd.GetPoolMetadata(p.io, key)
		if err == nil {
			return key, interval, nil
		}
		if cephCode(err) != codeNotFound {
			return "", "", fmt.Errorf("read %s: %w", key, err)
		}
	}
	return p.ownName(scheduleKey), "", nil
}

// isOftenEnough reports whether a schedule has an interval up to longest, other than the ignored one.
func isOftenEnough(schedule admin.SnapshotSchedule, longest, ignored time.Duration) bool {
	return slices.ContainsFunc(schedule.Schedule, func(term admin.ScheduleTerm) bool {
		interval, ok := replica.ParseInterval(string(term.Interval))
		return ok && interval <= longest && interval != ignored
	})
}

// scheduleFaults returns why the site's mirror snapshots may be too rare for the RPO target.
func (s *site) scheduleFaults() []driverhost.SetupFault {
	s.mu.Lock()
	defer s.mu.Unlock()
	fault := driverhost.SetupFault{Code: driverhost.SetupSchedule, BackendID: s.id}
	last := s.schedule
	problem := last.problem()
	switch {
	case problem != nil:
		fault.Message = fmt.Sprintf("the mirror snapshot schedule of pool %s cannot be set: %v", s.cfg.Pool, problem)
		fault.Remedy = fmt.Sprintf("check that ceph-mgr runs with its module rbd_support, and that client.%s has the capability mgr 'profile rbd'; "+
			"if the module stays not ready, run ceph mgr fail", s.cfg.User)
	case last.target > 0 && last.target < replica.ShortestSnapshotRPO:
		fault.Message = fmt.Sprintf("Ceph's fastest mirror snapshot schedule, once a minute, cannot meet the RPO target of %v", last.target)
		fault.Remedy = fmt.Sprintf("raise the RPO target to %v, or use journal mirroring", replica.ShortestSnapshotRPO)
	default:
		return nil
	}
	return []driverhost.SetupFault{fault}
}
