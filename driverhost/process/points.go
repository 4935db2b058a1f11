package process

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

var (
	_ driverhost.PointKeeper     = (*remote)(nil)
	_ driverhost.ReturnEstimator = (*remote)(nil)
)

// TakePoint implements [driverhost.PointKeeper]. The caller gets an error of [driverhost.RetryAfter] at once.
func (r *remote) TakePoint(ctx context.Context, req driverhost.PointRequest) error {
	_, err := r.driver.TakePoint(ctx, pointRequestToWire(req))
	return err
}

// TakePoint implements [driverpb.PointsServer].
func (s *server) TakePoint(ctx context.Context, req *driverpb.PointRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.PointKeeper.TakePoint, pointRequestOf(req))
}

// CheckPoint implements [driverhost.PointKeeper].
func (r *remote) CheckPoint(ctx context.Context, req driverhost.PointRequest) (driverhost.PointCheck, error) {
	out, err := r.driver.CheckPoint(ctx, pointRequestToWire(req))
	return driverhost.PointCheck{Usable: out.GetUsable(), Problem: out.GetProblem()}, err
}

// CheckPoint implements [driverpb.PointsServer].
func (s *server) CheckPoint(ctx context.Context, req *driverpb.PointRequest) (*driverpb.CheckPointResponse, error) {
	check, err := optional(ctx, s.driver, driverhost.PointKeeper.CheckPoint, pointRequestOf(req))
	return &driverpb.CheckPointResponse{Failure: failureOf(err), Usable: check.Usable, Problem: utf8Of(check.Problem)}, nil
}

// InspectPoint implements [driverhost.PointKeeper].
func (r *remote) InspectPoint(ctx context.Context, req driverhost.PointRequest) ([]driverhost.PointVolume, error) {
	out, err := r.driver.InspectPoint(ctx, pointRequestToWire(req))
	return each(out.GetVolumes(), func(v *driverpb.PointVolume) driverhost.PointVolume {
		return driverhost.PointVolume{Missing: v.GetMissing(), Changed: v.GetChanged(), Abandoned: v.GetAbandoned()}
	}), err
}

// InspectPoint implements [driverpb.PointsServer].
func (s *server) InspectPoint(ctx context.Context, req *driverpb.PointRequest) (*driverpb.InspectPointResponse, error) {
	volumes, err := optional(ctx, s.driver, driverhost.PointKeeper.InspectPoint, pointRequestOf(req))
	return &driverpb.InspectPointResponse{Failure: failureOf(err), Volumes: each(volumes, func(v driverhost.PointVolume) *driverpb.PointVolume {
		return &driverpb.PointVolume{Missing: v.Missing, Changed: v.Changed, Abandoned: v.Abandoned}
	})}, nil
}

// ReturnToPoint implements [driverhost.PointKeeper].
func (r *remote) ReturnToPoint(ctx context.Context, req driverhost.PointRequest) error {
	_, err := r.driver.ReturnToPoint(ctx, pointRequestToWire(req))
	return err
}

// ReturnToPoint implements [driverpb.PointsServer].
func (s *server) ReturnToPoint(ctx context.Context, req *driverpb.PointRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.PointKeeper.ReturnToPoint, pointRequestOf(req))
}

// EstimateReturn implements [driverhost.ReturnEstimator]. It returns [errors.ErrUnsupported] if the driver lacks the call.
func (r *remote) EstimateReturn(ctx context.Context, req driverhost.PointRequest) ([]driverhost.ReturnDemand, error) {
	out, err := r.driver.EstimateReturn(ctx, pointRequestToWire(req))
	if status.Code(err) == codes.Unimplemented {
		return nil, errors.ErrUnsupported
	}
	return each(out.GetDemands(), func(d *driverpb.ReturnDemand) driverhost.ReturnDemand {
		return driverhost.ReturnDemand{Limit: d.GetLimit(), Objects: d.GetObjects(), Needed: d.GetNeeded(), Free: d.GetFree(), Total: d.GetTotal()}
	}), err
}

// EstimateReturn implements [driverpb.PointsServer].
func (s *server) EstimateReturn(ctx context.Context, req *driverpb.PointRequest) (*driverpb.EstimateReturnResponse, error) {
	demands, err := optional(ctx, s.driver, driverhost.ReturnEstimator.EstimateReturn, pointRequestOf(req))
	return &driverpb.EstimateReturnResponse{Failure: failureOf(err), Demands: each(demands, func(d driverhost.ReturnDemand) *driverpb.ReturnDemand {
		return &driverpb.ReturnDemand{Limit: utf8Of(d.Limit), Objects: d.Objects, Needed: d.Needed, Free: d.Free, Total: d.Total}
	})}, nil
}

// PrunePoints implements [driverhost.PointKeeper].
func (r *remote) PrunePoints(ctx context.Context, req driverhost.PruneRequest) error {
	volumes := each(req.Volumes, func(v driverhost.PrunedVolume) *driverpb.PrunedVolume {
		return &driverpb.PrunedVolume{Volume: volumeToWire(v.Volume), Keep: v.Keep, Discard: v.Discard}
	})
	_, err := r.driver.PrunePoints(ctx, &driverpb.PruneRequest{Call: longCallWith(req.Token), Site: req.Site, Volumes: volumes})
	return err
}

// PrunePoints implements [driverpb.PointsServer].
func (s *server) PrunePoints(ctx context.Context, req *driverpb.PruneRequest) (*driverpb.Done, error) {
	volumes := each(req.GetVolumes(), func(v *driverpb.PrunedVolume) driverhost.PrunedVolume {
		return driverhost.PrunedVolume{Volume: volumeOf(v.GetVolume()), Keep: v.GetKeep(), Discard: v.GetDiscard()}
	})
	return optionalDone(ctx, s.driver, driverhost.PointKeeper.PrunePoints, driverhost.PruneRequest{
		Token: tokenIn(req), Site: req.GetSite(), Volumes: volumes,
	})
}

// CopyPoint implements [driverhost.PointKeeper].
func (r *remote) CopyPoint(ctx context.Context, req driverhost.CopyPointRequest) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.CopyPoint(ctx, &driverpb.CopyPointRequest{
		Call: callWith(req.Token), Volume: volumeToWire(req.Volume), Source: volumeToWire(req.Source), Point: req.Point,
	})
	return updateOf(out.GetUpdate()), err
}

// CopyPoint implements [driverpb.PointsServer].
func (s *server) CopyPoint(ctx context.Context, req *driverpb.CopyPointRequest) (*driverpb.VolumeResponse, error) {
	return updated(optional(ctx, s.driver, driverhost.PointKeeper.CopyPoint, driverhost.CopyPointRequest{
		Token: tokenIn(req), Volume: volumeOf(req.GetVolume()), Source: volumeOf(req.GetSource()), Point: req.GetPoint(),
	}))
}

func pointRequestToWire(req driverhost.PointRequest) *driverpb.PointRequest {
	return &driverpb.PointRequest{
		Call: callWith(req.Token), Id: req.ID, Site: req.Site, Volumes: each(req.Volumes, volumeToWire), Target: req.Target, KeepAs: req.KeepAs,
	}
}

func pointRequestOf(req *driverpb.PointRequest) driverhost.PointRequest {
	return driverhost.PointRequest{
		Token: tokenIn(req), ID: req.GetId(), Site: req.GetSite(), Volumes: each(req.GetVolumes(), volumeOf),
		Target: req.GetTarget(), KeepAs: req.GetKeepAs(),
	}
}
