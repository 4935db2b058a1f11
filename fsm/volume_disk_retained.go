package fsm

import (
	"cmp"
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Nova deletes a disk without asking, in a deletion, a rebuild or a shelve. If the disk has protected points, a member
// takes it out of the storage's trash under a new name. From then on it is a retained volume: it replicates and
// fails over, and the leader purges it with its last point.

// RetainedDisks yields the retained volumes of a cluster that were disks of Nova.
func (s *State) RetainedDisks(cluster string) iter.Seq[Volume] {
	return func(yield func(Volume) bool) {
		tree.EachChild(s.retainedDisks, cluster, func(_, id string) bool {
			v, _ := s.Volume(id)
			return yield(v)
		})
	}
}

// RetainDisk reports that Nova has deleted or replaced a disk that has points.
type RetainDisk struct {
	Host  string `cbor:"1,keyasint,omitempty"`
	Epoch uint64 `cbor:"2,keyasint,omitempty"`
	ID    string `cbor:"3,keyasint,omitempty"` // of the disk's record, which [RecordDisks] then drops or replaces

	// As is the disk that has the points now. It is zero if they are gone.
	As FoundDisk `cbor:"4,keyasint,omitzero"`
}

func (c RetainDisk) service() string { return c.Host }

func (c RetainDisk) apply(s *State, m Meta) error {
	old, _ := s.Volume(c.ID)
	if old.Role != RoleDisk {
		return overtaken()
	}
	cl, err := s.clusterOfDiskReport(c.Host, c.Epoch, old.Disk.Owner.ID)
	if err != nil {
		return err
	}
	if c.As.ID != "" {
		if err := c.check(s); err != nil {
			return err
		}
		s.addVolume(c.record(s, cl, &old, m))
	}

	s.giveUpRollback(c.ID, m)
	s.replaceInPoints(c.ID, c.As.ID) //mutant:deleted-disk-takes-its-history
	return nil
}

func (c RetainDisk) check(s *State) error {
	if _, exists := s.stored(c.As.ID); exists {
		return refuseField(ErrExists, VolumeExists, "id", c.As.ID)
	}
	return cmp.Or(checkName("id", c.As.ID), checkReference(c.As.Name))
}

// record returns the retained volume. Without points of its owner, it has expired already, so only its points keep it.
func (c RetainDisk) record(s *State, cl *Cluster, old *Volume, m Meta) *Volume {
	owner := DiskOwner{ID: old.Disk.Owner.ID, Name: old.Disk.Owner.Name, Project: old.Disk.Owner.Project, Stage: DisksCopying}
	return &Volume{
		ID: c.As.ID, Name: c.As.Name, Size: max(c.As.Size, old.Size), Status: StatusAvailable, Role: RoleRetained,
		Host: old.Host, Cluster: old.Cluster, Replicated: true, Index: s.nextIn(s.volumeOrder, m), CreatedAt: m.At,
		Disk:      &InstanceDisk{Owner: owner, SiteEpoch: cl.SiteEpoch},
		Retention: s.retentionOfDisk(old, m),
	}
}

// ConfirmRetainedDisk reports that the target has a complete replica of a retained disk. Repeating it is harmless.
type ConfirmRetainedDisk struct {
	Host  string `cbor:"1,keyasint,omitempty"`
	Epoch uint64 `cbor:"2,keyasint,omitempty"`
	ID    string `cbor:"3,keyasint,omitempty"`
}

func (c ConfirmRetainedDisk) service() string { return c.Host }

func (c ConfirmRetainedDisk) apply(s *State, _ Meta) error {
	cl, err := s.clusterOfPointReport(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	v, err := s.editRetained(c.ID)
	if err != nil || v.Disk == nil || v.ClusterName() != cl.Name {
		return overtaken()
	}
	v.Disk = new(*v.Disk)
	v.Disk.Owner.Stage = DisksReplicated
	s.putVolume(v, Meta{})
	return nil
}
