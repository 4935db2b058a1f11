package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Preview is the [driverhost.Previewer] of the backend with this configuration. It looks for the
// files of volumes outside replication groups, and of their snapshots.
func Preview(ctx context.Context, cfg Config, req driverhost.PreviewRequest) (flaws []driverhost.Flaw, err error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	at, ok := newSites(cfg)[req.ActiveBackendID]
	if !ok {
		return nil, fmt.Errorf("the option sites lacks %q", req.ActiveBackendID)
	}

	look := func(id, name string, of driverhost.Volume, sizeGiB int64) {
		flaw := driverhost.Flaw{ID: id}
		fi, failure := lstat(at.place(name))
		switch {
		case of.Group != "":
			flaw.Kind, flaw.Problem = driverhost.FlawUnchecked, "volumes in replication groups"
		case checkID("record", id) != nil, errors.Is(failure, fs.ErrNotExist):
			flaw.Kind, flaw.Problem = driverhost.FlawMissing, "it is not at site "+at.id
		case failure != nil:
			err = failure
		case sizeGiB != 0 && gibOf(fi.Size()) != sizeGiB:
			flaw.Kind, flaw.Problem = driverhost.FlawSize, fmt.Sprintf("it has %d GiB at the storage, not %d", gibOf(fi.Size()), sizeGiB)
		case of.Replicated:
			flaw.Kind, flaw.Problem = driverhost.FlawUnchecked, "replicas"
		}
		if flaw.Kind != "" {
			flaws = append(flaws, flaw)
		}
	}

	for _, v := range req.Volumes {
		look(v.ID, volumePrefix+v.StorageID(), v, v.SizeGiB)
	}
	for _, sn := range req.Snapshots {
		look(sn.ID, snapshotPrefix+sn.ID, sn.Volume, 0)
	}
	return flaws, errors.Join(err, ctx.Err())
}
