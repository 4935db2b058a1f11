package v1_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// siteWithCopies is a driver with copies of the ledger. The one with the reference 0007 has no record.
func siteWithCopies(count int, lists *atomic.Int64) func(*api.Config) {
	return func(cfg *api.Config) {
		cfg.LostWrites = func(_ context.Context, _, _, after string, limit int) (page []api.LostCopy, _ error) {
			lists.Add(1)
			for i := range count {
				c := api.LostCopy{Reference: fmt.Sprintf("%04d", i), StorageID: ledger, SizeGiB: 1, WrittenAt: time.Unix(9, 0)}
				if i == 7 {
					c.StorageID = "gone"
				}
				if c.Reference > after && len(page) < limit {
					page = append(page, c)
				}
			}
			return page, nil
		}
	}
}

func TestOneRequestRescuesManyCopies(t *testing.T) {
	t.Parallel()
	n := nodeWithLedger(t)
	var lists atomic.Int64
	c := goClient(t, apitest.NewServer(t, n, siteWithCopies(2500, &lists)))
	references := []string{"2499", "0001", "0007", "0002", "0002", "0500x"}

	first := must(c.RescueCopies(t.Context(), apitest.ClusterAA, "site-b", references))
	if len(first) != 5 || first[2].Error == "" || first[3].Error == "" {
		t.Fatalf("got %+v", first)
	}
	if first[2].Cause != client.CodeOwnerUnknown || first[3].Cause != client.CodeNotFound ||
		first[3].Subject != client.SubjectLostCopy {
		t.Errorf("the causes are missing in %+v", first)
	}
	if lists.Load() != 2 {
		t.Errorf("the driver has listed the site %d times, want 2", lists.Load())
	}
	if got := must(c.Rescues(t.Context(), apitest.ClusterAA)); got.Copying != 3 || got.Done+got.Failed != 0 {
		t.Errorf("at the start: %+v", got)
	}

	oldest := n.Known().Owed("vol1@aa", 1)[0]
	n.Do(t, fsm.EndOperation{Operation: oldest.ID, Host: "vol1@aa", Epoch: 1, Error: "no space"})
	n.Locate(t)
	got := must(c.Rescues(t.Context(), apitest.ClusterAA))
	if got.Done != 2 || got.Failed != 1 || got.Volumes[0].State != client.RescueFailed {
		t.Fatalf("at the end: %+v", got)
	}

	// A repeat makes a volume only for the rescue that has failed.
	for i, again := range must(c.RescueCopies(t.Context(), apitest.ClusterAA, "site-b", references)) {
		wantsExisting := first[i].VolumeID != "" && first[i].VolumeID != got.Volumes[0].ID
		if again.Existing != wantsExisting || (wantsExisting && again.VolumeID != first[i].VolumeID) {
			t.Errorf("first %+v, then %+v", first[i], again)
		}
	}
}

func TestOnlyAnotherNameRescuesACopyTwice(t *testing.T) {
	t.Parallel()
	n := nodeWithLedger(t)
	c := goClient(t, apitest.NewServer(t, n, siteWithCopies(1, new(atomic.Int64))))
	rescue := func(name string) client.RescueOutcome {
		return must(c.RescueCopy(t.Context(), apitest.ClusterAA, "site-b", client.RescueRequest{Reference: "0000", Name: name}))
	}
	first := rescue("")
	if got := must(c.LostWrites(t.Context(), apitest.ClusterAA, "site-b"))[0]; got.RescuingID != first.VolumeID {
		t.Errorf("while it copies: %+v", got)
	}
	for _, name := range []string{"", "db-rescued"} {
		if got := rescue(name); !got.Existing || got.VolumeID != first.VolumeID {
			t.Errorf("with the name %q: %+v", name, got)
		}
		n.Locate(t)
	}
	if got := rescue("second"); got.Existing || got.VolumeID == first.VolumeID {
		t.Errorf("with another name: %+v", got)
	}
}

func TestARescueCountsUntilTheSiteIsLostAgain(t *testing.T) {
	t.Parallel()
	n := nodeWithLedger(t)
	n.Report(t, apitest.ClusterAA, fsm.Abilities{Ancestry: true})
	c := goClient(t, apitest.NewServer(t, n, siteWithCopies(1, new(atomic.Int64))))
	failOver := func(id, target string) string {
		n.Do(t, fsm.RequestFailover{ID: id, Cluster: apitest.ClusterAA, Target: target, Mode: fsm.Forced})
		n.Finish(t, "")
		return must(c.LostWrites(t.Context(), apitest.ClusterAA, fsm.DefaultBackendID))[0].RescuedID
	}
	failOver("away", "site-b")
	id := must(c.Rescue(t.Context(), apitest.ClusterAA, fsm.DefaultBackendID, client.RescueRequest{Reference: "0000"}))
	n.Locate(t)
	if got := failOver("back", fsm.DefaultBackendID); got != id {
		t.Errorf("after the failback the copy is rescued as %q, want %q", got, id)
	}
	if got := failOver("again", "site-b"); got != "" {
		t.Errorf("after the next loss the copy is rescued as %q", got)
	}
}
