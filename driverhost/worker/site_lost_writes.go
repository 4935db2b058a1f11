package worker

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// listTimeout is how long a driver that lists what its storage holds may make no progress.
const listTimeout = 30 * time.Second

// LostWrites lists a page of the copies that only one site of a cluster has.
func (h *Host) LostWrites(
	ctx context.Context, cluster string, req driverhost.LostWritesRequest,
) (found []driverhost.LostCopy, err error) {
	w, err := h.workerIn(cluster)
	if err != nil {
		return nil, err
	}

	ctx, cancel := driverhost.WithProgressTimeout(ctx, listTimeout)
	defer cancel()
	err = w.requests.queryDriver(ctx, func(ctx context.Context, driver driverhost.Driver, _ driverhost.Token) error {
		rescuer, err := offered[driverhost.Rescuer](driver, driver.Capabilities().Rescue, "rescue")
		if err != nil {
			return err
		}

		found, err = rescuer.LostWrites(ctx, req)
		if err == nil && (len(found) > req.Limit || (len(found) > 0 && found[0].Reference <= req.After)) {
			err = fmt.Errorf("the driver returned %d copies from %q when asked for %d after %q",
				len(found), found[0].Reference, req.Limit, req.After)
		}
		return err
	})
	return found, err
}

func rescue(ctx context.Context, driver driverhost.Driver, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error) {
	rescuer, err := offered[driverhost.Rescuer](driver, driver.Capabilities().Rescue, "rescue")
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	return rescuer.RescueVolume(ctx, req)
}
