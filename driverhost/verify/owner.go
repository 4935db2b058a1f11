package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"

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
	r.transferred = v.ID
	return nil
}

func (r *run) findsOwner(ctx context.Context) error {
	finder, ok := r.driver.(driverhost.Finder)
	i := slices.IndexFunc(r.volumes, func(v driverhost.Volume) bool { return v.ID == r.transferred })
	if !ok || i < 0 {
		return skip("no owner was recorded")
	}
	v := r.volumes[i]
	v.Site = r.active
	res, err := finder.Find(ctx, driverhost.FindRequest{ActiveBackendID: r.active, Volumes: []driverhost.Volume{v}})
	switch {
	case err != nil:
		return err
	case len(res.Volumes) != 1:
		return fmt.Errorf("got %d results for 1 volume", len(res.Volumes))
	case res.Volumes[0].Owner != lastOwner():
		return fmt.Errorf("the volume is found with the owner %+v, not with the last one, %+v", res.Volumes[0].Owner, lastOwner())
	}
	return nil
}
