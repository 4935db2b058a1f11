package guards

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// confirmTimeout covers several renewals: one brings the order, and a later one confirms it.
const confirmTimeout = 45 * time.Second

// prepareTimeout covers a [Preparation], which waits for the start of nova-compute.
const prepareTimeout = 5 * time.Minute

// modeChange is a command that gives guards an order, and waits until they have carried it out.
type modeChange struct {
	verb, short string
	order       string // what the guards confirm
	send        func(*client.Client, context.Context, string) error
	from        []fsm.GuardMode // the guards to which the command applies
	to          fsm.GuardMode

	prepare Preparation // may be nil
}

func enforceCommand(a *term.App) *cobra.Command {
	return modeChange{
		verb: "enforce", short: "Make guards pause their guests when a lease expires", send: (*client.Client).EnforceGuard,
		from: []fsm.GuardMode{fsm.GuardObserve, fsm.GuardEnforce}, to: fsm.GuardEnforce, order: "order to enforce",
	}.command(a)
}

func releaseCommand(a *term.App) *cobra.Command {
	return modeChange{
		verb: "release", short: "Make guards only observe, before maintenance", send: (*client.Client).ReleaseGuard,
		from: []fsm.GuardMode{fsm.GuardObserve, fsm.GuardEnforce}, to: fsm.GuardObserve, order: "release",
	}.command(a)
}

// Preparation makes fenced hosts ready for their readmission. It returns those that are, and why the others are not.
type Preparation func(ctx context.Context, a *term.App, c *client.Client, hosts []string) (ready []string, err error)

func readmitCommand(a *term.App, prepare Preparation) *cobra.Command {
	var queuesEmptied bool
	m := readmission()
	m.prepare = func(ctx context.Context, a *term.App, c *client.Client, hosts []string) ([]string, error) {
		if queuesEmptied {
			return hosts, nil
		}
		return prepare(ctx, a, c, hosts)
	}
	cmd := m.command(a)
	cmd.Long = m.short + `.

A request that has waited for a host could start a second guest of a recovered instance. So the
guard first starts nova-compute, and the host stays fenced until that has sent two heartbeats.
If a recovery has seen a harmful request, empty the host's queues and add --queues-emptied.`
	cmd.Flags().BoolVar(&queuesEmptied, "queues-emptied", false, "readmit at once: you have emptied Nova's queue of each host")
	return cmd
}

// Readmit lets fenced hosts run guests again, and waits until their guards have confirmed that. Their queues
// must be empty.
func Readmit(ctx context.Context, a *term.App, c *client.Client, hosts []string) error {
	return readmission().carryOut(ctx, a, c, hosts)
}

func readmission() modeChange {
	return modeChange{
		verb: "readmit", short: "Let fenced hosts run guests again", send: (*client.Client).ReadmitGuardWithEmptyQueue,
		from: []fsm.GuardMode{fsm.GuardFenced}, to: fsm.GuardEnforce, order: "readmission",
	}
}

func (m modeChange) command(a *term.App) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: m.verb + " [HOST...]", Short: m.short, Args: cobra.ArbitraryArgs,
		Long: m.short + ".\n\nThe command succeeds once every guard has confirmed, and gives up 45 s after the order.",
	}
	cmd.RunE = func(_ *cobra.Command, hosts []string) error {
		if all == (len(hosts) > 0) {
			return term.Usage("give either host names or --all")
		}

		timeout := 2 * confirmTimeout
		if m.prepare != nil {
			timeout += prepareTimeout
		}
		c, ctx, cancel, err := a.ClientFor(cmd, timeout)
		if err != nil {
			return err
		}
		defer cancel()

		if s, err := c.Status(ctx); err == nil && s.Leader == "" { // the next request reports an error
			a.Err.Say("Waiting for a leader, without which no guard can change its mode. " + pausedGuestsHint)
		}
		list, err := c.Guards(ctx)
		if err != nil {
			return err
		}

		hosts = m.choose(a.Err, list.Guards, hosts)
		if len(hosts) == 0 {
			return a.End(term.Outcome{Message: "no guard to " + m.verb})
		}

		if m.prepare == nil {
			return m.carryOut(ctx, a, c, hosts)
		}
		ready, unready := m.prepare(ctx, a, c, hosts)
		if len(ready) == 0 {
			return unready
		}
		return cmp.Or(m.carryOut(ctx, a, c, ready), unready)
	}

	cmd.Flags().BoolVar(&all, "all", false, "every guard to which the command applies")
	return a.TakesReason(cmd)
}

// carryOut sends the order to hosts, and waits for their confirmations.
func (m modeChange) carryOut(ctx context.Context, a *term.App, c *client.Client, hosts []string) error {
	// One dead host must not keep the order from the others.
	var errs []error
	for _, host := range hosts {
		errs = append(errs, m.send(c, ctx, host))
	}
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	a.Err.Printf("waiting up to %v for %s to confirm\n", confirmTimeout, explain.Count(len(hosts), "guard"))
	list, err := m.awaitGuards(ctx, c, hosts)
	if err != nil {
		return err
	}
	if m.to == fsm.GuardEnforce && len(list.Unguarded) > 0 {
		a.Err.Say("warning: guards cannot fence every cluster yet: run 'lockstep guard list' to see which hosts they miss")
	}
	return a.Done("%s confirmed the %s", explain.Count(len(hosts), "guard"), m.order)
}

// choose returns the hosts that get the order: the named ones, or without names all to which it applies.
// It says why it skips a host. The API refuses an unknown host, and a named one that is fenced.
func (m modeChange) choose(w *term.Screen, guards []client.Guard, named []string) []string {
	hosts := slices.Clone(named)
	for _, g := range guards {
		applies := slices.Contains(m.from, fsm.GuardMode(g.Mode))
		fenced := fsm.GuardMode(g.Mode) == fsm.GuardFenced
		switch {
		case len(named) == 0 && applies:
			hosts = append(hosts, g.Host)
		case len(named) == 0 && fenced:
			w.Printf("guard %s is fenced and was skipped: it enforces again after 'lockstep guard readmit'\n", g.Host)
		case slices.Contains(named, g.Host) && !applies && !fenced:
			w.Printf("guard %s is not fenced and was skipped\n", g.Host)
			hosts = slices.DeleteFunc(hosts, func(host string) bool { return host == g.Host })
		}
	}
	return hosts
}

// awaitGuards returns the list in which the last of the hosts has confirmed the order.
func (m modeChange) awaitGuards(ctx context.Context, c *client.Client, hosts []string) (client.Guards, error) {
	deadline := time.Now().Add(confirmTimeout)
	for {
		list, err := c.Guards(ctx)
		if err != nil {
			return list, err
		}

		// Once a guard has confirmed, it is not checked again, because a new attachment may give it another order.
		var pending []string
		var reasons []error
		for _, g := range list.Guards {
			obeys := g.Confirmed && fsm.GuardMode(g.Mode) == m.to && g.Enforcing == (m.to == fsm.GuardEnforce)
			if !obeys && slices.Contains(hosts, g.Host) {
				pending = append(pending, g.Host)
				reasons = append(reasons, fmt.Errorf("guard %s does not %s yet, and the order remains: %s", g.Host, m.to,
					cmp.Or(g.Problem, "check 'systemctl status lockstep-guard' on that host")))
			}
		}
		hosts = pending

		if len(hosts) == 0 || time.Now().After(deadline) {
			return list, errors.Join(reasons...)
		}
		if err := ticks.Sleep(ctx, time.Second); err != nil {
			return list, err
		}
	}
}
