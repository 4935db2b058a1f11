package backup

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// createBackup answers POST backups.
func createBackup(x *kit.Exchange) error {
	cmd, err := creationAsked(x)
	if err == nil && !x.Repeated {
		err = begin(x, cmd)
	}
	if err != nil {
		return err
	}
	return x.JSON(http.StatusAccepted, map[string]any{"backup": summary(x, &cmd.Backup)})
}

func creationAsked(x *kit.Exchange) (fsm.CreateVolumeBackup, error) {
	newer := withMetadata
	if x.Version >= withZone {
		newer = withZone
	}
	body, err := x.Valid("backup_create", newer)
	if err != nil {
		return fsm.CreateVolumeBackup{}, err
	}
	asked := body.Sub("backup")
	force, badForce := asked.Flag("force", "false")
	incremental, badIncremental := asked.Flag("incremental", "false")
	pairs, badPairs := kit.PairsOf(asked, "metadata")
	return fsm.CreateVolumeBackup{Force: force, Incremental: incremental, Backup: fsm.VolumeBackup{
		ID: x.NewID("backup"), VolumeID: asked.Text("volume_id"), SnapshotID: asked.Text("snapshot_id"), ProjectID: x.Project, UserID: x.User,
		Name: kit.Described(asked, "name"), Description: kit.Described(asked, "description"), Metadata: pairs,
		Container: asked.Text("container"), Zone: asked.Text("availability_zone"),
	}}, cmp.Or(badForce, badIncremental, badPairs)
}

func begin(x *kit.Exchange, cmd fsm.CreateVolumeBackup) error {
	b := &cmd.Backup
	v, err := x.Volume(b.VolumeID)
	if err != nil {
		return err
	}
	if err := cmp.Or(checkSnapshot(x, b), checkZone(x.State, b.Zone, &v)); err != nil {
		return err
	}
	cmd.Host = x.LocalFor(&v)
	sn, _ := x.State.Snapshot(b.SnapshotID)

	// Barbican gives an operator no key of another project, so such a backup shares the volume's key.
	var copiedKey string
	sourceKey := cmp.Or(sn.KeyID, v.KeyID)
	if v.ProjectID == x.Project {
		copiedKey, err = x.Keys().ForCopy("backup-"+b.ID, v.ID).Copy(sourceKey)
		if err != nil {
			return err
		}
	}
	b.KeyID = cmp.Or(copiedKey, sourceKey)
	if t, _ := x.State.TypeNamed(v.VolumeType); t.Encrypted() {
		b.TypeID = t.ID
	}

	err = x.Keys().Settle(x.Create(b.ID, cmd), b.ID, copiedKey)
	switch r, ok := web.RefusedFor(err, fsm.ErrConflict); {
	case !ok || r.Field != "status":
		return inCindersWords(err)
	case r.Value == string(fsm.StatusInUse):
		return web.BadRequest("Invalid volume: Backing up an in-use volume must use the force flag.")
	default:
		return web.BadRequest("Invalid volume: Volume to be backed up must be available or in-use, but the current status is %q.", r.Value)
	}
}

// checkSnapshot refuses a snapshot that the caller may not read. It can be of another project than its volume.
func checkSnapshot(x *kit.Exchange, b *fsm.VolumeBackup) error {
	if b.SnapshotID == "" {
		return nil
	}
	sn, err := x.Snapshot(b.SnapshotID)
	switch err := cmp.Or(err, x.MayRead(kit.KindSnapshot, b.SnapshotID)); {
	case err != nil:
		return err
	case sn.VolumeID != b.VolumeID:
		return web.BadRequest("Invalid volume: Volume %s does not match with snapshot.volume_id %s.", b.VolumeID, sn.VolumeID)
	case sn.Status != fsm.StatusAvailable:
		return web.BadRequest("Invalid snapshot: Snapshot to be backed up must be available, but the current status is %q.", sn.Status)
	}
	return nil
}

// checkZone refuses an unknown zone, which would become a part of the names in the store.
func checkZone(state *fsm.State, zone string, v *fsm.Volume) error {
	zones := placement.Zones(state)
	offered, _ := state.Abilities(v.ClusterName())
	for _, store := range offered.Stores {
		if store.Zone != "" {
			zones[store.Zone] = true
		}
	}
	valid := slices.Sorted(maps.Keys(zones))
	if zone == "" || zone == state.ZoneOf(v) || slices.Contains(valid, zone) {
		return nil
	}
	return web.FieldFault("availability_zone", zone, fmt.Sprintf("Availability zone '%s' is invalid.", zone), valid...)
}
