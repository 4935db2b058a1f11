package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// EndOperation reports how the driver call of an operation ended. Epoch is the epoch
// under which the call began. If a switch was committed since, the report is void and the
// member repeats the operation at the new site. A report during a promotion is void too,
// because the executor may already have listed the volumes.
type EndOperation struct {
	Operation uint64       `cbor:"1,keyasint"`
	Host      string       `cbor:"2,keyasint"`
	Epoch     uint64       `cbor:"3,keyasint"`
	Error     string       `cbor:"4,keyasint,omitempty" chars:"4096"`
	Update    VolumeUpdate `cbor:"5,keyasint,omitempty"`
	Size      int64        `cbor:"6,keyasint,omitempty"` // size of an adopted volume or snapshot in GiB

	Replicating bool `cbor:"7,keyasint,omitempty" json:",omitempty" since:"3"` // the storage has enabled the replication of a group

	// Snapshots are those of a group snapshot. The pointer keeps the command comparable.
	Snapshots *[]SnapshotUpdate `cbor:"8,keyasint,omitempty" json:",omitempty" since:"3" items:"1000"`

	Restored *BackedUpVolume `cbor:"9,keyasint,omitempty" json:",omitempty" since:"4"`

	Cause Reason `cbor:"10,keyasint,omitempty" json:",omitempty" since:"4"` // of Error, if it is one of [Causes]

	// HasReplica is the driver's answer about a volume that it has created, adopted or retyped. Nil lets the type decide.
	HasReplica *bool `cbor:"11,keyasint,omitempty" json:",omitempty" since:"5"`
}

func (c EndOperation) service() string { return c.Host }

func (c EndOperation) apply(s *State, m Meta) error {
	op, cl, err := s.reportedOn(c.Operation, c.Host, c.Epoch)
	if err != nil {
		return err
	}
	s.dropOperation(op)
	if !c.retryUnreplicated(s, op, cl, m) {
		c.end(s, op, cl, m)
	}
	return nil
}

// reportedOn returns the operation that a report is about and its cluster, or why the report is void.
func (s *State) reportedOn(operation uint64, host string, epoch uint64) (*Operation, *Cluster, error) {
	op, ok := s.operations.Get(operation)
	if !ok || op.Host != host {
		return nil, nil, refuse(ErrStale, OperationNotOwed, host, operation)
	}
	cl, ok := s.clusters.Get(op.Cluster)
	if !ok || cl.Epoch != epoch { //mutant:operation-of-an-old-epoch
		return nil, nil, refuse(ErrStale, OperationOutdated, operation, epoch)
	}
	if failover, ok := s.promotion(op.Cluster); ok {
		return nil, nil, refuse(ErrStale, OperationDuringPromotion, operation, failover)
	}
	return op, cl, nil
}

// end commits the end of an operation that the member no longer owes.
func (c EndOperation) end(s *State, op *Operation, cl *Cluster, m Meta) {
	c = c.endLost(s, op) //mutant:deleted-where-it-is-not

	switch op.Kind.rules().on {
	case aVolume:
		c.endVolume(s, op, cl, m)
		c.tellServers(s, op, m)
	case aSnapshot:
		c.endSnapshot(s, op, m)
	case aGroup:
		c.endGroup(s, op, cl, m)
	case aGroupSnapshot:
		c.endGroupSnapshot(s, op, m)
	case theStorage:
		if _, exists := s.volumes.Get(op.VolumeID); exists && op.Job.Migration == "" {
			s.noteEnd(op, c.why(), m)
		}
	case aBackup:
	}

	// The operation may be part of a transfer, a backup job or a migration, which now continues.
	if op.Kind == OpTransferVolume {
		c.endStorageTransfer(s, op, m)
	}
	if op.Job.BackupID != "" {
		c.endJob(s, op, m)
	}
	if op.Job.Migration != "" {
		s.endMigrationOperation(op, c.why())
	}

	s.tellEnded(op, c.Error)
	if op.CopyID != "" && c.Cause == DriverCannot {
		s.retypeByMigration(op, m)
	}
}

// ending is the end of an operation on a volume, while it is being applied.
type ending struct {
	*State

	report EndOperation
	op     *Operation
	v      *Volume  // a copy, which is stored afterwards
	why    *Refusal // nil after a success
	site   string   // the active one
	m      Meta
}

func (c EndOperation) endVolume(s *State, op *Operation, cl *Cluster, m Meta) {
	v, _, err := s.editVolume(op.VolumeID)
	if err != nil {
		return
	}

	e := &ending{State: s, report: c, op: op, v: v, why: c.whyWithBackup(op), site: cl.ActiveBackendID, m: m}
	if e.why == nil && op.hasFlag(removesRecord) {
		keys := s.keysToPurge(op, v)
		s.dropWith(op, v)
		s.recordPurgedKeys(v.ProjectID, keys)
		return
	}

	v.Status, v.PreviousStatus, v.Copying = op.statusAfter(e.why, v.PreviousStatus), "", false
	if end := op.Kind.rules().end; end != nil {
		end(e)
	} else {
		s.followAttachments(v)
	}

	v.update(c.Update)
	s.putVolume(v, m)
	s.noteEnd(op, e.why, m)
	s.settleCopy(v.GroupID, m)
}

// recordDataLocation records that the active site has the volume's data,
// and whether the data are replicated.
func (e *ending) recordDataLocation() {
	if e.why == nil {
		e.applyReplicaAnswer(e.v, e.report.HasReplica)
	}
	e.v.FailedEpoch = 0
	if !e.v.Replicated {
		e.v.BackendID = intern(e.site)
	}
}

// why returns why the operation failed, or nil if it succeeded. An end that no member has
// reported is the state's own decision.
func (c EndOperation) why() *Refusal {
	if c.Error != "" && c.Operation == 0 {
		return refuse(ErrConflict, OperationAbandoned)
	}
	if c.Error != "" && slices.Contains(Causes(), c.Cause) {
		return refuse(ErrConflict, c.Cause).because(driverError(c.Error))
	}
	return driverError(c.Error)
}

// whyWithBackup is like why, and names the operation's backup if the remedy for the cause needs it.
func (c EndOperation) whyWithBackup(op *Operation) *Refusal {
	why := c.why()
	if why != nil && (why.Reason == OnlySpareKey || why.Reason == BackupNotDeletable) {
		return refuseField(why.Code, why.Reason, "backup_id", op.Job.BackupID).because(why.Cause)
	}
	return why
}

// Causes returns the reasons for a failed operation that users may see. A driver's own message is hidden from them.
func Causes() []Reason {
	return []Reason{
		KeyUnavailable, SignatureWrong, StorageFull, NoRoomForHeader, CopyDiffers, ReplicaUnconfirmed, DriverCannot, SourceBusy,
		DataNotEncrypted, OnlySpareKey, BackupNotDeletable,
	}
}

// hasCauseOfFormat7 reports whether an older release would drop the cause.
func (c EndOperation) hasCauseOfFormat7() bool {
	return c.Cause == SourceBusy || c.Cause == OnlySpareKey || c.Cause == BackupNotDeletable
}

// dropWith drops a deleted volume, its attachments, and the snapshots that were deleted
// with it.
func (s *State) dropWith(op *Operation, v *Volume) {
	for _, id := range op.Snapshots {
		if sn, ok := s.snapshots.Get(id); ok && sn.VolumeID == v.ID {
			s.dropSnapshot(sn)
		}
	}
	s.dropAttachments(v.ID)
	s.dropVolume(v)
}

func (c EndOperation) endSnapshot(s *State, op *Operation, m Meta) {
	old, ok := s.snapshots.Get(op.SnapshotID)
	if !ok {
		return
	}

	sn := new(*old)
	sn.Nominal = false
	why := c.why()
	if op.Kind == OpManageSnapshot && why == nil {
		why = c.adoptSnapshot(s, sn)
	}

	if why == nil && op.hasFlag(removesRecord) {
		if op.Kind == OpDeleteSnapshot { //mutant:unmanaged-snapshot-deleted-again
			s.rememberDeletion(sn.ID)
		}
		s.dropSnapshot(sn)
		return
	}

	sn.Status = op.statusAfter(why, StatusAvailable)
	c.Update.set(&sn.ProviderID, c.Update.ProviderID, FieldProviderID)
	c.Update.set(&sn.ProviderLocation, c.Update.ProviderLocation, FieldProviderLocation)
	s.putSnapshot(sn, m)
	s.noteEnd(op, why, m)
}

// abandon ends with an error every operation of a service that no other member can do.
func (s *State) abandon(host string, m Meta) {
	for s.owesAny(host) {
		for _, op := range s.Owed(host, maxMoved) {
			s.abandonOperation(&op, m)
		}
	}
}

func (s *State) abandonOperation(op *Operation, m Meta) {
	s.dropOperation(op)
	if cl, ok := s.clusters.Get(op.Cluster); ok {
		EndOperation{Error: "abandoned"}.end(s, op, cl, m)
	}
}

// abandonCopies fails the copies that a recovered state owes. They may have ended in the part of
// the log that is lost, and servers may have written to the volumes since.
func (s *State) abandonCopies(m Meta) {
	for _, op := range slices.Collect(tree.Values(s.operations)) {
		if !op.hasFlag(repeatable) {
			s.abandonOperation(&op, m)
		}
	}
	s.abandonMigrations(m)
}
