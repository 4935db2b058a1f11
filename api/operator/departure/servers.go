package departure

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// linkRuns tells the run of each cluster about the others, so that their instances are recovered together.
func (moves Moves) linkRuns() {
	for _, m := range moves {
		for _, other := range moves {
			if m.Options.Servers && other != m && other.Err == nil {
				m.Options.With = append(m.Options.With, other.Cluster)
			}
		}
	}
}

// resumeServers handles a cluster that has left the site while its instances are not recovered yet, and
// reports whether the cluster is one. The move then targets the active site: such a request recovers only the
// instances, with the flags of this command.
func (m *Move) resumeServers(ctx context.Context, c *client.Client) bool {
	cl := m.Before
	if !m.Options.Servers || advice.WorksAt(cl, m.From) || cl.PreviousSite != m.From {
		return false
	}

	// If no instances are waiting, an earlier command may have resumed their recovery. Adopt its run.
	if !advice.ServersWait(cl) {
		f, err := c.Failover(ctx, unfinishedFailover(cl))
		if err != nil {
			return false
		}
		keepsActiveSite := advice.Unneeded(f) || f.Completes
		if !keepsActiveSite {
			return false
		}
		m.Begun = f
	}
	m.serversOnly = true
	m.To = cl.ActiveBackendID
	return true
}

func (m *Move) plannedServers() []client.PlannedServer {
	if m.Checked == nil || m.Checked.Servers == nil {
		return nil
	}
	return m.Checked.Servers.Servers
}

// Veto refuses a planned failover in which only some clusters of an instance would switch.
func (moves Moves) Veto() error {
	// Find the instances that a possible planned failover would move.
	movedBy := map[string]*Move{} // by instance
	for _, m := range moves {
		for _, s := range m.plannedServers() {
			if m.Checked.Possible && m.Mode == client.Planned && s.Outlook != client.ServerLeft {
				movedBy[s.ID] = m
			}
		}
	}

	// None of them may also use a cluster whose failover is impossible.
	for _, m := range moves {
		for _, s := range m.plannedServers() {
			if other := movedBy[s.ID]; other != nil && !m.Checked.Possible {
				return RefusedError(fmt.Sprintf("nothing was stopped: instance %q uses %s, and also %s, "+
					"whose failover would be refused: fix what the table names",
					cmp.Or(s.Name, s.ID), other.Cluster, m.Cluster))
			}
		}
	}
	return nil
}

// differsFromOpenRun reports whether this command has flags for instances that the cluster's open run lacks.
func (m *Move) differsFromOpenRun() bool {
	run := m.Before.Run
	if run == nil || run.Finished() || !m.Options.Servers {
		return false
	}
	sameLostHosts := slices.Equal(advice.LostHosts(m.Options), advice.LostHosts(run.Asked))
	return !run.Asked.Servers || !sameLostHosts || !slices.Equal(m.Options.Leave, run.Asked.Leave)
}

// Servers merges the instances of all plans, the highest priority first. If one plan lacks its instances, the
// result is empty, because a partial list would mislead.
func (moves Moves) Servers() (all client.ServerPlan) {
	seen := map[string]bool{}
	isMeasured := true

	for _, m := range moves {
		if !m.Options.Servers || m.Err != nil {
			continue
		}
		if m.Checked == nil || m.Checked.Servers == nil {
			return client.ServerPlan{}
		}

		// Take the assumptions from a plan that presumes compute hosts lost.
		if p := m.Checked.Servers; len(p.AssumedLost) > 0 {
			all.Naming = p.Naming
			all.Cluster = p.Cluster
			all.From = p.From
			all.Target = p.Target
			all.Mode = p.Mode
			all.With = p.With
			all.AssumedLost = p.AssumedLost
		}

		all.Age = cmp.Or(all.Age, m.Checked.Servers.Age) // the clusters share one inventory
		all.RecoveryTime = longer(all.RecoveryTime, m.Checked.Servers.RecoveryTime)
		isMeasured = isMeasured && (m.Checked.Servers.RecoveryTime != nil || !advice.MovesServers(*m.Checked.Servers))

		for _, s := range m.plannedServers() {
			if !seen[s.ID] {
				all.Servers = append(all.Servers, s)
				seen[s.ID] = true
			}
		}
	}

	slices.SortStableFunc(all.Servers, func(a, b client.PlannedServer) int {
		return cmp.Compare(b.Priority, a.Priority)
	})

	// The estimate is known only if every cluster that recovers instances has one.
	if !isMeasured {
		all.RecoveryTime = nil
	}
	return all
}

// longer returns the estimate that takes longer. The clusters of a site recover at the same time.
func longer(a, b *client.Estimate) *client.Estimate {
	if a == nil || (b != nil && b.Seconds > a.Seconds) {
		return b
	}
	return a
}
