package verify_test

import (
	"context"
	"errors"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func (d *broken) CopyPoint(ctx context.Context, req driverhost.CopyPointRequest) (driverhost.VolumeUpdate, error) {
	fault := "copies the volume for its point"
	if strings.HasPrefix(req.Point, driverhost.KeptPrefix) {
		fault = "keeps nothing"
	}
	if d.has(fault) {
		return d.Driver.CreateVolumeFrom(ctx, driverhost.CopyRequest{Token: req.Token, Volume: req.Volume, Source: &req.Source})
	}
	return d.Driver.CopyPoint(ctx, req)
}

func (d *broken) ReturnToPoint(ctx context.Context, req driverhost.PointRequest) error {
	d.mu.Lock()
	untold := d.known.Less(req.Token) && req.Token.Epoch > 1
	d.mu.Unlock()
	if d.has("returns only at the site that it was told") && untold {
		return errors.New("the site is not in use")
	}
	if err := d.Driver.ReturnToPoint(ctx, req); err != nil {
		return err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.kept = req.KeepAs
	return nil
}

func (d *broken) InspectPoint(ctx context.Context, req driverhost.PointRequest) ([]driverhost.PointVolume, error) {
	found, err := d.Driver.InspectPoint(ctx, req)
	if d.has("inspects only the first volume") && err == nil {
		for i := range found {
			found[i] = found[0]
		}
	}
	return found, err
}

func (d *broken) PrunePoints(ctx context.Context, req driverhost.PruneRequest) error {
	if d.has("prunes kept writes") {
		d.mu.Lock()
		for i := range req.Volumes {
			req.Volumes[i].Discard = []string{d.kept}
		}
		d.mu.Unlock()
	}
	return d.Driver.PrunePoints(ctx, req)
}
