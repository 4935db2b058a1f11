package fsm

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Each replica ends at another moment, so the disks of an instance come back from a site loss in a state that no
// machine has been in. A recovery point is a hidden snapshot of all of them from one moment (G27). These files have it:
//
//	volume_point.go           the records
//	volume_point_policy.go    what an operator sets for a cluster
//	volume_point_set.go       which volumes belong together, and which point a failover would use
//	volume_point_commands.go  a member takes and confirms points
//	volume_point_renewal.go   a point stays current while its disks do not change
//	volume_point_pace.go      how often the sets really get a point
//	volume_point_protection.go  which points must stay, whatever happens to their volumes
//	volume_point_thinning.go  which points a history keeps
//	volume_point_gap.go       where a history lacks points, and which point stands for a time
//	volume_point_rollback.go  volumes return to a point, and new volumes are copied from one
//	volume_point_claims.go    members share the rollbacks
//	volume_point_save.go      somebody asks for a point, under a name
//	volume_point_owner.go     the limits of an owner's requests
//	failover_points.go        what a failover does with points

// PointHistory has the recovery points of one [PointSet]. It outlasts the set while it has a point.
type PointHistory struct {
	Cluster  string    `cbor:"1,keyasint"`
	Set      string    `cbor:"2,keyasint"`
	Points   []Point   `cbor:"3,keyasint,omitempty"` // oldest first
	Problem  string    `cbor:"4,keyasint,omitempty"` // why the last point has failed; empty once one is usable
	Rollback *Rollback `cbor:"5,keyasint,omitempty"` // the last one
	Ended    bool      `cbor:"6,keyasint,omitempty"` // the set wants no further points

	Gaps []HistoryGap `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"` // that have ended, oldest first

	// PausedUntil is the reading of the retention clock until which no point joins the history, see [DiscardHistory].
	PausedUntil time.Duration `cbor:"21,keyasint,omitempty" json:",omitempty" since:"8"`

	Saves   []PointSave `cbor:"22,keyasint,omitempty" json:",omitempty" since:"8"` // open and failed ones, oldest first
	SavedAt Time        `cbor:"23,keyasint,omitempty" json:",omitempty" since:"8"` // of the last request
}

// Point is a recovery point.
type Point struct {
	ID    string        `cbor:"1,keyasint"`
	At    Time          `cbor:"2,keyasint,omitempty"` // it has all writes from before this time
	Clock time.Duration `cbor:"3,keyasint,omitempty"` // the retention clock at that time, or at its last renewal
	Disks []PointDisk   `cbor:"4,keyasint,omitempty"` // by volume ID
	Sites []string      `cbor:"5,keyasint,omitempty"` // at which it is usable, sorted; empty while it is being taken

	// Transient keeps it out of the history, as when the storage was short of space.
	Transient bool `cbor:"6,keyasint,omitempty"`

	// Kept says that it has the data from before a [Rollback]. It stays until somebody has Discarded it.
	Kept      bool `cbor:"7,keyasint,omitempty"`
	Discarded bool `cbor:"8,keyasint,omitempty"`

	// RenewedAt and Abandoned are from its last [PointRenewal]. Until a crashed guest runs again, Unsaved bounds
	// the span of the writes that the point lacks.
	RenewedAt Time          `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"`
	Unsaved   time.Duration `cbor:"21,keyasint,omitempty" json:",omitempty" since:"8"`
	Abandoned bool          `cbor:"22,keyasint,omitempty" json:",omitempty" since:"8"`

	JoinedOnHold bool `cbor:"23,keyasint,omitempty" json:",omitempty" since:"8"` // so that hold does not pin it
	Unfit        bool `cbor:"24,keyasint,omitempty" json:",omitempty" since:"8"` // a target will never have it

	// Unchecked are the new replicas of the disks that Nova has deleted. Each counts once a check has found it equal.
	Unchecked []DiskReplica `cbor:"25,keyasint,omitempty" json:",omitempty" since:"8"`

	Name  string     `cbor:"26,keyasint,omitempty" json:",omitempty" since:"8"` // only of a saved point, which stays like kept writes
	Maker PointMaker `cbor:"27,keyasint,omitempty" json:",omitempty" since:"8"` // unless it is scheduled
}

// IsScheduled reports whether a point is neither a saved one, nor kept writes.
func (p *Point) IsScheduled() bool { return !p.Kept && p.Name == "" }

// DiskReplica is the copy that a site has of a disk.
type DiskReplica struct {
	VolumeID string `cbor:"1,keyasint"`
	Site     string `cbor:"2,keyasint"`
}

// PointDisk is a volume, or a disk of Nova, as it was at a [Point].
type PointDisk struct {
	VolumeID   string `cbor:"1,keyasint"`
	ProjectID  string `cbor:"2,keyasint,omitempty"` // no other project ever gets these data
	Size       int64  `cbor:"3,keyasint,omitempty"` // GiB
	NameID     string `cbor:"4,keyasint,omitempty"`
	KeyID      string `cbor:"5,keyasint,omitempty"`
	Generation string `cbor:"6,keyasint,omitempty"` // see [DiskOwner]

	// Outdated says that the volume has since been overwritten, detached or failed over. Only an operator's
	// request returns it to the point.
	Outdated bool `cbor:"7,keyasint,omitempty"`
}

func pointDiskOf(v *Volume) PointDisk {
	d := PointDisk{VolumeID: v.ID, ProjectID: v.OwningProject(), Size: v.Size, NameID: v.NameID, KeyID: v.KeyID}
	if v.Disk != nil {
		d.Generation = v.Disk.Owner.Generation
	}
	return d
}

// UsableAt reports whether a site is confirmed to have the data of the point, apart from those of retained disks.
func (p *Point) UsableAt(site string) bool { return !p.Discarded && slices.Contains(p.Sites, site) }

// isCheckedAt reports whether a disk counts at a site that has the point.
func (p *Point) isCheckedAt(d PointDisk, site string) bool {
	return !slices.Contains(p.Unchecked, DiskReplica{VolumeID: d.VolumeID, Site: site})
}

// IsWholeAt is like [Point.UsableAt] with the retained disks.
func (p *Point) IsWholeAt(site string) bool {
	return p.UsableAt(site) && !slices.ContainsFunc(p.Disks, func(d PointDisk) bool { return !p.isCheckedAt(d, site) })
}

// UncheckedDisks returns the IDs of the disks that have an unchecked replica, sorted.
func (p *Point) UncheckedDisks() []string {
	var ids []string
	for _, r := range p.Unchecked {
		ids = append(ids, r.VolumeID)
	}
	return sortedSet(ids)
}

// recordCheck follows a check that has found some disks equal at two sites.
func (p *Point) recordCheck(disks, sites []string) {
	p.dropUnchecked(func(r DiskReplica) bool {
		isCompared := slices.Contains(disks, r.VolumeID)    //mutant:late-check-confirms-a-new-replica
		return isCompared && slices.Contains(sites, r.Site) //mutant:one-check-confirms-all-targets
	})
}

func (p *Point) dropUnchecked(matches func(DiskReplica) bool) {
	p.Unchecked = slices.DeleteFunc(slices.Clone(p.Unchecked), matches)
	if len(p.Unchecked) == 0 {
		p.Unchecked = nil
	}
}

// keepOnlyAt follows a forced failover, after which all other sites are resynchronized.
func (p *Point) keepOnlyAt(site string) {
	p.Sites = slices.DeleteFunc(slices.Clone(p.Sites), func(other string) bool { return other != site })
	p.Disks = slices.DeleteFunc(slices.Clone(p.Disks), func(d PointDisk) bool { return !p.isCheckedAt(d, site) })
	p.Unchecked = nil
	p.Unfit = false
	if len(p.Disks) == 0 {
		p.Sites = nil
	}
}

// Disk returns what the point has of a volume.
func (p *Point) Disk(volume string) (PointDisk, bool) {
	i := slices.IndexFunc(p.Disks, func(d PointDisk) bool { return d.VolumeID == volume })
	if i < 0 {
		return PointDisk{}, false
	}
	return p.Disks[i], true
}

// outdated returns the point with some of its disks outdated.
func (p Point) outdated(isOutdated func(volume string) bool) Point {
	p.Disks = slices.Clone(p.Disks)
	for i := range p.Disks {
		d := &p.Disks[i]
		d.Outdated = d.Outdated || isOutdated(d.VolumeID)
	}
	return p
}

// replaceDisk gives the snapshot of a volume to a successor with new replicas at some sites, or forgets it.
func (p *Point) replaceDisk(volume, successor string, replicaSites []string) {
	d, covered := p.Disk(volume)
	if !covered {
		return
	}
	p.Disks = slices.DeleteFunc(slices.Clone(p.Disks), func(other PointDisk) bool { return other == d })
	p.dropUnchecked(func(r DiskReplica) bool { return r.VolumeID == volume })
	if successor == "" {
		return
	}

	d.VolumeID = successor
	d.Outdated = true
	p.Disks = append(p.Disks, d)
	slices.SortFunc(p.Disks, func(a, b PointDisk) int { return strings.Compare(a.VolumeID, b.VolumeID) })

	for _, site := range replicaSites {
		p.Unchecked = append(p.Unchecked, DiskReplica{VolumeID: successor, Site: site}) //mutant:new-replica-inherits-its-checks
	}
	p.Unfit = false // a check may have missed the disk while it was in the trash
}

// Point returns the point with an ID.
func (h *PointHistory) Point(id string) (Point, bool) {
	if i := h.indexOf(id); i >= 0 {
		return h.Points[i], true
	}
	return Point{}, false
}

func (h *PointHistory) indexOf(id string) int {
	return slices.IndexFunc(h.Points, func(p Point) bool { return p.ID == id })
}

// Volumes returns the IDs of the volumes that have any of the points, or wait for a saved one, sorted.
func (h *PointHistory) Volumes() []string {
	open, _ := h.OpenSave()
	ids := open.Volumes()
	for _, p := range h.Points {
		for _, d := range p.Disks {
			if !slices.Contains(ids, d.VolumeID) {
				ids = append(ids, d.VolumeID)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

func (h *PointHistory) key() string { return tree.ChildKey(h.Cluster, h.Set) }

// edit returns a copy whose list of points the caller may change.
func (h *PointHistory) edit() *PointHistory {
	next := new(*h)
	next.Points = slices.Clone(h.Points)
	return next
}

// editRollback is like [PointHistory.edit], and also copies the rollback.
func (h *PointHistory) editRollback() *PointHistory {
	next := h.edit()
	next.Rollback = new(*h.Rollback)
	return next
}

type pointTable struct {
	pointHistories tree.Map[string, *PointHistory] // cluster/set
	openRollbacks  tree.Map[string, *PointHistory] // those of them with an open rollback
	openSaves      tree.Map[string, *PointHistory] // those with an open request for a saved point
	pointsOfVolume tree.Map[string, string]        // volume id/cluster/set -> cluster/set
	clusterPoints  tree.Map[string, *ClusterPoints]
}

func (t *pointTable) copyFrom(s *State) {
	t.pointHistories = tree.Copy(s.pointHistories)
	t.openRollbacks = tree.Copy(s.openRollbacks)
	t.openSaves = tree.Copy(s.openSaves)
	t.pointsOfVolume = tree.Copy(s.pointsOfVolume)
	t.clusterPoints = tree.Copy(s.clusterPoints)
}

func (t *pointTable) sections(*State) []section {
	return []section{
		sectionOf(100, t.pointHistories, t.putPointHistory),
		sectionOf(101, t.clusterPoints, func(c *ClusterPoints) { t.clusterPoints.Set(c.Cluster, c) }),
	}
}

// putPointHistory stores a record, or deletes it if it has nothing to tell.
func (t *pointTable) putPointHistory(h *PointHistory) {
	key := h.key()
	if old, ok := t.pointHistories.Delete(key); ok {
		t.openRollbacks.Delete(key)
		t.openSaves.Delete(key)
		for _, id := range old.Volumes() {
			t.pointsOfVolume.Delete(tree.ChildKey(id, key))
		}
	}
	if len(h.Points) == 0 && len(h.Saves) == 0 && h.Problem == "" {
		return
	}

	// Successive points mostly have the same disks and sites, and then share their memory.
	for i := 1; i < len(h.Points); i++ {
		previous := &h.Points[i-1]
		p := &h.Points[i]
		if slices.Equal(p.Disks, previous.Disks) {
			p.Disks = previous.Disks
		}
		if slices.Equal(p.Sites, previous.Sites) {
			p.Sites = previous.Sites
		}
	}
	t.pointHistories.Set(key, h)
	if h.Rollback.IsOpen() {
		t.openRollbacks.Set(key, h)
	}
	if _, isOpen := h.OpenSave(); isOpen {
		t.openSaves.Set(key, h)
	}
	for _, id := range h.Volumes() {
		t.pointsOfVolume.Set(tree.ChildKey(id, key), key)
	}
}

// PointHistory returns the points of a set. Without any, the result has only its cluster and set.
func (s *State) PointHistory(cluster, set string) PointHistory {
	if h, ok := s.pointHistories.Get(tree.ChildKey(cluster, set)); ok {
		return *h
	}
	return PointHistory{Cluster: cluster, Set: set}
}

// PointHistories yields those of a cluster, by set.
func (s *State) PointHistories(cluster string) iter.Seq[PointHistory] {
	return func(yield func(PointHistory) bool) {
		tree.EachChild(s.pointHistories, cluster, func(_ string, h *PointHistory) bool { return yield(*h) })
	}
}

// PointHistoriesOf returns the histories in which a volume has a point.
func (s *State) PointHistoriesOf(volume string) (all []PointHistory) {
	if s.pointsOfVolume.Len() == 0 {
		return nil
	}
	tree.EachChild(s.pointsOfVolume, volume, func(_, key string) bool {
		h, _ := s.pointHistories.Get(key)
		all = append(all, *h)
		return true
	})
	return all
}

// StoredVolumes returns the volumes that still have their snapshots of a point.
func (s *State) StoredVolumes(p *Point) (volumes []Volume) {
	for _, d := range p.Disks {
		if v, isStored := s.pointVolume(d); isStored {
			volumes = append(volumes, v)
		}
	}
	return volumes
}

// pointVolume returns the volume that has the snapshot of a point's disk. It reports false if the storage has
// deleted that snapshot, with the volume or with its replication.
func (s *State) pointVolume(d PointDisk) (Volume, bool) {
	v, exists := s.Volume(d.VolumeID)
	return v, exists && v.Replicated && v.NameID == d.NameID
}

// canReturn reports whether a volume may get the data that it had at a point.
func (s *State) canReturn(d PointDisk) bool {
	v, exists := s.pointVolume(d)
	sameOwner := v.OwningProject() == d.ProjectID //mutant:point-crosses-a-transfer
	return exists && sameOwner && v.KeyID == d.KeyID && v.HasTenantData()
}

// isCurrent reports whether a return to a point would undo only the writes of the volume's instance.
func (s *State) isCurrent(d PointDisk) bool {
	if d.Outdated || !s.canReturn(d) { //mutant:point-undoes-a-restore
		return false
	}
	v, _ := s.stored(d.VolumeID)
	return v.Disk == nil || v.Disk.Owner.Generation == d.Generation
}

// currentDisks counts the disks of a point that a failover may return to it by itself.
func (s *State) currentDisks(p *Point) (count int) {
	for _, d := range p.Disks {
		if s.isCurrent(d) {
			count++
		}
	}
	return count
}

// outdatePoints keeps a failover from returning a volume to the points that it has now, and fails one that is being saved.
func (s *State) outdatePoints(volume string) {
	for _, h := range s.PointHistoriesOf(volume) {
		next := h.outdated(func(id string) bool { return id == volume })
		if open, _ := h.OpenSave(); slices.Contains(open.Volumes(), volume) { //mutant:save-outlasts-an-overwrite
			next.failOpenSave(SaveOutdated)
		}
		s.putPointHistory(next)
	}
}

// outdated returns a copy of the history with some volumes outdated in all points.
func (h *PointHistory) outdated(isOutdated func(volume string) bool) *PointHistory {
	next := h.edit()
	for i, p := range next.Points {
		next.Points[i] = p.outdated(isOutdated)
	}
	return next
}

func everyVolume(string) bool { return true }

// noteDetached outdates the points of a volume that an instance has left. Others may write to it from now on.
func (s *State) noteDetached(ended *Attachment) {
	if s.pointsOfVolume.Len() == 0 {
		return
	}
	stillAttached := slices.ContainsFunc(s.Attachments(ended.VolumeID), func(a Attachment) bool { return a.Instance == ended.Instance })
	if !stillAttached {
		s.outdatePoints(ended.VolumeID)
	}
}

// distrustPoints follows the loss of a part of the log. It gives up each rollback of a cluster: that may have ended,
// and a repeat would destroy newer data. Its volumes stay blocked, and its point stays for an operator's request.
//
// The lost part may also have outdated points. A loss of unknown length therefore outdates all of them. After the
// recovery of a quorum they stay in use: torn disks are far likelier than a lost restore, and a rollback keeps what
// it undoes.
func (s *State) distrustPoints(cluster string, isLongLoss bool) {
	for _, h := range slices.Collect(s.PointHistories(cluster)) {
		next := h.outdated(func(string) bool { return isLongLoss || h.Rollback.IsOpen() })
		next.Rollback = s.interruptedRollback(&h) //mutant:recovery-repeats-a-rollback
		next.failOpenSave(SaveInterrupted)
		s.putPointHistory(next)
	}
}

// forgetPoints forgets the points and the policy of a cluster.
func (s *State) forgetPoints(cluster string) {
	for _, h := range slices.Collect(s.PointHistories(cluster)) {
		s.putPointHistory(&PointHistory{Cluster: h.Cluster, Set: h.Set})
	}
	s.clusterPoints.Delete(cluster)
}
