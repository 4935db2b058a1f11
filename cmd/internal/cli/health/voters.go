package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/nodes"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// voters are the voters of a deployment without a leader, as one node sees them.
type voters struct {
	all    int
	up     int      // those that can vote
	silent []string // those that do not answer, and may still have their data
	why    []string // why each of the others cannot vote
	newest client.Peer
	first  bool // a voter runs the release df4a9ef, so it is unknown which has the newest data
}

// firstRelease is the name of the release whose nodes do not work with later ones.
const firstRelease = "df4a9ef"

// answersAsFirst reports whether the node that has listed the peers runs the first release. That
// one says neither where logs end nor where nodes are dialled, nor how many voters may be lost.
func answersAsFirst(node string, peers []client.Peer) bool {
	return slices.ContainsFunc(peers, func(p client.Peer) bool {
		return p.ID == node && p.Format == 1 && p.LastIndex == 0 && p.Dialled == ""
	})
}

// votersOf judges the peers that a node knows. A voter with an empty log has lost its data
// directory, and the others do not count its vote.
func votersOf(node string, peers []client.Peer) (v voters) {
	logsKnown := !answersAsFirst(node, peers)
	v.first = !logsKnown
	for _, p := range peers {
		if p.Suffrage != nodes.Voter {
			continue
		}
		v.all++
		switch {
		case strings.Contains(p.Error, "release "+firstRelease):
			v.first = true
			v.why = append(v.why, fmt.Sprintf("%s runs the release %s, and all nodes must stop for this upgrade", p.ID, firstRelease))
		case !p.Alive:
			v.silent = append(v.silent, p.ID)
			v.why = append(v.why, fmt.Sprintf("%s has not answered %s %s", p.ID, node, silentFor(p, node)))
		case p.LastIndex == 0 && logsKnown:
			v.why = append(v.why, p.ID+" answers, but its data directory was emptied, so it has lost its vote")
		default:
			v.up++
			if v.newest.ID == "" || nodes.Newer(p, v.newest) {
				v.newest = p
			}
		}
	}
	return v
}

// needed returns how many votes elect a leader.
func (v voters) needed() int { return v.all/2 + 1 }

func (v voters) shortfall() string {
	return fmt.Sprintf("%d of %s can vote, and a leader needs %d", v.up, term.Count(v.all, "voter"), v.needed())
}

// printQuorum says why there is no leader, and what the operator can do. node is the node
// that has answered.
func printQuorum(w *term.Screen, s client.Status, peers []client.Peer) {
	node := s.Node
	v := votersOf(node, peers)
	leader := slices.IndexFunc(peers, func(p client.Peer) bool { return p.Leader })
	w.Blank()
	switch {
	case leader >= 0 && peers[leader].ID != node:
		w.Printf("%s follows %s, and has yet to catch up. To see the deployment at once, ask another node with --addr.\n", node, peers[leader].ID)
		return
	case v.all == 0 && s.NotStarted != "":
		w.Printf("%s has not joined a deployment yet: %s\n", node, s.NotStarted)
		return
	case v.all == 0:
		w.Printf("%s is no member of the deployment yet. Ask another node with --addr.\n", node)
		return
	case v.up >= v.needed():
		w.Printf("%d of %s can vote, which is enough. An election takes a few seconds.\n", v.up, term.Count(v.all, "voter"))
		w.Line("If there is still no leader then, the lines above say which nodes do not reach each other.")
		return
	}
	w.Printf("%s:\n", v.shortfall())
	for _, why := range v.why {
		w.Line("  " + why)
	}
	if v.first {
		w.Line("next: start every agent with the same release: see docs/upgrade.md")
		return
	}
	if missing := v.needed() - v.up; missing <= len(v.silent) {
		w.Line("next: " + startOf(v.silent, missing))
	}
	if v.newest.ID == "" {
		return
	}
	among, warning := "", ""
	if len(v.silent) > 0 {
		among = " of the nodes that answer"
		warning = fmt.Sprintf("Start the others first if you can: changes that only %s has would be lost.", strings.Join(v.silent, " or "))
	}
	w.Printf(`If too many data directories are lost for good, stop the agent of %s, which has the newest
data%s, and type there: lockstep recover CONFIG
`, v.newest.ID, among)
	if warning != "" {
		w.Line(warning)
	}
}

// WhyNoLeader returns why there is no leader, and what to do. It returns nothing if there is
// one, or if the user may not know.
func WhyNoLeader(ctx context.Context, c *client.Client) []string {
	ctx, cancel := context.WithTimeout(ctx, term.Probe)
	defer cancel()
	s, err := c.Status(ctx)
	if client.Passing(err) {
		return []string{"No node answers.", "next: start the agents, or name other nodes with --addr"}
	}
	if err != nil || s.Leader != "" {
		return nil
	}
	peers, err := c.Peers(ctx)
	if err != nil {
		return []string{"There is no leader."}
	}
	v := votersOf(s.Node, peers)
	switch missing := v.needed() - v.up; {
	case missing <= 0:
		return []string{"There is no leader. An election takes a few seconds."}
	case missing <= len(v.silent):
		return []string{"There is no leader: " + v.shortfall() + ".", "next: " + startOf(v.silent, missing)}
	}
	return []string{"There is no leader: " + v.shortfall() + ".", "next: lockstep status"}
}

// startOf asks for as many agents of the nodes as are needed.
func startOf(nodes []string, needed int) string {
	list := strings.Join(nodes, ", ")
	switch {
	case len(nodes) == 1:
		return "start the agent of " + list
	case len(nodes) == needed:
		return "start the agents of " + list
	}
	return fmt.Sprintf("start at least %d of these agents: %s", needed, list)
}

// silentFor says since when a peer has not answered a node, which forgets that when it
// restarts.
func silentFor(p client.Peer, node string) string {
	silent, err := time.ParseDuration(p.LastContact)
	if err != nil {
		return fmt.Sprintf("since %s started", node)
	}
	return fmt.Sprintf("for %v", silent.Round(time.Second))
}
