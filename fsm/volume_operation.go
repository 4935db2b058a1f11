package fsm

import "iter"

// OperationKind is the kind of driver call that an operation needs.
type OperationKind uint8

// The operations. Values are stored: append only.
const (
	OpCreateVolume OperationKind = iota + 1
	OpDeleteVolume
	OpExtendVolume
	OpCreateSnapshot
	OpDeleteSnapshot
	OpManageVolume
	OpUnmanageVolume
	OpRetypeVolume
	OpCreateGroup
	OpUpdateGroup
	OpReplicateGroup
	OpDeleteGroup
	OpReimageVolume
	OpUploadVolume
	OpRevertVolume
	OpManageSnapshot
	OpUnmanageSnapshot
	OpCreateGroupSnapshot
	OpDeleteGroupSnapshot
)

// Operation is one driver call on a volume, snapshot or group that a member owes. It stays in
// the state until a report commits its end, so it survives any crash. If the outcome of
// the call is unknown, the member repeats it: driver calls are idempotent.
type Operation struct {
	ID         uint64        `cbor:"1,keyasint"` // log index of the request; see oweNth
	Kind       OperationKind `cbor:"2,keyasint"`
	Cluster    string        `cbor:"3,keyasint"`
	Host       string        `cbor:"4,keyasint"` // the member that owes it
	VolumeID   string        `cbor:"5,keyasint"`
	SnapshotID string        `cbor:"6,keyasint,omitempty"`
	Size       int64         `cbor:"7,keyasint,omitempty"`  // target size of an extension, in GiB
	Snapshots  []string      `cbor:"8,keyasint,omitempty"`  // snapshots that are deleted before their volume, or retyped with it
	VolumeType string        `cbor:"9,keyasint,omitempty"`  // name of the type that a volume will get
	Replicated bool          `cbor:"10,keyasint,omitempty"` // whether volumes of that type are replicated
	Reserved   Usage         `cbor:"11,keyasint,omitzero"`  // usage that counts for the volume's project until the operation ends

	Multiattach bool `cbor:"12,keyasint,omitempty"`                             // whether several servers can use a volume of that type
	Moved       bool `cbor:"13,keyasint,omitempty" json:",omitempty" since:"3"` // another member has owed it, and may have made the call

	GroupID string   `cbor:"14,keyasint,omitempty" json:",omitempty" since:"3"` // in place of VolumeID
	Added   []string `cbor:"15,keyasint,omitempty" json:",omitempty" since:"3"` // volumes that join the group
	Removed []string `cbor:"16,keyasint,omitempty" json:",omitempty" since:"3"`

	Image           Image      `cbor:"17,keyasint,omitzero" json:",omitzero" since:"3"`   // that fills the volume, or is filled from it
	ImageMetadata   []Property `cbor:"18,keyasint,omitempty" json:",omitempty" since:"3"` // that a reimage will give the volume
	GroupSnapshotID string     `cbor:"19,keyasint,omitempty" json:",omitempty" since:"3"` // with Snapshots, in place of VolumeID
}

type operationTable struct {
	operations tree[uint64, *Operation]
	owed       tree[string, uint64] // host/operation -> operation
}

func (t *operationTable) copyFrom(s *State) {
	t.operations = copyOf(s.operations)
	t.owed = copyOf(s.owed)
}

func (t *operationTable) sections(s *State) []section {
	return []section{sectionOf(10, t.operations, s.putOperation)}
}

// worksOn returns the volumes on which an operation works, or on whose snapshots.
func (s *State) worksOn(op *Operation) (volumes []string) {
	if op.GroupSnapshotID == "" {
		return []string{op.VolumeID}
	}
	for _, id := range op.Snapshots {
		if sn, ok := s.snapshots.Get(id); ok {
			volumes = append(volumes, sn.VolumeID)
		}
	}
	return volumes
}

// snapshot returns the snapshot that an operation changes, if any. A revert only reads its own.
func (op *Operation) snapshot() string {
	if op.Kind == OpRevertVolume {
		return ""
	}
	return op.SnapshotID
}

// owe records a new operation.
func (s *State) owe(op *Operation, m Meta) { s.oweNth(op, 0, m) }

// maxIndexBits is the maximum number of bits in a log index. At a million entries a
// second, it would take half a year to need more. The bits above number the operations of
// one entry.
const maxIndexBits = 44

// Untried reports whether only the member that owes an operation can have made its call, and
// only after it had applied the log up to an index.
func (s *State) Untried(op Operation, index uint64) bool {
	return s.has(recordsSites) && !op.Moved && op.ID&(1<<maxIndexBits-1) > index //mutant:repeated-call-looks-new
}

// oweNth records the nth operation that one entry requests, with an id of its own.
func (s *State) oweNth(op *Operation, n int, m Meta) {
	op.ID = m.Index | uint64(n)<<maxIndexBits //nolint:gosec // not negative
	s.putOperation(op)
}

// putOperation stores a new operation, and counts the usage that it reserves.
func (s *State) putOperation(op *Operation) {
	if !s.has(reservesQuota) {
		op.asOld(s)
	}
	s.operations.Set(op.ID, op)
	s.owed.Set(childKey(op.Host, indexKey(op.ID)), op.ID)
	s.reserve(op, op.Reserved) //mutant:extension-not-reserved
}

// reserve counts the usage that an operation reserves for the project of its volume. A
// retype reserves only quota of the new type, because the project has the volume already.
func (s *State) reserve(op *Operation, d Usage) {
	r, ok := s.volumes.Get(op.VolumeID)
	switch {
	case !ok || d == Usage{}:
	case op.Kind == OpRetypeVolume:
		s.count(typeKey(r.project, op.VolumeType), d) //mutant:retype-not-reserved
	default:
		s.use(r.project, r.volumeType, d)
	}
}

func (s *State) dropOperation(op *Operation) {
	s.reserve(op, op.Reserved.negative())
	s.operations.Delete(op.ID)
	s.owed.Delete(childKey(op.Host, indexKey(op.ID)))
}

// Owed returns the oldest operations that a member owes, up to limit.
func (s *State) Owed(host string, limit int) []Operation {
	var ops []Operation
	for op := range s.OwedBy(host) {
		if ops = append(ops, op); len(ops) >= limit {
			break
		}
	}
	return ops
}

// OwedBy yields the operations that a member owes, in the order of [State.Owed].
func (s *State) OwedBy(host string) iter.Seq[Operation] {
	return func(yield func(Operation) bool) {
		eachChild(s.owed, host, func(_ string, id uint64) bool {
			op, ok := s.operations.Get(id)
			return !ok || yield(*op)
		})
	}
}

func (s *State) owesAny(host string) bool {
	any := false
	eachChild(s.owed, host, func(string, uint64) bool { any = true; return false })
	return any
}

// Owes reports whether a member still owes an operation.
func (s *State) Owes(host string, operation uint64) bool {
	op, ok := s.operations.Get(operation)
	return ok && op.Host == host
}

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
}

func (c EndOperation) service() string { return c.Host }

func (c EndOperation) apply(s *State, m Meta) error {
	op, ok := s.operations.Get(c.Operation)
	if !ok || op.Host != c.Host {
		return refuse(ErrStale, OperationNotOwed, c.Host, c.Operation)
	}
	cl, ok := s.clusters.Get(op.Cluster)
	if !ok || cl.Epoch != c.Epoch { //mutant:operation-of-an-old-epoch
		return refuse(ErrStale, OperationOutdated, c.Operation, c.Epoch)
	}
	if failover, ok := s.promotion(op.Cluster); ok {
		return refuse(ErrStale, OperationDuringPromotion, c.Operation, failover)
	}
	s.dropOperation(op)
	c.end(s, op, cl, m)
	return nil
}

// end commits the end of an operation that the member no longer owes.
func (c EndOperation) end(s *State, op *Operation, cl *Cluster, m Meta) {
	c = c.endLost(s, op) //mutant:deleted-where-it-is-not
	switch op.Kind {
	case OpCreateVolume, OpDeleteVolume, OpExtendVolume, OpManageVolume, OpUnmanageVolume, OpRetypeVolume, OpReimageVolume, OpUploadVolume, OpRevertVolume:
		c.endVolume(s, op, cl, m)
		c.tellServers(s, op, m)
	case OpCreateGroupSnapshot, OpDeleteGroupSnapshot:
		c.endGroupSnapshot(s, op, m)
	case OpCreateSnapshot, OpDeleteSnapshot, OpManageSnapshot, OpUnmanageSnapshot:
		c.endSnapshot(s, op, m)
	case OpCreateGroup, OpUpdateGroup, OpReplicateGroup, OpDeleteGroup:
		c.endGroup(s, op, cl, m)
	}
}

func (c EndOperation) endVolume(s *State, op *Operation, cl *Cluster, m Meta) {
	v, _, err := s.editVolume(op.VolumeID)
	if err != nil {
		return
	}
	before, why := v.PreviousStatus, c.why()
	v.PreviousStatus, v.Copying = "", false
	switch op.Kind { //nolint:exhaustive // only those on volumes come here
	case OpDeleteVolume, OpUnmanageVolume:
		if c.Error == "" {
			s.dropWith(op, v)
			return
		}
		v.Status = StatusErrorDeleting
		s.volumeStays(v, m)
	case OpExtendVolume:
		c.endExtend(op, v, before)
		s.followAttachments(v) // the volume may have been detached meanwhile //mutant:detached-during-an-operation
	case OpRetypeVolume:
		c.endRetype(s, op, v, before, cl)
		s.followAttachments(v)
	case OpManageVolume:
		why = c.endManage(s, v, cl)
	case OpReimageVolume, OpRevertVolume:
		c.endOverwrite(s, op, v)
	case OpUploadVolume:
		v.Status = before
		s.followAttachments(v)
	case OpCreateVolume:
		c.endCreate(v, cl)
		v.Uncreated = v.Uncreated && s.has(marksUncreated)
	}
	v.update(c.Update)
	s.putVolume(v, m)
	s.noteEnd(op, why, m)
	s.settleCopy(v.GroupID, m)
}

// why returns why the operation failed, or nil if it succeeded. An end that no member has
// reported is the state's own decision.
func (c EndOperation) why() *Refusal {
	if c.Error != "" && c.Operation == 0 {
		return refuse(ErrConflict, OperationAbandoned)
	}
	return driverError(c.Error)
}

func (c EndOperation) endCreate(v *Volume, cl *Cluster) {
	v.Status = StatusAvailable
	if c.Error != "" {
		v.Status, v.Uncreated = StatusError, true //mutant:failed-creation-promoted
	} else if v.Partial { // it has its image now
		v.Partial, v.Bootable = false, true
	}
	v.FailedEpoch = 0
	if !v.Replicated {
		v.BackendID = intern(cl.ActiveBackendID)
	}
}

func (c EndOperation) endExtend(op *Operation, v *Volume, before VolumeStatus) {
	switch {
	case c.Error != "":
		v.Status = StatusErrorExtending
	case before == StatusInUse:
		v.Status, v.Size = StatusInUse, op.Size
	default:
		v.Status, v.Size = StatusAvailable, op.Size
	}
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
	why, removes := c.why(), op.Kind == OpDeleteSnapshot || op.Kind == OpUnmanageSnapshot
	if op.Kind == OpManageSnapshot && why == nil {
		why = c.adoptSnapshot(s, sn)
	}
	switch {
	case removes && why == nil:
		s.dropSnapshot(sn)
		return
	case removes:
		sn.Status = StatusErrorDeleting
	case why != nil:
		sn.Status = StatusError
	default:
		sn.Status = StatusAvailable
	}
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

// maxMoved bounds the operations that one command moves, so that every apply is short.
const maxMoved = 1000
