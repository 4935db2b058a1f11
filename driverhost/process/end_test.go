package process_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// The kernel kills a driver's process at its deadline, whatever the driver does, and even
// while the agent is stopped.
func TestDriverIsKilledAtItsDeadline(t *testing.T) {
	t.Parallel()
	for name, freeze := range map[string]func(agent, driver int) error{
		"driver ignores everything, agent stopped": func(agent, _ int) error { return syscall.Kill(agent, syscall.SIGSTOP) },
		"driver stopped, agent stopped": func(agent, driver int) error {
			return errors.Join(syscall.Kill(agent, syscall.SIGSTOP), syscall.Kill(driver, syscall.SIGSTOP))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			agent := startAgent(t, dir, "busy")
			driver := await(t, dir, "begin busy")
			if err := freeze(agent.Process.Pid, driver.pid); err != nil {
				t.Fatal(err)
			}
			frozen := now(t) // the agent's last lease began earlier
			eventually(t, "the end of the process", func() bool { return gone(driver.pid) })
			if at := now(t) - frozen; at > 2*time.Second+killAfter/2+late {
				t.Errorf("the driver's process ended %v after the agent was stopped", at)
			}
		})
	}
}

// Processes that a driver started end with the driver's process, even while the agent is
// stopped.
func TestChildrenOfADriverAreKilledAtItsDeadline(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	agent := startAgent(t, dir, "start")
	driver := await(t, dir, "begin start")
	var started int
	eventually(t, "the driver starts a process", func() bool {
		for _, line := range journal(t, dir) {
			if _, err := fmt.Sscanf(line.text, "started %d", &started); err == nil {
				return true
			}
		}
		return false
	})
	defer func() { _ = syscall.Kill(started, syscall.SIGKILL) }()
	if err := syscall.Kill(agent.Process.Pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	frozen := now(t) // the agent's last lease began earlier
	eventually(t, "the end of the driver's process", func() bool { return gone(driver.pid) })
	eventually(t, "the end of the process that it started", func() bool { return gone(started) })
	if at := now(t) - frozen; at > 2*time.Second+killAfter/2+late {
		t.Errorf("the process that the driver started ended %v after the agent was stopped", at)
	}
}

// A driver's process cancels its calls at the deadline by itself, because a stopped agent
// cannot. It does so before the kernel kills the process.
func TestCallsEndAtTheDeadlineWithoutTheAgent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	agent := startAgent(t, dir, "wait")
	driver := await(t, dir, "begin wait")
	if err := agent.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the end of the process", func() bool { return gone(driver.pid) })
	lines := journal(t, dir)
	if last := lines[len(lines)-1].text; last != "end wait" {
		t.Errorf("the last line of the driver's journal is %q", last)
	}
}

// If an agent is killed, its driver dies at once, even a stopped driver. The next agent
// waits for that.
func TestDriverDiesWithItsAgent(t *testing.T) {
	t.Parallel()
	for _, stopped := range []bool{false, true} {
		t.Run(fmt.Sprintf("driver stopped %v", stopped), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			agent := startAgent(t, dir, "busy")
			driver := await(t, dir, "begin busy")
			if stopped {
				if err := syscall.Kill(driver.pid, syscall.SIGSTOP); err != nil {
					t.Fatal(err)
				}
			}
			if err := agent.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			killed := now(t)
			eventually(t, "the end of the process", func() bool { return gone(driver.pid) })
			if at := now(t) - killed; at > late {
				t.Errorf("the process ended %v after its agent", at)
			}
			d, _ := opened(t, config(dir, ""), leased(ample), nil)
			if err := create(t.Context(), d, "v"); err != nil {
				t.Error(err)
			}
		})
	}
}

func startAgent(t *testing.T, dir, volume string, options ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(context.Background(), os.Args[0], append([]string{"agent", dir, volume}, options...)...)
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return cmd
}

func TestProcessThatEndsIsNoticed(t *testing.T) {
	t.Parallel()
	for name, kill := range map[string]func(pid int) error{
		"kill -9": func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) },
		"crash":   nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			d, _ := opened(t, config(dir, ""), leased(ample), nil)
			ended := make(chan error, 1)
			volume := "crash"
			if kill != nil {
				volume = "busy"
			}
			go func() { ended <- create(t.Context(), d, volume) }()
			pid := await(t, dir, "begin "+volume).pid
			if kill != nil {
				if err := kill(pid); err != nil {
					t.Fatal(err)
				}
			}
			if err := <-ended; !errors.Is(err, driverhost.ErrDriverLost) {
				t.Errorf("the call in flight: %v", err)
			}
			<-d.Lost()
			if err := create(t.Context(), d, "v"); !errors.Is(err, driverhost.ErrDriverLost) {
				t.Errorf("the next call: %v", err)
			}
			if err := d.Close(); err == nil || !strings.Contains(err.Error(), "has ended") {
				t.Errorf("close returned %v", err)
			}
		})
	}
}

// A process that a driver started, and that survives SIGKILL, keeps the lock. No new
// driver starts.
func TestStuck(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stuck := make(chan bool, 10)
	d, _ := opened(t, config(dir, ""), leased(ample), func(s bool) { stuck <- s })
	got, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Volume: driverhost.Volume{ID: "leave"}})
	if err != nil {
		t.Fatal(err)
	}
	left, err := strconv.Atoi(*got.ProviderID)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Kill(left, syscall.SIGKILL) }()
	ended := make(chan error, 1)
	go func() { ended <- create(t.Context(), d, "crash") }()
	begin := now(t)
	if !soon(t, "the first report", stuck) {
		t.Error("the first report says that the driver is not stuck")
	}
	if at := now(t) - begin; at > 2*killAfter {
		t.Errorf("the driver reported stuck = %v after its process ended", at)
	}
	select {
	case err := <-ended:
		t.Errorf("the call returned while a process may still work on its volume: %v", err)
	default:
	}

	// A second agent also waits, logs it and reports it.
	open, err := process.New(config(dir, ""))
	if err != nil {
		t.Fatal(err)
	}
	lines, theirs := &log{}, make(chan bool, 10)
	next := make(chan error, 1)
	go func() {
		d, err := open(t.Context(), request(leased(ample), func(s bool) { theirs <- s }, lines.logger()))
		if err == nil {
			err = d.Close()
		}
		next <- err
	}()
	if !soon(t, "the first report of the next agent", theirs) {
		t.Error("the next agent first reports that the driver is not stuck")
	}
	if !strings.Contains(lines.String(), "waiting for earlier driver processes") || !strings.Contains(lines.String(), *got.ProviderID) {
		t.Errorf("the log does not name the processes that the agent waits for:\n%s", lines)
	}
	if err := syscall.Kill(left, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := soon(t, "the end of the call", ended); !errors.Is(err, driverhost.ErrDriverLost) {
		t.Errorf("the call: %v", err)
	}
	if soon(t, "the report that the driver is no longer stuck", stuck) || soon(t, "the same report at the next agent", theirs) {
		t.Error("still stuck")
	}
	if err := soon(t, "the next driver", next); err != nil {
		t.Errorf("the next driver: %v", err)
	}
}

// A driver that cannot be opened gives the same error at every attempt, because the worker
// logs and reports each error that is new.
func TestDriversThatCannotBeOpened(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ role, options, says string }{
		"prints something else": {"garbage", "", "Unrecognized remote plugin message"},
		"is of another version": {"old", "", "incompatible API version"},
		"ends at once":          {"exit", "", "exit status 3"},
		"is killed at once":     {"die", "", "signal: killed"},
		"does not listen":       {"unreachable", "", "connect"},
		"refuses":               {"driver", `, "refuse": "the storage is not configured"`, "the storage is not configured"},
		"crashes as it opens":   {"driver", `, "crash": true`, `exit status 7, after the driver said: File "array.py", line 3 | SystemError`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := config(t.TempDir(), test.options)
			cfg.Command[1], cfg.StartTimeout = test.role, time.Minute
			open, err := process.New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			first := ""
			for range 3 {
				_, err := open(t.Context(), request(leased(ample), nil, hclog.NewNullLogger()))
				if err == nil || !strings.Contains(err.Error(), test.says) {
					t.Fatalf("error is %v, want one with %q", err, test.says)
				}
				if first = cmp.Or(first, err.Error()); err.Error() != first {
					t.Errorf("the first error was %q, a later one is %q", first, err)
				}
			}
		})
	}
}

func TestServeByHand(t *testing.T) {
	t.Parallel()
	for _, env := range [][]string{nil, {"LOCKSTEP_DRIVER=serve"}} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "driver")
		cmd.Env = env
		out, err := cmd.CombinedOutput()
		if err == nil || !strings.Contains(string(out), "do not run a driver by hand") {
			t.Errorf("with %q: %v, %s", env, err, out)
		}
	}
}

func TestConfig(t *testing.T) {
	t.Parallel()
	for field, change := range map[string]func(*process.Config){
		"command": func(c *process.Config) { c.Command = []string{"driver"} },
		"lock":    func(c *process.Config) { c.Lock = "lock" },
		"kill":    func(c *process.Config) { c.Kill = 0 },
	} {
		cfg := config(t.TempDir(), "")
		change(&cfg)
		if _, err := process.New(cfg); err == nil || !strings.HasPrefix(err.Error(), field+":") {
			t.Errorf("%s: %v", field, err)
		}
	}
}

// A driver that hangs while it opens does not react to a cancellation. When its Open is
// no longer wanted, the agent kills the process. No process is then left for which the
// next driver would have to wait.
func TestOpenThatIsNoLongerWantedEndsItsProcess(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	open, err := process.New(config(dir, `, "hang": true`))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, err := open(ctx, request(leased(ample), nil, hclog.NewNullLogger()))
		ended <- err
	}()
	driver := await(t, dir, "open")
	cancel()
	if err := soon(t, "the end of the Open", ended); !errors.Is(err, driverhost.ErrNothingLeft) || !gone(driver.pid) {
		t.Errorf("Open returned %v; its process has ended: %v", err, gone(driver.pid))
	}
}

// If the options cannot be read, no process starts. The member can then drain without a
// driver, and the next Open reads them again.
func TestOptionsThatCannotBeRead(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), "")
	options, readable := cfg.Options, false
	cfg.Options, cfg.ReadOptions = nil, func() ([]byte, error) {
		if !readable {
			return nil, fs.ErrNotExist
		}
		return options, nil
	}
	open, err := process.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := open(t.Context(), request(leased(ample), nil, hclog.NewNullLogger())); !errors.Is(err, fs.ErrNotExist) || !errors.Is(err, driverhost.ErrNothingLeft) {
		t.Errorf("without options: got %v, want %v and %v", err, fs.ErrNotExist, driverhost.ErrNothingLeft)
	}
	readable = true
	_, _ = opened(t, cfg, leased(ample), nil)
}
