package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Results of a move, besides the final phases of a failover.
const (
	resultPartly  = "partly"  // it is done, but a live member, a volume or a server did not follow
	resultRunning = "running" // it continues without this command
	resultRefused = "refused" // the cluster stays where it is
	resultUnknown = "unknown" // no node has answered; a repeated request is safe
)

// move is a row of the report: how the failover of one cluster went, and what to type next.
type move struct {
	*departure.Move

	Failover string `json:"failover"` // its ID; empty if none has begun
	Result   string `json:"result"`   // done, failed, aborted or one of the results above; empty if a plan found nothing against it
	Why      string `json:"why"`      // what went wrong; may be empty
	Next     string `json:"next"`     // the next command to type; may be empty

	Plan *client.Plan `json:"plan,omitempty"` // only with --dry-run, and if a node has made one in time
	Run  *client.Run  `json:"run,omitempty"`  // only with --wait, and if the failover has one

	except []string
	code   int // exit code
}

// watch follows the failover and its run to their end.
func (m *move) watch(ctx context.Context, c *client.Client, j *journal) {
	if m.Begun.Run == "" {
		j.failover, _ = follow(ctx, c, m.Begun, j) // after an error, it is reported as running
	} else if j.await(ctx, c, m.Begun.Run) == nil {
		m.Run = &j.run
	}
	if j.failover.Phase != "" {
		m.Begun = j.failover
	}
}

// fillFromDryRun fills in the row from the dry run. The result stays empty if the failover would begin.
func (m *move) fillFromDryRun() {
	m.Plan = m.Checked
	if m.Begun.ID != "" {
		m.Failover = m.Begun.ID
		m.Result = resultRunning
		return
	}

	if why, refused := m.Obstacle(); refused {
		m.Result = resultRefused
		m.Why = why
		m.code = term.ExitRefused
	}
}

// fillFromOutcome fills in the row: how the failover went, and what to do next.
func (m *move) fillFromOutcome() {
	f := m.Begun
	if f.ID == "" {
		m.fillFromError()
		return
	}

	m.Failover, m.Result = f.ID, f.Phase
	if err := verdict(f); err != nil {
		m.code = term.ExitCode(err)
	}

	var runErr error
	if m.Run != nil {
		runErr = runVerdict(*m.Run)
	}
	isRunPending := m.Run == nil && f.Run != ""
	runEnablesCluster := m.Run != nil && m.Run.Asked.Enable

	switch {
	case runErr != nil:
		m.Result = client.PhaseFailed
		m.Why = cmp.Or(m.Run.Error, advice.Run(*m.Run).Text)
		m.Next = "lockstep history runs show " + f.Run
		m.code = term.ExitCode(runErr)
		if f.Phase == client.PhaseDone {
			m.Result = resultPartly
		}
	case isRunPending:
		m.markRunning("its run has not ended")
	case !f.Finished():
		m.markRunning(advice.Progress(f))
	case !f.Settled() && (m.Run == nil || !m.Run.Asked.Servers):
		m.markRunning(advice.Returning(f))
	case f.Partial():
		m.Result = resultPartly
		m.Why = laggards(f, firstFailed(f))
		m.Next = "lockstep history failovers show " + f.ID
	case f.Phase != client.PhaseDone:
		m.Why = f.Error
		m.Next = m.retryCommand() + " --wait"
	case runEnablesCluster:
		// Nothing is left for the operator to do.
	case m.leavesClusterDisabled():
		m.Next = "lockstep cluster enable " + m.Cluster
	}

	if n := f.Results.Unreplicated; n > 0 && m.Why == "" {
		m.Why = fmt.Sprintf("%s without replication stayed: lockstep history failovers show %s", explain.Count(n, "volume"), f.ID)
	}
}

// markRunning reports that the failover or its run continues without this command.
func (m *move) markRunning(why string) {
	m.Result = resultRunning
	m.Why = why
	m.Next = watchCommand(m.Begun)
	m.code = term.ExitRunning
}

// leavesClusterDisabled reports whether the failover has switched the whole cluster to a site other than the primary.
// A failback enables the cluster.
func (m *move) leavesClusterDisabled() bool {
	f := m.Begun
	switchedSite := !advice.Unneeded(f) && !f.Completes
	return switchedSite && f.Target != primary && m.Group == ""
}

// fillFromError fills in the row of a cluster whose failover has not begun.
func (m *move) fillFromError() {
	m.Result = resultRefused
	m.Why = m.Err.Error()
	m.code = term.ExitCode(m.Err)
	if _, refused := errors.AsType[departure.RefusedError](m.Err); refused {
		m.code = term.ExitRefused
	}

	switch {
	case m.To == "" && len(advice.SiteNames(m.Before)) > 2: // the operator must choose among several targets
		m.Next = m.siteCommand() + " --to SITE" + m.runFlags()
	case m.To == "":
		m.Next = "lockstep cluster show " + m.Cluster
	case m.code == term.ExitRefused:
		m.Next = m.retryCommand() + " --dry-run"
	default:
		m.Result = resultUnknown
		m.Next = m.siteCommand() + m.runFlags()
	}
}

// siteCommand returns the start of the command to repeat, which must exclude the same clusters.
func (m *move) siteCommand() string {
	command := "lockstep failover --site " + m.SiteLabel(m.From)
	if len(m.except) > 0 {
		command += " --except " + strings.Join(m.except, ",")
	}
	return command
}

// retryCommand returns the command that fails over only this cluster. If its instances must be recovered
// together with those of other clusters, it returns the command for the whole site.
func (m *move) retryCommand() string {
	command := "lockstep failover " + m.Cluster + " " + m.SiteLabel(m.To)
	if len(m.Options.With) > 0 {
		command = m.siteCommand() + " --to " + m.SiteLabel(m.To)
	}
	if m.Group != "" {
		command += " --group " + m.Group + " --allow-attached"
	}
	return command + m.runFlags()
}

// runFlags returns the flags for the mode and the options of the run, which a repeated command must keep.
func (m *move) runFlags() (flags string) {
	if m.Mode != client.Forced {
		flags += " --mode " + m.Mode
	}

	if m.Options.Servers {
		flags += " --instances"
	}
	if len(m.Options.LostHosts) > 0 {
		flags += " --lost-host " + strings.Join(m.Options.LostHosts, ",")
	}
	if m.Options.HostsOff {
		flags += " --hosts-off"
	}
	if m.Options.OldDisksRemoved {
		flags += " --old-disks-removed"
	}
	if leave := advice.LeaveFlags(m.Options); leave != "" {
		flags += " " + leave
	}

	if m.Options.Enable {
		flags += " --enable"
	}
	return flags
}

// verdictOf returns an error with the worst exit code of all moves. It is worse if a
// cluster stays than if a part of it does.
func verdictOf(moves []*move) error {
	order := []int{term.ExitDone, term.ExitPartly, term.ExitRunning, term.ExitRefused, term.ExitNoLeader, term.ExitError}
	worst, bad, results := 0, 0, map[string]int{}
	for _, m := range moves {
		if m.code != term.ExitDone {
			bad++
			results[m.Result]++
		}
		worst = max(worst, slices.Index(order, m.code))
	}
	if bad == 0 {
		return nil
	}
	var parts []string
	for _, result := range slices.Sorted(maps.Keys(results)) {
		parts = append(parts, fmt.Sprintf("%d %s", results[result], result))
	}
	return term.Exit(order[worst], fmt.Errorf("%d of %s not done: %s", bad, explain.Count(len(moves), "cluster"), strings.Join(parts, ", ")))
}
