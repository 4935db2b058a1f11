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

	// The volume is the record's own, or that of a snapshot. A size of 0 is not compared.
	check := func(id, name string, volume driverhost.Volume, sizeGiB int64) {
		addFlaw := func(kind driverhost.FlawKind, problem string) {
			flaws = append(flaws, driverhost.Flaw{ID: id, Kind: kind, Problem: problem})
		}

		info, statErr := lstat(at.place(name))
		switch {
		case volume.Group != "":
			addFlaw(driverhost.FlawUnchecked, "volumes in replication groups")
		case checkID("record", id) != nil, errors.Is(statErr, fs.ErrNotExist):
			addFlaw(driverhost.FlawMissing, "it is not at site "+at.id)
		case statErr != nil:
			err = statErr
		case sizeGiB != 0 && gibOf(info.Size()) != sizeGiB:
			addFlaw(driverhost.FlawSize, fmt.Sprintf("it has %d GiB at the storage, not %d", gibOf(info.Size()), sizeGiB))
		case volume.Replicated:
			addFlaw(driverhost.FlawUnchecked, "replicas")
		}
	}

	for _, v := range req.Volumes {
		check(v.ID, volumePrefix+v.StorageID(), v, v.SizeGiB)
	}
	for _, sn := range req.Snapshots {
		check(sn.ID, snapshotPrefix+sn.ID, sn.Volume, 0)
	}
	return flaws, errors.Join(err, ctx.Err())
}
