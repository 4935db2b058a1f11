package v1

import (
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// replicaCounts returns the zero value for a nil report.
func replicaCounts(report *preflight.ReplicaReport) client.ReplicaCounts {
	if report == nil {
		return client.ReplicaCounts{}
	}
	counts := client.ReplicaCounts{Replicating: report.Replicating, Syncing: report.Syncing, Broken: report.Broken}
	if report.Broken > 0 && len(report.Worst) > 0 {
		counts.FirstBroken = report.Worst[0].VolumeID
		counts.Error = report.Worst[0].Error
	}
	return counts
}

func (t viewContext) setupFaults(cluster string) []client.SetupFault {
	var all []client.SetupFault
	for _, f := range t.measured(cluster).SetupFaults() {
		all = append(all, client.SetupFault(f))
	}
	return all
}

// recoveryOf returns nil for a failover whose executor has reported no recovery points.
func recoveryOf(f *fsm.Failover) *client.FailoverRecovery {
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
	if r.RecoveryPoint == 0 && f.Contact.LagKnown {
		v.MeasuredAt = f.Contact.At.Time()
		v.RecoveryPoint = v.MeasuredAt.Add(-time.Duration(f.Contact.LagMS) * time.Millisecond)
	}
	if !v.RecoveryPoint.IsZero() {
		v.Lag = explain.LagBound(v.MeasuredAt.Sub(v.RecoveryPoint))
	}
	for _, e := range r.Exceptions {
		v.Exceptions = append(v.Exceptions, client.RecoveryException{ID: e.VolumeID, Cause: string(e.Cause), RecoveryPoint: e.RecoveryPoint.Time()})
	}
	return v
}
