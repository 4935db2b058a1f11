package diskfaults_test

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// imageSize is the size of a file system's image in bytes. The image is sparse.
const imageSize = 4 << 30

// format creates a file system of a kind in an image, and mounts it at a new directory.
func format(ctx context.Context, at, kind string) error {
	image := at + ".img"
	return errors.Join(os.Mkdir(at, 0o700), os.WriteFile(image, nil, 0o600), os.Truncate(image, imageSize),
		command(ctx, "mkfs."+kind, "-q", image), mount(ctx, at))
}

func mount(ctx context.Context, at string) error {
	return command(ctx, "mount", "-o", "loop", at+".img", at)
}

// unmount waits until a file system is free, and unmounts it. A process that another test is
// starting holds a copy of each of our descriptors until its program runs.
func unmount(ctx context.Context, at string) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		err := unix.Unmount(at, 0)
		if !errors.Is(err, unix.EBUSY) || ctx.Err() != nil {
			return os.NewSyscallError("unmount "+at, err)
		}
		<-time.After(10 * time.Millisecond)
	}
}

// remove unmounts a file system, and removes its image.
func remove(ctx context.Context, at string) error {
	return errors.Join(unmount(ctx, at), os.Remove(at), os.Remove(at+".img"))
}

// The request that shuts a file system down, and its argument that also drops the part of
// the journal that is still in memory. ext4 and XFS know both; see FS_IOC_SHUTDOWN in
// Linux's include/uapi/linux/fs.h.
const (
	shutdown   = 0x8004587d
	noLogFlush = 2
)

// cutPower takes everything from a mounted file system that was not synced, as a power loss
// does, and mounts what is left.
func cutPower(ctx context.Context, at string) error {
	if err := shutDown(at); err != nil {
		return err
	}
	return errors.Join(unmount(ctx, at), mount(ctx, at))
}

func shutDown(at string) error {
	f, err := os.Open(at)
	if err != nil {
		return err
	}
	return errors.Join(unix.IoctlSetPointerInt(int(f.Fd()), shutdown, noLogFlush), f.Close())
}
