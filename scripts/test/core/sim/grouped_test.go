package sim

import (
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// joinsGroup puts a new volume into the replication group of its cluster, which it creates if
// necessary. The group has a site of its own, and moves with each failover of the cluster.
func (s *story) joinsGroup(c caller, v *fsm.Volume, cluster string) {
	id := groupOf(cluster)
	spec := func(key string) []fsm.KeyValue { return []fsm.KeyValue{{Key: key, Value: "<is> True"}} }
	for _, cmd := range []fsm.Command{ // each is refused if its effect is there
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "mirrored", Name: "mirrored", ExtraSpecs: spec("replication_enabled")}},
		fsm.CreateGroupType{Type: fsm.GroupType{ID: "replicating", Name: "replicating", Specs: spec("group_replication_enabled")}},
		fsm.CreateGroup{Group: fsm.Group{ID: id, GroupType: "replicating", VolumeTypes: []string{"mirrored"}, Cluster: cluster}},
		fsm.SetGroupReplication{ID: id, Enabled: true},
	} {
		_ = s.insist(c, cmd)
	}
	v.GroupID, v.VolumeType, v.Replicated = id, "mirrored", true
}

func groupOf(cluster string) string { return "group-" + cluster[:1] }

// groupAlone fails over each replication group alone, and mostly a member dies meanwhile. The whole
// group moves, or none of it, and the rest of the cluster stays. It runs when all other
// clients have ended, because the history of a cluster has no failovers of groups.
func (s *story) groupAlone() {
	if s.rnd.IntN(4) > 0 {
		return
	}
	s.c.net.drain() // a request may still arrive after its client has given up
	s.c.Eventually("all nodes quiet before a group fails over", s.c.Quiet)
	for _, name := range s.c.opts.Clusters {
		state := s.c.Leader().Node.Applied()
		before, _ := state.Cluster(name)
		g, ok := state.Group(groupOf(name))
		if !ok || before.Held || before.Frozen {
			continue
		}
		behind := leftBehind(state, g.ID)
		id, target, dies := s.name("f"), sites()[s.rnd.IntN(3)], s.someone(s.rnd.IntN(1000), false)
		err := s.c.Ask(s.c.Leader(), 20*time.Second, fsm.RequestFailover{ID: id, Cluster: name, Group: g.ID, Target: target, Mode: fsm.Forced, Attached: true})
		s.note("failover %s of %s alone to %s, %s may die: %v", id, g.ID, target, dies.ID, err)
		if err != nil {
			s.stats.Add("group: failover refused", 1)
			continue
		}
		<-time.After(time.Duration(s.rnd.Int64N(int64(500 * time.Millisecond))))
		spare := s.c.canSpare(dies)
		if spare {
			s.c.Kill(dies)
		}
		s.c.Eventually("G5: the failover of a group ends", s.c.noneUnfinished)
		if spare {
			s.c.Restart(dies)
		}
		s.movedAlone(before, g.ID, id, behind)
	}
}

// leftBehind returns the site of each volume of a group that has missed a failover.
func leftBehind(state *fsm.State, group string) map[string]string {
	at := map[string]string{}
	for _, id := range state.GroupVolumes(group) {
		if v, _ := state.Volume(id); v.ReplicationStatus == fsm.ReplicationFailoverError {
			at[id] = v.Site
		}
	}
	return at
}

// movedAlone checks where a group and its cluster are after a failover of the group. A volume
// that was behind before it may stay at its site, as long as its status says so.
func (s *story) movedAlone(before fsm.Cluster, group, failover string, behind map[string]string) {
	state := s.c.Leader().Node.Applied()
	f, _ := state.Failover(failover)
	s.stats.Add("group: failover "+string(f.Phase), 1)
	if cl, _ := state.Cluster(before.Name); cl.ActiveBackendID != before.ActiveBackendID {
		s.t.Errorf("group: failover %s of %s moves its cluster from %q to %q", failover, group, before.ActiveBackendID, cl.ActiveBackendID)
	}
	at, still := map[string]bool{}, leftBehind(state, group)
	for _, id := range state.GroupVolumes(group) {
		if site, ok := still[id]; ok && site == behind[id] {
			continue
		}
		v, _ := state.Volume(id)
		at[v.Site] = true
	}
	if len(at) > 1 || f.Phase == fsm.Done && len(at) == 1 && !at[f.Target] {
		s.t.Errorf("group: after failover %s to %q (%s), the volumes of %s are at %v", failover, f.Target, f.Phase, group, at)
	}
}
