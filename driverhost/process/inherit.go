package process

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// Inherit implements [driverhost.Inheritor].
func (r *remote) Inherit(ctx context.Context, req driverhost.InheritRequest) ([]driverhost.Flaw, error) {
	out, err := r.driver.Inherit(ctx, &driverpb.InheritRequest{
		Call: callWith(req.Token), Volumes: each(req.Volumes, volumeToWire), Snapshots: each(req.Snapshots, snapshotToWire),
	})
	return flawsOf(out), err
}

func flawsOf(out *driverpb.InheritResponse) []driverhost.Flaw {
	return each(out.GetFlaws(), func(f *driverpb.Flaw) driverhost.Flaw {
		return driverhost.Flaw{ID: f.GetId(), Kind: driverhost.FlawKind(f.GetKind()), Problem: f.GetProblem()}
	})
}

// Inherit implements [driverpb.ImportsServer].
func (s *server) Inherit(ctx context.Context, req *driverpb.InheritRequest) (*driverpb.InheritResponse, error) {
	flaws, err := optional(ctx, s.driver, driverhost.Inheritor.Inherit, driverhost.InheritRequest{
		Token: tokenIn(req), Volumes: each(req.GetVolumes(), volumeOf), Snapshots: each(req.GetSnapshots(), snapshotOf),
	})
	return flawsToWire(flaws, err), nil
}

func flawsToWire(flaws []driverhost.Flaw, err error) *driverpb.InheritResponse {
	return &driverpb.InheritResponse{Failure: failureOf(err), Flaws: each(flaws, func(f driverhost.Flaw) *driverpb.Flaw {
		return &driverpb.Flaw{Id: utf8Of(f.ID), Kind: utf8Of(string(f.Kind)), Problem: utf8Of(f.Problem)}
	})}
}
