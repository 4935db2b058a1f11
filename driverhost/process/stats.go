package process

import (
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

func statsToWire(s driverhost.Stats, problem error) *driverpb.StatsResponse {
	return &driverpb.StatsResponse{
		Problem: failureOf(problem), At: nanos(s.At), TotalCapacityGib: s.TotalCapacityGiB, FreeCapacityGib: s.FreeCapacityGiB,
		ProvisionedCapacityGib: s.ProvisionedGiB, Thin: s.Thin, Unreadable: each(s.Unreadable, utf8Of),
		Offers: eachValue(s.Offers, offerToWire), Pools: each(s.Pools, poolToWire),
		Targets: each(s.Targets, targetToWire), Groups: each(s.Groups, targetToWire),
		Replicas: each(s.Replicas, replicaToWire), SetupFaults: each(s.SetupFaults, setupFaultToWire), AtRisk: s.AtRisk,
		FirstCopyAtRisk: s.FirstCopyAtRisk,
		NoPoints:        utf8Of(s.NoPoints),
		PointSnapshots:  s.PointSnapshots,
		TrimBacklog:     s.TrimBacklog,
		Journals:        each(s.Journals, journalsToWire),
		Strays: each(s.Strays, func(v driverhost.Stray) *driverpb.Stray {
			return &driverpb.Stray{StorageId: utf8Of(v.StorageID), OpenAt: utf8Of(v.OpenAt), Twice: v.Twice}
		}),
	}
}

func statsOf(r *driverpb.StatsResponse) driverhost.Stats {
	return driverhost.Stats{
		At: timeOf(r.GetAt()), TotalCapacityGiB: r.GetTotalCapacityGib(), FreeCapacityGiB: r.GetFreeCapacityGib(),
		ProvisionedGiB: r.GetProvisionedCapacityGib(), Thin: r.GetThin(), Offers: eachValue(r.GetOffers(), (*driverpb.Offer).GetValues),
		Targets: each(r.GetTargets(), targetOf), Groups: each(r.GetGroups(), targetOf), Pools: each(r.GetPools(), poolOf),
		Replicas: each(r.GetReplicas(), replicaOf), SetupFaults: each(r.GetSetupFaults(), setupFaultOf), AtRisk: r.GetAtRisk(),
		FirstCopyAtRisk: r.GetFirstCopyAtRisk(),
		NoPoints:        r.GetNoPoints(),
		PointSnapshots:  r.GetPointSnapshots(),
		TrimBacklog:     r.GetTrimBacklog(),
		Journals:        each(r.GetJournals(), journalsOf),
		Unreadable:      r.GetUnreadable(),
		Strays: each(r.GetStrays(), func(v *driverpb.Stray) driverhost.Stray {
			return driverhost.Stray{StorageID: v.GetStorageId(), OpenAt: v.GetOpenAt(), Twice: v.GetTwice()}
		}),
	}
}

func offerToWire(values []string) *driverpb.Offer {
	return &driverpb.Offer{Values: each(values, utf8Of)}
}

func poolToWire(p driverhost.Pool) *driverpb.Pool {
	return &driverpb.Pool{
		Name: utf8Of(p.Name), TotalCapacityGib: p.TotalCapacityGiB, FreeCapacityGib: p.FreeCapacityGiB, ProvisionedCapacityGib: p.ProvisionedGiB, Thin: p.Thin,
		ReservedPercentage: p.Reserved, MaxOverSubscriptionRatio: utf8Of(p.Ratio), FilterFunction: utf8Of(p.Filter), GoodnessFunction: utf8Of(p.Goodness),
		Offers: eachValue(p.Offers, offerToWire), Figures: eachValue(p.Figures, utf8Of),
	}
}

func poolOf(p *driverpb.Pool) driverhost.Pool {
	return driverhost.Pool{
		Name: p.GetName(), TotalCapacityGiB: p.GetTotalCapacityGib(), FreeCapacityGiB: p.GetFreeCapacityGib(), ProvisionedGiB: p.GetProvisionedCapacityGib(), Thin: p.GetThin(),
		Reserved: p.GetReservedPercentage(), Ratio: p.GetMaxOverSubscriptionRatio(), Filter: p.GetFilterFunction(), Goodness: p.GetGoodnessFunction(),
		Offers: eachValue(p.GetOffers(), (*driverpb.Offer).GetValues), Figures: p.GetFigures(),
	}
}

func targetToWire(t driverhost.TargetStats) *driverpb.TargetStats {
	return &driverpb.TargetStats{
		BackendId: utf8Of(t.BackendID), Group: utf8Of(t.Group), Healthy: t.Healthy, LastSync: nanos(t.LastSync), Lag: int64(t.Lag), Error: utf8Of(t.Error),
		Unknown: t.Unknown, ObservedAt: nanos(t.ObservedAt), Volumes: t.Volumes, Unhealthy: t.Unhealthy,
	}
}

func targetOf(t *driverpb.TargetStats) driverhost.TargetStats {
	return driverhost.TargetStats{
		BackendID: t.GetBackendId(), Group: t.GetGroup(), Healthy: t.GetHealthy(), LastSync: timeOf(t.GetLastSync()),
		Lag: time.Duration(t.GetLag()), Error: t.GetError(),
		Unknown: t.GetUnknown(), ObservedAt: timeOf(t.GetObservedAt()), Volumes: t.GetVolumes(), Unhealthy: t.GetUnhealthy(),
	}
}

func replicaToWire(r driverhost.ReplicaStats) *driverpb.ReplicaStats {
	wire := &driverpb.ReplicaStats{
		StorageId:     utf8Of(r.StorageID),
		BackendId:     utf8Of(r.BackendID),
		RecoveryPoint: nanos(r.RecoveryPoint),
		Error:         utf8Of(r.Error),
	}
	switch r.State {
	case driverhost.ReplicaReplicating:
		wire.State = driverpb.ReplicaState_REPLICA_STATE_REPLICATING
	case driverhost.ReplicaSyncing:
		wire.State = driverpb.ReplicaState_REPLICA_STATE_SYNCING
	case driverhost.ReplicaBroken:
		wire.State = driverpb.ReplicaState_REPLICA_STATE_BROKEN
	}
	return wire
}

func replicaOf(r *driverpb.ReplicaStats) driverhost.ReplicaStats {
	return driverhost.ReplicaStats{
		StorageID:     r.GetStorageId(),
		BackendID:     r.GetBackendId(),
		State:         replicaStateOf(r.GetState()),
		RecoveryPoint: timeOf(r.GetRecoveryPoint()),
		Error:         r.GetError(),
	}
}

func replicaStateOf(state driverpb.ReplicaState) driverhost.ReplicaState {
	switch state {
	case driverpb.ReplicaState_REPLICA_STATE_REPLICATING:
		return driverhost.ReplicaReplicating
	case driverpb.ReplicaState_REPLICA_STATE_BROKEN:
		return driverhost.ReplicaBroken
	case driverpb.ReplicaState_REPLICA_STATE_SYNCING, driverpb.ReplicaState_REPLICA_STATE_UNSPECIFIED:
	}
	return driverhost.ReplicaSyncing
}

func setupFaultToWire(f driverhost.SetupFault) *driverpb.SetupFault {
	return &driverpb.SetupFault{
		Code:      utf8Of(string(f.Code)),
		BackendId: utf8Of(f.BackendID),
		Message:   utf8Of(f.Message),
		Remedy:    utf8Of(f.Remedy),
	}
}

func setupFaultOf(f *driverpb.SetupFault) driverhost.SetupFault {
	return driverhost.SetupFault{
		Code:      driverhost.SetupFaultCode(f.GetCode()),
		BackendID: f.GetBackendId(),
		Message:   f.GetMessage(),
		Remedy:    f.GetRemedy(),
	}
}

func journalsToWire(j driverhost.JournalStats) *driverpb.JournalStats {
	return &driverpb.JournalStats{BackendId: utf8Of(j.BackendID), Bytes: j.Bytes, FreeBytes: j.FreeBytes}
}

func journalsOf(j *driverpb.JournalStats) driverhost.JournalStats {
	return driverhost.JournalStats{BackendID: j.GetBackendId(), Bytes: j.GetBytes(), FreeBytes: j.GetFreeBytes()}
}
