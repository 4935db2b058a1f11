//go:build ceph

package rbd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// firstReportWithin is how long a mirror daemon may take to notice a new image.
const firstReportWithin = 3 * time.Minute

// replication is the flow from one site to the other, of the whole backend or of one group.
type replication struct {
	source siteView
	target string
	group  string
	chosen imageSet // the images of the source that belong to it

	strays           map[string]driverhost.Stray
	lacksCompleteKey imageSet
	stalled          imageSet // images that wait for a mirror daemon that hangs
	unmirrored       []string // volumes whose mirroring someone has disabled
	replaced         []string // those of them that are disks, which Nova has replaced by new images

	unreadable map[string]error // replicas at the target, by image
}

// describeReplication returns the state of each replica, and their summary. A syncing or broken replica
// affects neither the lag nor the health of the others.
func (d *Driver) describeReplication(r replication, faults []driverhost.SetupFault) (driverhost.TargetStats, []driverhost.ReplicaStats) {
	target := driverhost.TargetStats{BackendID: r.target, Group: r.group, Unknown: r.source.err != nil}
	linkError := cmp.Or(r.source.err, cannotReceive(r.target, faults))

	// Describe each replica.
	var replicas []driverhost.ReplicaStats
	var oldest time.Time // recovery point
	var firstProblem error
	for _, name := range r.images() {
		image := r.source.images[name]
		state, problem := r.stateOf(name)
		if denial := d.sites[r.target].missingRight(name); denial != nil && problem == nil {
			state = driverhost.ReplicaBroken
			problem = denial
		}

		one := driverhost.ReplicaStats{StorageID: d.storageID(name), BackendID: r.target, State: state, RecoveryPoint: image.recoveryPoint}
		if state == driverhost.ReplicaReplicating {
			oldest = earlierTime(oldest, image.recoveryPoint)
			target.ObservedAt = earlierTime(target.ObservedAt, image.Remote.Updated)
		}

		if problem != nil {
			one.Error = problem.Error()
			target.Unhealthy++
			firstProblem = cmp.Or(firstProblem, fmt.Errorf("%s: %w", name, problem))
		}
		if errors.Is(problem, errStray) {
			linkError = fmt.Errorf("%s: %w", name, problem)
		}
		replicas = append(replicas, one)
	}

	// The target is unhealthy if its link is, or if all replicas are.
	target.Volumes = uint64(len(replicas))

	if linkError == nil && target.Unhealthy > 0 && target.Unhealthy == target.Volumes {
		linkError = fmt.Errorf("%d of %d images are not replicated, such as %w", target.Unhealthy, target.Volumes, firstProblem)
	}
	target.Healthy = linkError == nil
	if linkError != nil {
		target.Error = linkError.Error()
	}
	if target.Healthy && target.Volumes == 0 {
		oldest = time.Now()
	}
	target.LastSync, target.Lag = d.lag(r.group, oldest)
	return target, replicas
}

// lag returns the recovery point of a group or the backend, and its age. If none was measured, it uses
// the last one.
func (d *Driver) lag(group string, measured time.Time) (recoveryPoint time.Time, lag time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	recoveryPoint = cmp.Or(measured, d.recoveryPoints[group])
	if recoveryPoint.IsZero() {
		return recoveryPoint, -1
	}
	d.recoveryPoints[group] = recoveryPoint
	return recoveryPoint, max(0, time.Since(recoveryPoint))
}

// images returns the names of the volumes that should have a replica, in order.
func (r replication) images() []string {
	names := slices.Clone(r.unmirrored)
	for name, image := range r.source.images {
		_, isStray := r.strays[name]
		_, isListed := r.source.roster[name]
		mayBePrimary := image.primary || (isListed && image.unreadable != nil)
		if r.chosen(name) && (mayBePrimary || isStray) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// stateOf returns the state of an image's replica, and why it is broken.
func (r replication) stateOf(name string) (driverhost.ReplicaState, error) {
	image, isMirrored := r.source.images[name]
	_, isStray := r.strays[name]
	status := image.Remote

	switch {
	case slices.Contains(r.replaced, name):
		return driverhost.ReplicaSyncing, nil
	case !isMirrored:
		return driverhost.ReplicaBroken, errNotMirrored
	case image.unreadable != nil:
		return driverhost.ReplicaBroken, fmt.Errorf("the volume is unreadable at site %s: %w", r.source.site, image.unreadable)
	case isStray:
		return driverhost.ReplicaBroken, errStray
	case r.unreadable[name] != nil:
		return driverhost.ReplicaBroken, fmt.Errorf("the replica is unreadable at site %s: %w", r.target, r.unreadable[name])
	case r.lacksCompleteKey(name):
		return driverhost.ReplicaBroken, errNoCompleteKey
	case status.Updated.IsZero() && time.Since(image.firstSeen) < firstReportWithin:
		return driverhost.ReplicaSyncing, nil
	case status.Updated.IsZero():
		return driverhost.ReplicaBroken, fmt.Errorf("rbd-mirror at site %s has not begun to copy the image: check its log, and restart it", r.target)
	case !status.Up:
		return driverhost.ReplicaBroken, fmt.Errorf("rbd-mirror at site %s is down, or cannot reach site %s: check the daemon and the link", r.target, r.source.site)
	case r.stalled(name):
		return driverhost.ReplicaBroken, fmt.Errorf("rbd-mirror at site %s has stalled: restart it", r.target)
	case status.State == cls.StateSyncing, status.State == cls.StateStarting:
		return driverhost.ReplicaSyncing, nil
	case status.State != cls.StateReplaying:
		return driverhost.ReplicaBroken, fmt.Errorf("rbd-mirror at site %s reports %q: see rbd mirror image status", r.target, status.Description)
	case image.recoveryPoint.IsZero():
		return driverhost.ReplicaSyncing, nil
	}
	return driverhost.ReplicaReplicating, nil
}

// earlierTime returns the earlier of two times, and ignores a zero one.
func earlierTime(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}
