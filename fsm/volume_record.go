package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// VolumeStatus is Cinder's status of a volume or a snapshot.
type VolumeStatus string

// The statuses that a volume or a snapshot can have.
const (
	StatusCreating       VolumeStatus = "creating"
	StatusAvailable      VolumeStatus = "available"
	StatusInUse          VolumeStatus = "in-use"
	StatusExtending      VolumeStatus = "extending"
	StatusDeleting       VolumeStatus = "deleting"
	StatusError          VolumeStatus = "error"
	StatusErrorDeleting  VolumeStatus = "error_deleting"
	StatusErrorExtending VolumeStatus = "error_extending"
	StatusReserved       VolumeStatus = "reserved"  // for an attachment to come
	StatusAttaching      VolumeStatus = "attaching" // reserved by hand, or its attachment is under way
	StatusDetaching      VolumeStatus = "detaching"
	StatusMaintenance    VolumeStatus = "maintenance"
	StatusRetyping       VolumeStatus = "retyping"
	StatusUnmanaging     VolumeStatus = "unmanaging"
	StatusErrorManaging  VolumeStatus = "error_managing"
	StatusErrorRestoring VolumeStatus = "error_restoring"
	StatusDownloading    VolumeStatus = "downloading" // an image replaces its data
	StatusUploading      VolumeStatus = "uploading"
	StatusReverting      VolumeStatus = "reverting"
	StatusRestoring      VolumeStatus = "restoring" // of the snapshot to which a volume reverts, or of a backup

	StatusBackingUp       VolumeStatus = "backing-up"
	StatusRestoringBackup VolumeStatus = "restoring-backup"
)

// busy reports whether this status announces an operation that a member owes. A switch
// keeps the status, because the member makes the operation at the new site.
func (st VolumeStatus) busy() bool {
	return slices.Contains([]VolumeStatus{StatusCreating, StatusExtending, StatusDeleting, StatusRetyping, StatusUnmanaging}, st)
}

// removes reports whether the operation of this status ends by dropping the record. A state restore cancels such
// an operation, unless the state backup has it too.
func (st VolumeStatus) removes() bool { return st == StatusDeleting || st == StatusUnmanaging }

// Volume is one volume, with the names and meanings of Cinder's fields. A failover does
// not write its effect on all volumes into their records. [State.Volume] derives that
// effect from the cluster's record.
type Volume struct {
	ID                        string            `cbor:"1,keyasint"`
	ProjectID                 string            `cbor:"2,keyasint,omitempty"`
	UserID                    string            `cbor:"3,keyasint,omitempty"`
	Name                      string            `cbor:"4,keyasint,omitempty"`
	Description               string            `cbor:"5,keyasint,omitempty"`
	Size                      int64             `cbor:"6,keyasint"` // GiB
	Status                    VolumeStatus      `cbor:"7,keyasint"`
	PreviousStatus            VolumeStatus      `cbor:"8,keyasint,omitempty"`
	ReplicationStatus         ReplicationStatus `cbor:"9,keyasint,omitempty"` // derived, never stored; empty while creating
	ReplicationExtendedStatus string            `cbor:"10,keyasint,omitempty" chars:"4096"`
	ReplicationDriverData     string            `cbor:"11,keyasint,omitempty" chars:"4096"`
	ProviderID                string            `cbor:"12,keyasint,omitempty"`
	ProviderLocation          string            `cbor:"13,keyasint,omitempty" chars:"4096"`
	VolumeType                string            `cbor:"14,keyasint,omitempty"` // name
	Replicated                bool              `cbor:"15,keyasint,omitempty"`
	Host                      string            `cbor:"16,keyasint,omitempty"`
	Cluster                   string            `cbor:"17,keyasint,omitempty"` // Cinder's cluster_name
	Metadata                  []KeyValue        `cbor:"18,keyasint,omitempty"`
	BackendID                 string            `cbor:"19,keyasint,omitempty"` // the only site with its newest data, if it is unreplicated or has missed a failover
	FailedEpoch               uint64            `cbor:"20,keyasint,omitempty"` // epoch whose switch failed for this volume
	CreatedAt                 Time              `cbor:"21,keyasint,omitempty"`
	UpdatedAt                 Time              `cbor:"22,keyasint,omitempty"`
	Index                     uint64            `cbor:"23,keyasint,omitempty"` // log index of its creation, see nextIn
	SnapshotID                string            `cbor:"24,keyasint,omitempty"` // snapshot from which it was created
	SourceVolumeID            string            `cbor:"25,keyasint,omitempty"` // volume from which it was cloned
	Bootable                  bool              `cbor:"26,keyasint,omitempty"`
	Multiattach               bool              `cbor:"27,keyasint,omitempty"`
	AdminMetadata             []KeyValue        `cbor:"28,keyasint,omitempty"` // metadata that only administrators change, such as readonly; by key
	MigrationStatus           string            `cbor:"29,keyasint,omitempty"`
	GroupID                   string            `cbor:"30,keyasint,omitempty"`
	Site                      string            `cbor:"-"`                                  // derived: its site, while its services can reach it there
	ReplicaGroup              string            `cbor:"-"`                                  // derived: the replication group whose site it follows; empty if it follows its cluster
	Reference                 string            `cbor:"31,keyasint,omitempty" chars:"1024"` // its name before it was adopted; empty if Lockstep created it
	Nominal                   bool              `cbor:"32,keyasint,omitempty"`              // an administrator set its status: no operation is behind it
	Uncreated                 bool              `cbor:"33,keyasint,omitempty"`              // its creation failed: no failover may promote it

	ProviderAuth string `cbor:"34,keyasint,omitempty" json:"-" since:"3" chars:"4096"`          // sealed: the credentials of its export
	ProviderData string `cbor:"35,keyasint,omitempty" json:",omitempty" since:"3" chars:"4096"` // whatever else its driver keeps

	ImageMetadata []Property `cbor:"36,keyasint,omitempty" json:",omitempty" since:"3"` // by key
	Copying       bool       `cbor:"37,keyasint,omitempty" json:",omitempty" since:"3"` // a member owes an operation that its status does not prove, such as a revert
	Partial       bool       `cbor:"38,keyasint,omitempty" json:",omitempty" since:"3"` // a copy into it has not succeeded, so its data may be a mixture

	NameID string       `cbor:"39,keyasint,omitempty" json:",omitempty" since:"3"` // takes the id's place in its name on the storage, after a migration
	Origin VolumeOrigin `cbor:"40,keyasint,omitzero" json:",omitzero" since:"3"`   // zero unless it was imported

	Pool string `cbor:"41,keyasint,omitempty" json:",omitempty" since:"4"` // in which it was placed, if its backend has several; see [Volume.PoolName]

	KeyID  string     `cbor:"42,keyasint,omitempty" json:",omitempty" since:"4"` // in Barbican, if it is encrypted
	Role   VolumeRole `cbor:"43,keyasint,omitempty" json:",omitempty" since:"4"`
	Cached string     `cbor:"44,keyasint,omitempty" json:",omitempty" since:"4"` // with [RoleCache]: what it holds

	// RescuedFrom identifies the data from which [RescueVolume] created the volume. The proposer chooses
	// the value, and no user can change it.
	RescuedFrom string `cbor:"45,keyasint,omitempty" json:",omitempty" since:"5"`

	// CreatedZone is the zone in which the volume was created. Empty stands for its cluster's home zone.
	// RequestedZone is the zone that the request named, if the cluster had failed over from that zone.
	CreatedZone   string `cbor:"50,keyasint,omitempty" json:",omitempty" since:"5"`
	RequestedZone string `cbor:"51,keyasint,omitempty" json:",omitempty" since:"5"`

	Retention VolumeRetention `cbor:"52,keyasint,omitzero" json:",omitzero" since:"5"` // with [RoleRetained]

	// MessagesAfter hides the messages about failovers that switched up to this time. The owner has
	// deleted them, or they concern storage that the volume did not use then.
	MessagesAfter Time `cbor:"53,keyasint,omitempty" json:",omitempty" since:"5"`

	// InitialStatus is what clients see while the volume is created and filled from a backup. Those are
	// two operations here, and one status in Cinder. See [Volume.ShownStatus].
	InitialStatus VolumeStatus `cbor:"54,keyasint,omitempty" json:",omitempty" since:"5"`

	// PendingAt is the active site, if the volume has missed the failover to it only because its replica
	// could not be read. See [State.PendingVolumes].
	PendingAt string `cbor:"65,keyasint,omitempty" json:",omitempty" since:"6"`

	Disk *InstanceDisk `cbor:"66,keyasint,omitempty" json:",omitempty" since:"6"` // with [RoleDisk], and for a retained disk

	Blocked DivergenceCauses `cbor:"-" json:",omitempty" since:"7"` // derived: why nothing may read it at its site, see volume_blocked.go
}

// VolumeOrigin is what Cinder said about an imported volume, where Lockstep would derive
// something else. Compute nodes name their locks by it.
type VolumeOrigin struct {
	Host          string `cbor:"1,keyasint,omitempty"` // with its pool
	Cluster       string `cbor:"2,keyasint,omitempty"`
	ServiceUUID   string `cbor:"3,keyasint,omitempty"`
	SharedTargets string `cbor:"4,keyasint,omitempty"` // true, false or null
}

// busy reports whether a member owes an operation on the volume. The status of a copy, such as downloading, does
// not prove that, because older log formats let administrators set it without [Volume.Nominal].
func (v *Volume) busy() bool { return v.Status.busy() && !v.Nominal || v.Copying }

// unmade reports whether the volume is not on the storage yet, or never was.
func (v *Volume) unmade() bool {
	return v.Uncreated || v.Status == StatusCreating && !v.Nominal || v.unadopted()
}

// unadopted reports whether the adoption of the volume is unfinished or has failed.
func (v *Volume) unadopted() bool { return v.Reference != "" && v.Size == 0 }

// deletion returns the operation that deletes the volume from the storage. If its
// adoption never finished, the data is not Lockstep's to delete.
func (v *Volume) deletion() OperationKind {
	if v.unadopted() {
		return OpUnmanageVolume
	}
	return OpDeleteVolume
}

// ClusterName returns the volume's cluster, or its host if that is in no cluster. It is empty if the volume was
// never placed.
func (v *Volume) ClusterName() string { return clusterNameOf(v.Cluster, v.Host) }

// Volume returns a volume as the last committed switch leaves it. The volume is in error
// if it is unreplicated and its site is not active, or if its promotion failed. Its
// previous status is kept, and comes back with a failback that brings the volume back
// into reach (D9).
func (s *State) Volume(id string) (Volume, bool) {
	v, ok := s.stored(id)
	if !ok {
		return Volume{}, false
	}
	out, _ := s.derive(&v)
	return out, true
}

// derive returns v with the fields that its cluster determines. It also reports whether
// the switch has put v out of reach.
func (s *State) derive(v *Volume) (out Volume, lost bool) {
	cl, ok := s.clusters.Get(v.ClusterName())
	if !ok {
		return s.merged(v), false
	}
	return s.deriveIn(cl, v)
}

func (s *State) deriveIn(cl *Cluster, v *Volume) (out Volume, lost bool) {
	out = s.merged(v)
	g := s.replicaGroup(v)
	at := cl.siteOf(g)
	out.Site = at.backend
	out.PendingAt = s.pendingAt(&out)
	if g != nil {
		out.ReplicaGroup = g.ID
	}

	switch {
	case v.unmade():
		return out, false
	case !out.Replicated:
		out.ReplicationStatus = ReplicationNotCapable
		out.Site = cmp.Or(out.BackendID, out.Site)
		lost = out.Site != at.backend
	case out.BackendID != "" || out.FailedEpoch == at.epoch && out.FailedEpoch != 0:
		out.ReplicationStatus, out.Site = ReplicationFailoverError, cmp.Or(out.BackendID, out.Site)
		lost = true
	case g != nil:
		out.ReplicationStatus = g.volumeReplication(at)
	default:
		out.ReplicationStatus = cl.settledStatus()
	}

	if d, diverges := s.Divergence(v.ID, out.Site); diverges && !lost { //mutant:unconfirmed-replica-is-available
		out.Blocked = d.Causes
	}

	// A volume that is out of reach or blocked appears in error, unless a member owes an operation on it.
	if (lost || out.Blocked != 0) && !out.busy() {
		out.PreviousStatus, out.Status, out.Nominal = out.Status, StatusError, false
	}
	if lost || out.Replicated {
		out.UpdatedAt = max(out.UpdatedAt, at.at)
	}
	return out, lost
}

// Volumes yields the volumes of users created before a log index, newest first. A before of zero
// starts with the newest.
func (s *State) Volumes(before uint64) iter.Seq[Volume] {
	return tree.NewestFirst(s.volumeOrder, s.usersVolume, before)
}

// VolumeCount returns the number of the volumes of users.
func (s *State) VolumeCount() int {
	return s.volumes.Len() - s.internal.Len() - s.retained.Len() - s.disks.Len()
}

// ReplicatedVolumes yields the volumes of a cluster that a failover promotes, by
// id.
func (s *State) ReplicatedVolumes(cluster string) iter.Seq[Volume] {
	return s.volumesOf(cluster, func(v *Volume) bool { return v.Replicated && !v.unmade() })
}

// UnreplicatedVolumes yields the volumes of a cluster that [State.ReplicatedVolumes] leaves out.
func (s *State) UnreplicatedVolumes(cluster string) iter.Seq[Volume] {
	return s.volumesOf(cluster, func(v *Volume) bool { return !v.Replicated || v.unmade() })
}

func (s *State) volumesOf(cluster string, wanted func(*Volume) bool) iter.Seq[Volume] {
	return func(yield func(Volume) bool) {
		if s.byCluster == nil { // in the zero State
			return
		}
		var v Volume // allocated once
		s.byCluster.Ascend(&record{cluster: cluster}, func(r *record) bool {
			if r.ClusterName() != cluster {
				return false
			}
			if v = r.unpack(); !wanted(&v) {
				return true
			}
			out, _ := s.derive(&v)
			return yield(out)
		})
	}
}

// addVolume stores a record that is new to the state.
func (s *State) addVolume(v *Volume) {
	s.volumeOrder.Set(v.Index, v.ID)
	r := pack(v)
	s.store(r)
	s.indexVolume(v, r)
	s.use(v.chargedProject(), v.VolumeType, Usage{Volumes: 1, Gigabytes: v.Size})
}

// indexVolume notes a new volume with its group and its cluster.
func (s *State) indexVolume(v *Volume, r *record) {
	if v.GroupID != "" {
		s.volumesOfGroup.Set(tree.ChildKey(v.GroupID, v.ID), struct{}{})
	}
	if v.NameID != "" {
		s.renamed.Set(tree.ChildKey(v.NameID, v.ID), v.ID)
	}
	switch {
	case v.Retained():
		s.retained.Set(v.expiryKey(), v.ID)
		if v.Disk != nil {
			s.retainedDisks.Set(tree.ChildKey(v.ClusterName(), v.ID), v.ID)
		}
	case v.Disk != nil:
		s.disks.Set(v.diskKey(), v.ID)
		add(s.disksIn, v.ClusterName(), 1)
	case v.Role != "":
		s.internal.Set(v.ID, struct{}{})
	}
	add(s.volumesIn, v.ClusterName(), 1)
	s.noteBound(v.ID, r)
	s.noteMissed(r)
	s.noteAdoption(v)
}

// putVolume stores a changed record.
func (s *State) putVolume(v *Volume, m Meta) {
	s.dropResult(v)
	s.followTransfer(v)
	s.recordCopyConnected(v)
	v.UpdatedAt = max(v.UpdatedAt, m.At)
	r := pack(v)
	if old, ok := s.store(r); ok {
		if old.size != r.size {
			s.use(v.chargedProject(), v.VolumeType, Usage{Gigabytes: r.size - old.size})
		}
		s.boundVolumes.Delete(old.bound(v.ID))
		s.noteBound(v.ID, r)
	}
	s.noteAdoption(v)
}

func (s *State) dropVolume(v *Volume) {
	s.tellGone(ofVolume, v.ID)
	s.dropResult(v)
	s.dropTransfer(v.ID)
	s.clearSuspects(slices.Values(s.SuspectsOf(v.ID)))
	s.verifications.Delete(v.ID)
	s.dropDivergences(v.ID)
	s.restores.Delete(v.ID)
	s.forgetDeletedSnapshotsOf(v.ID)
	s.cancelChange(ChangePurgeVolume, v.ID)
	s.unfollowAll(v.ID)
	s.storageTransfers.Delete(v.ID)
	if v.Retained() || (v.Status == StatusDeleting && !v.Nominal) { //mutant:backups-of-a-forgotten-volume-expire
		s.markOrphans(v.ID, func(*VolumeBackup) bool { return false })
	}
	s.volumeGone(v)
	s.removeVolume(v)
	s.retireKeysOfDropped(v)
}

// removeVolume drops a volume from its table and indexes. It leaves the records that refer to the volume.
func (s *State) removeVolume(v *Volume) {
	s.forgetAdoption(v)
	s.forgetFailure(v.ID, "")
	if v.NameID != "" {
		s.renamed.Delete(tree.ChildKey(v.NameID, v.ID))
	}

	s.use(v.chargedProject(), v.VolumeType, Usage{Volumes: -1, Gigabytes: -v.Size})
	if old, ok := s.volumes.Delete(v.ID); ok {
		s.byCluster.Delete(old)
		s.allocate(-1, s.portionOf(old))
		s.indexes.replace(old, nil)
		s.missed.Delete(tree.ChildKey(v.ClusterName(), v.ID))
		s.boundVolumes.Delete(old.bound(v.ID))
	}

	s.volumeOrder.Delete(v.Index)
	s.doubts.Delete(v.ID)
	s.internal.Delete(v.ID)
	if v.Retained() {
		s.retained.Delete(v.expiryKey())
		s.retainedDisks.Delete(tree.ChildKey(v.ClusterName(), v.ID))
	} else if v.Disk != nil {
		s.disks.Delete(v.diskKey())
		add(s.disksIn, v.ClusterName(), -1)
	}
	add(s.volumesIn, v.ClusterName(), -1)
}

// add changes a count, and drops it when it is zero.
func add(counts tree.Map[string, uint64], key string, by int) {
	n, _ := counts.Get(key)
	if n += uint64(by); n == 0 { //nolint:gosec // a negative number wraps, and so subtracts
		counts.Delete(key)
		return
	}
	counts.Set(key, n)
}

// editVolumeWith calls change with a copy of a volume, and stores the copy unless change
// returns an error.
func (s *State) editVolumeWith(id string, m Meta, change func(v, seen *Volume) error) error {
	v, seen, err := s.editVolume(id)
	if err != nil {
		return err
	}
	if err := change(v, &seen); err != nil {
		return err
	}
	s.putVolume(v, m)
	return nil
}

// editVolume returns a copy of a volume to change and store, and the volume as readers
// see it.
func (s *State) editVolume(id string) (v *Volume, seen Volume, err error) {
	old, ok := s.stored(id)
	if !ok {
		return nil, Volume{}, noVolume(id)
	}
	seen, _ = s.derive(&old)
	return new(s.merged(&old)), seen, nil
}

// VolumesIn returns the number of volumes of a cluster that the log knows.
func (s *State) VolumesIn(cluster string) uint64 {
	n, _ := s.volumesIn.Get(cluster)
	return n
}

// DisksIn returns how many of [State.VolumesIn] are disks that Nova keeps itself.
func (s *State) DisksIn(cluster string) uint64 {
	n, _ := s.disksIn.Get(cluster)
	return n
}

// healthy reports whether a status says nothing but how far a volume is attached.
func (st VolumeStatus) healthy() bool {
	return slices.Contains([]VolumeStatus{StatusAvailable, StatusInUse, StatusReserved, StatusAttaching, StatusDetaching}, st)
}

func (s *State) clusterOfVolume(id string) (string, bool) {
	if r, ok := s.volumes.Get(id); ok {
		return r.ClusterName(), true
	}
	return "", false
}

// ZoneOf returns the zone of the site that has a volume, as [State.Volume] returned it.
func (s *State) ZoneOf(v *Volume) string { return s.Zone(v.ClusterName(), v.Site) }

// Follows reports whether a volume, as [State.Volume] returns it, must be open at its site and have
// a replica at each other one.
func (v *Volume) Follows() bool { return v.Replicated && !v.unmade() && !v.Missed() }
