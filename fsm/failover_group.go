package fsm

import (
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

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

	if c.isCompletion(s, cl) {
		return nil // a completion disturbs no volume that is in use
	}

	// Collect the statuses in which the group may fail over.
	replication := []string{"enabled", "failed-over"}
	if s.groupReplication(g) == ReplicationError { // like a cluster, a group may retry a failed failover
		replication = append(replication, "error")
	}
	statuses := []string{"available"}
	if c.ignoresStatuses(s) && g.Status != GroupDeleting && g.Status != GroupCreating {
		statuses = []string{string(g.Status)}
	}

	if err := s.checkReplicated(g, "failover", statuses, replication); err != nil {
		return err
	}
	return c.checkVolumes(s, g)
}

// ignoresStatuses reports whether the failover of a group ignores the statuses that its users can cause.
func (c RequestFailover) ignoresStatuses(s *State) bool {
	return c.Mode == Forced && s.has(forcesAnyGroup) //mutant:tenant-blocks-a-forced-failover
}

// checkVolumes rejects a group failover if the status of a volume does not allow it.
func (c RequestFailover) checkVolumes(s *State, g *Group) error {
	for _, id := range s.GroupVolumes(g.ID) {
		v, _ := s.stored(id)
		switch {
		case v.Status != StatusAvailable && v.Status != StatusInUse && !v.busy() && !c.ignoresStatuses(s):
			return refuseField(ErrConflict, GroupedVolumeStatus, "volume_id", id, v.Status)
		case v.Status == StatusInUse && !c.Attached:
			return refuseField(ErrConflict, GroupedVolumeAttached, "volume_id", id)
		}
	}
	return nil
}

// sourceSite returns the site that a failover leaves.
func (c RequestFailover) sourceSite(s *State, cl *Cluster) string {
	if g, ok := s.groups.Get(c.Group); ok {
		return cl.siteOf(g).backend
	}
	return cl.ActiveBackendID
}

// resetGroupSites clears the separate sites of groups, because a cluster failover includes all groups.
func (s *State) resetGroupSites(cluster string) {
	var separate []Group
	for g := range tree.Values(s.groups) {
		if g.Cluster == cluster && g.Switch.Own {
			separate = append(separate, g)
		}
	}
	for _, g := range separate {
		g.Switch = GroupSwitch{} //mutant:group-stays-behind-its-cluster
		s.groups.Set(g.ID, &g)
	}
}

// failGroup records that the failover of a group alone failed.
func (s *State) failGroup(f *Failover, cl *Cluster, m Meta) {
	if g, err := s.editGroup(f.Group); err == nil {
		g.Switch.FailedEpoch = cl.siteOf(g).epoch
		s.putGroup(g, m)
	}
}
