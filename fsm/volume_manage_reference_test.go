package fsm_test

import (
	"bytes"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func adoptAs(id, reference string) fsm.ManageVolume {
	return fsm.ManageVolume{Volume: fsm.Volume{ID: id, Host: n1, ProjectID: "p", Reference: reference}}
}

// Data that already belongs to a volume cannot be adopted as another one, whatever the
// volume's status and cluster.
func TestManagedVolumeIsNotAdopted(t *testing.T) {
	t.Parallel()
	for name, ask := range map[string]func(l *log){
		"available": func(l *log) { l.volume("v", false) },
		"being created": func(l *log) {
			l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1, ProjectID: "p"}})
		},
		"being deleted": func(l *log) {
			l.volume("v", true)
			l.do(fsm.DeleteVolume{ID: "v", Host: n1})
		},
		"being adopted": func(l *log) { l.do(adoptAs("v", "lun")) },
		"in another cluster": func(l *log) {
			l.do(fsm.RegisterService{Host: "node9@plain", Node: "node9"},
				fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: "node9@plain", ProjectID: "p"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.do(adoptAs("w", "volume-v")) // the log does not know this volume yet
			l.finishOps(n1)
			l.do(fsm.DeleteVolume{ID: "w", Host: n1})
			l.finishOps(n1)
			ask(l)
			r := l.refusal(adoptAs("m", "volume-v"), fsm.ErrConflict)
			equal(t, "message", explain.Refusal(r), "Invalid volume: Unable to manage existing volume. The volume is already managed")
			equal(t, "field", r.Field, "ref")
		})
	}
}

// Until an adoption has succeeded, no new volume gets the id under which the storage has
// the data. Otherwise the adoption would take that volume's data away.
func TestNoVolumeGetsAnIDThatIsBeingAdopted(t *testing.T) {
	t.Parallel()
	again := fsm.CreateVolume{Volume: fsm.Volume{ID: "old", Size: 1, Host: n1, ProjectID: "p"}}
	for name, tc := range map[string]struct {
		then    func(l *log)
		refused bool
	}{
		"in progress": {func(*log) {}, true},
		"in progress, after a restart": {func(l *log) {
			var snapshot bytes.Buffer
			if _, err := l.s.WriteTo(&snapshot); err != nil {
				l.tb.Fatal(err)
			}
			s, err := fsm.ReadState(&snapshot)
			if err != nil {
				l.tb.Fatal(err)
			}
			l.s = s
		}, true},
		"failed": {func(l *log) { l.do(l.end(l.s.Owed(n1, 1)[0], "no such file")) }, true},
		"failed and released": {func(l *log) {
			l.do(l.end(l.s.Owed(n1, 1)[0], "no such file"), fsm.DeleteVolume{ID: "m", Host: n1})
			l.finishOps(n1)
		}, false},
		"done": {func(l *log) {
			end := l.end(l.s.Owed(n1, 1)[0], "")
			end.Size = 1
			l.do(end)
		}, false},
		"another name": {func(l *log) {
			l.do(l.end(l.s.Owed(n1, 1)[0], "no such file"), fsm.DeleteVolume{ID: "m", Host: n1})
			l.finishOps(n1)
			l.do(adoptAs("m", "volume-older"), adoptAs("n", "old"), adoptAs("o", "volume-old/x"))
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.do(adoptAs("m", "volume-old"))
			tc.then(l)
			if !tc.refused {
				l.do(again)
				return
			}
			equal(t, "field", l.refusal(again, fsm.ErrConflict).Field, "id")
			l.refused(adoptAs("old", "lun"), fsm.ErrConflict)
		})
	}
}

// An administrator can set the status of a volume whose adoption failed to available. The
// volume still cannot be used: an extension would give it a size, and its deletion would
// then delete data that were never adopted.
func TestUnadoptedVolumeIsNotUsed(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]fsm.Command{
		"extended":    fsm.ExtendVolume{ID: "m", Size: 5, Host: n1},
		"snapshotted": fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "m"}, Host: n1},
		"retyped":     fsm.RetypeVolume{ID: "m", Type: fsm.DefaultTypeName, Host: n1},
		"cloned":      fsm.CreateVolume{Volume: fsm.Volume{ID: "c", Size: 5, SourceVolumeID: "m", Host: n1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.do(adoptAs("m", "lun"))
			l.do(l.end(l.s.Owed(n1, 1)[0], "over quota"), fsm.ResetVolume{ID: "m", Status: fsm.StatusAvailable})
			equal(t, "reason", l.refusal(use, fsm.ErrConflict).Reason, fsm.VolumeNotAdopted)
			l.do(fsm.DeleteVolume{ID: "m", Host: n1})
			equal(t, "operation", l.s.Owed(n1, 1)[0].Kind, fsm.OpUnmanageVolume)
		})
	}
}
