package fsm_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// keepingGroups returns a log whose driver keeps groups, with the stored group g1 and the volume v outside it.
func keepingGroups(t *testing.T, kind string) *log {
	t.Helper()
	l := deploymentIn(t, fsm.Format)
	l.keepsGroups()
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "mirrored", Name: "mirrored", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}}})
	l.volume("v", false)
	l.group("g1", kind)
	return l
}

func (l *log) keepsGroups() {
	for _, host := range []string{n1, n2, n3} {
		told := l.switched(host, "")
		told.KeepsGroups = true
		l.do(told)
	}
}

// stored returns the status and the volumes of g1, and what node1 owes.
func (l *log) stored() string {
	var kinds []fsm.OperationKind
	for _, op := range l.s.Owed(n1, 10) {
		kinds = append(kinds, op.Kind)
	}
	g, _ := l.s.Group("g1")
	return storedAs(g.Status, l.s.GroupVolumes("g1"), kinds...)
}

func storedAs(status fsm.GroupStatus, volumes []string, kinds ...fsm.OperationKind) string {
	return fmt.Sprintf("%s %v %d", status, volumes, kinds)
}

func TestStoredGroupChangesOneStepAtATime(t *testing.T) {
	t.Parallel()
	l := keepingGroups(t, "plain")
	equal(t, "new", l.stored(), storedAs(fsm.GroupCreating, nil, fsm.OpCreateGroup))
	for _, early := range []fsm.Command{
		fsm.CreateVolume{Volume: fsm.Volume{ID: "a", Size: 1, Host: n1, GroupID: "g1"}},
		fsm.EditGroup{ID: "g1", Add: []string{"v"}},
		fsm.DeleteGroup{ID: "g1", Volumes: true},
		fsm.ResetGroup{ID: "g1", Status: fsm.GroupAvailable},
	} {
		l.refused(early, fsm.ErrConflict)
	}
	l.finishOps(n1)
	l.do(fsm.EditGroup{ID: "g1", Add: []string{"v"}})
	equal(t, "a volume joins", l.stored(), storedAs(fsm.GroupUpdating, []string{"v"}, fsm.OpUpdateGroup))
	l.finishOps(n1)
	l.do(fsm.DeleteGroup{ID: "g1", Volumes: true, Host: n1})
	l.finishOps(n1)
	equal(t, "its last volume is gone", l.stored(), storedAs(fsm.GroupDeleting, nil, fsm.OpDeleteGroup))
	l.finishOps(n1)
	equal(t, "deleted", l.stored(), storedAs("", nil))
}

func TestStoredGroupShowsWhatTheStorageRefused(t *testing.T) {
	t.Parallel()
	l := keepingGroups(t, "plain")
	l.finishOps(n1)
	refused := func(cmd fsm.Command) string {
		l.do(fsm.ResetGroup{ID: "g1", Status: fsm.GroupAvailable}, cmd)
		l.do(l.end(l.s.Owed(n1, 1)[0], "no"))
		return l.stored()
	}
	equal(t, "deletion", refused(fsm.DeleteGroup{ID: "g1"}), storedAs(fsm.GroupError, nil))
	equal(t, "joining", refused(fsm.EditGroup{ID: "g1", Add: []string{"v"}}), storedAs(fsm.GroupError, nil))
	l.do(fsm.ResetGroup{ID: "g1", Status: fsm.GroupAvailable}, fsm.EditGroup{ID: "g1", Add: []string{"v"}})
	l.finishOps(n1)
	equal(t, "leaving", refused(fsm.EditGroup{ID: "g1", Remove: []string{"v"}}), storedAs(fsm.GroupError, []string{"v"}))
}

func TestStoredGroupFailsOverOnlyOnceTheStorageReplicatesIt(t *testing.T) {
	t.Parallel()
	l := keepingGroups(t, "replicating")
	l.finishOps(n1)
	l.do(fsm.SetGroupReplication{ID: "g1", Enabled: true})
	l.refused(askGroup("f1", "g1", "site-b"), fsm.ErrConflict)
	l.finishOps(n1)
	l.do(askGroup("f1", "g1", "site-b"))
}

func TestG17_RestoreKeepsWhatTheStorageKnowsOfAGroup(t *testing.T) {
	t.Parallel()
	l := keepingGroups(t, "plain")
	saved := backup(t, l.s)
	made := l.end(l.s.Owed(n1, 1)[0], "")
	made.Update.ProviderData = "pool"
	l.do(made, fsm.EditGroup{ID: "g1", Add: []string{"v"}})
	l.do(l.upload(saved))
	equal(t, "during an update", l.stored()+l.g1().ProviderData, storedAs(fsm.GroupUpdating, []string{"v"}, fsm.OpUpdateGroup)+"pool")

	l = keepingGroups(t, "plain")
	l.finishOps(n1)
	saved = backup(t, l.s)
	l.do(fsm.DeleteGroup{ID: "g1"})
	l.finishOps(n1)
	l.do(l.upload(saved))
	equal(t, "after its deletion", fmt.Sprint(l.stored(), l.g1().Stored), fmt.Sprint(storedAs(fsm.GroupError, nil), false))
}

func owedForGroup(s *fsm.State, id string) (count int) {
	for svc := range s.Services() {
		for _, op := range s.Owed(svc.Host, 1000) {
			if op.GroupID == id {
				count++
			}
		}
	}
	return count
}
