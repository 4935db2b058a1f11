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
