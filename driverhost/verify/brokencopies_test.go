package verify_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func (d *broken) LostWrites(ctx context.Context, req driverhost.LostWritesRequest) ([]driverhost.LostCopy, error) {
	if d.has("overwrites the third site") && req.BackendID == "site-c" {
		if err := os.RemoveAll(filepath.Join(d.config().Sites["site-c"], "aside")); err != nil {
			return nil, err
		}
	}
	return d.Driver.LostWrites(ctx, req)
}

func (d *broken) RescueVolume(ctx context.Context, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error) {
	if d.has("rescues empty volumes") && req.BackendID != "site-c" {
		return d.Driver.CreateVolume(ctx, driverhost.VolumeRequest{Token: req.Token, Volume: req.Volume})
	}
	return d.Driver.RescueVolume(ctx, req)
}

func (d *broken) VerifyReplica(ctx context.Context, req driverhost.VerifyRequest) (driverhost.VerifyResult, error) {
	if d.has("overlooks damage") || (d.has("overlooks changes") && !req.Full) {
		return driverhost.VerifyResult{Done: true}, nil
	}
	return d.Driver.VerifyReplica(ctx, req)
}

func isStray(path string) bool {
	file, err := os.Stat(path)
	return err == nil && file.Mode()&0o200 == 0
}

func (d *broken) allAsStrays() (all []driverhost.Stray) {
	paths, _ := filepath.Glob(filepath.Join(d.Dir, "*", "site", "volumes", "*"))
	for _, path := range paths {
		all = append(all, driverhost.Stray{StorageID: strings.TrimPrefix(filepath.Base(path), "volume-")})
	}
	return all
}

func (d *broken) SettleVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	if d.has("settles with older data") {
		return scribble(req.Volume.ProviderLocation)
	}
	return d.Driver.SettleVolume(ctx, req)
}

func scribble(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString("garbage")
	return errors.Join(err, f.Close())
}

// suspect returns the id of the volume with a damaged replica, or "".
func suspect(volumes []driverhost.Volume) string {
	if i := slices.IndexFunc(volumes, func(v driverhost.Volume) bool { return v.Suspect }); i >= 0 {
		return volumes[i].ID
	}
	return ""
}

func (d *broken) RecordOwner(ctx context.Context, req driverhost.OwnerRequest) error {
	if d.has("believes the last call about an owner") && req.Owner.Since == 1 {
		req.Owner.Since = 100
	}
	return errors.Join(d.once("records an owner only once", "owner "+req.Volume.ID), d.Driver.RecordOwner(ctx, req))
}
