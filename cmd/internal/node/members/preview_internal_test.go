package members

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/fsm"
)

// lagging is a node that applies no entry.
type lagging struct{ deployment }

func (lagging) View(fn func(*fsm.State)) <-chan struct{} {
	fn(fsm.NewState())
	return nil
}

func TestAMemberWithoutTheRecordsPreviewsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := &Members{process: lagging{}} // it has no drivers to ask
		if _, err := m.previewHere(t.Context(), previewQuestion{Cluster: "c", Index: 7}); !errors.Is(err, fsm.ErrConflict) {
			t.Errorf("got %v, want a refusal", err)
		}
	})
}

func TestThePreviewNamesABackupWithoutAStore(t *testing.T) {
	t.Parallel()
	var records []fsm.Record
	for _, service := range []string{"s3", "swift"} {
		records = append(records, fsm.Record{Backup: &fsm.VolumeBackup{ID: "in-" + service, VolumeID: "v", Status: fsm.StatusError, Stored: true, Service: service}})
	}
	fsm.Arrange(records)
	s := fsm.NewState()
	for _, cmd := range []fsm.Command{
		fsm.FinalizeFormat{Format: fsm.Format},
		fsm.RegisterService{Host: "n@b", Node: "n", Cluster: "c@b", AwaitImport: true},
		fsm.ImportRecords{Put: records, Source: fsm.ImportSource{Cloud: "c"}},
	} {
		if err := s.Apply(fsm.Meta{Index: s.Index() + 1}, cmd); err != nil {
			t.Fatalf("%T: %v", cmd, err)
		}
	}
	stores := []fsm.BackupStore{{Name: "near", Service: "s3"}}
	if got, want := withoutStore(s, stores), "1 backup whose store is not in volume_backups, such as in-swift of swift"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
