package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// Owner is the last owner of a volume or a snapshot. It outlives that record and every restore,
// because an old backup may bring the record back while some site still has the data.
type Owner struct {
	ID        string `cbor:"1,keyasint,omitempty"` // of the volume or snapshot
	ProjectID string `cbor:"2,keyasint,omitempty"`
	UserID    string `cbor:"3,keyasint,omitempty"`
	Since     Time   `cbor:"4,keyasint,omitempty"` // grows with each transfer; 0 if only a restore has noted the owner

	Index uint64 `cbor:"5,keyasint,omitempty" json:",omitempty" since:"6"` // log index of the transfer; 0 if unknown
}

// allImported is the id of the entry that has the time of an import. Cinder records no transfer at
// the storage, so its owners overrule what an earlier deployment has recorded there.
const allImported = "/imported"

type ownerTable struct {
	owners tree.Map[string, *Owner]

	lastTransfer uint64 // the greatest [Owner.Index]
}

func (t *ownerTable) copyFrom(s *State) {
	t.owners = tree.Copy(s.owners)
	t.lastTransfer = s.lastTransfer
}

func (t *ownerTable) putOwner(o *Owner) {
	t.owners.Set(o.ID, o)
	t.lastTransfer = max(t.lastTransfer, o.Index)
}

// LastTransfer returns a log index that changes with each transfer. It is 0 before the first one.
func (s *State) LastTransfer() uint64 { return s.lastTransfer }

func (t *ownerTable) sections(*State) []section {
	return []section{sectionOf(37, t.owners, t.putOwner)}
}

// Owner returns the last owner of a volume or a snapshot that was transferred, or that a restore
// has forgotten.
func (s *State) Owner(id string) (Owner, bool) { return deref(s.owners.Get(id)) }

// learnOwner records an owner, unless the state knows a later one.
func (s *State) learnOwner(o Owner) {
	if known, ok := s.Owner(o.ID); ok && known.Since >= o.Since || !s.has(remembersOwners) { //mutant:earlier-owner-wins
		return
	}
	s.putOwner(&o)
}

// ownerIsNews reports whether the storage names a later owner of a volume than the state knows.
func (s *State) ownerIsNews(found Owner) bool {
	known, _ := s.Owner(found.ID)
	imported, _ := s.Owner(allImported)
	return found.Since > max(known.Since, imported.Since) //mutant:transfer-in-cinder-undone
}

// changeHands records a transfer. It is the latest one, whatever the leader's clock says.
func (s *State) changeHands(id string, to owner, m Meta) {
	last, _ := s.Owner(id)
	next := Owner{ID: id, ProjectID: to.project, UserID: to.user, Since: max(m.At, last.Since+1)}
	if s.has(ordersBackupsByLog) {
		imported, _ := s.Owner(allImported)
		next.Since = max(next.Since, imported.Since+1) // or a survey would take it for a transfer before the import
		next.Index = m.Index
	}
	s.learnOwner(next)
}

// tellOwner has the storage keep a volume's new owner. Only the storage knows it once all nodes are lost.
func (s *State) tellOwner(v *Volume, m Meta) {
	if can, _ := s.Abilities(v.ClusterName()); can.Owners {
		s.owe(&Operation{Kind: OpRecordOwner, VolumeID: v.ID, Cluster: v.ClusterName(), Host: s.ownerFor(v, "")}, m)
	}
}

// takeAway gives a restored volume to its later owner. That project may have written to it, so
// the earlier one keeps no way to it. The volume leaves any group but the given one.
func (s *State) takeAway(id string, to owner, group string, m Meta) {
	v, _, err := s.editVolume(id)
	if err != nil || v.ProjectID == to.project { //mutant:restore-undoes-a-transfer
		return
	}
	s.giveVolume(v, to)
	s.noteUnloggedTransfer(v)
	s.dropAttachments(id)
	s.doubtUse(id)
	s.followAttachments(v)
	if v.GroupID != group {
		s.volumesOfGroup.Delete(tree.ChildKey(v.GroupID, id))
		v.GroupID = ""
	}
	s.putVolume(v, m)
}

type owner struct{ project, user string }

// giveVolume gives a volume another owner, and moves its usage there. The caller stores the volume.
func (s *State) giveVolume(v *Volume, to owner) {
	before := *v
	u := Usage{Volumes: 1, Gigabytes: v.Size}
	s.use(v.chargedProject(), v.VolumeType, u.negative())
	v.ProjectID = intern(to.project)
	v.UserID = intern(to.user)
	s.use(v.chargedProject(), v.VolumeType, u)
	s.markOrphans(v.ID, func(b *VolumeBackup) bool { return b.ProjectID == to.project })
	s.passSchedules(&before, v)
	s.needStorageTransfer(&before, to)
}

func (s *State) giveSnapshot(id string, to owner, m Meta) {
	sn, _ := deref(s.snapshots.Get(id))
	u := Usage{Snapshots: 1, Gigabytes: sn.Size}
	s.chargeSnapshot(&sn, u.negative())
	sn.ProjectID = intern(to.project)
	sn.UserID = intern(to.user)
	s.chargeSnapshot(&sn, u)
	s.putSnapshot(&sn, m)
}
