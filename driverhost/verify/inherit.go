package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func (r *run) inherits(ctx context.Context, inheritor driverhost.Inheritor, v *driverhost.Volume) error {
	return r.withSnapshot(ctx, v, func(made *driverhost.SnapshotRequest) error {
		v.Site, made.Snapshot.Volume.Site = r.active, r.active
		larger, absent := *v, r.newVolume(1)
		larger.SizeGiB++
		absent.Site, absent.Status = r.active, v.Status
		sound := driverhost.InheritRequest{Volumes: []driverhost.Volume{*v}, Snapshots: []driverhost.Snapshot{made.Snapshot}}

		judges := func(what string, req driverhost.InheritRequest, want ...driverhost.FlawKind) error {
			req.Token = r.token
			flaws, err := inheritor.Inherit(ctx, req)
			if err == nil && !hasFlaws(flaws, want) {
				err = fmt.Errorf("%s: the flaws are %v, want %v", what, flaws, want)
			}
			return err
		}

		return errors.Join(
			twice(func() error { return judges("a sound volume with its snapshot", sound) }),
			judges("a volume of another size", driverhost.InheritRequest{Volumes: []driverhost.Volume{larger}}, driverhost.FlawSize),
			judges("a missing volume", driverhost.InheritRequest{Volumes: []driverhost.Volume{absent}}, driverhost.FlawMissing),
			judges("a missing snapshot", driverhost.InheritRequest{Snapshots: []driverhost.Snapshot{newSnapshot(v)}}, driverhost.FlawMissing),
			ifReachable(r.holds(ctx, v, created)),
		)
	})
}

// hasFlaws reports whether a driver has found what it should, or admits that it cannot check. A
// new volume need not follow yet.
func hasFlaws(flaws []driverhost.Flaw, want []driverhost.FlawKind) bool {
	var found []driverhost.FlawKind
	admits := false
	for _, f := range flaws {
		if f.Kind == driverhost.FlawUnchecked {
			admits = true
		} else if f.Kind != driverhost.FlawNotFollowing {
			found = append(found, f.Kind)
		}
	}
	return slices.Equal(found, want) || admits && len(found) == 0
}

// honoursNameID gives a volume the record that Cinder leaves after a migration.
func (r *run) honoursNameID(ctx context.Context, driver driverhost.Driver, v *driverhost.Volume) error {
	if err := r.createScratch(ctx, v); err != nil {
		return err
	}
	migrated := *v
	migrated.ID, migrated.NameID = uuid.NewString(), v.ID
	if err := r.holds(ctx, &migrated, created); err != nil {
		return err
	}
	if err := driver.DeleteVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: migrated}); err != nil {
		return err
	}
	if r.holds(ctx, v, created) == nil {
		return errors.New("the deletion succeeded and left the data")
	}
	return nil
}
