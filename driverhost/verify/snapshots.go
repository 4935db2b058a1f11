package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func newSnapshot(v *driverhost.Volume) driverhost.Snapshot {
	return driverhost.Snapshot{ID: uuid.NewString(), Name: v.Name, SizeGiB: v.SizeGiB, Volume: *v}
}

func noteSnapshot(sn *driverhost.Snapshot, update driverhost.SnapshotUpdate) {
	set(&sn.ProviderID, update.ProviderID)
	set(&sn.ProviderLocation, update.ProviderLocation)
}

// withSnapshot creates a volume, and a snapshot that lasts while use runs.
func (r *run) withSnapshot(ctx context.Context, v *driverhost.Volume, use func(*driverhost.SnapshotRequest) error) error {
	if err := r.createScratch(ctx, v); err != nil {
		return err
	}
	req := driverhost.SnapshotRequest{Token: r.token, Snapshot: newSnapshot(v)}
	update, err := r.driver.CreateSnapshot(ctx, req)
	if err != nil {
		return err
	}
	noteSnapshot(&req.Snapshot, update)
	err = use(&req)
	return joinCleanup(err, r.driver.DeleteSnapshot(ctx, req))
}

func (r *run) reverts(ctx context.Context, reverter driverhost.Reverter, v *driverhost.Volume) error {
	return r.withSnapshot(ctx, v, func(req *driverhost.SnapshotRequest) error {
		return twice(func() error {
			if err := ifReachable(r.writes(ctx, v, "after the snapshot")); err != nil {
				return err
			}
			update, err := reverter.RevertVolume(ctx, *req)
			if err != nil {
				return err
			}
			note(v, update)
			req.Snapshot.Volume = *v
			return ifReachable(r.holds(ctx, v, created+"\x00"))
		})
	})
}

func (r *run) adoptsSnapshot(ctx context.Context, adopter driverhost.SnapshotAdopter, v *driverhost.Volume) error {
	return r.withSnapshot(ctx, v, func(req *driverhost.SnapshotRequest) error {
		adopt := driverhost.ManageSnapshotRequest{Token: r.token, Snapshot: newSnapshot(v), Reference: "no-such-" + uuid.NewString()}
		_, err := adopter.ManageSnapshot(ctx, adopt)
		if err == nil {
			return errors.New("an unknown reference was adopted")
		}

		if adopt.Reference, err = r.releaseSnapshot(ctx, adopter, *req); err != nil {
			return err
		}

		return twice(func() error {
			got, err := adopter.ManageSnapshot(ctx, adopt)
			if err != nil {
				return err
			}
			req.Snapshot = adopt.Snapshot
			noteSnapshot(&req.Snapshot, got.SnapshotUpdate)
			if got.SizeGiB != v.SizeGiB {
				return fmt.Errorf("the adopted snapshot has %d GiB, want %d", got.SizeGiB, v.SizeGiB)
			}
			return nil
		})
	})
}

// releaseSnapshot unmanages a snapshot, and returns the reference under which it is listed then.
func (r *run) releaseSnapshot(ctx context.Context, adopter driverhost.SnapshotAdopter, req driverhost.SnapshotRequest) (string, error) {
	before, err := r.adoptableSnapshots(ctx, adopter, req.Snapshot)
	if err != nil {
		return "", err
	}
	if err := twice(func() error { return adopter.UnmanageSnapshot(ctx, req) }); err != nil {
		return "", err
	}
	found, err := r.adoptableSnapshots(ctx, adopter)
	if err != nil {
		return "", err
	}
	found = slices.DeleteFunc(found, func(reference string) bool {
		return slices.Contains(before, reference) && !strings.Contains(reference, req.Snapshot.ID) // some drivers list managed snapshots, too
	})
	if len(found) != 1 {
		return "", fmt.Errorf("after one snapshot was unmanaged, %d more can be adopted: %q", len(found), found)
	}
	return found[0], nil
}

// adoptableSnapshots lists the references that are safe to adopt, one on each page.
func (r *run) adoptableSnapshots(ctx context.Context, adopter driverhost.SnapshotAdopter, known ...driverhost.Snapshot) (references []string, err error) {
	req := driverhost.ManageableSnapshotsRequest{Limit: 1}
	if r.driver.Capabilities().Known {
		req.Known = known
	}
	for {
		page, err := adopter.ManageableSnapshots(ctx, req)
		switch {
		case err != nil || len(page) == 0:
			return references, err
		case len(page) > req.Limit || page[0].Reference <= req.After:
			return nil, fmt.Errorf("asked for one snapshot after %q, the driver lists %d from %q", req.After, len(page), page[0].Reference)
		case page[0].Unsafe == "":
			references = append(references, page[0].Reference)
		}
		req.After = page[0].Reference
	}
}

// snapshotsGroup cannot show that the snapshots are of one point in time.
func (r *run) snapshotsGroup(ctx context.Context, snapshotter driverhost.GroupSnapshotter, v *driverhost.Volume) error {
	if err := r.createScratch(ctx, v); err != nil {
		return err
	}
	return r.inGroup(ctx, v, func(group driverhost.Group) error {
		req := driverhost.GroupSnapshotRequest{Token: r.token, ID: uuid.NewString(), Name: v.Name, Group: group, Snapshots: []driverhost.Snapshot{newSnapshot(v)}}
		sn := &req.Snapshots[0]
		err := twice(func() error {
			updates, err := snapshotter.CreateGroupSnapshot(ctx, req)
			noteSnapshot(sn, updates[sn.ID])
			return err
		})
		if errors.Is(err, errors.ErrUnsupported) {
			return skip("the driver leaves this group to the agent")
		}
		if err == nil && r.driver.Capabilities().Copy {
			err = r.restores(ctx, sn)
		}
		return joinCleanup(err, twice(func() error { return snapshotter.DeleteGroupSnapshot(ctx, req) }))
	})
}

// restores returns an error unless a volume of a snapshot has the text of createScratch.
func (r *run) restores(ctx context.Context, sn *driverhost.Snapshot) error {
	return r.scratch(ctx, func(v *driverhost.Volume) error {
		update, err := r.driver.CreateVolumeFrom(ctx, driverhost.CopyRequest{Token: r.token, Volume: *v, Snapshot: sn})
		if err != nil {
			return err
		}
		note(v, update)
		return ifReachable(r.holds(ctx, v, created))
	})
}

// inGroup keeps a volume in a group that demands consistent snapshots, while use runs.
func (r *run) inGroup(ctx context.Context, v *driverhost.Volume, use func(driverhost.Group) error) error {
	group := driverhost.Group{
		ID: uuid.NewString(), Name: v.Name, ProjectID: "verify", UserID: "verify", CreatedAt: time.Now(), Status: "available", ReplicationStatus: "disabled",
		Type: driverhost.VolumeType{ID: uuid.NewString(), Name: "verify", ExtraSpecs: map[string]string{"consistent_group_snapshot_enabled": "<is> True"}},
	}

	keeper, ok := r.driver.(driverhost.GroupKeeper)
	if !ok || !r.driver.Capabilities().KeepsGroups {
		return use(group)
	}

	change := func(req driverhost.ChangeGroupRequest) error {
		req.Token, req.Group = r.token, group
		changed, err := keeper.ChangeGroup(ctx, req)
		set(&group.ProviderData, changed.ProviderData)
		return err
	}

	if err := change(driverhost.ChangeGroupRequest{Change: driverhost.GroupCreate}); err != nil {
		return err
	}
	members := []driverhost.Volume{*v}
	err := change(driverhost.ChangeGroupRequest{Change: driverhost.GroupUpdate, Volumes: members, Added: []string{v.ID}})
	if err == nil {
		err = joinCleanup(use(group), change(driverhost.ChangeGroupRequest{Change: driverhost.GroupUpdate, Removed: members}))
	}
	return joinCleanup(err, change(driverhost.ChangeGroupRequest{Change: driverhost.GroupDelete}))
}
