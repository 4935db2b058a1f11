package fsm

import (
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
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

// groupReplication returns the replication status of a group as readers see it.
func (s *State) groupReplication(g *Group) ReplicationStatus {
	cl, ok := s.clusters.Get(g.Cluster)
	if !ok || !g.Replicated {
		return ReplicationDisabled
	}
	if s.failsOverAlone(g) {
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
		for g := range tree.Values(s.groups) {
			if g.Cluster != cluster || !g.Replicated || (group != "" && g.ID != group) {
				continue
			}
			if !yield(GroupMove{ID: g.ID, From: cl.siteOf(&g).backend}) {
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
	g, err := s.editVisibleGroup(c.ID)
	if err != nil {
		return err
	}

	next := ReplicationEnabled
	if c.Enabled {
		err = s.checkReplicated(g, "enable", []string{"available"}, []string{"disabled", "enabled"})
	} else {
		next = ReplicationDisabled
		err = s.checkReplicated(g, "disable", []string{"available", "error"}, []string{"enabled", "error"})
	}
	if err != nil {
		return err
	}

	// If the storage keeps the group, it must enable the replication first. The status then changes at the end of
	// that operation.
	if !g.Stored || !c.Enabled {
		g.ReplicationStatus = next
		g.Switch.FailedEpoch = 0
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

// ZoneOfGroup returns the zone of the site that a group follows.
func (s *State) ZoneOfGroup(g *Group) string { return s.Zone(g.Cluster, s.SiteOfGroup(g)) }

// SiteOfGroup returns the backend id of the site that a group follows.
func (s *State) SiteOfGroup(g *Group) string {
	cl, _ := deref(s.clusters.Get(g.Cluster))
	return cl.siteOf(g).backend
}
