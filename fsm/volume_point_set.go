package fsm

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// MaxPointDisks is how many disks a point can have.
const MaxPointDisks = 64

// PointSet is the replicated disks in one cluster that must recover to one moment: those of an instance, or the
// volumes of a group whose type demands [ConsistentReplication]. Instances and groups that share a volume are one set.
// Sets are derived from attachments, disks and groups.
type PointSet struct {
	Cluster   string
	ID        string   // the least of Instances and Groups
	Instances []string // sorted, like the following
	Groups    []string
	Volumes   []string
	Site      string // where the volumes are

	// Choice is that of the owners, or else that of the cluster's policy. It is never empty.
	Choice RecoveryChoice
	// Split says that further disks of the instances are in another cluster, or at another site.
	Split bool
	// Atomic says that the storage itself replicates the volumes as one.
	Atomic bool
}

// CanTear reports whether the disks of the set can recover to different moments without a point.
func (set *PointSet) CanTear() bool { return set.Split || (len(set.Volumes) > 1 && !set.Atomic) }

// WantsPoints reports whether a set gets recovery points, if its cluster can take them.
func (s *State) WantsPoints(set *PointSet) bool {
	forFailover := len(set.Volumes) > 1 && !set.Atomic && set.Choice != RecoverNewest
	return len(set.Volumes) <= MaxPointDisks && (forFailover || s.ClusterPoints(set.Cluster).Policy.History > 0)
}

// MayHavePoints reports in constant time whether any cluster may have a [PointSet] or a [PointHistory].
func (s *State) MayHavePoints() bool {
	return s.attachments.Len()+s.disks.Len()+s.groups.Len()+s.clusterPoints.Len() > 0
}

// PointSets returns the sets of a cluster, by ID. It reads all attachments and disks, so call it on a clone.
func (s *State) PointSets(cluster string) []PointSet {
	return s.pointSetsAmong(cluster, s.diskUses(tree.Values(s.attachments), s.Disks(), tree.Values(s.groups)))
}

// PointSetsAround returns a part of [State.PointSets], which has every set with one of some volumes or disks. It reads
// only the records that are connected to those.
func (s *State) PointSetsAround(cluster string, volumes []string) []PointSet {
	instances, groups := s.usersAround(volumes)
	var attachments []Attachment
	var disks []Volume
	for _, id := range instances {
		attachments = slices.AppendSeq(attachments, s.InstanceAttachments(id, 0))
		disks = append(disks, s.DisksOf(id)...)
	}

	// The first use decides the site of a split set, so the order must be that of the tables.
	slices.SortFunc(attachments, func(a, b Attachment) int { return strings.Compare(a.ID, b.ID) })
	return s.pointSetsAmong(cluster, s.diskUses(slices.Values(attachments), slices.Values(disks), slices.Values(groups)))
}

// usersAround returns the instances and the consistent groups that use some volumes, or share a volume with
// another of them. Both lists are sorted by ID.
func (s *State) usersAround(volumes []string) (instances []string, groups []Group) {
	queue := slices.Clone(volumes)
	hasInstance := map[string]bool{}
	addInstance := func(id string) {
		if id = strings.ToLower(id); id == "" || hasInstance[id] {
			return
		}
		hasInstance[id] = true
		for a := range s.InstanceAttachments(id, 0) {
			queue = append(queue, a.VolumeID)
		}
	}

	for ; len(queue) > 0; queue = queue[1:] {
		v, _ := s.Volume(queue[0])
		if v.Disk != nil {
			addInstance(v.Disk.Owner.ID)
		}
		for _, a := range s.Attachments(v.ID) {
			addInstance(a.Instance)
		}
		g, inGroup := s.Group(v.GroupID)
		if inGroup && s.demandsConsistency(&g) && !slices.ContainsFunc(groups, func(known Group) bool { return known.ID == g.ID }) {
			groups = append(groups, g)
			queue = append(queue, s.GroupVolumes(g.ID)...)
		}
	}
	slices.SortFunc(groups, func(a, b Group) int { return strings.Compare(a.ID, b.ID) })
	return slices.Sorted(maps.Keys(hasInstance)), groups
}

// pointSetsAmong returns the sets of a cluster that some uses form, by ID.
func (s *State) pointSetsAmong(cluster string, uses []diskUse) []PointSet {
	split := map[string]bool{} // by user
	for _, use := range uses {
		if use.cluster != cluster {
			split[use.user] = true
		}
	}
	uses = slices.DeleteFunc(uses, func(use diskUse) bool { return use.cluster != cluster })

	// Join the users that share a volume.
	users := userUnion{}
	firstUser := map[string]string{} // by volume
	for _, use := range uses {
		firstUser[use.volume] = cmp.Or(firstUser[use.volume], use.user)
		users.join(use.user, firstUser[use.volume])
	}
	for i := range uses {
		uses[i].set = users.leader(uses[i].user)
	}
	slices.SortStableFunc(uses, func(a, b diskUse) int { return strings.Compare(a.set, b.set) })

	var sets []PointSet
	for len(uses) > 0 {
		end := 1
		for end < len(uses) && uses[end].set == uses[0].set {
			end++
		}
		sets = append(sets, s.pointSetOf(uses[:end], split))
		uses = uses[end:]
	}
	return sets
}

// diskUse says that an instance or a group, its user, writes to a replicated volume.
type diskUse struct {
	user    string
	isGroup bool
	set     string

	volume  string
	cluster string
	site    string
	group   string // its replication group
	choice  RecoveryChoice
}

// diskUses returns the uses of replicated volumes and disks that some records show.
func (s *State) diskUses(attachments iter.Seq[Attachment], disks iter.Seq[Volume], groups iter.Seq[Group]) (uses []diskUse) {
	add := func(use diskUse, v *Volume) {
		if !v.Follows() || !v.HasTenantData() {
			return
		}
		use.volume = v.ID
		use.cluster = v.ClusterName()
		use.site = v.Site
		use.group = v.ReplicaGroup
		use.choice = v.recoveryChoice()
		uses = append(uses, use)
	}

	for a := range attachments {
		if a.Instance != "" && a.Mode != ModeReadOnly {
			v, _ := s.Volume(a.VolumeID)
			add(diskUse{user: strings.ToLower(a.Instance)}, &v)
		}
	}

	for v := range disks {
		// A reboot discards the swap space, and a guest never writes to its config drive.
		if !strings.HasSuffix(v.Name, ".swap") && !strings.HasSuffix(v.Name, ".config") && !v.Disk.Owner.Deselected {
			add(diskUse{user: strings.ToLower(v.Disk.Owner.ID)}, &v)
		}
	}

	for g := range groups {
		if !s.demandsConsistency(&g) {
			continue
		}
		for _, id := range s.GroupVolumes(g.ID) {
			v, _ := s.Volume(id)
			add(diskUse{user: g.ID, isGroup: true}, &v)
		}
	}
	return uses
}

// recoveryChoice returns what the owner has written under [RecoveryKey], which may be no valid choice.
func (v *Volume) recoveryChoice() RecoveryChoice {
	if v.Disk != nil {
		return v.Disk.Owner.Recovery
	}
	if at, ok := findPair(v.Metadata, RecoveryKey); ok {
		return RecoveryChoice(v.Metadata[at].Value)
	}
	return ""
}

// userUnion is a disjoint-set forest of users. It maps each to a lesser one of its set.
type userUnion map[string]string

// leader returns the least user of a set.
func (u userUnion) leader(user string) string {
	for u[user] != "" {
		user = u[user]
	}
	return user
}

func (u userUnion) join(one, other string) {
	one = u.leader(one)
	other = u.leader(other)
	if one != other {
		u[max(one, other)] = min(one, other)
	}
}

// pointSetOf returns the set that has some uses. Split has the users with disks in another cluster.
func (s *State) pointSetOf(uses []diskUse, split map[string]bool) PointSet {
	first := uses[0]
	set := PointSet{Cluster: first.cluster, ID: first.set, Site: first.site}
	inOneGroup := true
	for _, use := range uses {
		if use.isGroup {
			set.Groups = append(set.Groups, use.user)
		} else {
			set.Instances = append(set.Instances, use.user)
		}
		if use.site == set.Site {
			set.Volumes = append(set.Volumes, use.volume)
		}
		set.Split = set.Split || split[use.user] || use.site != set.Site
		inOneGroup = inOneGroup && use.group == first.group
	}
	set.Instances = sortedSet(set.Instances)
	set.Groups = sortedSet(set.Groups)
	set.Volumes = sortedSet(set.Volumes)

	if g, ok := s.groups.Get(first.group); ok && inOneGroup {
		set.Atomic = g.ReplicationStatus == ReplicationEnabled && s.demandsConsistency(g) && s.replicatesConsistently(set.Cluster)
	}

	// Of several choices, the most consistent one counts.
	set.Choice = cmp.Or(s.ClusterPoints(set.Cluster).Policy.Recovery, RecoverConsistent)
	for _, choice := range RecoveryChoices() {
		if slices.ContainsFunc(uses, func(use diskUse) bool { return use.choice == choice }) {
			set.Choice = choice
			break
		}
	}
	return set
}

func sortedSet(ids []string) []string {
	slices.Sort(ids)
	return slices.Compact(ids)
}

// RecoveryMoment is an operator's choice for one forced failover. The zero value leaves each set its own choice.
type RecoveryMoment struct {
	Choice RecoveryChoice `cbor:"1,keyasint,omitempty" json:"choice,omitempty"`
	// Before returns each set to its last point up to this time. A set without one follows its choice.
	Before Time `cbor:"2,keyasint,omitempty" json:"before,omitempty"`
	// AllowGap is the consent to a time for which a set has only much older data, see [PointAtTime].
	AllowGap bool `cbor:"3,keyasint,omitempty" json:"allow_gap,omitempty" since:"8"`
}

// PointGap is why a forced failover can leave the disks of a set at different moments, although no operator or owner chose that.
type PointGap string

// The gaps. The API shows them.
const (
	GapDriver  PointGap = "driver"         // the driver takes no points, see also [Abilities].NoPoints
	GapSplit   PointGap = "split"          // see [PointSet].Split
	GapTooMany PointGap = "too_many_disks" // more than [MaxPointDisks]
	GapNoPoint PointGap = "no_point"       // the target has no usable point, see also [PointHistory].Problem
	GapPartial PointGap = "partial"        // the newest usable point lacks a disk
)

// PointCover says what a forced failover would do with the disks of a set.
type PointCover struct {
	Choice  RecoveryChoice
	Point   *Point   // nil if the disks keep their newest writes
	History string   // the set under whose ID the point is recorded
	Volumes []string // those of the set that return to the point
	Earlier bool     // [RecoveryMoment].Before has selected the point
	InGap   bool     // that time is in a gap of the history
	Gap     PointGap // empty if the disks recover to one moment, or the newest writes were chosen
}

// PointCover returns the point that a forced failover to a site would use for a set.
func (s *State) PointCover(set *PointSet, target string, moment RecoveryMoment) PointCover {
	var cover PointCover
	if moment.Before != 0 {
		cover = s.earlierCover(set, target, moment.Before)
	}
	cover.Choice = cmp.Or(moment.Choice, set.Choice)
	if !cover.Earlier {
		if cover.Choice == RecoverNewest || !set.CanTear() {
			return cover
		}
		h := s.PointHistory(set.Cluster, set.ID)
		cover.History = h.Set
		cover.Point, cover.Volumes = s.newestUsable(&h, set, target)
	}

	switch {
	case set.Split:
		cover.Gap = GapSplit
	case len(cover.Volumes) == len(set.Volumes):
	case cover.Point != nil:
		cover.Gap = GapPartial
	case !s.TakesPoints(set.Cluster):
		cover.Gap = GapDriver
	case len(set.Volumes) > MaxPointDisks:
		cover.Gap = GapTooMany
	default:
		cover.Gap = GapNoPoint
	}
	return cover
}

// earlierCover returns the point of a set that stands for a time.
func (s *State) earlierCover(set *PointSet, target string, before Time) PointCover {
	returnable := func(p *Point) int { return len(s.ReturnableVolumes(set, p)) }
	found, exists := s.PointAt(s.HistoriesOfSet(set), target, before, returnable)
	if !exists {
		return PointCover{}
	}
	return PointCover{Point: &found.Point, History: found.History, Volumes: s.ReturnableVolumes(set, &found.Point), Earlier: true, InGap: found.InGap}
}

// HistoriesOfSet returns the history of a set, and those that its disks have from a former ID, as after an instance
// was recreated. A history has one rollback at a time, so it is left out if its disks have gone different ways.
func (s *State) HistoriesOfSet(set *PointSet) []PointHistory {
	isElsewhere := func(id string) bool {
		v, exists := s.Volume(id)
		return exists && !v.Retained() && !slices.Contains(set.Volumes, id)
	}
	all := []PointHistory{s.PointHistory(set.Cluster, set.ID)}
	for _, id := range set.Volumes {
		for _, h := range s.PointHistoriesOf(id) {
			isKnown := slices.ContainsFunc(all, func(known PointHistory) bool { return known.Set == h.Set })
			if h.Cluster == set.Cluster && !isKnown && !slices.ContainsFunc(h.Volumes(), isElsewhere) {
				all = append(all, h)
			}
		}
	}
	return all
}

// newestUsable returns the newest point at a site that has several current disks of a set, and those disks. It
// skips kept writes and saved points, to which disks return only on request.
func (s *State) newestUsable(h *PointHistory, set *PointSet, site string) (*Point, []string) {
	for _, p := range slices.Backward(h.Points) {
		if !p.IsScheduled() || !p.UsableAt(site) { //mutant:unconfirmed-point-is-used
			continue
		}
		if volumes := p.volumesOf(set, s.isCurrent); len(volumes) > 1 {
			return &p, volumes
		}
	}
	return nil, nil
}

// volumesOf returns the volumes of a set whose disk in the point passes a test.
func (p *Point) volumesOf(set *PointSet, passes func(PointDisk) bool) (volumes []string) {
	for _, d := range p.Disks {
		if slices.Contains(set.Volumes, d.VolumeID) && passes(d) {
			volumes = append(volumes, d.VolumeID)
		}
	}
	return volumes
}

// ReturnableVolumes returns the volumes of a set that an operator can return to a point.
func (s *State) ReturnableVolumes(set *PointSet, p *Point) []string {
	return p.volumesOf(set, s.canReturn)
}

// DisksUsedBy returns the IDs of the volumes that an instance has attached, and of its own disks.
func (s *State) DisksUsedBy(instance string) (ids []string) {
	for a := range s.InstanceAttachments(instance, 0) {
		ids = append(ids, a.VolumeID)
	}
	for _, v := range s.DisksOf(instance) {
		ids = append(ids, v.ID)
	}
	return sortedSet(ids)
}
