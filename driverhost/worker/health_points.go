package worker

import (
	"cmp"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// pointAges has, for each replica that a forced failover would return to a recovery point, the time of that point.
type pointAges map[replicaKey]time.Time

// measurePoints returns the points that a forced failover would use.
func measurePoints(s *fsm.State, cluster string) pointAges {
	if !s.ClusterPoints(cluster).Used {
		return nil
	}
	ages := pointAges{}
	for _, set := range s.PointSets(cluster) {
		for _, target := range s.PointTargets(cluster, set.Site) {
			cover := s.PointCover(&set, target, fsm.RecoveryMoment{})
			for _, id := range cover.Volumes {
				v, _ := s.Volume(id)
				ages[replicaKey{cmp.Or(v.NameID, v.ID), target}] = cover.Point.CurrentAt().Time()
			}
		}
	}
	return ages
}

// apply returns replicas with the times of their points, if any has one.
func (ages pointAges) apply(replicas []*driverhost.ReplicaStats) (atPoints []*driverhost.ReplicaStats, differ bool) {
	if len(ages) == 0 {
		return nil, false
	}
	for _, r := range replicas {
		if at, ok := ages[replicaKey{r.StorageID, r.BackendID}]; ok {
			differ = true
			if at.Before(r.RecoveryPoint) { //mutant:rpo-ignores-the-point
				r = new(*r)
				r.RecoveryPoint = at
			}
		}
		atPoints = append(atPoints, r)
	}
	return atPoints, differ
}

// withEveryReplica completes the measurement of a driver that reports only its links. Each replica has the
// recovery point of its link.
func withEveryReplica(s *fsm.State, cluster string, stats *driverhost.Stats) *driverhost.Stats {
	links := newRecoveryPoints(stats)
	completed := *stats
	for _, target := range s.BackendIDs(cluster) {
		for v := range s.ReplicatedVolumes(cluster) {
			if at := links.ofVolume(s, &v, target); v.Site != target && !at.IsZero() {
				replica := driverhost.ReplicaStats{StorageID: cmp.Or(v.NameID, v.ID), BackendID: target, State: driverhost.ReplicaReplicating, RecoveryPoint: at}
				completed.Replicas = append(completed.Replicas, replica)
			}
		}
	}
	return &completed
}

// ofVolume returns the recovery point of a volume's replica, or zero.
func (p recoveryPoints) ofVolume(s *fsm.State, v *fsm.Volume, target string) time.Time {
	point, _ := p.of(cmp.Or(v.NameID, v.ID), linkOf(s, v, target))
	return point
}

// linkOf returns the link on which a volume replicates to a site.
func linkOf(s *fsm.State, v *fsm.Volume, target string) link {
	l := link{backendID: target}
	if cl, _ := s.Cluster(v.ClusterName()); v.Site != cl.ActiveBackendID {
		l.group = v.ReplicaGroup
	}
	return l
}
