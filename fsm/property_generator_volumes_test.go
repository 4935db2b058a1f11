package fsm_test

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

func (g *generator) storage(s *fsm.State) fsm.Command {
	switch g.rng.IntN(18) {
	case 16, 17:
		return g.groups(s)
	case 8, 9:
		return g.describe(s)
	case 10:
		return g.attach(s)
	case 11:
		return g.adopt(s)
	case 0, 1:
		return fsm.CreateVolume{Volume: fsm.Volume{
			ID: g.volume(), Size: int64(g.rng.IntN(4)), Host: g.host(), Replicated: !g.odds(3), Name: "vol", GroupID: pick(g, "", g.groupIn(s)),
			ProjectID: pick(g, "", "p", "q"), VolumeType: pick(g, "", "n0", "n1"),
			SourceVolumeID: pick(g, "", "", "", "", "", "", g.volume()), SnapshotID: pick(g, "", "", "", "", "", "", g.snap()),
		}}
	case 2:
		return fsm.DeleteVolume{ID: g.volume(), Host: g.host(), Cascade: g.odds(4), Force: g.odds(6)}
	case 3:
		return fsm.ExtendVolume{ID: g.volume(), Size: int64(g.rng.IntN(9)), Host: g.host(), InUse: g.odds(2)}
	case 4:
		return fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: g.snap(), VolumeID: g.volumeOf(s), ProjectID: pick(g, "", "p", "q")}, Host: g.host()}
	case 5:
		return fsm.DeleteSnapshot{ID: g.snapOf(s), Host: g.host()}
	default:
		host := g.host()
		for _, op := range s.Owed(host, 1+g.rng.IntN(3)) {
			cl, _ := s.Cluster(op.Cluster)
			return fsm.EndOperation{
				Operation: g.off(op.ID), Host: host, Epoch: g.off(cl.Epoch), Error: pick(g, "", "", "broken"),
				Update: fsm.VolumeUpdate{ProviderLocation: pick(g, "", "/a", "/b"), ReplicationDriverData: pick(g, "", "d")},
				Size:   int64(g.rng.IntN(3)),
			}
		}
		return fsm.MoveOperations{From: host, To: g.host(), Term: g.off(g.term)}
	}
}

func (g *generator) groupID() string { return fmt.Sprint("g", g.rng.IntN(4)) }

// groupIn returns the id of a group, which mostly exists.
func (g *generator) groupIn(s *fsm.State) string {
	id := pick(g, "", "", g.groupID())
	for group := range s.Groups(0) {
		id = pick(g, id, group.ID)
	}
	return id
}

// groups returns a command about groups or group types.
func (g *generator) groups(s *fsm.State) fsm.Command {
	id := g.groupID()
	for group := range s.Groups(0) {
		id = pick(g, id, group.ID)
	}
	gt := fmt.Sprint("gt", g.rng.IntN(3))
	var specs []fsm.KeyValue
	if gt != "gt0" {
		specs = []fsm.KeyValue{{Key: "group_replication_enabled", Value: "<is> True"}}
	}
	switch g.rng.IntN(16) {
	case 0, 1:
		return fsm.CreateGroupType{Type: fsm.GroupType{ID: gt, Name: pick(g, gt, "n"), Specs: specs}}
	case 2:
		return fsm.EditGroupType{ID: gt, Set: []fsm.KeyValue{{Key: "k", Value: "v"}}, Drop: pick(g, "", "k", "l"), Private: new(g.odds(2))}
	case 3:
		return fsm.DeleteGroupType{ID: gt}
	case 4, 5, 6, 7:
		return fsm.CreateGroup{Group: fsm.Group{ID: g.groupID(), GroupType: gt, VolumeTypes: []string{"mirrored"}, Cluster: g.clusterName(), ProjectID: "p"}}
	case 8:
		return fsm.EditGroup{ID: id, Add: pick(g, nil, []string{g.volume()}), Remove: pick(g, nil, nil, []string{g.volume()})}
	case 9:
		return fsm.ResetGroup{ID: id, Status: pick(g, fsm.GroupAvailable, fsm.GroupAvailable, fsm.GroupError, fsm.GroupDeleting)}
	case 10:
		return fsm.DeleteGroup{ID: id, Volumes: !g.odds(3), Host: g.host()}
	default:
		return fsm.SetGroupReplication{ID: id, Enabled: !g.odds(5)}
	}
}
