package worker

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	// maxListedReplicas bounds the list of a report.
	maxListedReplicas = 1000

	// firstCopyGrace is how long a volume counts as new while its first copy runs. After that, its
	// replica counts against the RPO target like a broken one.
	firstCopyGrace = 24 * time.Hour
)

// link names the replication to one site: from the active site, or from the site of a group.
type link struct{ backendID, group string }

// replicaReports has a report for each link on which the driver measures single volumes.
type replicaReports map[link]*preflight.ReplicaReport

// worstLag returns a target's lag over all replicas except new ones. It is negative if unknown.
func (reports replicaReports) worstLag(target driverhost.TargetStats) time.Duration {
	if report := reports[link{backendID: target.BackendID}]; report != nil {
		return report.WorstLag //mutant:broken-replica-hides-from-the-lag
	}
	return target.Lag
}

type replicaKey struct{ storageID, backendID string }

// replicaTracker turns a driver's measurements into bounded reports. It remembers the previous
// measurement, to tell the first copy of a new volume from a replica that has to be copied again.
type replicaTracker struct {
	mu        sync.Mutex
	siteEpoch uint64

	// newUntil has each replica of the previous measurement. The time is zero unless its volume is new.
	newUntil map[replicaKey]fsm.Time
}

// reports sums up a measurement of a cluster's backend.
func (t *replicaTracker) reports(s *fsm.State, cluster string, stats *driverhost.Stats, points pointAges) replicaReports {
	if len(stats.Replicas) == 0 && len(points) > 0 {
		stats = withEveryReplica(s, cluster, stats)
	}
	if len(stats.Replicas) == 0 {
		return nil
	}
	cl, _ := s.Cluster(cluster)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.siteEpoch != cl.SiteEpoch {
		t.siteEpoch = cl.SiteEpoch
		t.newUntil = nil
	}

	census := replicaCensus{state: s, cluster: cl, at: stats.At, previous: t.newUntil, next: make(map[replicaKey]fsm.Time, len(stats.Replicas))}
	byLink := replicasByLink(s, stats)
	reports := replicaReports{}
	for _, target := range slices.Concat(stats.Targets, stats.Groups) {
		l := link{target.BackendID, target.Group}
		if len(byLink[l]) == 0 {
			continue
		}
		reports[l] = census.report(byLink[l], target.Lag)
		if atPoints, differ := points.apply(byLink[l]); differ {
			newest := reports[l]
			reports[l] = census.report(atPoints, target.Lag)
			reports[l].Newest = newest
		}
	}
	t.newUntil = census.next
	return reports
}

func replicasByLink(s *fsm.State, stats *driverhost.Stats) map[link][]*driverhost.ReplicaStats {
	groupOf := map[string]string{} // by storage id
	for _, target := range stats.Groups {
		for v := range s.PromotedVolumes("", target.Group) {
			groupOf[cmp.Or(v.NameID, v.ID)] = target.Group
		}
	}
	byLink := map[link][]*driverhost.ReplicaStats{}
	for i := range stats.Replicas {
		r := &stats.Replicas[i]
		l := link{r.BackendID, groupOf[r.StorageID]}
		byLink[l] = append(byLink[l], r)
	}
	return byLink
}

// replicaCensus compares one measurement with the state.
type replicaCensus struct {
	state          *fsm.State
	cluster        fsm.Cluster
	at             time.Time
	previous, next map[replicaKey]fsm.Time // see replicaTracker.newUntil
}

// report sums up the replicas of one link, whose lag is linkLag according to the driver.
func (c *replicaCensus) report(replicas []*driverhost.ReplicaStats, linkLag time.Duration) *preflight.ReplicaReport {
	slices.SortFunc(replicas, func(a, b *driverhost.ReplicaStats) int {
		return cmp.Or(replicaSeverity(b)-replicaSeverity(a), a.RecoveryPoint.Compare(b.RecoveryPoint), cmp.Compare(a.StorageID, b.StorageID))
	})
	report := &preflight.ReplicaReport{At: c.at, Lag: linkLag}
	var outdatedLag time.Duration
	for _, r := range replicas {
		key := replicaKey{r.StorageID, r.BackendID}
		problem := replicaProblem(r)
		lag := report.LagOf(r.RecoveryPoint)

		// Most replicas of a large pool are only counted, which needs no look at the state.
		var v fsm.Volume
		if problem != "" || len(report.Worst) < maxListedReplicas {
			v, _ = c.state.VolumeStoredAs(r.StorageID)
			if !c.needsReplica(&v) {
				continue
			}
		}
		c.next[key] = 0
		if problem != "" {
			c.next[key] = c.newUntil(key, &v)
		}
		isNew := problem == fsm.RecoverySyncing && fsm.TimeOf(c.at) < c.next[key]
		if len(report.Worst) < maxListedReplicas {
			report.Worst = append(report.Worst, preflight.Replica{
				VolumeID: v.ID, Problem: problem, RecoveryPoint: r.RecoveryPoint, Error: sanitizeLabel(r.Error), New: isNew,
			})
		}

		switch {
		case problem == "":
			report.Replicating++
			report.Lag = max(report.Lag, lag)
		case problem == fsm.RecoveryBroken:
			report.Broken++
			outdatedLag = worseLag(outdatedLag, lag)
		case isNew:
			report.Syncing++
			report.New++
		default:
			report.Syncing++
			outdatedLag = worseLag(outdatedLag, lag)
		}
	}

	// Without a replicating volume, the lag of the link proves nothing about the others.
	if report.Replicating == 0 && report.Excluded() > 0 {
		report.Lag = -1
	}
	report.WorstLag = report.Lag
	if report.Excluded() > report.New {
		report.WorstLag = worseLag(max(report.Lag, 0), outdatedLag)
	}
	return report
}

// needsReplica excludes foreign images, internal volumes, and volumes that are being created or deleted.
func (c *replicaCensus) needsReplica(v *fsm.Volume) bool {
	leaving := v.Status == fsm.StatusDeleting || v.Status == fsm.StatusUnmanaging
	return v.ClusterName() == c.cluster.Name && v.Follows() && v.HasTenantData() && !leaving
}

// newUntil returns until when a volume counts as new, although its replica is not replicating.
func (c *replicaCensus) newUntil(key replicaKey, v *fsm.Volume) fsm.Time {
	if until, seen := c.previous[key]; seen {
		return until
	}
	since := v.CreatedAt
	if c.previous != nil {
		since = max(since, v.UpdatedAt) // the replica has just appeared, as after a retype
	}
	if since <= c.cluster.SwitchedAt {
		return 0 // this is a resync after a failover
	}
	return fsm.TimeOf(since.Time().Add(firstCopyGrace))
}

// replicaProblem returns why the lag of the link does not cover a replica, or "" if it does.
func replicaProblem(r *driverhost.ReplicaStats) fsm.RecoveryCause {
	switch {
	case r.State == driverhost.ReplicaBroken:
		return fsm.RecoveryBroken
	case r.State != driverhost.ReplicaReplicating, r.RecoveryPoint.IsZero():
		return fsm.RecoverySyncing
	}
	return ""
}

func replicaSeverity(r *driverhost.ReplicaStats) int {
	return slices.Index([]fsm.RecoveryCause{"", fsm.RecoverySyncing, fsm.RecoveryBroken}, replicaProblem(r))
}

// worseLag returns the longer of two lags, or -1 if one is unknown.
func worseLag(a, b time.Duration) time.Duration {
	if a < 0 || b < 0 {
		return -1
	}
	return max(a, b)
}
