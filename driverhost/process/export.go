package process

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// Export implements [driverhost.Exporter].
func (r *remote) Export(ctx context.Context, req driverhost.ConnectionRequest) (driverhost.Export, error) {
	out := new(driverpb.ConnectionResponse)
	err := r.driver.conn.Invoke(ctx, driverpb.Driver_InitializeConnection_FullMethodName, connectionToWire(req), out) // the generated call drops the answer of a failure
	return driverhost.Export{VolumeUpdate: updateOf(out.GetUpdate()), Info: out.GetInfo(), InitiatorData: out.GetInitiatorData()}, err
}

// InitializeConnection implements [driverpb.DriverServer].
func (s *server) InitializeConnection(ctx context.Context, req *driverpb.ConnectionRequest) (*driverpb.ConnectionResponse, error) {
	exporter, ok := s.driver.(driverhost.Exporter)
	if !ok || !s.driver.Capabilities().Export {
		info, err := s.driver.InitializeConnection(ctx, connectionOf(req))
		return &driverpb.ConnectionResponse{Failure: failureOf(err), Info: info}, nil
	}
	made, err := exporter.Export(ctx, connectionOf(req))
	return &driverpb.ConnectionResponse{
		Failure: failureOf(err), Info: made.Info, Update: updateToWire(made.VolumeUpdate), InitiatorData: utf8Of(made.InitiatorData),
	}, nil
}
