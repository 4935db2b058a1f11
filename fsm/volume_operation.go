package fsm

import (
	"cmp"
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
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

	Lost LostCopy `cbor:"20,keyasint,omitzero" json:",omitzero" since:"4"` // that fills a new volume

	Assist Assist `cbor:"21,keyasint,omitempty" json:",omitempty" since:"4"` // of a snapshot

	Job Job `cbor:"22,keyasint,omitzero" json:",omitzero" since:"4"`

	Formats  bool   `cbor:"23,keyasint,omitempty" json:",omitempty" since:"4"` // the member encrypts the volume anew, with its key
	KeyID    string `cbor:"24,keyasint,omitempty" json:",omitempty" since:"4"` // replaces the key when encrypted bytes have overwritten the volume
	CachedID string `cbor:"25,keyasint,omitempty" json:",omitempty" since:"4"` // a volume that has the image
	CopyID   string `cbor:"26,keyasint,omitempty" json:",omitempty" since:"4"` // see [RetypeVolume]

	Point        PointSource `cbor:"40,keyasint,omitzero" json:",omitzero" since:"7"`   // that fills a new volume
	ChecksHeader bool        `cbor:"30,keyasint,omitempty" json:",omitempty" since:"7"` // the adoption fails unless the data have a LUKS header
	Untyped      bool        `cbor:"31,keyasint,omitempty" json:",omitempty" since:"7"` // see [CreateVolume]
}

type operationTable struct {
	operations tree.Map[uint64, *Operation]
	owed       tree.Map[string, uint64]     // host/operation -> operation
	readers    tree.Map[uint64, *Operation] // those that read a source, which must stay meanwhile
	jobs       tree.Map[string, *Operation] // by backup/operation
}

func (t *operationTable) copyFrom(s *State) {
	t.operations = tree.Copy(s.operations)
	t.owed = tree.Copy(s.owed)
	t.readers = tree.Copy(s.readers)
	t.jobs = tree.Copy(s.jobs)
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

// snapshot returns the snapshot that an operation changes, if any.
func (op *Operation) snapshot() string {
	if op.Kind.rules().on != aSnapshot {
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
	if svc, ok := s.services.Get(op.Host); ok && svc.IsStandby() {
		op.Host = s.memberOr(op.Cluster, "")
	}
	s.putOperation(op)
	s.tellBegun(op)
}

// putOperation stores a new operation, and counts the usage that it reserves.
func (s *State) putOperation(op *Operation) {
	if !s.has(reservesQuota) {
		op.asOld(s)
	}
	s.operations.Set(op.ID, op)
	if len(s.reads(op)) > 0 {
		s.readers.Set(op.ID, op)
	}
	if op.IsListedJob() {
		s.jobs.Set(tree.ChildKey(op.Job.BackupID, tree.IndexKey(op.ID)), op)
	}
	s.owed.Set(tree.ChildKey(op.Host, tree.IndexKey(op.ID)), op.ID)
	s.reserve(op, op.Reserved) //mutant:extension-not-reserved
}

// reserve counts the usage that an operation reserves for the project of its volume. A
// retype reserves only quota of the new type, because the project has the volume already.
func (s *State) reserve(op *Operation, d Usage) {
	if op.Kind == OpExtendVolume {
		s.grow(op.VolumeID, d.Gigabytes)
	}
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
	s.readers.Delete(op.ID)
	if op.IsListedJob() {
		s.jobs.Delete(tree.ChildKey(op.Job.BackupID, tree.IndexKey(op.ID)))
	}
	s.owed.Delete(tree.ChildKey(op.Host, tree.IndexKey(op.ID)))
}

// replaceOperation stores a changed copy of an operation that the same member still owes.
func (s *State) replaceOperation(op *Operation) {
	s.dropOperation(op)
	s.putOperation(op)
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
		tree.EachChild(s.owed, host, func(_ string, id uint64) bool {
			op, ok := s.operations.Get(id)
			return !ok || yield(*op)
		})
	}
}

func (s *State) owesAny(host string) bool {
	return tree.HasChild(s.owed, host)
}

// Owes reports whether a member still owes an operation.
func (s *State) Owes(host string, operation uint64) bool {
	op, ok := s.operations.Get(operation)
	return ok && op.Host == host
}

// maxMoved bounds the operations that one command moves, so that every apply is short.
const maxMoved = 1000

// begin records an operation that a member now owes, and gives its volume the status that announces it.
func (s *State) begin(v *Volume, op *Operation, m Meta) error {
	if err := s.admitOperation(v, op); err != nil {
		return err
	}
	s.oweAs(v, op.Kind.rules().status, op, m)
	return nil
}

// admitOperation fills in the volume and the cluster of an operation, or returns why it cannot begin now.
func (s *State) admitOperation(v *Volume, op *Operation) error {
	cl, ok := s.clusters.Get(v.ClusterName())
	if !ok || op.Host == "" {
		return refuseField(ErrConflict, NoServiceLeft, "volume_id", v.ID, v.ClusterName())
	}
	if err := s.serves(cl); err != nil {
		return err
	}
	if op.deletesPoints() {
		if err := cmp.Or(s.RefuseBlocked(v.ID), s.refuseLosingPoints(v.ID)); err != nil {
			return err
		}
	}

	op.VolumeID = v.ID
	op.Cluster = cl.Name

	// Whether an operation disturbs a copy depends on the kinds of both.
	return cmp.Or(s.refuseUse(v.ID, op.use(), ConditionBeingCopied), s.refuseBesideReaders(v.ID, op)) //mutant:operation-on-a-blocked-volume
}

// deletesPoints reports whether an operation may delete the recovery points of a volume that stays.
func (op *Operation) deletesPoints() bool {
	return op.Kind == OpUnmanageVolume || (op.Kind == OpRetypeVolume && (!op.Replicated || op.CopyID != ""))
}

// oweAs records an admitted operation, and the status of its volume.
func (s *State) oweAs(v *Volume, status VolumeStatus, op *Operation, m Meta) {
	v.PreviousStatus = v.Status
	v.Status = status
	v.Nominal = false
	if !v.busy() {
		v.Copying = true // this status alone does not show that an operation is owed
	}
	s.putVolume(v, m)
	s.owe(op, m)
}

// ownerFor returns the member that should do work on a volume: the requested one, else
// the one that created the volume, else any. It skips a member that cannot work if
// another one can, and one that was not told the active site yet if another one was.
func (s *State) ownerFor(v *Volume, asked string) string {
	if !s.has(prefersAbleMembers) {
		return s.oldOwnerFor(v, asked)
	}
	cl, ok := s.clusters.Get(v.ClusterName())
	if !ok {
		return ""
	}

	// Keep the first member of each rank: any member, one that can work, and one that has also switched.
	var first, firstWorking, firstSwitched string
	consider := func(svc *Service) {
		first = cmp.Or(first, svc.Host)
		if svc.CannotWork(cl) == nil { //mutant:given-to-the-broken
			firstWorking = cmp.Or(firstWorking, svc.Host)
			if svc.Reported.Epoch == cl.Epoch {
				firstSwitched = cmp.Or(firstSwitched, svc.Host)
			}
		}
	}

	for _, host := range [...]string{asked, v.Host} {
		if svc, ok := s.services.Get(host); ok && svc.ClusterName() == cl.Name {
			consider(svc)
		}
	}
	for svc := range s.Members(cl.Name) {
		if firstSwitched != "" {
			break
		}
		consider(&svc)
	}
	return cmp.Or(firstSwitched, firstWorking, first) //mutant:operations-for-the-untold
}
