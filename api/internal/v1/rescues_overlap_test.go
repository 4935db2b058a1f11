package v1_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestOverlappingRequestsRescueEachCopyOnce(t *testing.T) {
	t.Parallel()
	n := nodeWithLedger(t)
	one := goClient(t, apitest.NewServer(t, n, siteWithCopies(3, new(atomic.Int64))))
	other := goClient(t, apitest.NewServer(t, n, siteWithCopies(3, new(atomic.Int64))))
	references := []string{"0000", "0001", "0002"}

	var faster []client.RescueOutcome
	n.BeforePropose = func() { faster = must(other.RescueCopies(t.Context(), apitest.ClusterAA, "site-b", references)) }
	for i, slower := range must(one.RescueCopies(t.Context(), apitest.ClusterAA, "site-b", references)) {
		if !slower.Existing || faster[i].Existing || slower.VolumeID != faster[i].VolumeID {
			t.Errorf("got %+v and %+v", faster[i], slower)
		}
	}
	if got := must(one.Rescues(t.Context(), apitest.ClusterAA)); got.Copying != len(references) {
		t.Errorf("got %+v", got)
	}

	// A rescue whose volume is gone does not stand in the way of another, and its id is not used again.
	n.Locate(t)
	n.Do(t, fsm.DeleteVolume{ID: faster[0].VolumeID})
	n.Work(t)
	again := must(one.RescueCopies(t.Context(), apitest.ClusterAA, "site-b", references))[0]
	if again.Existing || again.Error != "" || again.VolumeID == faster[0].VolumeID {
		t.Errorf("after a deletion: %+v", again)
	}
}

func TestOnlyARequestOfItsOwnRescuesACopyWithoutATimeAgain(t *testing.T) {
	t.Parallel()
	c := goClient(t, apitest.NewServer(t, nodeWithLedger(t), func(cfg *api.Config) {
		cfg.LostWrites = func(_ context.Context, _, _, after string, _ int) ([]api.LostCopy, error) {
			if after >= "a" {
				return nil, nil
			}
			return []api.LostCopy{{Reference: "a", StorageID: ledger, SizeGiB: 1}}, nil
		}
	}))
	first := must(c.RescueCopies(t.Context(), apitest.ClusterAA, "site-b", []string{"a"}))[0]
	if got := must(c.RescueCopies(t.Context(), apitest.ClusterAA, "site-b", []string{"a"}))[0]; !got.Existing || got.VolumeID != first.VolumeID {
		t.Errorf("first %+v, then %+v", first, got)
	}
	if got := must(c.LostWrites(t.Context(), apitest.ClusterAA, "site-b"))[0]; got.EarlierRescueID != first.VolumeID || got.RescuingID != "" {
		t.Errorf("the list has %+v", got)
	}
	if got := must(c.RescueCopy(t.Context(), apitest.ClusterAA, "site-b", client.RescueRequest{Reference: "a"})); got.Existing {
		t.Errorf("alone: %+v", got)
	}
}
