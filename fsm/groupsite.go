package fsm

import (
	"iter"
	"slices"
)

// GroupSwitch is a committed failover of a group alone.
type GroupSwitch struct {
	BackendID   string `cbor:"1,keyasint,omitempty"` // the site that the group was moved to
	Epoch       uint64 `cbor:"2,keyasint,omitempty"` // epoch of the cluster that the failover led to; 0 before the first one
	At          Time   `cbor:"3,keyasint,omitempty"`
	FailedEpoch uint64 `cbor:"4,keyasint,omitempty"`           // the site's epoch when a failover of the group failed; counts until the next switch
	Own         bool   `cbor:"5,keyasint,omitempty" since:"3"` // the group is at BackendID until its cluster switches
}

// groupSite is the site of a group's replicated volumes, and since when they are there.
type groupSite struct {
	backend string
	epoch   uint64 // epoch that led there
	at      Time
}

// siteOf returns the site of a group's replicated volumes: its own, or else the cluster's. Up to
// format 2, only the epochs say that the group has failed over after its cluster.
func (c *Cluster) siteOf(g *Group) groupSite {
	if g != nil && g.Replicated && (g.Switch.Own || g.Switch.Epoch > c.SiteEpoch) {
		return groupSite{g.Switch.BackendID, g.Switch.Epoch, g.Switch.At}
	}
	return groupSite{c.ActiveBackendID, c.SiteEpoch, c.SwitchedAt}
}

// replicaGroup returns the replication group whose site a volume follows, or nil if the
// volume follows its cluster.
func (s *State) replicaGroup(v *Volume) *Group {
	if v.GroupID == "" || !v.Replicated {
		return nil
	}
	if g, ok := s.groups.Get(v.GroupID); ok && g.Replicated {
		return g
	}
	return nil
}

// settled returns the replication status of a site without problems.
func settled(backend string) ReplicationStatus {
	if backend == DefaultBackendID {
		return ReplicationEnabled
	}
	return ReplicationFailedOver
}

// groupReplication returns the replication status of a group as readers see it.
func (s *State) groupReplication(g *Group) ReplicationStatus {
	cl, ok := s.clusters.Get(g.Cluster)
	if !ok || !g.Replicated {
		return ReplicationDisabled
	}
	if f, ok := s.unfinished(g.Cluster); ok && f.Group == g.ID && f.Phase != Switching {
		return ReplicationFailingOver
	}
	site := cl.siteOf(g)
	switch {
	case g.Switch.FailedEpoch == site.epoch:
		return ReplicationError
	case g.ReplicationStatus != ReplicationEnabled:
		return ReplicationDisabled
	}
	return settled(site.backend)
}

// volumeReplication returns the replication status of a volume that follows its group and
// has reached the group's site. Until a user enables or disables the group's replication,
// the site alone decides.
func (g *Group) volumeReplication(site groupSite) ReplicationStatus {
	switch {
	case g.Switch.FailedEpoch == site.epoch:
		return ReplicationError
	case g.ReplicationStatus == ReplicationDisabled && site.backend == DefaultBackendID:
		return ReplicationDisabled
	}
	return settled(site.backend)
}

// GroupMove is a replication group that a failover moves.
type GroupMove struct {
	ID   string
	From string // the group's current site
}

// Moves yields the replication groups that a failover moves, by id: the given group, or
// all groups of the cluster.
func (s *State) Moves(cluster, group string) iter.Seq[GroupMove] {
	return func(yield func(GroupMove) bool) {
		cl, ok := s.clusters.Get(cluster)
		if !ok {
			return
		}
		for g := range values(s.groups) {
			if g.Cluster != cluster || !g.Replicated || group != "" && g.ID != group {
				continue
			}
			if !yield(GroupMove{ID: g.ID, From: cl.siteOf(&g).backend}) {
				return
			}
		}
	}
}

// PromotedVolumes yields the volumes that a failover promotes, by id: those of the given
// group, or all replicated volumes of the cluster.
func (s *State) PromotedVolumes(cluster, group string) iter.Seq[Volume] {
	if group == "" {
		return s.ReplicatedVolumes(cluster)
	}
	return func(yield func(Volume) bool) {
		for _, id := range s.GroupVolumes(group) {
			v, ok := s.Volume(id)
			if ok && v.Replicated && !v.unmade() && !yield(v) {
				return
			}
		}
	}
}

// SetGroupReplication enables or disables the replication of a group. The storage
// replicates the volumes either way, because their type says so. Disabling only takes
// away the group's right to fail over alone.
type SetGroupReplication struct {
	ID      string `cbor:"1,keyasint"`
	Enabled bool   `cbor:"2,keyasint,omitempty"`
}

func (c SetGroupReplication) apply(s *State, m Meta) error {
	g, err := s.editGroup(c.ID)
	if err != nil {
		return err
	}
	verb, next := "enable", ReplicationEnabled
	statuses, replication := []string{"available"}, []string{"disabled", "enabled"}
	if !c.Enabled {
		verb, next = "disable", ReplicationDisabled
		statuses, replication = []string{"available", "error"}, []string{"enabled", "error"}
	}
	if err := s.checkReplicated(g, verb, statuses, replication); err != nil {
		return err
	}
	if !g.Stored || !c.Enabled {
		g.ReplicationStatus, g.Switch.FailedEpoch = next, 0
	} else if err := s.changeStored(g, &Operation{Kind: OpReplicateGroup}); err != nil {
		return err
	}
	s.putGroup(g, m)
	return nil
}

// checkReplicated returns an error if the status or the replication status of a
// group does not allow verb.
func (s *State) checkReplicated(g *Group, verb string, statuses, replication []string) error {
	if err := s.CheckGroupType(g.ID); err != nil {
		return err
	}
	refusal := func(reason Reason, is string, allowed []string) error {
		r := refuseField(ErrConflict, reason, "group_id", g.ID, is, verb)
		r.Args = append(r.Args, allowed...)
		return r
	}
	if !slices.Contains(statuses, string(g.Status)) {
		return refusal(GroupStatusForbids, string(g.Status), statuses)
	}
	if is := string(s.groupReplication(g)); !slices.Contains(replication, is) {
		return refusal(GroupReplicationForbids, is, replication)
	}
	return nil
}

// CheckGroupType returns an error unless the group's type and the types of its volumes
// are all replicated.
func (s *State) CheckGroupType(id string) error {
	g, ok := s.groups.Get(id)
	if !ok {
		return noGroup(id)
	}
	if !g.Replicated {
		return refuseField(ErrConflict, GroupTypeNotReplicated, "group_type", g.GroupType, g.ID)
	}
	for _, id := range g.VolumeTypes {
		if t, ok := s.volumeTypes.Get(id); !ok || !t.Replicated() {
			return refuseField(ErrConflict, VolumeTypeNotReplicated, "volume_type", id)
		}
	}
	return nil
}

// checkGroup rejects the failover of a group that does not exist or cannot fail over. A
// pending operation on a volume does not matter, because the member makes it at the new
// site.
func (c RequestFailover) checkGroup(s *State, cl *Cluster) error {
	if c.Group == "" {
		return nil
	}
	g, ok := s.groups.Get(c.Group)
	if !ok || g.Cluster != cl.Name {
		return noGroup(c.Group)
	}
	if cl.Held && cl.HeldGroup != g.ID {
		return s.serves(cl)
	}
	replication := []string{"enabled", "failed-over"}
	if s.groupReplication(g) == ReplicationError { // like a cluster, a group may retry a failed failover
		replication = append(replication, "error")
	}
	if err := s.checkReplicated(g, "failover", []string{"available"}, replication); err != nil {
		return err
	}
	for _, id := range s.GroupVolumes(g.ID) {
		v, _ := s.stored(id)
		switch {
		case v.Status != StatusAvailable && v.Status != StatusInUse && !v.busy():
			return refuseField(ErrConflict, GroupedVolumeStatus, "volume_id", id, v.Status)
		case v.Status == StatusInUse && !c.Attached:
			return refuseField(ErrConflict, GroupedVolumeAttached, "volume_id", id)
		}
	}
	return nil
}

// from returns the site that a failover leaves.
func (c RequestFailover) from(s *State, cl *Cluster) string {
	if g, ok := s.groups.Get(c.Group); ok {
		return cl.siteOf(g).backend
	}
	return cl.ActiveBackendID
}

// switchTo commits the site that a failover has led to, for the group or for the cluster.
// Both records must be copies, because switchTo edits them. The cluster must already have
// the new epoch.
func (s *State) switchTo(f *Failover, cl *Cluster, m Meta) {
	wasHeld := cl.Held
	cl.Held, cl.HeldGroup, cl.Uncertain = false, "", ""
	g, err := s.editGroup(f.Group)
	if f.Group == "" || err != nil {
		cl.ActiveBackendID, cl.SiteEpoch, cl.SwitchedAt = f.Target, cl.Epoch, m.At
		s.followSite(cl, m)
		s.gatherGroups(cl.Name)
		return
	}
	g.Switch = GroupSwitch{BackendID: intern(f.Target), Epoch: cl.Epoch, At: m.At, Own: s.recordsSites()}
	s.putGroup(g, m)
	cl.ReplicationStatus = f.PreviousStatus
	if wasHeld {
		s.followSite(cl, m)
	}
}

// gatherGroups makes all groups follow their cluster, whose failover has taken them along.
func (s *State) gatherGroups(cluster string) {
	var away []Group
	for g := range values(s.groups) {
		if g.Cluster == cluster && g.Switch.Own {
			away = append(away, g)
		}
	}
	for _, g := range away {
		g.Switch = GroupSwitch{} //mutant:group-stays-behind-its-cluster
		s.groups.Set(g.ID, &g)
	}
}

// hold closes the gates of a cluster after a failover that may have promoted something.
// Only a switch opens them again. If a single group is uncertain, a switch of that group
// is enough.
func (c *Cluster) hold(f *Failover) {
	switch {
	case !f.Unknown: //mutant:refusal-after-unknown-opens
	case !c.Held:
		c.Held, c.HeldGroup = true, f.Group
	case c.HeldGroup != f.Group:
		c.HeldGroup = ""
	}
}

// failGroup records that the failover of a group alone failed.
func (s *State) failGroup(f *Failover, cl *Cluster, m Meta) {
	if g, err := s.editGroup(f.Group); err == nil {
		g.Switch.FailedEpoch = cl.siteOf(g).epoch
		s.putGroup(g, m)
	}
}
