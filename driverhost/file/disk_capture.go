package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/maphash"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

const (
	// copyTimeout is how long a snapshot, a clone, a backup or an upload waits for a pause in the
	// writes to its volume, after its first pass.
	copyTimeout = 10 * time.Second

	// minAttempts is how often a capture tries again, however short its timeout is.
	minAttempts = 3

	// largeFile is the data, in bytes, that take about one tick to read.
	largeFile = 64 << 20

	// checkEvery is how many bytes a repeated pass reads before it looks for a write.
	checkEvery = 4 << 20
)

var (
	// errNoPause means that a capture has failed because of writes. Its text reaches users.
	errNoPause = fmt.Errorf("%w: it changed during every attempt to copy it, so no copy would be crash-consistent: "+
		"pause its writes, or keep the site on a file system with reflinks, such as XFS or Btrfs", driverhost.ErrBusy)

	errWritten = errors.New("the file was written during the pass")
)

// capture reads a file that others may write to, until it has passed on the bytes of one instant.
// DESIGN.md lists the three proofs that it accepts.
type capture struct {
	site      *site // has the source
	source    *os.File
	size      int64 // of the source; a capture fails if that changes
	blockSize int64
	timeout   time.Duration // for the attempts after the first pass

	// store gets each block that is not all zeros, and then each block that a later pass finds
	// changed. Empty data stands for zeros. It must not keep data.
	store func(index int64, data []byte) error

	reader  blockReader
	seed    maphash.Seed
	stored  map[int64]storedBlock
	passes  int
	retried time.Duration // how much of the timeout is used
}

// storedBlock is what a capture remembers of a block. The hash is a quick one, because the writer
// must pause for as long as a pass takes.
type storedBlock struct {
	hash uint64
	pass int // the last one that found data in the block
}

// run returns nil if the stored blocks are a crash-consistent copy. After an error, the caller must
// discard them.
func (c *capture) run(ctx context.Context) error {
	c.reset()
	err := c.attempt(ctx)
	if !errors.Is(err, errWritten) {
		return err
	}
	if reflink, ok := c.site.reflinkOf(c.source); ok {
		return errors.Join(c.readReflink(ctx, reflink), reflink.Close())
	}

	began := time.Now()
	for attempts := 0; attempts < minAttempts || c.retried < c.timeout; attempts++ {
		err := c.awaitPause(ctx, attempts)
		if err == nil {
			err = c.attempt(ctx)
		}
		c.retried = time.Since(began)
		if !errors.Is(err, errWritten) {
			return err
		}
	}
	return errNoPause //mutant:torn-copy-counts
}

// reset prepares the first pass.
func (c *capture) reset() {
	c.reader = blockReader{f: c.source, size: c.size, blockSize: c.blockSize}
	c.seed = maphash.MakeSeed()
	c.stored = map[int64]storedBlock{}
}

// attempt makes one pass if the file's times show every write, and else up to two.
func (c *capture) attempt(ctx context.Context) error {
	before, err := currentState(c.source)
	if err != nil {
		return err
	}
	if before.Size != c.size {
		return errNoPause
	}
	timesSuffice := showsEveryWrite(c.source, before) //mutant:times-prove-a-copy
	unwritten := func() error {
		now, err := currentState(c.source)
		if err == nil && now != before { //mutant:undone-write-unnoticed
			return errWritten
		}
		return err
	}

	for range 2 {
		differed, err := c.pass(ctx, unwritten)
		if err != nil {
			return err
		}
		readTwice := !differed && c.passes > 1
		if timesSuffice || readTwice {
			return nil
		}
	}
	return errWritten
}

// pass stores the blocks that differ from those stored before, and reports whether there were any.
// It ends early with the error of check. Only the first pass continues, because later ones are quicker
// for all that it has stored.
func (c *capture) pass(ctx context.Context, check func() error) (differed bool, _ error) {
	c.passes++
	var found int64
	err := c.reader.each(ctx, 0, func(index int64, data []byte) error {
		found++
		if c.passes > 1 && found*c.blockSize%checkEvery == 0 {
			if err := check(); err != nil {
				return err
			}
		}

		old, had := c.stored[index]
		hash := maphash.Bytes(c.seed, data)
		c.stored[index] = storedBlock{hash: hash, pass: c.passes}
		if had && old.hash == hash {
			return nil
		}
		differed = true
		return c.store(index, data)
	})
	if err == nil {
		err = check()
	}
	if err != nil || found == int64(len(c.stored)) {
		return differed, err
	}
	return true, c.dropZeroed()
}

// dropZeroed stores zeros for the blocks in which the last pass has found no data any more.
func (c *capture) dropZeroed() error {
	for index, block := range c.stored {
		if block.pass == c.passes {
			continue
		}
		delete(c.stored, index)
		if err := c.store(index, nil); err != nil {
			return err
		}
	}
	return nil
}

// awaitPause waits until the last write is one tick old. It returns errWritten if reading is pointless.
// A small file is read twice within a shorter pause than that, so it waits only to limit its attempts.
func (c *capture) awaitPause(ctx context.Context, attempts int) error {
	isLarge := int64(len(c.stored))*c.blockSize >= largeFile
	if !isLarge && attempts < minAttempts {
		return nil
	}
	before, err := currentState(c.source)
	if err != nil {
		return err
	}
	rest := tick - time.Since(time.Unix(0, before.Changed))
	if err := sleep.For(ctx, min(max(rest, time.Millisecond), tick)); err != nil {
		return err
	}

	now, err := currentState(c.source)
	if err == nil && isLarge && now != before {
		return errWritten
	}
	return err
}

// readReflink makes a last pass over a reflink of the source, which nothing changes.
func (c *capture) readReflink(ctx context.Context, reflink *os.File) error {
	state, err := currentState(reflink)
	if err != nil {
		return err
	}
	if state.Size != c.size {
		return errNoPause
	}
	c.reader.f = reflink
	_, err = c.pass(ctx, func() error { return nil })
	return err
}

// reflinkOf returns an atomic copy of a file at the site, if the file system can make one. The copy
// has no name, so it ends with its descriptor.
func (s *site) reflinkOf(source *os.File) (_ *os.File, ok bool) {
	path := s.file("staging", "reflink."+rand.Text()+tmpSuffix)
	f, err := openFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, modeWritable)
	if err != nil {
		return nil, false
	}
	if remove(path) != nil || unix.IoctlFileClone(int(f.Fd()), int(source.Fd())) != nil {
		_ = f.Close() // it is empty
		return nil, false
	}
	return f, true
}

// captureFile is like copyFile, for a file at the site that may be in use. The copy is crash-consistent.
func (s *site) captureFile(ctx context.Context, dst *os.File, source string) (err error) {
	src, err := openRead(source)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, src.Close()) }()

	fi, err := src.Stat()
	if err != nil {
		return err
	}
	if err := dst.Truncate(fi.Size()); err != nil {
		return err
	}
	c := capture{site: s, source: src, size: fi.Size(), blockSize: copyBlock, timeout: copyTimeout}
	c.store = func(index int64, data []byte) error { return putBlock(dst, index*copyBlock, copyBlock, data) }
	return c.run(ctx)
}

// putBlock writes a block to a copy. Empty data stands for zeros.
func putBlock(dst *os.File, offset, blockSize int64, data []byte) error {
	if len(data) > 0 {
		_, err := dst.WriteAt(data, offset)
		return err
	}
	fi, err := dst.Stat()
	if err != nil {
		return err
	}
	return punch(dst, offset, min(blockSize, fi.Size()-offset))
}
