package devcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// EmptyDir returns the absolute path of an empty directory, and creates it if needed. Without
// a name, it is a new temporary one.
func EmptyDir(dir string) (string, error) {
	if dir == "" {
		return os.MkdirTemp("", "lockstep-")
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return "", err
	}
	entries, err := os.ReadDir(dir)
	if err == nil && len(entries) > 0 {
		err = fmt.Errorf("-dir %s: must be empty", dir)
	}
	if err != nil {
		return "", err
	}
	return filepath.Abs(dir)
}

// Process is a process that this package has started.
type Process struct {
	cmd   *exec.Cmd
	ended chan struct{} // closed when the process has exited
}

// StartProcess starts a process whose output goes to a file. The process has its own group
// and outlives ctx. An interrupt from the terminal therefore reaches only the caller,
// which then ends the process.
func StartProcess(ctx context.Context, argv []string, log string) (*Process, error) {
	cmd := exec.CommandContext(context.WithoutCancel(ctx), argv[0], argv[1:]...) //nolint:gosec // running commands is the purpose of this package
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return start(cmd, log)
}

func start(cmd *exec.Cmd, log string) (p *Process, err error) {
	out, err := os.OpenFile(log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, out.Close()) }() // the process has its own descriptor
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p = &Process{cmd: cmd, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		_ = cmd.Wait() // Exited tells how it ended
	}()
	return p, nil
}

// Exited reports whether the process has exited, and with which code. That is -1 after a
// signal has killed it.
func (p *Process) Exited() (code int, ok bool) {
	select {
	case <-p.ended:
		return p.cmd.ProcessState.ExitCode(), true
	default:
		return 0, false
	}
}

// Running reports whether the process has yet to exit.
func (p *Process) Running() bool {
	_, exited := p.Exited()
	return !exited
}

// PID returns the id of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// endsWithin is how long a process may take to exit after SIGTERM.
const endsWithin = 20 * time.Second

// End stops the process with SIGTERM. If that fails, it kills the process and returns an
// error. A nil process is already stopped.
func (p *Process) End() error {
	if p == nil || !p.Running() {
		return nil
	}
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	timer := time.NewTimer(endsWithin)
	defer timer.Stop()
	select {
	case <-p.ended:
		return nil
	case <-timer.C:
		_ = syscall.Kill(-p.PID(), syscall.SIGKILL) // its group, if it has its own
		p.Kill()
		return fmt.Errorf("%s did not end when asked", p.cmd.Args[0])
	}
}

// Kill ends the process with SIGKILL, and waits until it has exited.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.ended
}

// Children returns the ids of a process's children. Those of an agent are its drivers.
func Children(pid int) (pids []int) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // the pattern is valid
	for _, thread := range threads {
		children, _ := os.ReadFile(thread) // the thread may have ended
		for field := range strings.FieldsSeq(string(children)) {
			if child, err := strconv.Atoi(field); err == nil {
				pids = append(pids, child)
			}
		}
	}
	return pids
}
