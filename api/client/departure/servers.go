package departure

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
)

// join tells the run of each cluster about the others, so that their servers move together.
func (moves Moves) join() {
	for _, m := range moves {
		for _, other := range moves {
			if m.Options.Servers && other != m && other.Err == nil {
				m.Options.With = append(m.Options.With, other.Cluster)
			}
		}
	}
}

// resume reports whether a cluster has left the site, and its servers are still to follow. A request
// for the site in use then moves only them, with the flags of this command.
func (m *Move) resume(ctx context.Context, c *client.Client) bool {
	cl := m.Before
	if !m.Options.Servers || advice.WorksAt(cl, m.From) || cl.PreviousSite != m.From {
		return false
	}
	if !advice.ServersWait(cl) { // an earlier command may have resumed it
		f, err := c.Failover(ctx, underWay(cl))
		if err != nil || !advice.Unneeded(f) && !f.Completes {
			return false
		}
		m.Begun = f
	}
	m.resumes, m.To = true, cl.ActiveBackendID
	return true
}

func (m *Move) plannedServers() []client.PlannedServer {
	if m.Checked == nil || m.Checked.Servers == nil {
		return nil
	}
	return m.Checked.Servers.Servers
}

// Veto refuses a planned failover in which only some clusters of a server would switch.
func (moves Moves) Veto() error {
	going := map[string]*Move{} // by server
	for _, m := range moves {
		for _, s := range m.plannedServers() {
			if m.Checked.Possible && m.Mode == client.Planned && s.Outlook != client.ServerLeft {
				going[s.ID] = m
			}
		}
	}
	for _, m := range moves {
		all := m.plannedServers()
		if i := slices.IndexFunc(all, func(s client.PlannedServer) bool { return going[s.ID] != nil }); i >= 0 && !m.Checked.Possible {
			return RefusedError(fmt.Sprintf("nothing was stopped: instance %q uses %s, and also %s, whose failover would be refused: fix what the table names",
				cmp.Or(all[i].Name, all[i].ID), going[all[i].ID].Cluster, m.Cluster))
		}
	}
	return nil
}

// asksMore reports whether this command says something about servers that the cluster's open run was not told.
func (m *Move) asksMore() bool {
	r, o := m.Before.Run, m.Options
	return r != nil && !r.Finished() && o.Servers &&
		(!r.Asked.Servers || !slices.Equal(advice.LostHosts(o), advice.LostHosts(r.Asked)) || !slices.Equal(o.Leave, r.Asked.Leave))
}

// Servers returns the servers of all plans as one. It returns none if a plan lacks them, or the sum would mislead.
func (moves Moves) Servers() (all client.ServerPlan) {
	seen := map[string]bool{}
	for _, m := range moves {
		if !m.Options.Servers || m.Err != nil {
			continue
		}
		if m.Checked == nil || m.Checked.Servers == nil {
			return client.ServerPlan{}
		}
		if p := m.Checked.Servers; len(p.AssumedLost) > 0 {
			all.Cluster, all.From, all.Target, all.With, all.AssumedLost = p.Cluster, p.From, p.Target, p.With, p.AssumedLost
		}
		for _, s := range m.plannedServers() {
			if !seen[s.ID] {
				all.Servers, seen[s.ID] = append(all.Servers, s), true
			}
		}
	}
	slices.SortStableFunc(all.Servers, func(a, b client.PlannedServer) int { return cmp.Compare(b.Priority, a.Priority) })
	return all
}
