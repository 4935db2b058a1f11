package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// frozenDir holds the complete copies that jobs read in place of attached volumes, and the drafts
// that jobs fill. They are not replicated.
const frozenDir = "frozen"

func frozenName(req driverhost.BlocksJob) string {
	return volumePrefix + req.Volume.StorageID() + "." + req.Job
}

func (s *site) frozen(req driverhost.BlocksJob) string { return s.file(frozenDir, frozenName(req)) }

// freeze makes the frozen copy of a job, unless it exists. It copies without the site's lock.
func (s *site) freeze(ctx context.Context, req driverhost.BlocksJob) error {
	var f *draft
	err := s.unlessFrozen(ctx, req, func() (err error) {
		if req.Resume {
			return fmt.Errorf("site %s lacks the frozen copy of job %s: %w", s.id, req.Job, fs.ErrNotExist)
		}
		f, err = s.newDraft(frozenName(req))
		return err
	})
	defer f.discard()
	if err != nil || f == nil {
		return err
	}

	volume := s.place(volumePrefix + req.Volume.StorageID())
	if err := s.cloneOrCopy(ctx, f.File, volume); err != nil {
		return fmt.Errorf("make a frozen copy: %w", err)
	}
	if err := s.sync(f.File); err != nil {
		return err
	}

	return s.unlessFrozen(ctx, req, func() error {
		_, err := lstat(volume) // the copy must not outlive a deletion
		if err := errors.Join(err, s.makeDir(s.file(frozenDir))); err != nil {
			return err
		}
		return s.publish(f.Name(), s.frozen(req))
	})
}

// unlessFrozen calls step under the site's lock, if the job has no frozen copy.
func (s *site) unlessFrozen(ctx context.Context, req driverhost.BlocksJob, step func() error) error {
	return s.exclusive(ctx, func(st siteState) error {
		if err := s.enter(st, req.Token); err != nil {
			return err
		}
		if there, err := exists(s.frozen(req)); err != nil || there {
			return err
		}
		return step()
	})
}

// cloneOrCopy prefers a reflink, which shows one instant and takes no space. It begins no copy that
// would fill the file system, because the writes of servers would fail then.
func (s *site) cloneOrCopy(ctx context.Context, dst *os.File, source string) error {
	if withDescriptor(source, os.O_RDONLY, func(fd int) error { return unix.IoctlFileClone(int(dst.Fd()), fd) }) == nil {
		return nil
	}
	fi, err := lstat(source)
	if err != nil {
		return err
	}
	if err := errors.Join(dst.Truncate(0), space(dst, allocated(fi)+reserveSize)); err != nil {
		return err
	}
	return s.captureFile(ctx, dst, source)
}

// dropFrozen removes the frozen copies of the volume with this file name.
func (s *site) dropFrozen(volume string) error {
	return s.dropFrozenIf(func(name string) bool { return strings.HasPrefix(name, volume+".") })
}

// dropAllFrozen is for a site that a failover has left. Its jobs are closed at another one.
func (s *site) dropAllFrozen() error { return s.dropFrozenIf(func(string) bool { return true }) }

// dropFrozenIf removes some frozen copies. The caller holds the site's lock.
func (s *site) dropFrozenIf(chosen func(name string) bool) error {
	names, err := listOptional(s.file(frozenDir), chosen)
	if len(names) == 0 {
		return err
	}
	for _, name := range names {
		err = errors.Join(err, remove(s.file(frozenDir, name)))
	}
	return errors.Join(err, s.syncDir(s.file(frozenDir)))
}
