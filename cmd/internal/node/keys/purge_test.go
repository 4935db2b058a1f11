package keys_test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/keys"
	"github.com/lockstep-storage/lockstep/fsm"
)

// purgingLeader is a leader whose Barbican gives the same answer to each deletion.
type purgingLeader struct {
	cloud

	answer    error
	deletions atomic.Int64
}

func (*purgingLeader) Leads() bool { return true }

func (l *purgingLeader) Propose(_ context.Context, _ string, cmd fsm.Command) (uint64, error) {
	s := l.state.Load().Clone()
	err := s.Apply(fsm.Meta{Index: s.Index() + 1}, cmd)
	l.state.Store(s)
	return s.Index(), err
}

func (l *purgingLeader) Delete(context.Context, string, string) error {
	l.deletions.Add(1)
	return l.answer
}

func TestAPurgedKeyStaysQueuedUntilBarbicanHasDeletedIt(t *testing.T) {
	t.Parallel()
	create := fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: "n@b", VolumeType: "t", KeyID: "key"}}
	for name, tc := range map[string]struct {
		answer     error
		afterPurge []fsm.Command
		deletions  int64
		queued     int
	}{
		"deleted":          {deletions: 1},
		"deleted by owner": {answer: &api.BarbicanRefusal{Status: http.StatusNotFound}, deletions: 1},
		"forbidden":        {answer: &api.BarbicanRefusal{Status: http.StatusForbidden}, deletions: 2, queued: 1},
		"unreachable":      {answer: io.EOF, deletions: 360, queued: 1},
		"in use again":     {afterPurge: []fsm.Command{create}},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &purgingLeader{answer: tc.answer}
			l.state.Store(fsm.NewState())
			l.after(t, fsm.FinalizeFormat{Format: fsm.Format}, fsm.RegisterService{Host: "n@b", Node: "n"},
				fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll}},
				fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t", Encryption: fsm.Encryption{ID: "e"}}}, create)
			l.after(t, l.end(""), fsm.DeleteVolume{ID: "v"}, fsm.PurgeVolume{ID: "v"})
			l.after(t, l.end(""))
			l.after(t, tc.afterPurge...)

			ctx, cancel := context.WithTimeout(t.Context(), time.Hour+time.Second)
			defer cancel()
			err := keys.New(l, l.state.Load, hclog.NewNullLogger()).DeletePurgedKeys(ctx, l)
			queued := slices.Collect(l.state.Load().PurgedKeys())
			if err != nil || l.deletions.Load() != tc.deletions || len(queued) != tc.queued {
				t.Errorf("%s: got %d deletions, the queue %v and the error %v", name, l.deletions.Load(), queued, err)
			}
		})
	}
}
