package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// lookAgain is the interval at which the lab checks whether a process or a mount has ended.
const lookAgain = 20 * time.Millisecond

// Capture saves the data that have reached the disk so far. Writes without an fsync are
// only in the machine's memory, so the copy lacks them: the mount options keep the file
// system from committing its journal without an fsync. The caller must stop the node
// first, so that no write is on its way to the disk.
func (d *Disk) Capture(ctx context.Context) error {
	return run(ctx, "cp", "--sparse=always", d.image, d.captured())
}

// Revert restores the captured disk, as after a power loss. The node must not run.
func (d *Disk) Revert(ctx context.Context) error {
	if err := d.unmount(ctx); err != nil {
		return err
	}
	if err := os.Rename(d.captured(), d.image); err != nil {
		return err
	}
	return d.mount(ctx)
}

func (d *Disk) captured() string { return d.image + ".captured" }

func (d *Disk) mount(ctx context.Context) error {
	const journal = 300 // seconds between automatic commits of the journal
	return run(ctx, "mount", "-o", fmt.Sprintf("loop,commit=%d", journal), d.image, d.Dir)
}

// unmount waits until no process has a file on the disk open.
func (d *Disk) unmount(ctx context.Context) error {
	for deadline := time.Now().Add(longestEnd); ; {
		err := unix.Unmount(d.Dir, 0)
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EBUSY) || time.Now().After(deadline) {
			return fmt.Errorf("unmount %s: %w", d.Dir, err)
		}
		select {
		case <-time.After(lookAgain):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// AwaitStopped waits until every thread of the agent and its drivers has stopped after
// SIGSTOP. A system call such as fsync finishes first.
func (n *Node) AwaitStopped(ctx context.Context) error {
	deadline := time.Now().Add(longestEnd)
	for _, pid := range append(n.Drivers(), n.PID()) {
		for pid != 0 && !stopped(pid) {
			if time.Now().After(deadline) {
				return fmt.Errorf("%s: process %d does not stop", n.Name, pid)
			}
			select {
			case <-time.After(lookAgain):
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
	return nil
}

// stopped reports whether every thread of a process is stopped or has exited.
func stopped(pid int) bool {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	if err != nil {
		return false
	}
	for _, path := range threads {
		stat, err := os.ReadFile(path)
		if err != nil {
			continue // the thread has exited
		}
		// The name before the state is in parentheses and may contain any character
		// (proc_pid_stat(5)).
		_, state, _ := bytes.Cut(stat[bytes.LastIndexByte(stat, ')')+1:], []byte(" "))
		if !bytes.HasPrefix(state, []byte("T")) && !bytes.HasPrefix(state, []byte("Z")) {
			return false
		}
	}
	return true
}
