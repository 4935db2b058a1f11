package verify

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// lastOwner is the owner that a driver must find after recordsOwners.
func lastOwner() driverhost.Owner {
	return driverhost.Owner{ProjectID: "taker", UserID: "verify", Since: 2}
}

// recordsOwners records two transfers in the wrong order, as a late call would.
func (r *run) recordsOwners(ctx context.Context, v *driverhost.Volume) error {
	keeper, ok := r.driver.(driverhost.OwnerKeeper)
	if !ok || !r.driver.Capabilities().Find {
		return errors.New("the capability owners needs RecordOwner and the capability find")
	}
	for _, o := range []driverhost.Owner{lastOwner(), lastOwner(), {ProjectID: "giver", Since: 1}} {
		if err := keeper.RecordOwner(ctx, driverhost.OwnerRequest{Token: r.token, Volume: *v, Owner: o}); err != nil {
			return err
		}
	}
	return nil
}
