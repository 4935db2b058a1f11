package process_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func (d *tested) TakePoint(_ context.Context, req driverhost.PointRequest) error {
	d.note(said("take", req))
	return driverhost.RetryAfter(time.Minute, driverhost.ErrBusy)
}

func (d *tested) CheckPoint(_ context.Context, req driverhost.PointRequest) (driverhost.PointCheck, error) {
	d.note(said("check", req))
	return driverhost.PointCheck{Usable: true, Problem: "differs"}, nil
}

func (d *tested) InspectPoint(_ context.Context, req driverhost.PointRequest) ([]driverhost.PointVolume, error) {
	d.note(said("inspect", req))
	return []driverhost.PointVolume{{Missing: true}, {Changed: true, Abandoned: true}}, nil
}

func (d *tested) ReturnToPoint(_ context.Context, req driverhost.PointRequest) error {
	d.note(said("return", req))
	return nil
}

func returnDemands() []driverhost.ReturnDemand {
	return []driverhost.ReturnDemand{{Limit: "the quota", Objects: true, Needed: 1, Free: 2, Total: 3}}
}

func (d *tested) EstimateReturn(_ context.Context, req driverhost.PointRequest) ([]driverhost.ReturnDemand, error) {
	d.note(said("estimate", req))
	return returnDemands(), nil
}

func (d *tested) PrunePoints(_ context.Context, req driverhost.PruneRequest) error {
	d.note(said("prune", req))
	return nil
}

func (d *tested) CopyPoint(_ context.Context, req driverhost.CopyPointRequest) (driverhost.VolumeUpdate, error) {
	d.note(said("copy", req))
	return driverhost.VolumeUpdate{ProviderLocation: new("copied")}, nil
}

func TestCallsAboutPointsReachTheDriver(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, _ := opened(t, config(dir, ""), leased(ample), nil)
	d, ok := p.(driverhost.PointKeeper)
	if !ok {
		t.Fatalf("%T lacks the calls", p)
	}
	token := driverhost.Token{Epoch: 3, Claim: 9}
	volumes := []driverhost.Volume{{ID: "v"}, {ID: "w", Disk: true}}
	point := driverhost.PointRequest{Token: token, ID: "p", Site: "default", Volumes: volumes, Target: "site-b", KeepAs: "kept-1"}

	// A repetition would wait for a minute.
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if _, again := driverhost.RetryDelay(d.TakePoint(ctx, point)); !again || ctx.Err() != nil {
		t.Error("the request for another attempt did not reach the caller at once")
	}

	if got, err := d.CheckPoint(t.Context(), point); err != nil || got != (driverhost.PointCheck{Usable: true, Problem: "differs"}) {
		t.Errorf("check: %+v, %v", got, err)
	}
	if got, err := d.InspectPoint(t.Context(), point); err != nil || !slices.Equal(got, []driverhost.PointVolume{{Missing: true}, {Changed: true, Abandoned: true}}) {
		t.Errorf("inspect: %+v, %v", got, err)
	}
	if err := d.ReturnToPoint(t.Context(), point); err != nil {
		t.Error(err)
	}
	estimator, _ := p.(driverhost.ReturnEstimator)
	if got, err := estimator.EstimateReturn(t.Context(), point); err != nil || !slices.Equal(got, returnDemands()) {
		t.Errorf("estimate: %+v, %v", got, err)
	}
	prune := driverhost.PruneRequest{Token: token, Site: "default", Volumes: []driverhost.PrunedVolume{
		{Volume: volumes[0], Keep: []string{"p"}, Discard: []string{"kept-1"}},
	}}
	if err := d.PrunePoints(t.Context(), prune); err != nil {
		t.Error(err)
	}
	copied := driverhost.CopyPointRequest{Token: token, Volume: volumes[0], Source: volumes[1], Point: "p"}
	if got, err := d.CopyPoint(t.Context(), copied); err != nil || *got.ProviderLocation != "copied" {
		t.Errorf("copy: %+v, %v", got, err)
	}
	for _, want := range []string{
		said("take", point), said("check", point), said("inspect", point), said("return", point), said("prune", prune), said("copy", copied),
		said("estimate", point),
	} {
		await(t, dir, want)
	}
}
