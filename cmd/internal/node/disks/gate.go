package disks

import (
	"context"
	"fmt"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Gate is the [instances.DiskGate]. It trusts only Nova and the storage, because the log may be behind both.
type Gate struct {
	State   func() *fsm.State
	Nova    instances.Compute
	Storage Storage
}

// PrepareDisks implements [instances.DiskGate].
func (g *Gate) PrepareDisks(ctx context.Context, move instances.DiskMove) error {
	state := g.State()
	cl, _ := state.Cluster(move.Cluster)
	storage := g.Storage(cl.Name, cl.Epoch)
	req := driverhost.DisksRequest{Instance: move.Server}

	// The host that the instance has left would fail to remove Nova's snapshot from its read-only copy.
	if move.Action == instances.Confirm {
		req.TargetFollows = instances.FormerPrimaryFollows(state, cl.Name)
		result, err := storage.RemoveResizeSnapshot(ctx, req)
		if err == nil && !result.Arrived { //mutant:confirmed-before-the-snapshot-is-gone
			return instances.ErrChangesInTransit
		}
		return err
	}

	found, err := storage.InspectDisks(ctx, req)
	if err != nil {
		return fmt.Errorf("check the disks of the instance: %w", err)
	}
	everyImage := req
	everyImage.Names = namesOf(found.Disks) //mutant:leftover-used-as-a-blank-disk

	// A shelved instance has no disks, so Nova must find none.
	if move.Action == instances.Unshelve {
		return storage.QuarantineDisks(ctx, everyImage)
	}

	generation, err := instances.ReadDiskGeneration(ctx, g.Nova, move.Server)
	if err != nil {
		return err
	}
	problem := checkSet(cl.ActiveBackendID, found.Disks, generation.ID)
	switch {
	case problem == nil, problem.Outdated && move.Consent == instances.AcceptsOutdatedDisks:
	case move.Consent == instances.AcceptsBlankDisks:
		return storage.QuarantineDisks(ctx, everyImage) // or Nova would mix them with the disks that it creates
	default:
		return problem
	}
	if !found.Recoverable { //mutant:started-without-a-trash
		return &instances.DiskError{
			Cause:  "Nova's pool at " + cl.ActiveBackendID + " has no trash, so a failed start could delete the instance's disks",
			Remedy: "run `rbd config pool set POOL rbd_move_to_trash_on_remove true` there, and retry",
		}
	}

	// An interrupted resize or migration has left Nova's snapshot, which would fail the next one.
	_, err = storage.RemoveResizeSnapshot(ctx, req)
	return err
}
