package web

import (
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// RecoveryOf returns nil for a failover whose executor has reported no recovery points.
func RecoveryOf(f *fsm.Failover) *client.FailoverRecovery {
	r := f.Recovery
	if r == nil {
		return nil
	}

	v := &client.FailoverRecovery{
		MeasuredAt:          r.MeasuredAt.Time(),
		RecoveryPoint:       r.RecoveryPoint.Time(),
		ExceptionCount:      r.ExceptionCount,
		Unmeasured:          r.Unmeasured,
		InconsistentServers: r.InconsistentServers,
		InconsistentGroups:  r.InconsistentGroups,
	}

	// The rollbacks end after the switch.
	p := r.Points
	ends := f.Rollbacks
	v.Points = client.FailoverPoints{
		Returned: p.Returned + ends.Returned, OneChanged: p.OneChanged + ends.Unchanged,
		Abandoned: ends.Abandoned, NamedAbandoned: ends.NamedAbandoned,
		Unfinished: p.Unfinished - min(p.Unfinished, ends.Returned+ends.Unchanged+ends.Abandoned),
		OldestAt:   p.OldestAt.Time(), Complete: p.Complete, Newest: p.Newest, Uncovered: p.Uncovered,
		Before: f.Moment.Before.Time(), NotEarlier: p.NotEarlier,
	}

	// Without a reported recovery point, estimate it from the lag at the last contact. Disks that were rolled back
	// may be older still.
	if r.RecoveryPoint == 0 && f.Contact.LagKnown {
		v.MeasuredAt = f.Contact.At.Time()
		v.RecoveryPoint = v.MeasuredAt.Add(-time.Duration(f.Contact.LagMS) * time.Millisecond)
		if p.OldestAt != 0 && v.Points.OldestAt.Before(v.RecoveryPoint) {
			v.RecoveryPoint = v.Points.OldestAt
		}
	}
	if !v.RecoveryPoint.IsZero() {
		v.Lag = explain.LagBound(v.MeasuredAt.Sub(v.RecoveryPoint))
	}

	for _, e := range r.Exceptions {
		v.Exceptions = append(v.Exceptions, client.RecoveryException{ID: e.VolumeID, Cause: string(e.Cause), RecoveryPoint: e.RecoveryPoint.Time()})
	}
	return v
}
