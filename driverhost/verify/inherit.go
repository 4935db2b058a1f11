package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// checkInherit checks that the driver finds the differences between imported records and the storage.
func (r *run) checkInherit(ctx context.Context, inheritor driverhost.Inheritor, v *driverhost.Volume) error {
	expectFlaws := func(what string, req driverhost.InheritRequest, want ...driverhost.FlawKind) error {
		req.Token = r.token
		flaws, err := inheritor.Inherit(ctx, req)
		if err == nil && !hasFlaws(flaws, want) {
			err = fmt.Errorf("%s: the flaws are %v, want %v", what, flaws, want)
		}
		return err
	}

	return r.withSnapshot(ctx, v, func(made *driverhost.SnapshotRequest) error {
		// These records match the storage.
		v.Site = r.active
		made.Snapshot.Volume.Site = r.active
		sound := driverhost.InheritRequest{Volumes: []driverhost.Volume{*v}, Snapshots: []driverhost.Snapshot{made.Snapshot}}

		// Each of these has one flaw.
		larger := *v
		larger.SizeGiB++
		wrongSize := driverhost.InheritRequest{Volumes: []driverhost.Volume{larger}}

		absent := r.newVolume(1)
		absent.Site = r.active
		absent.Status = v.Status
		missingVolume := driverhost.InheritRequest{Volumes: []driverhost.Volume{absent}}
		missingSnapshot := driverhost.InheritRequest{Snapshots: []driverhost.Snapshot{newSnapshot(v)}}

		return errors.Join(
			twice(func() error { return expectFlaws("a sound volume with its snapshot", sound) }),
			expectFlaws("a volume of another size", wrongSize, driverhost.FlawSize),
			expectFlaws("a missing volume", missingVolume, driverhost.FlawMissing),
			expectFlaws("a missing snapshot", missingSnapshot, driverhost.FlawMissing),
			ifReachable(r.holds(ctx, v, created)), // the calls have not changed the data
		)
	})
}

// hasFlaws reports whether a driver has found the wanted flaws, or has reported that it cannot check. It
// ignores FlawNotFollowing, because a new volume need not have a replica yet.
func hasFlaws(flaws []driverhost.Flaw, want []driverhost.FlawKind) bool {
	var found []driverhost.FlawKind
	cannotCheck := false
	for _, f := range flaws {
		if f.Kind == driverhost.FlawUnchecked {
			cannotCheck = true
		} else if f.Kind != driverhost.FlawNotFollowing {
			found = append(found, f.Kind)
		}
	}
	return slices.Equal(found, want) || (cannotCheck && len(found) == 0)
}

// honoursNameID checks that the driver reads and deletes a volume by its name_id. After a migration in Cinder,
// that is the volume's name on the storage.
func (r *run) honoursNameID(ctx context.Context, driver driverhost.Driver, v *driverhost.Volume) error {
	if err := r.createScratch(ctx, v); err != nil {
		return err
	}

	migrated := *v
	migrated.ID = uuid.NewString()
	migrated.NameID = v.ID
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
