package file_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// manyReplicated creates empty volumes with their replicas, and returns a request that has led to the
// primary site. It leaves the driver without syncs.
func manyReplicated(tb testing.TB, d *file.Driver, volumes int) *driverhost.FailoverRequest {
	tb.Helper()
	d.OnSync(func(*os.File) error { return nil })
	req := &driverhost.FailoverRequest{Token: epoch(1), From: secondary, Target: primary}
	for i := range volumes {
		req.Volumes = append(req.Volumes, replicated(fmt.Sprint("v", i)))
		create(tb, d, req.Token, req.Volumes[i])
	}
	must(tb, d.Round(tb.Context(), primary, secondary, req.Token))
	return req
}

// changeSides turns a request around, and carries it out.
func changeSides(tb testing.TB, d *file.Driver, req *driverhost.FailoverRequest) {
	tb.Helper()
	req.Token.Epoch++
	req.ID, req.From, req.Target = fmt.Sprint("f", req.Token.Epoch), req.Target, req.From
	if req.Planned {
		must(tb, d.Demote(tb.Context(), driverhost.DemoteRequest{Token: req.Token, ID: req.ID, From: req.From, Target: req.Target, Volumes: req.Volumes}))
	}
	res, err := d.Failover(tb.Context(), *req)
	must(tb, err)
	for _, v := range res.Volumes {
		if v.Failed {
			tb.Fatal(v.Error)
		}
	}
}

// A sync takes as long as all other work for several volumes.
func TestFailoversSyncNothingForAnEmptyVolume(t *testing.T) {
	t.Parallel()
	for _, planned := range []bool{true, false} {
		syncs := map[int]int{}
		for _, volumes := range []int{2, 20} {
			d := newBackend(t, secondary).quiet()
			req := manyReplicated(t, d, volumes)
			req.Planned = planned
			d.OnSync(func(*os.File) error { syncs[volumes]++; return nil })
			for range 3 {
				changeSides(t, d, req)
			}
		}
		if syncs[2] != syncs[20] {
			t.Errorf("planned %v: syncs by the number of volumes: %v", planned, syncs)
		}
	}
}

// Until this round has ended, the next failover has to do its work too.
func TestOldSiteFollowsWithoutASyncForEachEmptyVolume(t *testing.T) {
	t.Parallel()
	syncs := map[int]int{}
	for _, volumes := range []int{2, 20} {
		d := newBackend(t, secondary).quiet()
		req := manyReplicated(t, d, volumes)
		changeSides(t, d, req)
		changeSides(t, d, req)
		d.OnSync(func(*os.File) error { syncs[volumes]++; return nil })
		must(t, d.Round(t.Context(), primary, secondary, req.Token))
	}
	if syncs[2] != syncs[20] {
		t.Errorf("syncs by the number of volumes: %v", syncs)
	}
}

// The secondary's map is from before its promotion, and the source has that content again.
func TestOldSiteForgetsTheMapOfAChangedVolume(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.quiet()
	req := manyReplicated(t, d, 1)
	write(t, b.volume(primary, "v0"), 0, pattern(1))
	must(t, d.Round(t.Context(), primary, secondary, req.Token))
	changeSides(t, d, req)
	write(t, b.volume(secondary, "v0"), 0, pattern(2))
	changeSides(t, d, req)
	write(t, b.volume(primary, "v0"), 0, pattern(1))
	must(t, d.Round(t.Context(), primary, secondary, req.Token))
	checkVolume(t, b.replica(secondary, "v0"), gib, 1)
}
