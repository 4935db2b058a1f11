package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// A point leaves one in so many bytes of its file system free, up to a limit, so that it makes no
// write of a server fail.
const (
	sparedShare = 20
	mostSpared  = gib
)

// pointDraft is a point that is being added to a store.
type pointDraft struct {
	pointStore

	id      string
	content blockMap
	pinned  fileLock
	prefix  string         // of the names of its new blocks
	fresh   map[int64]bool // the blocks that have such a name
}

// newPoint begins a point in an existing store. The caller closes the draft.
func (ps pointStore) newPoint(ctx context.Context, id string, content blockMap) (*pointDraft, error) {
	pinned, err := ps.pin(ctx)
	if err != nil {
		return nil, err
	}
	if err := touch(ps.file(untidyFile)); err != nil {
		return nil, errors.Join(err, pinned.unlock())
	}
	return &pointDraft{pointStore: ps, id: id, content: content, pinned: pinned, prefix: rand.Text(), fresh: map[int64]bool{}}, nil
}

func (p *pointDraft) close() error { return p.pinned.unlock() }

func (p *pointDraft) staged(index int64) string {
	return p.file("blocks", fmt.Sprintf("%s.%d%s", p.prefix, index, tmpSuffix))
}

// put gives the point a block, as [capture].store does. It does not sync, because writers must pause meanwhile.
func (p *pointDraft) put(index int64, data []byte) error {
	delete(p.fresh, index)
	if len(data) == 0 {
		delete(p.content.Sums, index)
		return nil
	}
	s := sumOf(data)
	p.content.Sums[index] = s
	if shared, err := exists(p.block(s)); shared || err != nil {
		return err
	}

	if err := p.checkSpace(1); err != nil {
		return err
	}
	f, err := openFile(p.staged(index), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, modeWritable)
	if err != nil {
		return err
	}
	p.fresh[index] = true
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// checkSpace returns an error if so many more blocks would take the spared space. Kept writes have the limit
// of a return, because an instance waits for them.
func (p *pointDraft) checkSpace(blocks int) error {
	if blocks == 0 {
		return nil
	}
	if isKept(p.id) {
		return p.site.checkDemand(uint64(blocks) * pointBlock)
	}
	var stat unix.Statfs_t
	if err := unix.Fstatfs(int(p.pinned.f.Fd()), &stat); err != nil {
		return err
	}
	unit := float64(stat.Bsize)
	spared := min(float64(stat.Blocks)*unit/sparedShare, mostSpared)
	if float64(stat.Bavail)*unit < spared+float64(blocks)*pointBlock {
		return fmt.Errorf("site %s: %w: recovery points leave %.0f MiB free: add space, or keep fewer points", p.site.id, unix.ENOSPC, spared/(1<<20))
	}
	return nil
}

// flush makes all blocks of the point durable under their final names.
func (p *pointDraft) flush(ctx context.Context) error {
	for index := range p.fresh {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		if err := p.site.closeCreated(openFile(p.staged(index), os.O_WRONLY, 0)); err != nil {
			return err
		}
		if err := rename(p.staged(index), p.block(p.content.Sums[index])); err != nil {
			return err
		}
		delete(p.fresh, index)
		driverhost.ReportProgress(ctx)
	}
	if err := p.site.syncDir(p.file("blocks")); err != nil {
		return err
	}
	return p.checkBlocks(p.content)
}

// commit makes a flushed draft a point, unless the store has one of that ID. The caller holds the site's lock.
func (p *pointDraft) commit() error {
	pinned, err := p.pinned.f.Stat()
	if err != nil {
		return err
	}
	if now, err := lstat(p.file("lock")); err != nil || !os.SameFile(pinned, now) {
		return errors.Join(fmt.Errorf("the recovery points of %s were deleted meanwhile", p.volume), err)
	}
	if there, err := exists(p.file(p.id + pointSuffix)); there || err != nil {
		return err
	}

	data, err := p.content.encode()
	if err != nil {
		return err
	}
	if err := remove(p.file(p.id + discardedSuffix)); err != nil {
		return err
	}
	return p.site.replaceFile(p.file(p.id+pointSuffix), data)
}

func isKept(id string) bool { return strings.HasPrefix(id, driverhost.KeptPrefix) }
