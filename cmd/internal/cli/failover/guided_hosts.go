package failover

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/guards"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

// returningHosts are the compute hosts that are out of service, by what they need.
type returningHosts struct {
	forcedDown []string // nova-compute runs again
	fenced     []string // the guard has carried out its fence, so no old guest is left
	notBack    []string
}

// restoreHosts marks the repaired compute hosts as up in Nova, and readmits their guards. A host that is not
// back does not stop the command, because the checks of the failback decide whether the others suffice.
func (g *guidedFailback) restoreHosts(clusters []client.Cluster) error {
	hosts, err := g.findReturningHosts(clusters)
	if err != nil {
		return err
	}
	if len(hosts.notBack) > 0 {
		g.Err.Say("warning: these compute hosts are not back, and stay out of service: " + strings.Join(hosts.notBack, ", ") +
			". Once nova-compute and any guard run there, repeat this command.")
	}
	if len(hosts.forcedDown)+len(hosts.fenced) == 0 {
		g.Err.Line("no compute host waits to return to service")
		return nil
	}

	if len(hosts.forcedDown) > 0 {
		g.Err.Say("forced down in Nova, and running again: " + strings.Join(hosts.forcedDown, ", "))
	}
	if len(hosts.fenced) > 0 {
		g.Err.Say("fenced by their guards: " + strings.Join(hosts.fenced, ", "))
	}
	if accepted, err := g.Offer(g.flags.consent, "Let these hosts run instances again?"); err != nil || !accepted {
		return err
	}
	return g.returnToService(hosts)
}

func (g *guidedFailback) findReturningHosts(clusters []client.Cluster) (hosts returningHosts, _ error) {
	c, ctx, cancel, err := g.ClientFor(g.cmd, novaTimeout)
	if err != nil {
		return hosts, err
	}
	defer cancel()

	var forcedDown []client.ForcedDownHost
	if slices.ContainsFunc(clusters, func(cl client.Cluster) bool { return cl.Nova }) {
		if forcedDown, err = c.ForcedDownHosts(ctx); err != nil {
			return hosts, err
		}
	}
	list, err := c.Guards(ctx)
	if err != nil {
		return hosts, err
	}
	return sortHosts(forcedDown, list.Guards), nil
}

// sortHosts counts a host as back only if both its nova-compute and its guard are.
func sortHosts(forcedDown []client.ForcedDownHost, all []client.Guard) (hosts returningHosts) {
	for _, host := range forcedDown {
		hosts.forcedDown = append(hosts.forcedDown, host.Name)
		if !host.Reporting {
			hosts.notBack = append(hosts.notBack, host.Name)
		}
	}
	for _, guard := range all {
		if fsm.GuardMode(guard.Mode) != fsm.GuardFenced {
			continue
		}
		hosts.fenced = append(hosts.fenced, guard.Host)
		if !guard.Confirmed && !slices.Contains(hosts.notBack, guard.Host) {
			hosts.notBack = append(hosts.notBack, guard.Host)
		}
	}
	isNotBack := func(host string) bool { return slices.Contains(hosts.notBack, host) }
	hosts.forcedDown = slices.DeleteFunc(hosts.forcedDown, isNotBack)
	hosts.fenced = slices.DeleteFunc(hosts.fenced, isNotBack)
	return hosts
}

// returnToService asks Nova first, because Nova refuses a host that has not removed its evacuated instances.
// Such a host stays fenced.
func (g *guidedFailback) returnToService(hosts returningHosts) error {
	c, ctx, cancel, err := g.ClientFor(g.cmd, term.WaitTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	for _, host := range hosts.forcedDown {
		switch err := c.MarkHostUp(ctx, host); {
		case err == nil:
			g.Err.Printf("compute host %s is up in Nova\n", host)
		case term.ExitCode(err) == term.ExitRefused:
			g.Err.Say("warning: " + err.Error())
			hosts.fenced = slices.DeleteFunc(hosts.fenced, func(fenced string) bool { return fenced == host })
		default:
			return err
		}
	}
	if len(hosts.fenced) == 0 {
		return nil
	}
	return guards.Readmit(ctx, g.App, c, hosts.fenced)
}
