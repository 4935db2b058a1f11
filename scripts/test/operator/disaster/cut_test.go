//go:build disaster

package disaster_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// aloneVariable makes this program start its arguments in a network of their own.
const aloneVariable = "DISASTER_ALONE"

func TestMain(m *testing.M) {
	if os.Getenv(aloneVariable) == "" {
		os.Exit(m.Run())
	}
	err := enableLoopback()
	if err == nil {
		err = unix.Exec(os.Args[1], os.Args[1:], os.Environ())
	}
	fmt.Fprintln(os.Stderr, "start without a network:", err)
	os.Exit(1)
}

func enableLoopback() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("socket: %w", err)
	}
	device, err := unix.NewIfreq("lo")
	if err != nil {
		return fmt.Errorf("loopback device: %w", err)
	}
	device.SetUint16(unix.IFF_UP)
	return os.NewSyscallError("enable the loopback device", unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, device))
}

// cutOff makes a stopped node run each process in a network of its own, or in that of its agent.
func cutOff(n *devcluster.Agent) {
	n.Command = func(ctx context.Context, program string, args ...string) *exec.Cmd {
		argv := append([]string{program}, args...)
		if !n.Running() {
			return alone(ctx, argv)
		}
		enter := []string{"--target", strconv.Itoa(n.PID()), "--net"}
		if os.Geteuid() != 0 {
			enter = append(enter, "--user", "--preserve-credentials")
		}
		return exec.CommandContext(ctx, "nsenter", append(enter, argv...)...)
	}
}

// alone returns a command that runs in a new network.
func alone(ctx context.Context, argv []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "/proc/self/exe", argv...)
	cmd.Env = append(os.Environ(), aloneVariable+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNET}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= unix.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}}
	}
	return cmd
}

// An operator takes two nodes for lost that only the third one cannot reach, and recovers
// that one. The storage must work for one of the two deployments only, and the other one
// must say so.
func TestNodeIsRecoveredThatWasOnlyCutOff(t *testing.T) {
	t.Parallel()
	d := found(t, 3)
	one, two, three := d.Nodes[0], d.Nodes[1], d.Nodes[2]
	before := d.volume(one, "before")
	d.Stop(three)
	cutOff(three)
	d.Run(three, "state", "recover", three.Config, "--yes", "--reason", "it looked like a fire")
	d.Start(three)
	d.allCurrent(three)
	d.volume(three, "after")
	d.AwaitOutput(one, 0, "another deployment", "cluster", "show", cluster)
	if _, out := d.Try(one, "status"); !strings.Contains(out, "lockstep cluster adopt") {
		t.Errorf("without advice:\n%s", out)
	}
	for _, n := range []*devcluster.Agent{one, two} {
		if code, out := d.Try(n, "volume", "create", "--size", "1", "--name", "astray", "--wait"); code == 0 {
			t.Errorf("%s still makes volumes on the storage:\n%s", n.Name, out)
		}
	}

	// The two were right: the operator gives them the storage back.
	d.adopt(one)
	d.allCurrent(one, two)
	d.volume(two, "right")
	d.has(one, before)
	if code, out := d.Try(three, "volume", "create", "--size", "1", "--name", "astray", "--wait"); code == 0 {
		t.Errorf("the recovered node still makes volumes on the storage:\n%s", out)
	}
}
