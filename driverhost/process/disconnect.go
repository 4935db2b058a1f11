package process

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// DisconnectVolume implements [driverhost.Disconnecter].
func (r *remote) DisconnectVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	_, err := r.driver.DisconnectVolume(ctx, volumeRequestToWire(req))
	return err
}

// DisconnectVolume implements [driverpb.ConnectionsServer].
func (s *server) DisconnectVolume(ctx context.Context, req *driverpb.VolumeRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.Disconnecter.DisconnectVolume, volumeRequestOf(req))
}
