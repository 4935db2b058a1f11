package staging

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The limits of one run of qemu-img.
const (
	maxMemory = 2 << 30  // bytes
	maxOutput = 64 << 10 // bytes
	leastTime = 2 * time.Minute
	leastRate = 2 << 20 // bytes of a disk for each further second
)

// qemuImg is the name or path of the program.
type qemuImg string

// virtualSize returns the size of the disk in a room's file, in bytes.
func (q qemuImg) virtualSize(ctx context.Context, r *room, format string) (int64, error) {
	out, err := q.run(ctx, 0, "info", "--output=json", "-f", format, r.file(format))
	if err != nil {
		return 0, err
	}
	var info struct {
		Size      int64 `json:"virtual-size"`
		Encrypted bool  `json:"encrypted"`
	}
	if err := json.Unmarshal(out, &info); err != nil {
		return 0, fmt.Errorf("read what qemu-img says of the image: %w: upload it as raw", err)
	}
	if info.Encrypted || info.Size <= 0 {
		return 0, errors.New("the image is encrypted or empty: use another")
	}
	return info.Size, nil
}

// convert makes a room's file in one format from that in another. It may have size bytes.
func (q qemuImg) convert(ctx context.Context, r *room, from, to string, size int64) error {
	args := []string{"convert", "-f", from, "-O", to}
	if to == vpc { // else the disk grows to whole cylinders, and no longer fits a volume of its size
		args = append(args, "-o", "force_size=on")
	}
	_, err := q.run(ctx, size, append(args, r.file(from), r.file(to))...)
	return err
}

// run returns the output of qemu-img, which may write a file of size bytes.
func (q qemuImg) run(ctx context.Context, size int64, args ...string) ([]byte, error) {
	limited, cancel := context.WithTimeout(ctx, leastTime+time.Duration(size/leastRate)*time.Second)
	defer cancel()

	var out, complaint beginning
	cmd := exec.CommandContext(limited, string(q), args...)
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = []string{"LC_ALL=C"}, &out, &complaint, leastTime
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // that signal comes when the thread ends
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("an image that is not raw needs qemu-img: %w: install it, or set openstack.staging.qemu_img", err)
	}

	errLimit := errors.Join(limit(cmd.Process.Pid, unix.RLIMIT_DATA, maxMemory), limit(cmd.Process.Pid, unix.RLIMIT_FSIZE, size+1<<20))
	if errLimit != nil {
		cancel()
	}

	switch err := cmd.Wait(); {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errLimit != nil:
		return nil, fmt.Errorf("limit qemu-img: %w: let the node call prlimit", errLimit)
	case err != nil:
		return nil, fmt.Errorf("qemu-img %s: %w: %.300q: check the image, or use a raw one", args[0], err, bytes.TrimSpace(complaint))
	}
	return out, nil
}

// limit lowers a limit of a process.
func limit(pid, resource int, most int64) error {
	var old unix.Rlimit
	if err := unix.Getrlimit(resource, &old); err != nil {
		return err
	}
	bound := min(old.Cur, uint64(most))
	return unix.Prlimit(pid, resource, &unix.Rlimit{Cur: bound, Max: bound}, nil)
}

// beginning keeps the first maxOutput bytes of what it is given.
type beginning []byte

// Write implements [io.Writer].
func (b *beginning) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), maxOutput-len(*b))]...)
	return len(p), nil
}
