package v1_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestTheDryRunCountsTheCapacityOfReturns(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	node := apitest.NewNode(t)
	node.AddTwoDisks(t)
	node.TakePoint(t, "p1", time.Now().Add(-time.Hour))
	var found preflight.ReturnCapacity
	var failure error
	c := goClient(t, apitest.NewServer(t, node, func(cfg *api.Config) {
		cfg.EstimateReturns = func(context.Context, preflight.ReturnScope) (preflight.ReturnCapacity, error) { return found, failure }
	}))

	forced := client.FailoverRequest{Cluster: apitest.ClusterAA, BackendID: "site-b"}
	version := must(c.PlanFailover(t.Context(), forced)).Version
	want := func(req client.FailoverRequest, result string, phrases ...string) {
		t.Helper()
		plan := must(c.PlanFailover(t.Context(), req))
		var got client.Check
		if i := slices.IndexFunc(plan.Checks, func(c client.Check) bool { return c.Name == "capacity" }); i >= 0 {
			got = plan.Checks[i]
		}
		if got.Result != result || !plan.Possible {
			t.Errorf("got %+v, want the result %q in a possible plan", got, result)
		}
		wantPhrases(t, got.Message, phrases...)
	}
	want(forced, "") // the driver cannot tell

	found = preflight.ReturnCapacity{Returns: 4, Measured: 4, Limits: []preflight.CapacityLimit{
		{Name: "the OSDs", Needed: 2 * gib, Spared: gib, Free: 50 * gib}, {Name: "the quota", Needed: 2 * gib, Spared: gib, Free: 3 * gib},
	}}
	want(forced, "ok", "need up to 2.0 GiB at site-b, and the quota has 3.0 GiB free")

	found.Measured = 3
	found.Limits[1].Needed = 5 * gib
	want(forced, "warning", "estimated from 3 of 4 instances", "stays blocked", "add 3.0 GiB, or use --recovery newest")
	if got := must(c.PlanFailover(t.Context(), forced)).Version; got != version {
		t.Errorf("the measurement has changed the version from %s to %s", version, got)
	}

	earlier := forced
	earlier.Point = time.Now()
	earlier.AllowGap = true
	want(earlier, "warning", "choose a later --point")
	newest := forced
	newest.Recovery = client.RecoverNewest
	want(newest, "")

	failure = errors.New("no member answers")
	want(forced, "warning", "it is unknown whether", "no member answers")
}
