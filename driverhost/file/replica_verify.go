package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

var _ driverhost.Verifier = (*Driver)(nil)

// An offset of a pass has the rank of a file in its upper bits, and a position in the file in the others.
// The volume has rank 0. The rank of a snapshot comes from its id, so the offset stays valid when other
// snapshots are created or deleted. Snapshots that share a rank are compared side by side.
const (
	positionUnit = 1 << 20 // bytes
	positionBits = 41      // enough for maxSize
	rankCount    = 1 << (63 - positionBits)
)

// repairWait is how long a call waits for replication to copy a damaged replica again. If that takes
// longer, the replica counts as faulty until a later pass.
const repairWait = 10 * time.Second

// mapComparison is the result of comparing a part of a file with a block map.
type mapComparison struct {
	end       int64 // offset at which the comparison has stopped; maxSize at the end of the file
	read      int64 // bytes
	differing int64 // bytes, in whole blocks
}

var errLimitReached = errors.New("the limit is reached")

// compare compares a file with the map, from an offset on. It stops after about limit bytes of data.
func (m blockMap) compare(ctx context.Context, f *os.File, offset, limit int64) (mapComparison, error) {
	fi, err := f.Stat()
	if err != nil {
		return mapComparison{}, err
	}
	c := mapComparison{end: maxSize}
	if fi.Size() != m.Size {
		c.differing = max(fi.Size()-m.Size, m.Size-fi.Size())
	}

	first := offset / m.BlockSize
	var mapped int64 // blocks with data in both the file and the map
	err = eachBlockFrom(ctx, f, first, fi.Size(), m.BlockSize, func(index int64, data []byte) error {
		expected, isMapped := m.Sums[index]
		if isMapped {
			mapped++
		}
		if expected != sumOf(data) {
			c.differing += int64(len(data))
		}
		c.read += int64(len(data))
		end := (index + 1) * m.BlockSize
		if c.read >= limit && end/positionUnit > offset/positionUnit { // the next call must begin further on
			c.end = end
			return errLimitReached
		}
		return nil
	})
	if err != nil && !errors.Is(err, errLimitReached) {
		return mapComparison{}, err
	}

	// The other blocks of the map read as zeros in the file.
	missing := -mapped
	for index := range m.Sums {
		if index >= first && index*m.BlockSize < c.end {
			missing++
		}
	}
	c.differing += missing * m.BlockSize
	return c, nil
}

// VerifyReplica implements [driverhost.Verifier]. Like a drill, it compares the replicas of the volume and of
// its snapshots with the sums that replication has taken at the source. So writes to the volume do not
// matter. Replication repairs a replica by a new copy, which replaces the old one when it is complete.
//
// A pass over the changes reads only the replicas that something other than replication has touched.
func (d *Driver) VerifyReplica(ctx context.Context, req driverhost.VerifyRequest) (driverhost.VerifyResult, error) {
	files, err := filesToVerify(req)
	if err := errors.Join(err, d.checkSite(req.Target)); err != nil {
		return driverhost.VerifyResult{}, err
	}
	if _, _, err := d.locate(req.Volume, req.Token); err != nil {
		return driverhost.VerifyResult{}, err
	}
	sites, err := d.sitesOf(req.Volume.Group)
	if err != nil {
		return driverhost.VerifyResult{}, err
	}
	holder := sites[req.Target]
	if _, err := holder.state(); err != nil {
		return driverhost.VerifyResult{}, fmt.Errorf("%w: %w", driverhost.ErrTargetUnreachable, err)
	}
	v := verification{req: req, holder: holder}
	err = v.run(ctx, files)
	return v.VerifyResult, err
}

type rankedFile struct {
	name string
	rank int64
}

func filesToVerify(req driverhost.VerifyRequest) ([]rankedFile, error) {
	files := []rankedFile{{name: volumePrefix + req.Volume.StorageID()}}
	err := checkID("volume", req.Volume.StorageID())
	for _, sn := range req.Snapshots {
		err = errors.Join(err, checkID("snapshot", sn.ID))
		rank := 1 + int64(crc32.ChecksumIEEE([]byte(sn.ID)))%(rankCount-1)
		files = append(files, rankedFile{name: snapshotPrefix + sn.ID, rank: rank})
	}
	slices.SortFunc(files, func(a, b rankedFile) int { return cmp.Compare(a.rank, b.rank) })
	return files, err
}

// verification is one call of a pass.
type verification struct {
	driverhost.VerifyResult

	req    driverhost.VerifyRequest
	holder *site
}

// run compares the files of the first rank that the pass has not finished.
func (v *verification) run(ctx context.Context, files []rankedFile) error {
	v.measure(files)
	rank := v.req.Offset >> positionBits
	offset := (v.req.Offset & (1<<positionBits - 1)) * positionUnit
	files = slices.DeleteFunc(files, func(f rankedFile) bool { return f.rank < rank })
	if len(files) > 0 && files[0].rank != rank {
		rank = files[0].rank
		offset = 0
	}

	end := int64(maxSize)
	for len(files) > 0 && files[0].rank == rank {
		stopped, err := v.verifyFile(ctx, files[0].name, offset)
		if err != nil {
			return err
		}
		end = min(end, stopped)
		files = files[1:]
	}
	switch {
	case end < maxSize:
		v.Next = rank<<positionBits | end/positionUnit
	case len(files) > 0:
		v.Next = files[0].rank << positionBits
	default:
		v.Done = true
	}
	return nil
}

// measure sums up the space that the replicas take.
func (v *verification) measure(files []rankedFile) {
	const statBlock = 512
	for _, f := range files {
		var stat unix.Stat_t
		if withDescriptor(v.holder.replica(f.name), os.O_RDONLY, func(fd int) error { return unix.Fstat(fd, &stat) }) == nil {
			v.Allocated += stat.Blocks * statBlock
		}
	}
}

// verifyFile compares a part of one replica, has it repaired, and returns where the comparison has stopped.
func (v *verification) verifyFile(ctx context.Context, name string, offset int64) (end int64, err error) {
	found, err := v.compare(ctx, name, offset)
	if err != nil || found.differing == 0 {
		return found.end, err
	}
	if v.req.Repair && v.awaitRepair(ctx, name) {
		again, err := v.compare(ctx, name, offset)
		if err == nil && again.differing == 0 {
			v.Repaired += found.differing
			return again.end, nil
		}
	}
	v.Problem = fmt.Sprintf("%s differs from what replication has read at the source, and replication must copy it again", name)
	return maxSize, nil // the whole file needs a new copy, so the rest of it does not matter
}

// compare holds the lock of the site, or a round could change the replica meanwhile.
func (v *verification) compare(ctx context.Context, name string, offset int64) (found mapComparison, err error) {
	err = v.holder.exclusive(ctx, func(st siteState) error {
		if err := st.admitReplica(v.holder.id, v.req.Token); err != nil {
			return err
		}
		if err := v.holder.complete(ctx, name); err != nil {
			return err
		}

		state, _, err := look(v.holder.replica(name))
		if err != nil {
			return fmt.Errorf("%s has no complete replica at %s: %w", name, v.holder.id, err)
		}
		if !v.req.Full && v.holder.readSeal(name).intact(state) {
			found.end = maxSize
			return nil
		}

		found, err = v.read(ctx, name, offset)
		if v.req.Repair && (found.differing > 0 || errors.Is(err, errMap) || errors.Is(err, fs.ErrNotExist)) {
			return errors.Join(err, v.holder.markSuspect(name))
		}
		return err
	})
	return found, err
}

func (v *verification) read(ctx context.Context, name string, offset int64) (mapComparison, error) {
	sums, err := v.holder.readMap(name)
	if err != nil {
		return mapComparison{}, fmt.Errorf("the replica of %s cannot be compared: %w", name, err)
	}
	f, err := openRead(v.holder.replica(name))
	if err != nil {
		return mapComparison{}, err
	}

	// Each call reads the whole map, so the calls for a large volume must compare more.
	mapBytes := int64(len(sums.Sums) * mapRecordSize)
	found, err := sums.compare(ctx, f, offset, max(v.req.MaxBytes, 4*mapBytes))
	v.Work += found.read + mapBytes
	return found, errors.Join(err, f.Close())
}

// awaitRepair reports whether a round has dealt with a suspect replica in time.
func (v *verification) awaitRepair(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, repairWait)
	defer cancel()
	for v.holder.readSeal(name).Suspect {
		if sleep.For(ctx, 50*time.Millisecond) != nil {
			return false
		}
	}
	return true
}
