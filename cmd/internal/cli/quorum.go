package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/raftnode"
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
		if p.Suffrage != voter {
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
			if v.newest.ID == "" || newer(p, v.newest) {
				v.newest = p
			}
		}
	}
	return v
}

// needed returns how many votes elect a leader.
func (v voters) needed() int { return v.all/2 + 1 }

func (v voters) shortfall() string {
	return fmt.Sprintf("%d of %s can vote, and a leader needs %d", v.up, count(v.all, "voter"), v.needed())
}

// printQuorum says why there is no leader, and what the operator can do. node is the node
// that has answered.
func printQuorum(w io.Writer, s client.Status, peers []client.Peer) {
	node := s.Node
	v := votersOf(node, peers)
	leader := slices.IndexFunc(peers, func(p client.Peer) bool { return p.Leader })
	fmt.Fprintln(w)
	switch {
	case leader >= 0 && peers[leader].ID != node:
		fmt.Fprintf(w, "%s follows %s, and has yet to catch up. To see the deployment at once, ask another node with --addr.\n", node, peers[leader].ID)
		return
	case v.all == 0 && s.NotStarted != "":
		fmt.Fprintf(w, "%s has not joined a deployment yet: %s\n", node, s.NotStarted)
		return
	case v.all == 0:
		fmt.Fprintf(w, "%s is no member of the deployment yet. Ask another node with --addr.\n", node)
		return
	case v.up >= v.needed():
		fmt.Fprintf(w, "%d of %s can vote, which is enough. An election takes a few seconds.\n", v.up, count(v.all, "voter"))
		fmt.Fprintln(w, "If there is still no leader then, the lines above say which nodes do not reach each other.")
		return
	}
	fmt.Fprintf(w, "%s:\n", v.shortfall())
	for _, why := range v.why {
		fmt.Fprintln(w, "  "+why)
	}
	if v.first {
		fmt.Fprintln(w, "next: start every agent with the same release: see docs/upgrade.md")
		return
	}
	if missing := v.needed() - v.up; missing <= len(v.silent) {
		fmt.Fprintln(w, "next: "+startOf(v.silent, missing))
	}
	if v.newest.ID == "" {
		return
	}
	among, warning := "", ""
	if len(v.silent) > 0 {
		among = " of the nodes that answer"
		warning = fmt.Sprintf("Start the others first if you can: changes that only %s has would be lost.\n", strings.Join(v.silent, " or "))
	}
	fmt.Fprintf(w, `If too many data directories are lost for good, stop the agent of %s, which has the newest
data%s, and type there: lockstep recover CONFIG
%s`, v.newest.ID, among, warning)
}

// watchingLeader calls do. Meanwhile it calls warn with the reason when the deployment loses
// its leader, and without one when there is a leader again.
func watchingLeader(ctx context.Context, c *client.Client, warn func(reason []string), do func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		ticker := time.NewTicker(leaderCheck)
		defer ticker.Stop()
		var last []string
		for {
			select {
			case <-ticker.C:
			case <-ctx.Done():
				return
			}
			if now := whyNoLeader(ctx, c); !slices.Equal(now, last) && ctx.Err() == nil {
				last = now
				warn(now)
			}
		}
	})
	do()
	cancel()
	wg.Wait()
}

// leaderCheck is the interval at which watchingLeader asks for the leader.
const leaderCheck = time.Second

// whyNoLeader returns why there is no leader, and what to do. It returns nothing if there is
// one, or if the user may not know.
func whyNoLeader(ctx context.Context, c *client.Client) []string {
	ctx, cancel := context.WithTimeout(ctx, probe)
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

// newer reports whether the log of p holds more than that of o.
func newer(p, o client.Peer) bool {
	return raftnode.LogEnd{Term: p.LastTerm, Index: p.LastIndex}.Newer(raftnode.LogEnd{Term: o.LastTerm, Index: o.LastIndex})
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

// probe bounds the search for why a request got no answer.
const probe = 2 * time.Second

// leaderless is the error of a node that is up but cannot reach a leader.
type leaderless struct {
	node    string
	why     string
	heard   string // when it last heard from a leader
	refused bool   // the other nodes reject this node; they may have a leader
}

func (e *leaderless) Error() string { return fmt.Sprintf("node %s answers, but %s", e.node, e.why) }

// exit returns the error of a command that has shown what the node knew.
func (e *leaderless) exit() error {
	return &exitError{code: ExitNoLeader, err: fmt.Errorf("%w: the output may be old, and this node cannot make changes. %s", e, e.heard)}
}

// heard says how old the state of a node may be.
func heard(s client.Status) string {
	since, err := time.ParseDuration(s.LastContact)
	if err != nil {
		return "It has not heard from a leader since it started."
	}
	return fmt.Sprintf("It last heard from a leader %s ago.", precise(since))
}

// withoutLeader explains why a node with this status cannot reach a leader. asked is the
// error of a request that needs one.
func withoutLeader(s client.Status, asked error) *leaderless {
	e := &leaderless{node: s.Node, refused: s.Expelled} //mutant:refused-node-told-to-wait
	e.heard = heard(s)
	refusal, said := errors.AsType[*client.Error](asked)
	switch {
	case s.Expelled:
		e.why = "the other nodes refuse it"
	case s.Leader == "":
		e.why = "knows no leader"
	case said:
		e.why = "reaches no leader: " + refusal.Message
	default:
		e.why = fmt.Sprintf("reaches no leader (the last one was %s)", s.Leader)
	}
	return e
}

// withReadiness appends why the node is not ready, unless the error already says so.
func (e *leaderless) withReadiness(notReady string) *leaderless {
	if notReady != "" && !strings.Contains(e.why, notReady) {
		e.why += " (not ready: " + notReady + ")"
	}
	return e
}

// diagnose replaces a timeout with its cause where it can. A node without a leader holds a
// request for longer than many commands wait, so the timeout alone hides the reason.
func (a *app) diagnose(ctx context.Context, err error) error {
	if _, ok := errors.AsType[*exitError](err); ok || !late(err) && exitCode(err) != ExitNoLeader { //mutant:silent-leader-taken-for-no-node
		return err
	}
	c, newErr := client.New(a.addrs, a.options(-1))
	if newErr != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, probe)
	defer cancel()
	s, statusErr := c.Status(ctx)
	if statusErr != nil {
		return a.unready(ctx, c, err)
	}
	if s.Leader != "" && !s.Expelled {
		if _, leadErr := c.AllClusters(ctx, client.Linearizable); !client.Passing(leadErr) {
			return slow(s.Node, err)
		}
	}
	return &exitError{code: ExitNoLeader, err: withoutLeader(s, err).withReadiness(s.NotReady)}
}

// late reports whether a request timed out. It returns false if no node could be reached
// at all.
func late(err error) bool {
	_, ok := errors.AsType[*client.UnreachableError](err)
	return ok && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, errDeadline))
}

// unready asks the readiness endpoint, which needs no token, because this caller may not
// read the status.
func (a *app) unready(ctx context.Context, c *client.Client, err error) error {
	refused, ok := errors.AsType[*client.Error](c.Ready(ctx))
	if !ok || !late(err) {
		return err
	}
	return &exitError{code: ExitNoLeader, err: &leaderless{node: "at " + c.Address(), why: "is " + refused.Message}}
}

// slow returns the error for a node that reaches its leader but did not answer this
// request in time.
func slow(node string, err error) error {
	if !late(err) {
		return err
	}
	return fmt.Errorf("node %s is up, but the request timed out: retry with a longer --timeout", node)
}
