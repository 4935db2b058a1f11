package process

import (
	"context"
	"encoding/json"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// BeginDrill implements [driverhost.Driller].
func (r *remote) BeginDrill(ctx context.Context, req driverhost.DrillRequest) ([]driverhost.DrillCopy, error) {
	out, err := r.driver.BeginDrill(ctx, drillToWire(req))
	return each(out.GetCopies(), func(c *driverpb.DrillCopy) driverhost.DrillCopy {
		return driverhost.DrillCopy{
			Follows: c.GetFollows(), Location: c.GetLocation(), Writable: c.GetWritable(), Equal: c.GetEqual(),
			Compared: c.GetCompared(), Age: time.Duration(c.GetAge()), Problem: c.GetProblem(),
		}
	}), err
}

// BeginDrill implements [driverpb.DrillsServer].
func (s *server) BeginDrill(ctx context.Context, req *driverpb.DrillRequest) (*driverpb.BeginDrillResponse, error) {
	copies, err := optional(ctx, s.driver, driverhost.Driller.BeginDrill, drillOf(req))
	return &driverpb.BeginDrillResponse{Failure: failureOf(err), Copies: each(copies, func(c driverhost.DrillCopy) *driverpb.DrillCopy {
		return &driverpb.DrillCopy{
			Follows: c.Follows, Location: utf8Of(c.Location), Writable: c.Writable, Equal: c.Equal,
			Compared: c.Compared, Age: int64(c.Age), Problem: utf8Of(c.Problem),
		}
	})}, nil
}

// ConnectDrill implements [driverhost.Driller].
func (r *remote) ConnectDrill(ctx context.Context, req driverhost.DrillRequest) ([]json.RawMessage, error) {
	out, err := r.driver.ConnectDrill(ctx, drillToWire(req))
	return each(out.GetConnections(), func(info []byte) json.RawMessage { return info }), err
}

// ConnectDrill implements [driverpb.DrillsServer].
func (s *server) ConnectDrill(ctx context.Context, req *driverpb.DrillRequest) (*driverpb.ConnectDrillResponse, error) {
	all, err := optional(ctx, s.driver, driverhost.Driller.ConnectDrill, drillOf(req))
	return &driverpb.ConnectDrillResponse{Failure: failureOf(err), Connections: each(all, func(info json.RawMessage) []byte { return info })}, nil
}

// EndDrill implements [driverhost.Driller].
func (r *remote) EndDrill(ctx context.Context, req driverhost.DrillRequest) error {
	_, err := r.driver.EndDrill(ctx, drillToWire(req))
	return err
}

// EndDrill implements [driverpb.DrillsServer].
func (s *server) EndDrill(ctx context.Context, req *driverpb.DrillRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.Driller.EndDrill, drillOf(req))
}

func drillToWire(req driverhost.DrillRequest) *driverpb.DrillRequest {
	return &driverpb.DrillRequest{
		Call: callWith(req.Token), Id: req.ID, Target: req.Target, Volumes: each(req.Volumes, volumeToWire), Within: int64(req.Within), Reserve: req.Reserve,
		Points: req.Points,
	}
}

func drillOf(req *driverpb.DrillRequest) driverhost.DrillRequest {
	return driverhost.DrillRequest{
		Token: tokenIn(req), ID: req.GetId(), Target: req.GetTarget(), Volumes: each(req.GetVolumes(), volumeOf),
		Within: time.Duration(req.GetWithin()), Reserve: req.GetReserve(), Points: req.GetPoints(),
	}
}
