package fsm

// These are the values of the columns of [conditionRules].

func always(*judged) bool { return true }

func isBusy(v *judged) bool { return v.busy() }

// isOutOfReach holds if the volume is at another site than its services.
func isOutOfReach(v *judged) bool {
	if v.ReplicationStatus == ReplicationNotCapable {
		return v.BackendID != "" && v.BackendID != v.state.activeSiteOf(v.Volume)
	}
	return v.Missed()
}

func isPending(v *judged) bool { return v.PendingAt != "" && isOutOfReach(v) }

func isLeftBehind(v *judged) bool { return v.PendingAt == "" && isOutOfReach(v) }

func isRollingBack(v *judged) bool { return v.Blocked != 0 && v.state.IsReturning(v.ID) }

func isBlocked(v *judged) bool { return v.Blocked != 0 && !isRollingBack(v) }

func isSwitched(v *judged) bool { return bool(v.switched) }

// isUnsurveyed holds while the storage may know a later owner of the volume.
func isUnsurveyed(v *judged) bool {
	cl, exists := v.state.clusters.Get(v.ClusterName())
	return exists && cl.Survey.AskedIn != 0 //mutant:served-before-the-survey
}

func hasOwnerInDoubt(v *judged) bool {
	d, inDoubt := v.state.doubts.Get(v.ID)
	return inDoubt && d.Owner
}

func hasOnlyUseInDoubt(v *judged) bool {
	d, inDoubt := v.state.doubts.Get(v.ID)
	return inDoubt && !d.Owner
}

func isRetained(v *judged) bool { return v.Retained() }

func isOfNova(v *judged) bool { return v.Disk != nil }

// isMigrating holds for a volume that is about to leave its storage. It also holds for Lockstep's internal volumes,
// because the only one that a user can name is the copy of a migration.
func isMigrating(v *judged) bool {
	mg, migrates := v.state.migrations.Get(v.ID)
	isInternal := v.Role != "" && !v.Retained() && v.Disk == nil
	return (migrates && !mg.Switched) || isInternal //mutant:volume-changed-while-it-migrates
}

func isUntransferred(v *judged) bool {
	_, isPending := v.state.storageTransfers.Get(v.ID)
	return isPending
}

func hasNoFailedTransfer(v *judged) bool {
	transfer, _ := v.state.StorageTransfer(v.ID)
	return transfer.FailedAt == 0
}

// isInMaintenance goes by the record, because a volume that is out of reach or blocked appears in error.
func isInMaintenance(v *judged) bool {
	if v.Status != StatusError || v.PreviousStatus != StatusMaintenance {
		return v.Status == StatusMaintenance
	}
	record, _ := v.state.stored(v.ID)
	return record.Status == StatusMaintenance
}

func isUncreated(v *judged) bool { return v.Uncreated }

func isIncomplete(v *judged) bool { return v.Partial }

func isBeingCopied(v *judged) bool {
	for range v.state.held(v.ID) {
		return true
	}
	return false
}

// isStranded holds for a volume of which only an active secondary site has a copy, see failover_stranded.go.
func isStranded(v *judged) bool {
	isAtSecondary := v.ReplicationStatus == ReplicationNotCapable && v.BackendID != "" && v.BackendID != DefaultBackendID
	return isAtSecondary && v.Role == "" && !isOutOfReach(v) && !v.state.optsOut(v.VolumeType)
}

// optsOut reports whether the volumes of a type may stay behind.
func (s *State) optsOut(volumeType string) bool {
	t, _ := s.VolumeType(volumeType)
	return t.OptsOut()
}

func isSuspect(v *judged) bool { return len(v.state.RelevantSuspects(v.Volume)) > 0 }

// because returns a refusal that has no facts but the volume.
func because(reason Reason) func(*judged) *Refusal {
	return func(v *judged) *Refusal { return refuseField(ErrConflict, reason, "volume_id", v.ID) }
}

func blockRefusal(v *judged) *Refusal {
	return refuseField(ErrConflict, VolumeBlocked, "volume_id", v.ID, v.Site, v.Blocked.list())
}

func surveyRefusal(v *judged) *Refusal {
	return refuseField(ErrBehind, VolumeNotSurveyed, "volume_id", v.ID)
}

func notFoundRefusal(v *judged) *Refusal {
	return refuseField(ErrNotFound, VolumeNotFound, "volume_id", v.ID)
}

func heldRefusal(v *judged) *Refusal { return v.state.heldRefusal("volume_id", v.ID) }
