package web

import (
	"cmp"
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
	v.ReplicatedAt = r.ReplicatedAt.Time()
	if r.RecoveryPoint == 0 && f.Contact.LagKnown {
		v.MeasuredAt = f.Contact.At.Time()
		v.RecoveryPoint = v.MeasuredAt.Add(-time.Duration(f.Contact.LagMS) * time.Millisecond)
		if p.OldestAt != 0 && v.Points.OldestAt.Before(v.RecoveryPoint) {
			v.ReplicatedAt = v.RecoveryPoint
			v.RecoveryPoint = v.Points.OldestAt
		}
	}
	if !v.RecoveryPoint.IsZero() {
		v.Lag = explain.LagBound(v.MeasuredAt.Sub(v.RecoveryPoint))
	}

	if !v.ReplicatedAt.IsZero() {
		v.ReplicationLag = explain.LagBound(v.MeasuredAt.Sub(v.ReplicatedAt))
	}

	for _, e := range r.Exceptions {
		v.Exceptions = append(v.Exceptions, client.RecoveryException{ID: e.VolumeID, Cause: string(e.Cause), RecoveryPoint: e.RecoveryPoint.Time()})
	}
	return v
}

// MomentOf returns the moment from which a forced failover has brought a volume back: its own recovery point, or else
// what had replicated. It reports false if that is unknown.
func MomentOf(state *fsm.State, f *fsm.Failover, volume string) (moment time.Time, isKnown bool) {
	if n, _ := state.NoteOfFailover(f.ID, volume); n.AsOf != 0 {
		return n.AsOf.Time(), true
	}

	// The record's recovery point also covers the volumes that have returned to a point, and is far too early for others.
	// Only the notes tell them apart, and earlier log formats do not record notes.
	recovery := RecoveryOf(&fsm.Failover{Contact: f.Contact, Recovery: cmp.Or(f.Recovery, &fsm.FailoverRecovery{})})
	if !recovery.ReplicatedAt.IsZero() && !f.Completes && state.HasAllNotesOf(f) { //mutant:owner-told-the-worst-moment
		recovery.RecoveryPoint = recovery.ReplicatedAt
	}
	return client.Failover{Recovery: recovery}.RecoveryPointOf(volume)
}
