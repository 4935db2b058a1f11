package snapshot

import (
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// msgForceInvalid is Cinder's message, with Cinder's spelling.
const msgForceInvalid = "Since microversion 3.66 the 'force' flag is invalid for this request.  For backward compatability, " + //nolint:misspell // scripts match it
	"however, when the 'force' flag is passed with a value evaluating to True, it is silently ignored."

// createSnapshot answers POST snapshots.
func createSnapshot(x *kit.Exchange) error {
	sn, force, err := snapshotAsked(x)
	if err != nil {
		return err
	}
	sn.ID = x.NewID("snapshot")
	if x.Repeated {
		return AnswerCreated(x, sn)
	}
	v, err := x.Volume(sn.VolumeID)
	if err != nil {
		return err
	}
	if _, err := placement.Grow(x, &v, v.Size); err != nil {
		return err
	}
	if err := x.Create(sn.ID, fsm.CreateSnapshot{Snapshot: sn, Force: force, Host: x.LocalFor(&v)}); err != nil {
		return snapshotRefused(sn.VolumeID, err)
	}
	return AnswerCreated(x, sn)
}

// snapshotAsked returns the snapshot that a request describes, and whether its volume may
// be in use.
func snapshotAsked(x *kit.Exchange) (sn fsm.Snapshot, force bool, err error) {
	body, err := x.Valid("snapshot_create")
	if err != nil {
		return sn, false, err
	}
	asked := body.Sub("snapshot")
	if force, err = forced(x, asked); err != nil {
		return sn, false, err
	}
	sn = fsm.Snapshot{VolumeID: asked.Text("volume_id"), ProjectID: x.Project, UserID: x.User, Description: kit.Described(asked, "description")}
	if !asked.Has("volume_id") {
		return sn, false, kit.NoVolume("None")
	}
	if sn.Name, err = kit.ShortText(asked, "name"); err != nil {
		return sn, false, err
	}
	sn.Metadata, err = kit.PairsOf(asked, "metadata")
	return sn, force, err
}

// snapshotRefused returns why a volume has no new snapshot, in Cinder's words if its
// status is the reason.
func snapshotRefused(volume string, err error) error {
	r, ok := web.RefusedFor(err, fsm.ErrConflict)
	switch {
	case !ok || r.Field != "status":
		return fmt.Errorf("create snapshot of %s: %w", volume, err)
	case r.Value == string(fsm.StatusError):
		return web.BadRequest("Invalid volume: The snapshot cannot be created when the volume is in %s status.", r.Value)
	}
	return web.BadRequest("Invalid volume: Volume %s status must be available, but current status is: %s.", volume, r.Value)
}

// AnswerCreated answers with a snapshot whose creation has begun.
func AnswerCreated(x *kit.Exchange, sn fsm.Snapshot) error {
	if created, ok := x.State.Snapshot(sn.ID); ok {
		sn = created
		sn.Status, sn.UpdatedAt = fsm.StatusCreating, 0 // the driver may be done already, but Cinder always answers first
	}
	return x.JSON(http.StatusAccepted, map[string]any{"snapshot": snapshotCreated(x, &sn)})
}

// forced reports whether the request may snapshot a volume in use. From 3.66 on it
// always may, and force=false is an error.
func forced(x *kit.Exchange, asked web.Object) (bool, error) {
	def := "false"
	if x.Version >= withoutForcedSnapshot {
		def = "true"
	}
	force, err := asked.Flag("force", def)
	if err == nil && !force && x.Version >= withoutForcedSnapshot {
		return false, web.BadRequest(msgForceInvalid)
	}
	return force, err
}
