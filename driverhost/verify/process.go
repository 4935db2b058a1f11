package verify

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// start are the checks up to an open driver.
func (r *run) start() []check {
	return []check{
		{"started by hand, the program says so and fails", r.byHand},
		{"the sites can be read without a lease", r.readSites},
		{"the driver opens", r.reopen},
	}
}

// opened are the checks of a driver that has just been opened.
func (r *run) opened() []check {
	return []check{
		{"each site has an identity of its own, and keeps it", r.keepsIdentity},
		{"the driver names the replication targets of its options", r.namesTargets},
		{"no secret is on a command line or in the log", r.hidesSecrets},
		{"no process writes a core dump", r.dumpsNoCore},
	}
}

func (r *run) byHand(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, r.Driver.Command[0], r.Driver.Command[1:]...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	switch {
	case ctx.Err() != nil:
		return errors.New("it still runs after 10 s")
	case err == nil:
		return errors.New("its exit status is 0")
	case cmd.ProcessState == nil: // it could not be started
		return err
	case len(bytes.TrimSpace(out)) == 0:
		return errors.New("it prints nothing")
	}
	return nil
}

// readSites also finds out which site is active, and which token the storage has seen.
func (r *run) readSites(ctx context.Context) error {
	reports, err := r.sites(ctx)
	if err != nil {
		return err
	}

	known := map[string]bool{}
	for _, s := range reports {
		known[s.BackendID] = true
		if r.token.Epoch <= s.Token.Epoch {
			r.token.Epoch = s.Token.Epoch + 1
		}
		if s.InUse {
			r.active, r.before = s.BackendID, s.Volumes
		}
	}

	for _, site := range []string{primary, r.Target} {
		if site != "" && !known[site] {
			return fmt.Errorf("site %q is missing", site)
		}
	}
	return nil
}

func (r *run) keepsIdentity(ctx context.Context) error {
	before, err := r.identities(ctx)
	if err != nil {
		return err
	}
	if before[r.active] == "" {
		return fmt.Errorf("the active site %q has no identity", r.active)
	}

	reports, err := r.driver.Sites(ctx)
	if err != nil {
		return err
	}
	for _, s := range reports {
		if s.BackendID != r.active && s.Identity == before[r.active] {
			return fmt.Errorf("sites %q and %q have the same identity, %q", r.active, s.BackendID, s.Identity)
		}
		if s.Identity != before[s.BackendID] {
			return fmt.Errorf("site %q is %q for the open driver and %q without one", s.BackendID, s.Identity, before[s.BackendID])
		}
	}
	return nil
}

func (r *run) namesTargets(context.Context) error {
	targets := r.driver.About().Targets
	switch {
	case r.Target == "":
		return skip("no target to fail over to")
	case targets == nil:
		return skip("the driver does not know its targets, so a wrong configuration is noticed late")
	case !slices.Contains(targets, r.Target):
		return fmt.Errorf("target %q is not among %q", r.Target, targets)
	}
	return nil
}

func (r *run) hidesSecrets(context.Context) error {
	r.spy.readCommands(r.Driver.Lock)
	return r.spy.found()
}

// coreLimit finds the limit for core dumps, in bytes, in what the kernel says about a process.
var coreLimit = regexp.MustCompile(`(?m)^Max core file size +(\S+)`)

// dumpsNoCore checks the limits of the driver's processes. Their memory holds the options.
func (r *run) dumpsNoCore(context.Context) error {
	for _, pid := range process.Holders(r.Driver.Lock) {
		limits, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/limits")
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if found := coreLimit.FindSubmatch(limits); found == nil || string(found[1]) != "0" {
			return fmt.Errorf("a core dump of process %d would hold the secrets of the options: set its RLIMIT_CORE to 0", pid)
		}
	}
	return nil
}

// endings are the checks of how a driver's process ends.
func (r *run) endings() []check {
	return []check{
		{"no call has put a secret on a command line or into the log", r.hidesSecrets},
		{"the driver closes", func(context.Context) error { return r.close() }},
		{"the process ends when its agent is killed", func(ctx context.Context) error {
			return r.endsAfter(ctx, time.Minute, func(agent int, _ []int) error { return unix.Kill(agent, unix.SIGKILL) })
		}},
		{"the process ends after its lease while its agent is stopped", func(ctx context.Context) error {
			return r.endsAfter(ctx, term, func(agent int, _ []int) error { return unix.Kill(agent, unix.SIGSTOP) })
		}},
		{"the process ends after its lease although it is stopped, too", func(ctx context.Context) error {
			return r.endsAfter(ctx, term, func(agent int, drivers []int) error {
				errs := []error{unix.Kill(agent, unix.SIGSTOP)}
				for _, pid := range drivers {
					errs = append(errs, unix.Kill(pid, unix.SIGSTOP))
				}
				return errors.Join(errs...)
			})
		}},
	}
}

// endsAfter opens the driver in an agent of its own, under a lease of a given length, and
// harms one of them. No process of the driver may be left when K has passed after that: K
// after the lease, or K after the death of an agent whose lease has not ended.
func (r *run) endsAfter(ctx context.Context, lease time.Duration, harm func(agent int, drivers []int) error) error {
	a, err := r.startAgent(ctx, lease)
	if err != nil {
		return err
	}
	defer a.end()

	if err := harm(a.cmd.Process.Pid, process.Holders(r.Driver.Lock)); err != nil {
		return err
	}

	now, err := driverhost.BootTime()
	if err != nil {
		return err
	}
	latest := min(a.until, now+term) + r.Driver.Kill - now
	ctx, cancel := context.WithTimeout(ctx, latest)
	defer cancel()
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()

	for {
		left := process.Holders(r.Driver.Lock)
		if len(left) == 0 {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("process %d still runs after %v", left[0], latest.Round(time.Millisecond))
		}
	}
}

// agent is an agent in a process of its own.
type agent struct {
	cmd   *exec.Cmd
	stdin io.Closer
	until time.Duration // end of its lease
}

// order tells an agent what to open.
type order struct {
	Driver process.Config
	Open   struct {
		Cluster         string
		ActiveBackendID string
		Token           driverhost.Token
		Identities      map[string]string
	}
	Lease time.Duration // from its last renewal, when the driver is open
}

func (r *run) startAgent(ctx context.Context, lease time.Duration) (*agent, error) {
	o := order{Driver: r.Driver, Lease: lease}
	o.Driver.EndIdle = true // the kit cannot make a call hang
	o.Open.Cluster, o.Open.ActiveBackendID, o.Open.Token = r.Cluster, r.active, r.token
	var err error
	if o.Open.Identities, err = r.identities(ctx); err != nil {
		return nil, err
	}

	a := &agent{cmd: exec.CommandContext(ctx, r.Agent[0], r.Agent[1:]...)}
	var problem bytes.Buffer
	a.cmd.Stderr = &problem
	stdin, err := a.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	a.stdin = stdin
	stdout, err := a.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}

	if err := a.cmd.Start(); err != nil {
		return nil, err
	}
	if err := json.NewEncoder(stdin).Encode(o); err != nil {
		a.end()
		return nil, err
	}
	if _, err := fmt.Fscan(bufio.NewReader(stdout), &a.until); err != nil {
		a.end()
		return nil, fmt.Errorf("the driver does not open in another agent: %s", bytes.TrimSpace(problem.Bytes()))
	}
	return a, nil
}

func (a *agent) end() {
	_ = a.stdin.Close()
	_ = a.cmd.Process.Kill()
	_ = a.cmd.Wait() // it was killed
}

// Agent opens the driver that [Run] asks for on in, answers on out with the end of its
// lease, and holds the driver open until in ends.
func Agent(ctx context.Context, in io.Reader, out io.Writer) error {
	var o order
	input := json.NewDecoder(in)
	if err := input.Decode(&o); err != nil {
		return fmt.Errorf("read the order: %w", err)
	}

	open, err := process.New(o.Driver)
	if err != nil {
		return err
	}

	l := newLease(o.Lease)
	l.hold()
	driver, err := open(ctx, driverhost.OpenRequest{
		Node: node, Host: host, Cluster: o.Open.Cluster, ActiveBackendID: o.Open.ActiveBackendID, Token: o.Open.Token,
		Identities: o.Open.Identities, Lease: l,
	})
	l.stop()
	if err != nil {
		return err
	}

	until, _ := l.Deadline()
	_, err = fmt.Fprintln(out, int64(until))
	if err == nil {
		_, err = io.Copy(io.Discard, in)
	}
	return errors.Join(err, driver.Close())
}
