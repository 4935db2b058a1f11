package preflight

import (
	"cmp"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// link is the replication from one site to another, prepared for looking up many volumes.
type link struct {
	Replication

	lookup func(volumeID string) (Replica, bool) // nil without a recent report on single replicas
	newest func(volumeID string) (Replica, bool) // like lookup without recovery points; nil unless any counts

	overdueAge time.Duration // see [OverduePointAge]
}

func linkOf(r Replication, overdueAge time.Duration) link {
	l := link{Replication: r, overdueAge: overdueAge}
	if r.HasPoints() {
		l.newest = r.Replicas.Newest.Lookup()
	}
	if r.Replicas != nil && r.isRecent() {
		l.lookup = r.Replicas.Lookup()
	}
	return l
}

// exposure returns what the driver's measurement says about one volume.
func (l *link) exposure(v *fsm.Volume, maxLoss time.Duration) Exposure {
	e := Exposure{MaxLoss: maxLoss, Group: l.Group, Report: l.Error}
	if l.lookup == nil {
		e.Cause = cmp.Or(l.faultCause(v), l.lagCause(v, maxLoss))
		lag, at := l.Lacks()
		e.Lag = lag
		if lag >= 0 && !l.mayLack(v) {
			e.RecoveryPoint = at.Add(-lag)
		}
		return e
	}

	replica, listed := l.lookup(v.ID)
	missing := !listed && l.Replicas.complete()
	unsynced := !listed && l.predates(v)
	if !missing && !unsynced {
		e.RecoveryPoint = replica.RecoveryPoint
	}
	e.Lag = l.Replicas.LagOf(e.RecoveryPoint)
	e.Report = cmp.Or(replica.Error, l.Error)
	if l.Health == Follows {
		e.Report = replica.Error // the link's words would be about other volumes
	}

	fault := l.faultCause(v)
	switch {
	case replica.Problem == fsm.RecoveryBroken:
		e.Cause = ReplicaError
	case fault != "" && (!listed || !l.SourceLost):
		e.Cause = fault
	case replica.Problem == fsm.RecoverySyncing:
		e.Cause = Syncing
	case replica.Problem == fsm.RecoveryUnmeasured:
		e.Cause = SomeReplicas
	case unsynced:
		e.Cause = Unsynced
	case missing:
		e.Cause = ReplicasMissing
	case e.Lag < 0:
		e.Cause = DriverSilent
	case l.SourceLost:
		e.Cause = SourceLost
	case l.replicaLag(v.ID, e.Lag) > cmp.Or(maxLoss, LongLag):
		e.Cause = Lagging
	case e.Lag > cmp.Or(maxLoss, l.overdueAge):
		e.Cause = PointLagging
	}
	return e
}

// replicaLag returns the lag of a volume's replica itself, given a lag that may count from a recovery point.
func (l *link) replicaLag(volumeID string, lag time.Duration) time.Duration {
	if l.newest == nil {
		return lag
	}
	replica, _ := l.newest(volumeID)
	return min(lag, l.Replicas.LagOf(replica.RecoveryPoint))
}

// faultCause returns why a volume is not replicating, or may not be.
func (r Replication) faultCause(v *fsm.Volume) Cause {
	switch {
	case !r.isRecent():
		return NotMeasured
	case r.Health == Untold:
		return DriverSilent
	case r.Health == Broken && !r.SourceLost:
		return r.brokenLinkCause(v)
	case r.stalled() && r.mayLack(v):
		return NeverCopied
	}
	return ""
}

// brokenLinkCause returns what it means for one volume that a target is not replicating.
func (r Replication) brokenLinkCause(v *fsm.Volume) Cause {
	if r.Replicas == nil {
		if cause := r.olderDriverCause(v); cause != "" {
			return cause
		}
	}
	if r.Group.ID != "" {
		return GroupElsewhere
	}
	return NotFollowing
}

// olderDriverCause is the fallback for older drivers and nodes, which send no [ReplicaReport]. They
// count the faulty replicas, and name the first ones only in the text of their error. The text can
// only make the cause more specific: the volume never counts as protected.
func (r Replication) olderDriverCause(v *fsm.Volume) Cause {
	switch {
	case strings.Contains(r.Error, cmp.Or(v.NameID, v.ID)):
		return ReplicaError
	case 0 < r.Unhealthy && r.Unhealthy < r.Counted:
		return SomeReplicas
	}
	return ""
}

// lagCause returns why a replica that has no fault is too old, or may be.
func (r Replication) lagCause(v *fsm.Volume, maxLoss time.Duration) Cause {
	switch {
	case r.Lag < 0:
		return DriverSilent
	case !r.SourceLost && r.Lag > cmp.Or(maxLoss, LongLag):
		return Lagging
	case r.predates(v):
		return Unsynced
	case r.SourceLost:
		return SourceLost
	}
	return ""
}

// predates reports whether a volume's record has changed since the last sync. Any change is a doubt,
// because the record does not date an adoption or a change of type.
func (r Replication) predates(v *fsm.Volume) bool {
	return max(v.CreatedAt, v.UpdatedAt).Time().After(r.At.Add(-r.Lag))
}

// fallsShort reports whether the driver counts fewer volumes than must replicate. It overlooks one whose
// replication someone has turned off at the storage, so the target still looks healthy.
func (r Replication) fallsShort(state *fsm.State, cl *fsm.Cluster) bool {
	if r.Replicas != nil && r.Replicas.complete() {
		return false // the report tells which volumes are missing
	}
	if r.Counted == 0 || r.Counted >= state.VolumesIn(cl.Name) {
		return false
	}
	var due uint64
	for v := range state.ReplicatedVolumes(cl.Name) {
		idle := v.Status == fsm.StatusAvailable || v.Status == fsm.StatusInUse
		if idle && v.Site == cl.ActiveBackendID && !r.predates(&v) {
			due++
		}
	}
	return r.Counted < due
}
