package instances_test

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listingNova lists servers. Each attachment is named after its server.
type listingNova struct {
	instances.Compute

	all     []instances.Server
	listErr error
	silent  string // the server whose attachments it does not tell
}

func (n listingNova) Servers(context.Context, time.Time) ([]instances.Server, time.Time, error) {
	return n.all, time.Time{}, n.listErr
}

func (n listingNova) Attachments(_ context.Context, server string) (map[string]string, error) {
	if server == n.silent {
		return nil, instances.ErrUnavailable
	}
	return map[string]string{"moved": "of-" + server}, nil
}

// restoredState has the volumes free, moved and bare from a backup. The last two are attached.
func restoredState(t *testing.T) *fsm.State {
	t.Helper()
	const host = "node1@files"
	state := fsm.NewState()
	apply := func(cmd fsm.Command) {
		t.Helper()
		if err := state.Apply(fsm.Meta{Index: state.Index() + 1, At: 1}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	apply(fsm.RegisterNode{Node: fsm.Node{ID: "node1", Format: fsm.Format}})
	apply(fsm.FinalizeFormat{Format: fsm.Format})
	apply(fsm.RegisterService{Host: host, Node: "node1"})
	for _, id := range []string{"free", "moved", "bare"} {
		apply(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: host}})
		apply(fsm.EndOperation{Operation: state.Owed(host, 1)[0].ID, Host: host, Epoch: 1})
	}
	apply(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "of-former", VolumeID: "moved", Instance: "former"}})
	apply(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "of-another-client", VolumeID: "bare", Instance: "unlisted"}})
	state, _ = fsm.Recover(state, fsm.Recovery{Node: "node1", Index: state.Index() + 1, At: 2, Backup: true}, fsm.Directory{})
	return state
}

func TestNovaConfirmsOnlyWhatItHasAnswered(t *testing.T) {
	t.Parallel()
	all := []instances.Server{
		{ID: "former", State: instances.Active},
		{ID: "later", State: instances.Stopped, Project: "p", Volumes: []string{"moved"}},
	}
	unused := []fsm.VolumeUse{{VolumeID: "free"}}
	moved := fsm.VolumeUse{
		VolumeID: "moved", Ended: []string{"of-former"},
		Servers: []fsm.ServerUse{{Instance: "later", ProjectID: "p", AttachmentID: "of-later"}},
	}
	for name, tt := range map[string]struct {
		nova    listingNova
		want    []fsm.VolumeUse
		wantErr error
	}{
		"everything":      {nova: listingNova{all: all}, want: []fsm.VolumeUse{unused[0], moved}},
		"a silent server": {nova: listingNova{all: all, silent: "later"}, want: unused, wantErr: instances.ErrUnavailable},
		"its lists count": {nova: listingNova{all: all, silent: "later"}, want: unused, wantErr: instances.ErrUsesUnclear},
		"a cell is down":  {nova: listingNova{all: all[:1], listErr: instances.ErrCellDown}, wantErr: instances.ErrCellDown},
	} {
		got, err := instances.FindUses(t.Context(), tt.nova, restoredState(t))
		if !reflect.DeepEqual(got, tt.want) || !errors.Is(err, tt.wantErr) {
			t.Errorf("%s: got %+v, %v, want %+v, %v", name, got, err, tt.want, tt.wantErr)
		}
	}
}
