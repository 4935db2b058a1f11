package process

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// Tend implements [driverhost.Tender].
func (r *remote) Tend(ctx context.Context, req driverhost.TendRequest) error {
	_, err := r.driver.Tend(ctx, &driverpb.TendRequest{
		Call:      callWith(req.Token),
		InUse:     each(req.InUse, volumeToWire),
		RpoTarget: int64(req.RPOTarget),
	})
	return err
}

// Tend implements [driverpb.UpkeepServer].
func (s *server) Tend(ctx context.Context, req *driverpb.TendRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.Tender.Tend, driverhost.TendRequest{
		Token:     tokenIn(req),
		InUse:     each(req.GetInUse(), volumeOf),
		RPOTarget: time.Duration(req.GetRpoTarget()),
	})
}

// Prepare implements [driverhost.Preparer].
func (r *remote) Prepare(ctx context.Context, req driverhost.DemoteRequest) error {
	wire := demotionToWire(callWith(req.Token), req)
	volumes, err := withVolumes(wire, req.Volumes)
	if err == nil {
		_, err = r.driver.Prepare(ctx, wire, volumes)
	}
	return err
}

// Prepare implements [driverpb.UpkeepServer].
func (s *server) Prepare(ctx context.Context, req *driverpb.DemoteRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.Preparer.Prepare, demotionOf(req))
}
