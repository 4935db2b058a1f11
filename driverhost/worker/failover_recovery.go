package worker

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// recoveryOf tells how old the data are that an attempt has promoted. It returns nil if that adds
// nothing to the failover's record.
func (o *outcomeReporter) recoveryOf(a claimedAttempt, out promotionOutcome) *fsm.FailoverRecovery {
	if a.task.Mode != fsm.Forced {
		return nil
	}

	s := o.cfg.State.Applied()
	recovery := &fsm.FailoverRecovery{Points: out.points.FailoverPoints}
	if !a.completes { // a completion only names its volumes, as exceptions
		recovery.Unmeasured = a.contact == nil
		recovery.InconsistentServers = out.points.inconsistentServers
		recovery.InconsistentGroups = out.points.inconsistentGroups
	}

	// List late and faulty volumes as exceptions. The recovery point covers all other volumes.
	report := a.lastReport(s)
	cl, _ := s.Cluster(a.task.Cluster)
	lag := report.Lag
	causes := map[string]fsm.RecoveryCause{}
	late, othersLag := report.LateVolumes(cl.Promise.MaxLoss)
	if len(late) > 0 && len(late) <= fsm.MaxRecoveryExceptions && cl.Promise.MaxLoss > 0 {
		lag = othersLag
		for _, id := range late {
			causes[id] = fsm.RecoveryLate
		}
	}
	for suspect := range s.Suspects(a.task.Cluster, a.task.Group, a.task.Target) {
		causes[suspect.VolumeID] = fsm.RecoveryFaulty
	}

	if lag >= 0 {
		recovery.MeasuredAt = fsm.TimeOf(report.At)
		recovery.RecoveryPoint = fsm.TimeOf(report.At.Add(-lag))
		if oldest := out.points.oldestUsualAt; oldest != 0 && oldest < recovery.RecoveryPoint {
			if o.supports(fsm.FailoverCompleted{Recovery: &fsm.FailoverRecovery{ReplicatedAt: 1}}) {
				recovery.ReplicatedAt = recovery.RecoveryPoint
			}
			recovery.RecoveryPoint = oldest
		}
	}

	exceptions := a.recoveryExceptions(report, causes, out)
	recovery.ExceptionCount = uint64(len(exceptions))
	recovery.Exceptions = exceptions[:min(len(exceptions), fsm.MaxRecoveryExceptions)]

	inconsistent := recovery.InconsistentServers+recovery.InconsistentGroups > 0
	if report.Lag < 0 && len(exceptions) == 0 && !inconsistent && !recovery.Unmeasured && recovery.Points == (fsm.FailoverPoints{}) {
		return nil
	}
	return recovery
}

// lastReport returns the last measurement of the replicas at the target, without regard to recovery points. That
// describes the volumes at the cluster's active site, not a group at another site.
func (a claimedAttempt) lastReport(s *fsm.State) *preflight.ReplicaReport {
	cl, _ := s.Cluster(a.task.Cluster)
	if a.contact == nil || a.task.From != cl.ActiveBackendID || a.contact.Replicas[a.task.Target] == nil {
		return &preflight.ReplicaReport{Lag: -1}
	}
	return a.contact.Replicas[a.task.Target].NewestWrites()
}

// recoveryExceptions returns the promoted volumes that the lag of a report does not cover, and those that
// have one of the given causes.
func (a claimedAttempt) recoveryExceptions(
	report *preflight.ReplicaReport, causes map[string]fsm.RecoveryCause, out promotionOutcome,
) []fsm.RecoveryException {
	failed := map[string]bool{}
	rolledBack := map[string]bool{}
	for _, r := range out.result.Volumes {
		failed[r.VolumeID] = r.Failed
		rolledBack[r.VolumeID] = r.RolledBack
	}
	lookup := report.Lookup()

	var exceptions []fsm.RecoveryException
	for i := range a.volumes {
		v := &a.volumes[i]
		replica, _ := lookup(v.ID)

		exception := fsm.RecoveryException{VolumeID: v.ID}
		switch {
		case failed[v.ID]:
			continue
		case rolledBack[v.ID]:
			exception.Cause = fsm.RecoveryRolledBack
		case v.Site == a.task.Target: // its newest data were there already
			continue
		case v.Site != a.task.From:
			exception.Cause = fsm.RecoveryUnmeasured
		case causes[v.ID] == fsm.RecoveryFaulty: // whatever was measured, its recovery point is unknown
			exception.Cause = fsm.RecoveryFaulty
		case out.points.abandonedAt[v.ID] != 0:
			exception.Cause = fsm.RecoveryLate
			exception.RecoveryPoint = out.points.abandonedAt[v.ID]
		case replica.Problem == "" && causes[v.ID] == "":
			continue
		default:
			exception.Cause = cmp.Or(replica.Problem, causes[v.ID])
			if !replica.RecoveryPoint.IsZero() {
				exception.RecoveryPoint = fsm.TimeOf(replica.RecoveryPoint)
			}
		}
		exceptions = append(exceptions, exception)
	}
	return exceptions
}
