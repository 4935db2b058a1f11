package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/guards"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// hostPollInterval is how often the command looks at the hosts that it waits for.
	hostPollInterval = 2 * time.Second
	// dryRunInterval is the least pause between two dry runs, because each lists all instances.
	dryRunInterval = 15 * time.Second
	// startTimeout is how long the command waits for a host that shows signs of life, even if the failback does not
	// need it. nova-compute may take 3 minutes to end before it starts again.
	startTimeout = 4 * time.Minute
)

// hostReturn is the step that returns compute hosts to service. guided_host_states.go says what each host needs.
type hostReturn struct {
	*guidedFailback

	covered []client.Cluster
	client  *client.Client
	began   time.Time

	// queuedOn has the hosts on which only an operator may start nova-compute. A fence keeps a queued request
	// from starting a guest, but not from changing Nova's records.
	queuedOn map[string]bool

	progress map[string]*hostProgress
	said     map[string]bool

	blocker   string    // why the failback lacks a host, by the last dry run
	nextCheck time.Time // of the next dry run
}

// restoreHosts starts nova-compute on the repaired hosts, marks them as up in Nova, and readmits their guards.
// It waits for a host that is not back only while the failback needs one.
func (g *guidedFailback) restoreHosts(clusters []client.Cluster) error {
	hosts, err := g.listAbsentHosts(clusters)
	if err != nil {
		return err
	}
	if len(hosts) == 0 {
		g.Err.Line("no compute host waits to return to service")
		return nil
	}
	if accepted, err := g.confirmReturn(clusters, hosts); err != nil || !accepted {
		return err
	}

	return g.Within(g.cmd, term.WaitTimeout, func(ctx context.Context, c *client.Client) error {
		r, err := g.newHostReturn(ctx, c, clusters)
		if err != nil {
			return err
		}
		return r.run(ctx)
	})
}

func (g *guidedFailback) newHostReturn(ctx context.Context, c *client.Client, clusters []client.Cluster) (*hostReturn, error) {
	r := &hostReturn{
		guidedFailback: g, covered: clusters, client: c, began: time.Now(),
		queuedOn: map[string]bool{}, progress: map[string]*hostProgress{}, said: map[string]bool{},
	}
	list, err := c.Guards(ctx)
	if err != nil {
		return nil, fmt.Errorf("look for requests that wait for the hosts: %w", err)
	}
	for _, host := range list.HarmfulQueues {
		r.queuedOn[host] = true
	}
	return r, nil
}

// confirmReturn asks before any host changes.
func (g *guidedFailback) confirmReturn(clusters []client.Cluster, hosts []absentHost) (bool, error) {
	forcedDown := namesOfHosts(hosts, func(h absentHost) bool { return h.nova.ForcedDown })
	fenced := namesOfHosts(hosts, absentHost.isFenced)
	if len(forcedDown) > 0 {
		g.Err.Say("forced down in Nova: " + strings.Join(forcedDown, ", "))
	}
	if len(fenced) > 0 {
		g.Err.Say("fenced by their guards: " + strings.Join(fenced, ", "))
	}
	if len(forcedDown)+len(fenced) == 0 {
		return true, nil
	}
	accepted, err := g.Offer(g.flags.consent, "Let these hosts run instances again?")
	if err != nil || !accepted || len(fenced) == 0 {
		return accepted, err
	}
	return true, eachCluster(g.endStoppedRecovery)(clusters)
}

// run repeats rounds until no host is worth waiting for.
func (r *hostReturn) run(ctx context.Context) error {
	var awaited string
	for {
		next, err := r.round(ctx)
		switch {
		case err == nil && next == "":
			return nil
		case err == nil:
			awaited = next
		case ctx.Err() == nil && !client.Passing(err):
			return err
		default:
			awaited = cmp.Or(awaited, err.Error())
		}
		if ticks.Sleep(ctx, hostPollInterval) != nil {
			return term.Exit(term.ExitRefused, errors.New(awaited))
		}
	}
}

// round takes each host one step further. It returns the first thing that the command still waits for, or "".
func (r *hostReturn) round(ctx context.Context) (awaited string, _ error) {
	hosts, err := readAbsentHosts(ctx, r.client, r.covered)
	if err != nil {
		return "", err
	}

	var waits []hostWait
	var ready []string
	for _, h := range hosts {
		wait, err := r.advance(ctx, h)
		switch {
		case err != nil:
			return "", err
		case wait.reason != "":
			waits = append(waits, wait)
		case h.isFenced():
			ready = append(ready, h.name)
		}
	}

	// Readmit the fenced hosts that are ready. That may remove a blocker, so the next dry run is due at once.
	if len(ready) > 0 {
		if err := guards.Readmit(ctx, r.App, r.client, ready); err != nil {
			return "", err
		}
		r.nextCheck = time.Time{}
	}

	isStarting := time.Since(r.began) < startTimeout && slices.ContainsFunc(waits, func(w hostWait) bool { return w.endsSoon })
	if isStarting {
		return r.announce(waits), nil
	}
	return r.awaitNeededHosts(ctx, waits)
}

// awaitNeededHosts continues without the remaining hosts if the failback can.
func (r *hostReturn) awaitNeededHosts(ctx context.Context, waits []hostWait) (awaited string, err error) {
	if !time.Now().Before(r.nextCheck) {
		if r.blocker, err = r.findHostBlocker(ctx, waits); err != nil {
			return "", err
		}
		r.nextCheck = time.Now().Add(dryRunInterval)
	}
	switch {
	case r.blocker == "":
		for _, w := range waits {
			r.Err.Say("warning: compute host " + w.host + " stays out of service until you repeat this command, because " + w.reason)
		}
		return "", nil
	case len(waits) == 0:
		r.sayOnce("waiting: " + r.blocker)
		return r.blocker, nil
	}
	r.sayOnce("the failback needs a further compute host at the primary site")
	return r.announce(waits), nil
}

// findHostBlocker returns a blocker of the failback that may end when a host returns, or "". Neutron notices the
// return of a host later than Nova.
func (r *hostReturn) findHostBlocker(ctx context.Context, waits []hostWait) (string, error) {
	codes := []string{"no_network"}
	if len(waits) > 0 {
		codes = append(codes, "no_host", "host_fenced", "no_room", "no_match", "anti_affinity")
	}
	for _, cl := range r.covered {
		if !r.flags.run.Servers || !cl.Nova || isAtPrimary(cl) {
			continue
		}
		plan, err := planServers(ctx, r.App, r.client, r.flags.following(cl.Name), primary, client.Planned)
		if err != nil {
			return "", err
		}
		for _, s := range plan.Servers {
			if i := slices.IndexFunc(s.Obstacles, func(n client.ServerNote) bool { return slices.Contains(codes, n.Code) }); i >= 0 {
				return s.Obstacles[i].Message, nil
			}
		}
	}
	return "", nil
}

// announce says what each host waits for, and returns that for the first.
func (r *hostReturn) announce(waits []hostWait) string {
	describe := func(w hostWait) string {
		return fmt.Sprintf("compute host %s is not ready, because %s", w.host, w.reason)
	}
	for _, w := range waits {
		r.sayOnce("waiting: " + describe(w))
	}
	return describe(waits[0])
}

func (r *hostReturn) sayOnce(text string) {
	if !r.said[text] {
		r.said[text] = true
		r.Err.Say(text)
	}
}

func (g *guidedFailback) listAbsentHosts(clusters []client.Cluster) ([]absentHost, error) {
	c, ctx, cancel, err := g.ClientFor(g.cmd, novaTimeout)
	if err != nil {
		return nil, err
	}
	defer cancel()
	return readAbsentHosts(ctx, c, clusters)
}

// readAbsentHosts returns the hosts that are fenced, forced down, or down at the primary site, by name.
func readAbsentHosts(ctx context.Context, c *client.Client, clusters []client.Cluster) ([]absentHost, error) {
	all := map[string]absentHost{}
	for _, cl := range clusters {
		if !cl.Nova {
			continue
		}
		hosts, err := c.ComputeHosts(ctx, cl.Name)
		if err != nil {
			return nil, err
		}
		for _, h := range hosts {
			isAtPrimary := all[h.Name].isAtPrimary || h.BackendID == primary
			all[h.Name] = absentHost{name: h.Name, nova: h, isAtPrimary: isAtPrimary}
		}
	}

	list, err := c.Guards(ctx)
	if err != nil {
		return nil, err
	}
	for _, guard := range list.Guards {
		h := all[guard.Host]
		h.name = guard.Host
		h.guard = guard
		all[h.name] = h
	}

	hosts := slices.SortedFunc(maps.Values(all), func(a, b absentHost) int { return strings.Compare(a.name, b.name) })
	return slices.DeleteFunc(hosts, func(h absentHost) bool {
		isDown := h.isAtPrimary && !h.nova.Up && !h.nova.Disabled
		return !h.isFenced() && !h.nova.ForcedDown && !isDown
	}), nil
}

// absentHost is a compute host that is out of service.
type absentHost struct {
	name        string
	nova        client.ComputeHost // zero if Nova is not configured, or does not know the host
	guard       client.Guard       // zero without one
	isAtPrimary bool
}

func (h absentHost) isFenced() bool { return fsm.GuardMode(h.guard.Mode) == fsm.GuardFenced }

func namesOfHosts(hosts []absentHost, match func(absentHost) bool) (names []string) {
	for _, h := range hosts {
		if match(h) {
			names = append(names, h.name)
		}
	}
	return names
}
