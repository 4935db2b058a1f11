// Package program runs the operator's own programs: webhooks, hooks and replication probes.
package program

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// pipesOpen is how long a process that has outlived the program may keep its pipes open.
const pipesOpen = 10 * time.Second

// Command is one start of a program, without arguments. Its standard error is dropped, because
// it may hold secrets.
type Command struct {
	Path       string
	Input      []byte
	Output     io.Writer // nil: dropped
	Timeout    time.Duration
	Background bool // the program may leave processes behind when it exits
}

// Run returns nil if the program exits with 0. The program and its process group are killed
// after the timeout, when ctx ends, and when this process dies.
func (c Command) Run(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.Timeout, fmt.Errorf("the program has not ended within %v", c.Timeout))
	defer cancel()
	leash, err := newTether()
	if err != nil {
		return fmt.Errorf("start the program: %w", err)
	}
	defer leash.release()

	cmd := exec.CommandContext(ctx, c.Path)
	cmd.Stdin, cmd.Stdout, cmd.ExtraFiles, cmd.WaitDelay = bytes.NewReader(c.Input), c.Output, leash.files(), pipesOpen
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	// The signal covers a program that is not tied yet, or closes the tether.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // that signal comes when the thread ends
	defer runtime.UnlockOSThread()

	if err := cmd.Start(); err != nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if named, ok := errors.AsType[*os.PathError](err); ok {
			err = named.Err // the replicated log holds no path
		}
		return c.explain(fmt.Errorf("start the program: %w", err))
	}

	if err := leash.tie(cmd.Process.Pid); err != nil {
		cancel()
		return errors.Join(fmt.Errorf("tie the program to the agent: %w", err), cmd.Wait())
	}

	switch err := c.wait(cmd); {
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	default:
		return c.explain(err) // env and shells start, and only then reject the #! line
	}
}

// explain replaces an error if the program's file shows its cause.
func (c Command) explain(err error) error {
	if _, cause := diagnose(c.Path); cause != nil {
		return fmt.Errorf("start the program: %w", cause)
	}
	return err
}

func (c Command) wait(cmd *exec.Cmd) error {
	if !c.Background {
		// Until the process is reaped, no other group can have its number.
		for errors.Is(unix.Waitid(unix.P_PID, cmd.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil), unix.EINTR) {
		}
		_ = cmd.Cancel() // an error means that the group is empty
	}
	return cmd.Wait()
}
