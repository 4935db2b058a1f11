package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Nova keeps some disks of an instance itself: a root disk from an image, ephemeral disks, swap and the
// config drive. Each selected disk has a volume record with [RoleDisk], so that failovers, verification,
// drills and resyncs need no rules of their own. Nova creates and deletes the data, and a member
// reports that. No command makes a driver create, resize or delete such a disk.

// MaxInstanceDisks is how many disks of one instance the state records.
const MaxInstanceDisks = 64

// DiskStage is how far the replication of an instance's disks has been set up.
type DiskStage string

// The stages, in their order. The API shows them.
const (
	DisksWaiting    DiskStage = "waiting"    // a problem keeps the replication from starting
	DisksFlattening DiskStage = "flattening" // a disk still shares data with its Glance image
	DisksCopying    DiskStage = "copying"    // a replica is incomplete, or has not been checked
	DisksReplicated DiskStage = "replicated" // each replica was found complete
)

// DiskOwner describes the instance to which a disk belongs. All disks of an instance have the same value.
type DiskOwner struct {
	ID      string `cbor:"1,keyasint,omitempty"`
	Name    string `cbor:"2,keyasint,omitempty"`
	Project string `cbor:"3,keyasint,omitempty"`
	Host    string `cbor:"4,keyasint,omitempty"` // its compute host; empty if Nova no longer knows the instance

	// Generation names the last action by which Nova has replaced, resized or rolled back the disks. It is
	// empty until the disks carry that name, which their replicas then receive after the data.
	Generation string `cbor:"5,keyasint,omitempty"`
	// LaunchedAt is Nova's launched_at in that generation. Each such action changes it when it succeeds.
	LaunchedAt string `cbor:"6,keyasint,omitempty"`

	Stage   DiskStage `cbor:"7,keyasint,omitempty"`
	Problem string    `cbor:"8,keyasint,omitempty" chars:"1024"` // cause and remedy

	Recovery RecoveryChoice `cbor:"9,keyasint,omitempty" json:",omitempty" since:"7"` // the instance's property [RecoveryKey]

	// Deselected says that the disks get no further points, and replicate only until their last one has expired.
	Deselected bool `cbor:"10,keyasint,omitempty" json:",omitempty" since:"8"`
}

// InstanceDisk is the part of a volume record that only a disk of Nova has. It never changes in place.
type InstanceDisk struct {
	Owner       DiskOwner `cbor:"1,keyasint,omitzero"`
	SharedBytes int64     `cbor:"2,keyasint,omitempty"` // what its flattening must still copy
	SiteEpoch   uint64    `cbor:"3,keyasint,omitempty"` // of its cluster, when the disk was last compared with Nova
	HostSite    string    `cbor:"4,keyasint,omitempty"` // backend ID of the site of Owner.Host; empty if unknown
}

// HasTenantData reports whether the volume is one of a user, or a disk of a user's instance. Only these
// count in reports of replication and of losses.
func (v *Volume) HasTenantData() bool { return v.Role == "" || v.Role == RoleDisk }

// OwningProject returns the project of a volume, or that of a disk's instance.
func (v *Volume) OwningProject() string {
	if v.Disk != nil {
		return v.Disk.Owner.Project
	}
	return v.ProjectID
}

// DiskCount returns the number of Nova's disks that have a record.
func (s *State) DiskCount() int { return s.disks.Len() }

// Disks yields the records of Nova's disks in all clusters, ordered by instance.
func (s *State) Disks() iter.Seq[Volume] {
	return func(yield func(Volume) bool) {
		s.disks.Scan(func(_, id string) bool {
			v, _ := s.Volume(id)
			return yield(v)
		})
	}
}

// DisksOf returns the records of an instance's disks, by id. They are all in one cluster.
func (s *State) DisksOf(instance string) (disks []Volume) {
	tree.EachChild(s.disks, instance, func(_, id string) bool {
		v, _ := s.Volume(id)
		disks = append(disks, v)
		return true
	})
	return disks
}

// AwaitsCheck reports whether a replicated disk has not been compared with Nova since the last switch.
// The former primary may then have its only current data, so a resync must keep that copy (G17).
func (s *State) AwaitsCheck(v *Volume) bool {
	if v.Role != RoleDisk || !v.Follows() {
		return false
	}
	cl, _ := s.Cluster(v.ClusterName())
	return v.Disk.SiteEpoch != cl.SiteEpoch
}

// hasDiskReplica reports whether the volume is a disk of Nova whose first copy has ended.
func (v *Volume) hasDiskReplica() bool { return v.Disk != nil && v.Disk.Owner.Stage == DisksReplicated }

// awaitsFirstCopy reports whether the volume is a disk of Nova that lacks nothing but its replica.
func (v *Volume) awaitsFirstCopy() bool {
	return v.Disk != nil && v.Disk.Owner.Stage == DisksCopying && v.Disk.Owner.Generation != ""
}

func (v *Volume) diskKey() string { return tree.ChildKey(v.Disk.Owner.ID, v.ID) }

// FoundDisk is a disk that the active site has.
type FoundDisk struct {
	ID          string `cbor:"1,keyasint,omitempty"`
	Name        string `cbor:"2,keyasint,omitempty"` // on the storage
	Size        int64  `cbor:"3,keyasint,omitempty"` // GiB, rounded up
	Replicated  bool   `cbor:"4,keyasint,omitempty"` // its replication is enabled, or is about to be
	SharedBytes int64  `cbor:"5,keyasint,omitempty"`
}

// RecordDisks replaces the records of an instance's disks by those that the active site has. The instance
// must not be on a host of another site. Without disks, the state forgets the instance. Repeating the
// command is harmless.
type RecordDisks struct {
	Host  string      `cbor:"1,keyasint,omitempty"`
	Epoch uint64      `cbor:"2,keyasint,omitempty"` // under which the driver was asked
	Owner DiskOwner   `cbor:"3,keyasint,omitzero"`
	Disks []FoundDisk `cbor:"4,keyasint,omitempty" items:"64"`
}

func (c RecordDisks) service() string { return c.Host }

func (c RecordDisks) apply(s *State, m Meta) error {
	cl, err := s.clusterOfDiskReport(c.Host, c.Epoch, c.Owner.ID)
	if err != nil {
		return err
	}
	if s.preparesFailover(cl.Name) { // it would demote the disks of a guest that the run has not stopped
		return overtaken()
	}
	if err := c.check(s); err != nil {
		return err
	}

	for _, old := range s.DisksOf(c.Owner.ID) {
		c.dropOutdated(s, &old, m)
	}
	for _, found := range c.Disks {
		c.put(s, cl, found, m)
	}
	return nil
}

// dropOutdated forgets a disk that has gone, or whose record describes an earlier generation.
//
// A resize begins a generation, but keeps the image and its replica. So the findings about a replica stay
// until the disk is reported as not replicated, as a new image is, or until a verification clears them.
func (c RecordDisks) dropOutdated(s *State, old *Volume, m Meta) {
	keepsReplica := slices.ContainsFunc(c.Disks, func(found FoundDisk) bool {
		return found.ID == old.ID && found.Replicated == old.Replicated
	})
	if keepsReplica && c.Owner.Generation == old.Disk.Owner.Generation {
		return
	}
	if !keepsReplica || !s.has(keepsDiskFindings) {
		s.clearSuspects(slices.Values(s.SuspectsOf(old.ID)))
	}
	if !keepsReplica {
		s.dropDivergences(old.ID)
		s.giveUpRollback(old.ID, m)
	}
	s.dropDisk(old.ID)
}

// check refuses a report that would take over the record of anything else.
func (c RecordDisks) check(s *State) error {
	if err := checkName("instance", c.Owner.ID); err != nil {
		return err
	}
	for _, found := range c.Disks {
		if err := cmp.Or(checkName("id", found.ID), checkReference(found.Name)); err != nil {
			return err
		}
		if found.Size < 1 {
			return refuseField(ErrInvalid, VolumeSizeInvalid, "size", found.Size)
		}
		v, exists := s.stored(found.ID)
		if exists && (v.Role != RoleDisk || v.Disk.Owner.ID != c.Owner.ID) {
			return refuseField(ErrExists, VolumeExists, "id", found.ID)
		}
	}
	return nil
}

// put stores the record of a disk. Its timestamps stay those of its first report, because the reports of
// replication doubt a volume that has changed since the last sync.
func (c RecordDisks) put(s *State, cl *Cluster, found FoundDisk, m Meta) {
	svc, _ := s.Service(c.Host)
	v := &Volume{
		ID: found.ID, Name: found.Name, Size: found.Size, Status: StatusInUse, Role: RoleDisk,
		Host: svc.Host, Cluster: svc.Cluster, Replicated: found.Replicated,
		Disk: &InstanceDisk{Owner: c.Owner, SharedBytes: found.SharedBytes, SiteEpoch: cl.SiteEpoch, HostSite: cl.ActiveBackendID},
	}
	if !v.Replicated {
		v.BackendID = intern(cl.ActiveBackendID)
	}
	old, exists := s.stored(v.ID)
	if exists {
		v.Index = old.Index
		v.CreatedAt = old.CreatedAt
		s.replaceVolume(v, Meta{})
		return
	}
	v.Index = s.nextIn(s.volumeOrder, m)
	v.CreatedAt = m.At
	s.addVolume(v)
}

// dropDisk forgets a disk, but not its findings. Unlike [State.dropVolume], it sends no notice, because the
// record was never visible to users.
func (s *State) dropDisk(id string) {
	v, _ := s.stored(id)
	s.dropResult(&v)
	s.verifications.Delete(id)
	s.removeVolume(&v)
}

// LocateDisks records that the disks of an instance were compared with Nova, but not replaced as by
// [RecordDisks]: the instance is busy, or is still on a host of the former primary. Repeating the command is harmless.
type LocateDisks struct {
	Host        string `cbor:"1,keyasint,omitempty"`
	Epoch       uint64 `cbor:"2,keyasint,omitempty"`
	Instance    string `cbor:"3,keyasint,omitempty"`
	ComputeHost string `cbor:"4,keyasint,omitempty"`

	// LeftAt is the site of that host, if the active site lacks a complete set of current disks. The
	// replicated disks then count as having missed the failover, for the reason in Problem.
	LeftAt  string `cbor:"5,keyasint,omitempty"`
	Problem string `cbor:"6,keyasint,omitempty" chars:"1024"`

	HostSite string `cbor:"7,keyasint,omitempty"` // backend ID of the site of ComputeHost; empty if unknown
}

func (c LocateDisks) service() string { return c.Host }

func (c LocateDisks) apply(s *State, m Meta) error {
	cl, err := s.clusterOfDiskReport(c.Host, c.Epoch, c.Instance)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(s.BackendIDs(cl.Name), func(id string) bool { return id == cl.ActiveBackendID })
	if c.LeftAt != "" && !slices.Contains(others, c.LeftAt) {
		return refuseField(ErrInvalid, TargetUnknown, "backend_id", c.LeftAt, cl.Name).allowing(others...)
	}

	for _, seen := range s.DisksOf(c.Instance) {
		v, _, _ := s.editVolume(seen.ID)
		v.Disk = new(*v.Disk)
		v.Disk.setHost(c.ComputeHost, cmp.Or(c.HostSite, c.LeftAt))
		v.Disk.SiteEpoch = cl.SiteEpoch

		// The record counts as changed only if the disk is left at another site.
		changedAt := Meta{}
		if c.LeftAt != "" {
			v.leaveDiskAt(c.LeftAt, c.Problem)
			changedAt = m
		}
		s.putVolume(v, changedAt)
	}
	return nil
}

// leaveDiskAt records that only a former primary has the current data of a disk.
func (v *Volume) leaveDiskAt(site, problem string) {
	v.Disk.Owner.Problem = problem
	v.BackendID = intern(site) //mutant:outdated-disk-follows
	v.PendingAt = ""
}

// clusterOfDiskReport returns the cluster of a report about an instance's disks, or why the report is void.
// No report counts during a failover, because the executor may already have listed the volumes.
func (s *State) clusterOfDiskReport(host string, epoch uint64, instance string) (*Cluster, error) {
	svc, ok := s.services.Get(host)
	if !ok {
		return nil, serviceNotFound(host)
	}
	cl, ok := s.clusters.Get(svc.ClusterName())
	if !ok || cl.Epoch != epoch { //mutant:disks-of-another-epoch
		return nil, refuse(ErrStale, EpochNotCommitted, epoch)
	}
	if !s.admitsLook(host, epoch) {
		return nil, overtaken()
	}
	if known := s.DisksOf(instance); len(known) > 0 && known[0].ClusterName() != cl.Name {
		return nil, refuseField(ErrExists, VolumeExists, "id", known[0].ID)
	}
	return cl, nil
}
