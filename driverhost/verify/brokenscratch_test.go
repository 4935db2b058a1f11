package verify_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func (d *broken) WriteImage(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
	image, err := os.ReadFile(req.Path)
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	if d.has("guesses formats") && bytes.HasPrefix(image, []byte("QFI")) {
		return d.Driver.CreateVolume(ctx, driverhost.VolumeRequest{Token: req.Token, Volume: req.Volume})
	}
	if d.has("writes over the old bytes") && req.Replace {
		f, err := os.OpenFile(req.Volume.ProviderLocation, os.O_WRONLY, 0)
		if err != nil {
			return driverhost.VolumeUpdate{}, err
		}
		_, err = f.Write(image)
		return driverhost.VolumeUpdate{}, errors.Join(err, f.Close())
	}
	if d.has("gives images the wrong size") {
		req.Volume.SizeGiB++
	}
	return d.Driver.WriteImage(ctx, req)
}

func (d *broken) ReadImage(ctx context.Context, req driverhost.ImageRequest) error {
	if d.has("reads nothing") {
		return nil
	}
	return d.Driver.ReadImage(ctx, req)
}

func (d *broken) CloneImage(context.Context, driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
	if d.has("fails at foreign images") {
		return driverhost.VolumeUpdate{}, fs.ErrNotExist
	}
	return driverhost.VolumeUpdate{}, errors.ErrUnsupported
}

func (d *broken) RevertVolume(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.VolumeUpdate, error) {
	if d.has("reverts nothing") {
		return driverhost.VolumeUpdate{}, nil
	}
	return d.Driver.RevertVolume(ctx, req)
}

func (d *broken) ManageSnapshot(ctx context.Context, req driverhost.ManageSnapshotRequest) (driverhost.ManagedSnapshot, error) {
	if err := d.once("adopts snapshots only once", "adopt "+req.Reference); err != nil {
		return driverhost.ManagedSnapshot{}, err
	}
	return d.Driver.ManageSnapshot(ctx, req)
}

func (d *broken) CreateGroupSnapshot(ctx context.Context, req driverhost.GroupSnapshotRequest) (updates map[string]driverhost.SnapshotUpdate, err error) {
	updates = map[string]driverhost.SnapshotUpdate{}
	if sn := req.Snapshots[0]; !d.has("takes no group snapshots") {
		updates[sn.ID], err = d.Driver.CreateSnapshot(ctx, driverhost.SnapshotRequest{Token: req.Token, Snapshot: sn})
	}
	return updates, err
}

func (d *broken) DeleteGroupSnapshot(ctx context.Context, req driverhost.GroupSnapshotRequest) error {
	return d.Driver.DeleteSnapshot(ctx, driverhost.SnapshotRequest{Token: req.Token, Snapshot: req.Snapshots[0]})
}

func (d *broken) DisconnectVolume(_ context.Context, req driverhost.VolumeRequest) error {
	return d.once("forces only once", "force "+req.Volume.ID)
}

func (d *broken) Inherit(ctx context.Context, req driverhost.InheritRequest) ([]driverhost.Flaw, error) {
	if d.has("inherits anything") {
		return nil, nil
	}
	return d.Driver.Inherit(ctx, req)
}

func (d *broken) BeginDrill(ctx context.Context, req driverhost.DrillRequest) ([]driverhost.DrillCopy, error) {
	if d.has("drills the replica for its point") {
		req.Points = nil
	}
	if d.has("fills the target") {
		req.Reserve = 0
	}
	all, err := d.Driver.BeginDrill(ctx, req)
	if err == nil && d.has("drills the volume itself") {
		err = errors.Join(os.Remove(all[0].Location), os.Link(req.Volumes[0].ProviderLocation, all[0].Location))
	}
	return all, err
}

func (d *broken) EndDrill(ctx context.Context, req driverhost.DrillRequest) error {
	if d.has("leaves its copies") {
		return nil
	}
	return d.Driver.EndDrill(ctx, req)
}
