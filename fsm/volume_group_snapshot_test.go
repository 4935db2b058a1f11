package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// copiesOf names the copies id.0, id.1 and so on.
func copiesOf(id string, sources []string) (all []fsm.Copy) {
	for i, source := range sources {
		all = append(all, fsm.Copy{ID: fmt.Sprint(id, ".", i), Source: source})
	}
	return all
}

func groupSnapshot(s *fsm.State, id, group string) fsm.CreateGroupSnapshot {
	return fsm.CreateGroupSnapshot{GroupSnapshot: fsm.GroupSnapshot{ID: id, GroupID: group, ProjectID: "p"}, Copies: copiesOf(id, s.GroupVolumes(group))}
}

// groupCopy asks for a group from a group snapshot or a group.
func groupCopy(s *fsm.State, id, source string) fsm.CopyGroup {
	if gs, ok := s.GroupSnapshot(source); ok {
		return fsm.CopyGroup{Group: fsm.Group{ID: id, ProjectID: "p", GroupSnapshotID: source}, Copies: copiesOf(id, gs.Snapshots)}
	}
	return fsm.CopyGroup{Group: fsm.Group{ID: id, ProjectID: "p", SourceGroupID: source}, Copies: copiesOf(id, s.GroupVolumes(source))}
}

func TestGroupSnapshotComesAndGoesAsOne(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.replicationGroup("g1", "a", "b")
	l.volume("foreign", true)
	wrong := groupSnapshot(l.s, "gs", "g1")
	wrong.Copies[1].Source = "foreign"
	l.conflict(wrong, fsm.GroupChanged)
	l.do(fsm.SetQuota{ProjectID: "p", Limits: []fsm.Limit{{Resource: "snapshots", Max: 1}, {Resource: "volumes", Max: 1}}})
	l.refused(groupSnapshot(l.s, "gs", "g1"), fsm.ErrOverQuota)
	l.refused(groupCopy(l.s, "copy", "g1"), fsm.ErrOverQuota)
	l.do(fsm.SetQuota{ProjectID: "p"}, groupSnapshot(l.s, "gs", "g1"))
	l.conflict(reimage("b", "i"), fsm.SourceBeingCopied)
	end := l.end(l.s.Owed(n1, 1)[0], "")
	end.Snapshots = &[]fsm.SnapshotUpdate{{ID: "gs.1", ProviderID: "7"}}
	l.do(end)
	equal(t, "what the driver said", l.snap("gs.0").ProviderID+"/"+l.snap("gs.1").ProviderID, "/7")
	equal(t, "listed", len(slices.Collect(l.s.Snapshots(0))), 2)
	l.conflict(fsm.DeleteSnapshot{ID: "gs.0", Force: true}, fsm.SnapshotInGroup)
	l.conflict(fsm.DeleteGroup{ID: "g1", Volumes: true}, fsm.GroupHasGroupSnapshots)

	l.failsOver("f1", "site-b", fsm.VolumeResult{VolumeID: "b", Failed: true})
	gs, _ := l.s.GroupSnapshot("gs")
	equal(t, "with a volume out of reach", gs.Status, fsm.StatusError)
	l.conflict(fsm.DeleteGroupSnapshot{ID: "gs"}, fsm.VolumeLeft)
	l.done(fsm.ForgetVolume{ID: "b", Site: "default"}, fsm.DeleteGroupSnapshot{ID: "gs"}, fsm.DeleteGroup{ID: "g1", Volumes: true})
	equal(t, "usage", l.s.Usage("p"), fsm.Usage{})
}

func TestCopiedGroupIsStoredBeforeItsVolumes(t *testing.T) {
	t.Parallel()
	for failing, want := range []string{"error error", "error error", "available available"} {
		l := keepingGroups(t, "plain")
		l.finishOps(n1)
		l.done(fsm.EditGroup{ID: "g1", Add: []string{"v"}})
		l.done(groupSnapshot(l.s, "gs", "g1"))
		l.do(groupCopy(l.s, "copy", "gs"))
		for i, kind := range []fsm.OperationKind{fsm.OpCreateGroup, fsm.OpCreateVolume} {
			l.conflict(fsm.DeleteGroupSnapshot{ID: "gs"}, fsm.SourceBeingCopied)
			owed := l.s.Owed(n1, 9)
			equal(t, "only the next call is owed", len(owed) == 1 && owed[0].Kind == kind, true)
			if i == failing {
				l.failOp()
				break
			}
			l.finishOps(n1)
		}
		g, _ := l.s.Group("copy")
		equal(t, "group and volume", fmt.Sprint(g.Status, " ", l.vol("copy.0").Status), want)
	}
}
