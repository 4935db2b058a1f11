package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// ConsistentReplication is the group spec which demands that all volumes of a group recover to the
// same moment. It is also the capability with which a driver declares that its storage does that.
const ConsistentReplication = "consistent_group_replication_enabled"

// replicatesConsistently reports whether a cluster's driver declares [ConsistentReplication] for all
// of its pools.
func (s *State) replicatesConsistently(cluster string) bool {
	declares := func(capabilities []KeyValue) bool {
		return slices.Contains(capabilities, KeyValue{Key: ConsistentReplication, Value: "True"})
	}
	able, _ := s.Abilities(cluster)
	if len(able.Pools) == 0 || able.Pools[0].Name == "" {
		return declares(able.Capabilities)
	}
	return !slices.ContainsFunc(able.Pools, func(p Pool) bool { return !declares(p.Capabilities) })
}

func (s *State) demandsConsistency(g *Group) bool {
	t, ok := s.groupTypes.Get(g.GroupType)
	return ok && t.is(ConsistentReplication)
}

// lacksConsistency reports whether a group's type demands more than its driver delivers.
func (s *State) lacksConsistency(g *Group) bool {
	return s.demandsConsistency(g) && !s.replicatesConsistently(g.Cluster) && !s.TakesPoints(g.Cluster)
}

// InconsistentGroups returns the groups of a cluster whose type demands [ConsistentReplication],
// although the driver replicates each volume separately, and takes no recovery points.
// A non-empty group selects only that one.
func (s *State) InconsistentGroups(cluster, group string) []Group {
	var found []Group
	for g := range tree.Values(s.groups) {
		if g.Cluster == cluster && !g.Retained && (group == "" || g.ID == group) && s.lacksConsistency(&g) {
			found = append(found, g)
		}
	}
	return found
}

// InconsistentServers counts the servers whose disks in a cluster can recover to different moments in a forced
// failover to a site. A non-empty group selects only the servers with volumes of that group.
func (s *State) InconsistentServers(cluster, group, target string, moment RecoveryMoment) (count uint64) {
	inGroup := func(volume string) bool {
		v, _ := s.stored(volume)
		return group == "" || v.GroupID == group
	}
	for _, set := range s.PointSets(cluster) {
		cover := s.PointCover(&set, target, moment)
		movesWhole := !slices.ContainsFunc(set.Volumes, func(volume string) bool { return !inGroup(volume) })
		isCovered := cover.Point != nil && cover.Gap == "" && movesWhole
		if set.CanTear() && !isCovered && slices.ContainsFunc(set.Volumes, inGroup) {
			count += uint64(len(set.Instances))
		}
	}
	return count
}

// GroupWarning tells the owner of a group that the driver cannot deliver the [ConsistentReplication]
// which the group's type demands. It is derived, so imported groups have it too.
type GroupWarning struct {
	Group Group

	// Number orders the warning among the values of [Failure].Number. It is valid only within one state.
	Number uint64
}

// GroupWarnings returns the warnings that no user has dismissed, newest first.
func (s *State) GroupWarnings() []GroupWarning {
	var warnings []GroupWarning
	for g := range s.Groups(0) {
		if g.WarningDismissed || g.Status == GroupDeleting || !s.lacksConsistency(&g) {
			continue
		}
		// Imported groups share a log index. They count down from its last number, and failures count up.
		last := (s.createdIn(g.Index)+1)<<failureBits - 1
		warnings = append(warnings, GroupWarning{Group: g, Number: last - uint64(len(warnings))})
	}
	return warnings
}
