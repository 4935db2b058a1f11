package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-plugin/runner"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// child is a driver process and everything that it started, which all hold the lock. It
// implements go-plugin's runner.
type child struct {
	cmd    *exec.Cmd
	path   string // path of the lock
	logger hclog.Logger

	lifeline       *os.File // write end of the child's standard input; closing it ends the child
	tether         *os.File // read end of a pipe whose write end only the child has; when that closes, the kernel kills its group
	stdout, stderr *os.File

	mu     sync.Mutex
	reaped bool
	alone  bool          // whether the process exited before the agent killed it; set before exited is closed
	killed chan struct{} // closed when the agent sends SIGKILL
	exited chan struct{} // closed when the process has exited
	gone   chan struct{} // closed when no process holds the lock any more
}

var _ runner.Runner = (*child)(nil)

// environment returns the variables that a driver inherits from the agent. It passes only
// known names, because others may hold secrets.
func environment() []string {
	var env []string
	for _, name := range []string{"PATH", "HOME", "TMPDIR", "LANG", "LC_ALL", "TZ", "GODEBUG", "GOCOVERDIR", "GORACE"} {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// start starts a process that inherits the lock, and closes this process's copy of it. The
// child leads a process group, so that one signal also reaches its children.
func start(command, env []string, lock *os.File, logger hclog.Logger) (c *child, err error) {
	c = &child{
		path: lock.Name(), logger: logger,
		killed: make(chan struct{}), exited: make(chan struct{}), gone: make(chan struct{}),
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	//nolint:gosec,noctx // the command is the operator's; no context is to end it but our own rules
	c.cmd = exec.Command(command[0], command[1:]...)
	c.cmd.Env = append(environment(), env...)
	c.cmd.ExtraFiles = []*os.File{lock}
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}

	theirs, err := c.pipes()
	if err == nil {
		err = c.cmd.Start()
	}
	if err == nil {
		if err = killGroupAtEnd(c.tether, c.cmd.Process.Pid); err != nil {
			err = errors.Join(fmt.Errorf("watch the pipe to the driver: %w", err), c.cmd.Process.Kill(), c.cmd.Wait())
		}
	}
	for _, f := range theirs {
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return nil, errors.Join(err, c.closePipes())
	}

	go c.reap()
	return c, nil
}

// pipes creates the standard streams and returns the child's ends.
func (c *child) pipes() (theirs []*os.File, err error) {
	in, lifeline, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	c.lifeline, c.cmd.Stdin = lifeline, in
	theirs = append(theirs, in)

	stdout, out, err := os.Pipe()
	if err != nil {
		return theirs, err
	}
	c.stdout, c.cmd.Stdout = stdout, out
	theirs = append(theirs, out)

	stderr, out, err := os.Pipe()
	if err != nil {
		return theirs, err
	}
	c.stderr, c.cmd.Stderr = stderr, out
	theirs = append(theirs, out)

	tether, end, err := os.Pipe()
	if err != nil {
		return theirs, err
	}
	c.tether, c.cmd.ExtraFiles = tether, append(c.cmd.ExtraFiles, end)
	return append(theirs, end), nil
}

func (c *child) closePipes() error {
	var errs []error
	for _, f := range []*os.File{c.lifeline, c.tether, c.stdout, c.stderr} {
		if f != nil {
			errs = append(errs, f.Close())
		}
	}
	return errors.Join(errs...)
}

// reap waits for the process to exit, then for the processes that it left behind. Nothing
// can cancel this wait: the lock is held for as long.
func (c *child) reap() {
	pid := c.cmd.Process.Pid
	for errors.Is(unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil), unix.EINTR) {
	}

	c.mu.Lock()
	// The process is not reaped yet, so no other group can have its number.
	_ = unix.Kill(-pid, unix.SIGKILL) // an error means that the group is empty
	_ = c.cmd.Wait()                  // the ProcessState says how it exited
	c.reaped = true
	select {
	case <-c.killed:
	default:
		c.alone = true
	}
	c.mu.Unlock()
	close(c.exited)

	// The lock becomes free only when every process that has inherited it has ended.
	lock, err := waitLock(context.Background(), c.path) //nolint:forbidigo // nothing may end this wait
	if err == nil {
		err = lock.Close()
	}
	if err != nil {
		c.logger.Error("driver processes may still run", "lock", c.path, "error", err)
		return
	}
	close(c.gone)
}

// signal sends a signal to the process and its group.
func (c *child) signal(s syscall.Signal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s == unix.SIGKILL {
		select {
		case <-c.killed:
		default:
			close(c.killed)
		}
	}
	if !c.reaped {
		_ = unix.Kill(-c.cmd.Process.Pid, s) // the group may be empty
	}
}

// running returns nil while the process runs, and how it exited afterwards.
func (c *child) running() error {
	select {
	case <-c.exited:
		return fmt.Errorf("%w: %s", driverhost.ErrDriverLost, c.cmd.ProcessState)
	default:
		return nil
	}
}

// pendingSignals finds the signals of a process as a whole, in what the kernel says about it.
var pendingSignals = regexp.MustCompile(`(?m)^ShdPnd:\s+([0-9a-f]{16})$`)

// dying reports whether the process has got SIGKILL and is still there, perhaps stuck.
func (c *child) dying() bool {
	status, _ := os.ReadFile("/proc/" + strconv.Itoa(c.cmd.Process.Pid) + "/status") // empty once it is reaped
	found := pendingSignals.FindSubmatch(status)
	if found == nil {
		return false
	}
	mask, _ := strconv.ParseUint(string(found[1]), 16, 64) // the pattern admits only numbers
	return mask&(1<<(unix.SIGKILL-1)) != 0
}

// awaitExit waits until the exit of a process is noticed that has closed its connections.
// It returns soon even if the process continues.
func (c *child) awaitExit() { closedWithin(c.exited, time.Second) }

// cause returns how the process exited if it did so by itself, and otherwise err. The same
// exit gives many errors, for example with the name of a socket. The worker reports every
// error that is new.
func (c *child) cause(err error) error {
	if c.running() != nil && c.alone {
		return errors.New(c.cmd.ProcessState.String())
	}
	return err
}

// oversee reports processes that survive SIGKILL for longer than patience, until they are gone.
func (c *child) oversee(patience time.Duration, report func(stuck bool)) {
	select {
	case <-c.exited:
	case <-c.killed:
	}
	if closedWithin(c.gone, patience) {
		return
	}
	report(true) // at once: the leader must learn of it before it counts the member as gone
	defer report(false)
	if closedWithin(c.gone, slowExit) {
		return
	}
	c.logger.Error("driver processes cannot be killed, power the node off if they do not end",
		"pid", c.cmd.Process.Pid, "pids", Holders(c.path))
	<-c.gone
	c.logger.Info("driver processes ended", "pid", c.cmd.Process.Pid)
}

// Start implements [runner.Runner]. The process is already running.
func (c *child) Start(context.Context) error { return nil }

// Wait implements [runner.AttachedRunner].
func (c *child) Wait(context.Context) error {
	<-c.exited
	return nil // the agent watches exited itself
}

// Kill implements [runner.AttachedRunner].
func (c *child) Kill(context.Context) error {
	c.signal(unix.SIGKILL)
	return nil
}

// Stdout implements [runner.Runner].
func (c *child) Stdout() io.ReadCloser { return c.stdout }

// Stderr implements [runner.Runner].
func (c *child) Stderr() io.ReadCloser { return c.stderr }

// Name implements [runner.Runner].
func (c *child) Name() string { return c.cmd.Path }

// ID implements [runner.AttachedRunner].
func (c *child) ID() string { return strconv.Itoa(c.cmd.Process.Pid) }

// Diagnose implements [runner.Runner]. go-plugin calls it when the program has printed the
// wrong line or none, and then kills the program.
func (c *child) Diagnose(context.Context) string {
	c.awaitExit()
	return "the program may not be a Lockstep driver: see driver.proto for the line that a driver prints"
}

// PluginToHost implements [runner.AddrTranslator].
func (c *child) PluginToHost(network, addr string) (hostNet, hostAddr string, err error) {
	return network, addr, nil
}

// HostToPlugin implements [runner.AddrTranslator].
func (c *child) HostToPlugin(network, addr string) (pluginNet, pluginAddr string, err error) {
	return network, addr, nil
}
