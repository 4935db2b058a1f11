package members

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// lagging is a node that applies no entry.
type lagging struct{ Deployment }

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

// twoMembers is a deployment in which each of two other nodes leaves something else unchecked.
type twoMembers struct{ withOtherNode }

func (twoMembers) Peers() ([]raftnode.PeerStatus, error) {
	return []raftnode.PeerStatus{{ID: "a", Alive: true}, {ID: "b", Alive: true}}, nil
}

func (twoMembers) Ask(_ context.Context, node, _, _ string, _ []byte) ([]byte, error) {
	return json.Marshal(fsm.ReportChecked{Unchecked: "store of " + node})
}

func TestThePreviewNamesWhatAnyMemberCannotCheck(t *testing.T) {
	t.Parallel()
	state := fsm.NewState()
	for _, node := range []string{"a", "b"} {
		member := fsm.RegisterService{Host: node + "@b", Node: node, Cluster: "c"}
		if err := state.Apply(fsm.Meta{Index: state.Index() + 1, Term: 1}, member); err != nil {
			t.Fatal(err)
		}
	}
	d := twoMembers{withOtherNode{state: state}}
	m := &Members{node: "this", process: d, peers: d, handlers: map[string]handler{}}
	m.preview = declare(m, "preview", anyNode, m.previewHere)

	report, err := m.PreviewImport(t.Context(), "c", "")
	if want := "store of a; store of b"; err != nil || report.Unchecked != want {
		t.Errorf("got %q and %v, want %q", report.Unchecked, err, want)
	}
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
