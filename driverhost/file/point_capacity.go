package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var _ driverhost.ReturnEstimator = (*Driver)(nil)

// returnCost is the space that the return of some volumes takes, in bytes.
type returnCost struct {
	lasting uint64 // for the kept writes, and for data that only the point has
	passing uint64 // for the largest volume, which exists twice until its draft replaces it
}

// EstimateReturn implements [driverhost.ReturnEstimator]. The passing cost of different returns does not add
// up, so it counts against the free space.
func (d *Driver) EstimateReturn(ctx context.Context, req driverhost.PointRequest) ([]driverhost.ReturnDemand, error) {
	defer d.need(req.Site)()
	volumes, err := d.pointVolumes(req, req.Site)
	if err != nil || len(volumes) == 0 {
		return nil, err
	}
	cost, err := costOfReturn(ctx, volumes, req.ID)
	if err != nil {
		return nil, fmt.Errorf("estimate the return to recovery point %s: %w", req.ID, err)
	}
	demand, err := volumes[0].store.site.demand(cost.lasting)
	demand.Free -= min(cost.passing, demand.Free)
	return []driverhost.ReturnDemand{demand}, err
}

// checkCapacity returns an error with ENOSPC if the return of some volumes would leave too little space.
func checkCapacity(ctx context.Context, volumes []pointVolume, id string) error {
	if len(volumes) == 0 {
		return nil
	}
	s := volumes[0].store.site

	// The exact cost needs a reading of the volumes, so try its upper bound first.
	var most uint64
	for _, v := range volumes {
		point, pointErr := v.store.read(id)
		fi, statErr := lstat(v.path())
		if err := errors.Join(pointErr, statErr); err != nil {
			return err
		}
		most += point.storedBytes() + uint64(allocated(fi))
	}
	if s.checkDemand(most) == nil {
		return nil
	}

	cost, err := costOfReturn(ctx, volumes, id)
	if err != nil {
		return err
	}
	return s.checkDemand(cost.lasting + cost.passing)
}

// costOfReturn skips the volumes that lack the point.
func costOfReturn(ctx context.Context, volumes []pointVolume, id string) (cost returnCost, err error) {
	for _, v := range volumes {
		point, err := v.store.read(id)
		var content blockMap
		if err == nil {
			content, err = v.presentContent(ctx)
		}
		if errors.Is(err, fs.ErrNotExist) || (err == nil && content.sameData(point)) {
			continue
		}
		if err != nil {
			return cost, err
		}

		kept, err := v.store.lackingBytes(content)
		if err != nil {
			return cost, err
		}
		replaced := min(content.storedBytes(), point.storedBytes())
		cost.lasting += kept + point.storedBytes() - replaced
		cost.passing = max(cost.passing, replaced)
	}
	return cost, nil
}

// presentContent returns the map of a volume, or of its replica.
func (v pointVolume) presentContent(ctx context.Context) (blockMap, error) {
	content, err := readBlocks(ctx, v.path(), pointBlock)
	if !errors.Is(err, fs.ErrNotExist) {
		return content, err
	}
	return readBlocks(ctx, v.store.site.replica(v.store.volume), pointBlock)
}

// lackingBytes returns the size of the blocks of a map that the store does not have.
func (ps pointStore) lackingBytes(m blockMap) (uint64, error) {
	lacking := map[sum]bool{}
	for _, s := range m.Sums {
		stored, err := exists(ps.block(s))
		if err != nil {
			return 0, err
		}
		if !stored {
			lacking[s] = true
		}
	}
	return uint64(len(lacking)) * pointBlock, nil
}

// storedBytes returns the size of a point's blocks that are not zero.
func (m blockMap) storedBytes() uint64 { return uint64(len(m.Sums)) * pointBlock }

// demand returns what so many bytes take from the site's file system.
func (s *site) demand(bytes uint64) (driverhost.ReturnDemand, error) {
	var stat unix.Statfs_t
	if err := unix.Statfs(s.dir, &stat); err != nil {
		return driverhost.ReturnDemand{}, about("statfs", s.dir, err)
	}
	unit := float64(stat.Bsize)
	return driverhost.ReturnDemand{
		Limit: "the file system of site " + s.id, Needed: bytes, Free: uint64(float64(stat.Bavail) * unit), Total: uint64(float64(stat.Blocks) * unit),
	}, nil
}

// checkDemand returns an error with ENOSPC unless a return may take so many more bytes.
func (s *site) checkDemand(bytes uint64) error {
	demand, err := s.demand(bytes)
	if err != nil {
		return err
	}
	return demand.Check()
}
