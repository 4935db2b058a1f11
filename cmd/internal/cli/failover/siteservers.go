package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// joinMoves tells the run of each cluster about the others, so that their servers move together.
func joinMoves(moves []*move) {
	for _, m := range moves {
		for _, other := range moves {
			if m.options.Servers && other != m && other.err == nil {
				m.options.With = append(m.options.With, other.Cluster)
			}
		}
	}
}

// resume reports whether a cluster has left the site, and its servers are still to follow. A request
// for the site in use then moves only them, with the flags of this command.
func (m *move) resume(ctx context.Context, c *client.Client) bool {
	cl := m.before
	stays := cl.ActiveBackendID == m.From || slices.ContainsFunc(cl.Groups, func(g client.GroupSite) bool { return g.Site == m.From })
	if !m.options.Servers || stays || cl.PreviousSite != m.From {
		return false
	}
	if !advice.ServersWait(cl) { // an earlier command may have resumed it
		f, err := c.Failover(ctx, underWay(cl))
		if err != nil || !advice.Unneeded(f) {
			return false
		}
		m.begun = f
	}
	m.resumes, m.To = true, cl.ActiveBackendID
	return true
}

func (m *move) plannedServers() []client.PlannedServer {
	if m.Plan == nil || m.Plan.Servers == nil {
		return nil
	}
	return m.Plan.Servers.Servers
}

// vetoMoves refuses a planned failover in which only some clusters of a server would switch.
func vetoMoves(moves []*move) error {
	going := map[string]*move{} // by server
	for _, m := range moves {
		for _, s := range m.plannedServers() {
			if m.Plan.Possible && m.Mode == client.Planned && s.Outlook != client.ServerLeft {
				going[s.ID] = m
			}
		}
	}
	for _, m := range moves {
		all := m.plannedServers()
		if i := slices.IndexFunc(all, func(s client.PlannedServer) bool { return going[s.ID] != nil }); i >= 0 && !m.Plan.Possible {
			return term.Exit(term.ExitRefused, fmt.Errorf("nothing was stopped: server %q uses %s, and also %s, whose failover would be refused: mend what the table names",
				cmp.Or(all[i].Name, all[i].ID), going[all[i].ID].Cluster, m.Cluster))
		}
	}
	return nil
}

// asksMore reports whether this command says something about servers that the cluster's open run was not told.
func (m *move) asksMore() bool {
	r, o := m.before.Run, m.options
	return r != nil && !r.Finished() && o.Servers &&
		(!r.Asked.Servers || !slices.Equal(advice.LostHosts(o), advice.LostHosts(r.Asked)) || !slices.Equal(o.Leave, r.Asked.Leave))
}
