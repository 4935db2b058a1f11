package process

import (
	"context"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// Find implements [driverhost.Finder].
func (r *remote) Find(ctx context.Context, req driverhost.FindRequest) (driverhost.FindResult, error) {
	wire := &driverpb.FindRequest{
		Call: longCallWith(driverhost.Token{}), ActiveBackendId: req.ActiveBackendID,
		Snapshots: each(req.Snapshots, snapshotToWire), Groups: groupsToWire(req.Groups),
	}
	volumes, err := withVolumes(wire, req.Volumes)
	if err != nil {
		return driverhost.FindResult{}, err
	}

	out, err := r.driver.Find(ctx, wire, volumes)
	return driverhost.FindResult{
		Unreached: out.GetUnreached(), Groups: groupsOf(out.GetGroups()),
		Volumes: each(out.GetVolumes(), func(v *driverpb.FoundVolume) driverhost.FoundVolume {
			return driverhost.FoundVolume{
				ID: v.GetId(), Site: v.GetSite(), Closed: v.GetClosed(), SizeGiB: v.GetSizeGib(), Replicated: v.Replicated, VolumeUpdate: updateOf(v.GetUpdate()),
				Owner: ownerOf(v.GetOwner()),
			}
		}),
		Snapshots: each(out.GetSnapshots(), func(sn *driverpb.FoundSnapshot) driverhost.FoundSnapshot {
			return driverhost.FoundSnapshot{ID: sn.GetId(), Absent: sn.GetAbsent()}
		}),
	}, err
}

// Find implements [driverpb.InventoryServer].
func (s *server) Find(ctx context.Context, req *driverpb.FindRequest) (*driverpb.FindResponse, error) {
	found, err := optional(ctx, s.driver, driverhost.Finder.Find, driverhost.FindRequest{
		ActiveBackendID: req.GetActiveBackendId(), Groups: groupsOf(req.GetGroups()),
		Volumes: each(req.GetVolumes(), volumeOf), Snapshots: each(req.GetSnapshots(), snapshotOf),
	})
	return &driverpb.FindResponse{
		Failure: failureOf(err), Unreached: each(found.Unreached, utf8Of), Groups: groupsToWire(found.Groups),
		Volumes: each(found.Volumes, func(v driverhost.FoundVolume) *driverpb.FoundVolume {
			return &driverpb.FoundVolume{
				Id: utf8Of(v.ID), Site: utf8Of(v.Site), Closed: v.Closed, SizeGib: v.SizeGiB, Replicated: v.Replicated, Update: updateToWire(v.VolumeUpdate),
				Owner: ownerToWire(v.Owner),
			}
		}),
		Snapshots: each(found.Snapshots, func(sn driverhost.FoundSnapshot) *driverpb.FoundSnapshot {
			return &driverpb.FoundSnapshot{Id: utf8Of(sn.ID), Absent: sn.Absent}
		}),
	}, nil
}

// Discard implements [driverhost.Discarder].
func (r *remote) Discard(ctx context.Context, req driverhost.DiscardRequest) error {
	_, err := r.driver.Discard(ctx, &driverpb.DiscardRequest{Call: callWith(driverhost.Token{}), BackendId: req.BackendID, Mark: req.Mark})
	return err
}

// Discard implements [driverpb.InventoryServer].
func (s *server) Discard(ctx context.Context, req *driverpb.DiscardRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.Discarder.Discard, driverhost.DiscardRequest{BackendID: req.GetBackendId(), Mark: req.GetMark()})
}

func groupsToWire(groups driverhost.GroupSites) []*driverpb.GroupSite {
	return each(slices.Sorted(maps.Keys(groups)), func(id string) *driverpb.GroupSite {
		return &driverpb.GroupSite{Id: utf8Of(id), Site: utf8Of(groups[id])}
	})
}

// groupsOf returns nil for an empty list.
func groupsOf(wire []*driverpb.GroupSite) driverhost.GroupSites {
	if len(wire) == 0 {
		return nil
	}
	groups := make(driverhost.GroupSites, len(wire))
	for _, g := range wire {
		groups[g.GetId()] = g.GetSite()
	}
	return groups
}
