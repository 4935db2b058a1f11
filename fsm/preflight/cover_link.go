package preflight

import (
	"cmp"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// link is the replication from one site to another, prepared for judging many volumes.
type link struct {
	Replication

	lookup func(volumeID string) (Replica, bool) // nil without a recent report on single replicas
}

func linkOf(r Replication) link {
	l := link{Replication: r}
	if r.Replicas != nil && r.Health != Unmeasured && r.Health != Stale {
		l.lookup = r.Replicas.Lookup()
	}
	return l
}

// exposure returns what the driver's measurement says about one volume.
func (l *link) exposure(v *fsm.Volume, maxLoss time.Duration) Exposure {
	e := Exposure{MaxLoss: maxLoss, Group: l.Group, Report: l.Error}
	if l.lookup == nil {
		e.Cause = cmp.Or(l.fault(v), l.delay(v, maxLoss))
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

	switch fault := l.fault(v); {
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
	case e.Lag > cmp.Or(maxLoss, LongLag):
		e.Cause = Lagging
	}
	return e
}
