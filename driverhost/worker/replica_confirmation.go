package worker

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// defaultAssumedLag applies without an RPO target. Some storage replicates only hourly or daily.
	defaultAssumedLag = 24 * time.Hour
	leastAssumedLag   = 15 * time.Minute
)

// assumedLag returns how long replication is assumed to take if the driver reports neither a lag nor a fault.
func assumedLag(rpoTarget time.Duration) time.Duration {
	if rpoTarget == 0 {
		return defaultAssumedLag
	}
	return max(leastAssumedLag, 2*rpoTarget)
}

// replicaConfirmer reports when replicas have the changes that would block their volumes after a forced
// failover: see [fsm.Divergence]. It notes when it first sees a change in the log, and waits for a later recovery
// point. Both times are on this node's clock.
type replicaConfirmer struct {
	*member

	measurements *measurementStore
	comparer     *changeComparer // nil if the driver cannot compare replicas

	epoch   uint64
	awaited map[replicaID]*awaitedReplica
}

// awaitedReplica is a replica that is not known to have the last change of its volume.
type awaitedReplica struct {
	id      replicaID
	index   uint64    // log index of the change
	seenAt  time.Time // after the change
	faultAt time.Time // of the last measurement that showed a fault, or else seenAt

	// givenSnapshots are those that a transfer gives away. They must be compared, too.
	givenSnapshots []string
	comparison     changeComparison
}

// run confirms replicas until ctx ends.
func (c *replicaConfirmer) run(ctx context.Context) {
	var logged lastLogged
	for ctx.Err() == nil && c.state.waitUntil(ctx, (*fsm.State).HasDivergences) {
		err := c.confirmArrived(ctx)
		if err != nil && ctx.Err() == nil && logged.changes(err.Error()) {
			c.logger.Debug("replicas not confirmed", "error", err)
		}
		_ = sleep.For(ctx, c.cfg.StatsEvery/2)
	}
}

// confirmArrived confirms the replicas that have their change by now.
func (c *replicaConfirmer) confirmArrived(ctx context.Context) error {
	s := c.cfg.State.Applied()
	c.track(s)
	if len(c.awaited) == 0 {
		return nil
	}
	if err := c.gate.admits(fsm.CallLook); err != nil {
		c.awaited = nil // the member sees no faults meanwhile
		return err
	}
	arrived := c.arrived(s)

	// A recovery point does not cover data that replication leaves out, such as zeroed ranges.
	if c.comparer != nil {
		return c.comparer.compareAll(ctx, c.epoch, arrived, c.commit)
	}
	return c.commit(ctx, arrived)
}

// track updates the awaited replicas from the state. A further change of a volume restarts its wait.
func (c *replicaConfirmer) track(s *fsm.State) {
	if epoch := tokenOf(s, c.svc.Host).Epoch; epoch != c.epoch {
		c.epoch = epoch
		c.awaited = nil
	}
	now := time.Now()
	current := make(map[replicaID]*awaitedReplica, len(c.awaited))
	for d := range s.UnconfirmedReplicas(c.clusterName(s)) {
		id := replicaID{volume: d.VolumeID, site: d.Site}
		r := c.awaited[id]
		if r == nil || r.index != d.Index {
			r = &awaitedReplica{id: id, index: d.Index, seenAt: now, faultAt: now}
			if d.Causes.Has(fsm.CauseTransfer | fsm.CauseOffer) {
				r.givenSnapshots = s.VolumeSnapshots(d.VolumeID)
			}
		}
		current[id] = r
	}
	c.awaited = current
}

// arrived returns the replicas whose recovery point is after their change, in the order of the changes.
func (c *replicaConfirmer) arrived(s *fsm.State) (arrived []*awaitedReplica) {
	stats, isSiteUp := c.measurements.lastStatsOfWorkingSite()
	points := newRecoveryPoints(&stats)
	cl, _ := s.Cluster(c.clusterName(s))

	for _, r := range c.awaited {
		v, _ := s.Volume(r.id.volume)
		point, isUnreported := points.of(cmp.Or(v.NameID, v.ID), linkOf(s, &v, r.id.site))

		// Without a lag, only time without a fault counts. A lost site replicates nothing.
		if !isUnreported || !isSiteUp { //mutant:outage-counts-as-replication
			r.faultAt = time.Now()
		}
		hasWaited := stats.At.Sub(r.faultAt) > assumedLag(cl.Promise.MaxLoss)
		if point.After(r.seenAt) || hasWaited { //mutant:older-recovery-point-confirms
			arrived = append(arrived, r)
		}
	}
	slices.SortFunc(arrived, func(a, b *awaitedReplica) int {
		return cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(a.id.volume, b.id.volume), cmp.Compare(a.id.site, b.id.site))
	})
	return arrived
}

// commit reports replicas that have their changes. The evidence for each began after the log had its change.
// A later change of any of them has a greater index than all that this member has seen.
func (c *replicaConfirmer) commit(ctx context.Context, replicas []*awaitedReplica) error {
	var beganIn uint64
	var sites []string
	volumesAt := map[string][]string{}
	for _, r := range replicas {
		beganIn = max(beganIn, r.index)
		if volumesAt[r.id.site] == nil {
			sites = append(sites, r.id.site)
		}
		volumesAt[r.id.site] = append(volumesAt[r.id.site], r.id.volume)
	}
	for _, site := range sites {
		err := reportChunks(ctx, c.member, volumesAt[site], func(volumes []string) fsm.Command {
			return fsm.ConfirmReplicas{Host: c.svc.Host, Epoch: c.epoch, Site: site, BeganIn: beganIn, Volumes: volumes}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// recoveryPoints looks up replicas in one measurement.
type recoveryPoints struct {
	stats    *driverhost.Stats
	replicas map[replicaKey]*driverhost.ReplicaStats
}

func newRecoveryPoints(stats *driverhost.Stats) recoveryPoints {
	p := recoveryPoints{stats: stats, replicas: make(map[replicaKey]*driverhost.ReplicaStats, len(stats.Replicas))}
	for i := range stats.Replicas {
		r := &stats.Replicas[i]
		p.replicas[replicaKey{r.StorageID, r.BackendID}] = r
	}
	return p
}

// of returns the recovery point of a replica, or zero. IsUnreported says that the driver tells neither that nor a fault.
func (p recoveryPoints) of(storageID string, l link) (point time.Time, isUnreported bool) {
	if len(p.replicas) > 0 {
		if r := p.replicas[replicaKey{storageID, l.backendID}]; r != nil && r.State == driverhost.ReplicaReplicating {
			return r.RecoveryPoint, false
		}
		return time.Time{}, false
	}

	targets := slices.Concat(p.stats.Targets, p.stats.Groups)
	i := slices.IndexFunc(targets, func(t driverhost.TargetStats) bool { return link{t.BackendID, t.Group} == l })
	if i < 0 {
		return time.Time{}, true
	}
	switch t := targets[i]; {
	case t.Unhealthy > 0: // the lag leaves out some replicas, and this may be one
		return time.Time{}, false
	case !t.LastSync.IsZero():
		return t.LastSync, false
	case t.Healthy && t.Lag >= 0:
		return cmp.Or(t.ObservedAt, p.stats.At).Add(-t.Lag), false
	default:
		return time.Time{}, t.Healthy || (t.Unknown && t.Error == "")
	}
}
