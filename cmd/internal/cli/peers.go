package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

func (a *app) peers() *cobra.Command {
	return parent("peers", "List, add and remove nodes, move votes and leadership",
		a.mayBeStale(&cobra.Command{
			Use: "list", Short: "List the nodes", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.peersList(cmd) },
		}),
		a.peerAdd(),
		a.peerTransfer(),
		a.peerPromote(),
		a.peerDemote(),
		a.peerRemove(),
	)
}

func (a *app) peerAdd() *cobra.Command {
	return a.takesReason(&cobra.Command{
		Use: "add ADDRESS", Short: "Add a node that the others have not found", Args: arguments("ADDRESS"),
		Long: `Add a node that the others have not found by themselves. ADDRESS is the host:port at which
the node gossips, which is gossip.listen or gossip.advertise in its configuration.

The leader contacts the node, checks that it belongs to this deployment, and adds it.
Nodes that find each other by gossip need no such command.`,
		Example: "  lockstep peers add 192.0.2.4:9778",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, ctx, cancel, err := a.clientFor(cmd, addTimeout)
			if err != nil {
				return err
			}
			defer cancel()
			id, err := c.AddPeer(ctx, args[0])
			if err != nil {
				return err
			}
			return a.end(outcome{Changed: true, ID: id, Message: id + " is a member: 'lockstep peers list' shows whether it votes"})
		},
	})
}

// addTimeout leaves each of three nodes the time in which the leader looks for a node and
// waits until that is a member.
const addTimeout = time.Minute

func (a *app) peersList(cmd *cobra.Command) error {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	peers, err := c.Peers(ctx)
	if err != nil {
		return err
	}
	return a.show(notNil(peers), func(w io.Writer) error { return printPeers(w, peers) })
}

// printPeers prints the nodes with all addresses.
func printPeers(w io.Writer, peers []client.Peer) error {
	t := table{header: []string{"NODE", "ROLE", "NO VOTE", "SITE", "ALIVE", "API", "DIALLED", "GOSSIP", "VERSION"}}
	for _, p := range peers {
		t.add(p.ID, role(p), p.NoVote, p.Site, yesNo(p.Alive), p.API, or(p.Dialled, p.Raft), p.Gossip, p.Version)
	}
	return printWithErrors(w, t, peers, peerError)
}

// printNodes prints what matters of the nodes, in lines that fit a small terminal.
func printNodes(w io.Writer, peers []client.Peer) error {
	t := table{header: []string{"NODE", "ROLE", "NO VOTE", "SITE", "ALIVE", "API", "VERSION"}}
	for _, p := range peers {
		t.add(p.ID, role(p), p.NoVote, p.Site, yesNo(p.Alive), p.API, p.Version)
	}
	return printWithErrors(w, t, peers, peerError)
}

func role(p client.Peer) string {
	if p.Leader {
		return "leader"
	}
	return p.Suffrage
}

func peerError(p client.Peer) (name, text string) { return p.ID, p.Error }

// health is the output of the status command.
type health struct {
	client.Status

	Peers      []client.Peer     `json:"peers"`
	Membership []client.Cluster  `json:"membership"`
	Failovers  []client.Failover `json:"failovers"` // unfinished ones only

	NotCurrent string `json:"not_current,omitempty"` // why the output may be stale

	without *leaderless // the error behind NotCurrent, for the exit code
}

func (a *app) status() *cobra.Command {
	return a.mayBeStale(&cobra.Command{
		Use: "status", Short: "Show the health of the deployment", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, ctx, cancel, err := a.client(cmd)
			if err != nil {
				return err
			}
			defer cancel()
			cmd.SetContext(ctx)
			h, err := a.gatherHealth(cmd, c)
			if err != nil {
				return err
			}
			if err := a.show(h, func(w io.Writer) error { return printHealth(w, h) }); err != nil || h.without == nil {
				return err
			}
			return h.without.exit()
		},
	})
}

// gatherHealth collects the status of the node that answers. If that node cannot reach a
// leader, the result holds the node's own, possibly stale, state and says why.
func (a *app) gatherHealth(cmd *cobra.Command, c *client.Client) (health, error) {
	ctx := cmd.Context()
	h := health{Failovers: []client.Failover{}}
	var err error
	if h.Status, err = c.Status(ctx); err != nil {
		return h, err
	}
	if h.Peers, err = c.Peers(ctx); err != nil {
		return h, err
	}
	led := h.Leader != "" && !h.Expelled
	if led && !a.stale {
		err = a.upToDate(ctx, c, &h)
	}
	if !led || a.stale || err != nil {
		a.noteAge(&h, err)
		c = c.Stale()
		clusters, err := c.AllClusters(ctx, client.Stale)
		if err != nil {
			return h, err
		}
		h.Membership = notNil(clusters)
	}
	for _, id := range h.UnfinishedFailovers {
		f, err := c.Failover(ctx, id)
		if err != nil {
			return h, err
		}
		h.Failovers = append(h.Failovers, f)
	}
	return h, nil
}

// noteAge records why the output may be old: the user wants that, or no leader answers.
func (a *app) noteAge(h *health, err error) {
	if h.Leader != "" && !h.Expelled && err == nil {
		a.sayAge(h.Status)
		h.NotCurrent = "--stale: the leader was not asked"
		return
	}
	h.without = withoutLeader(h.Status, err)
	h.NotCurrent = h.without.Error()
}

// upToDate reads the clusters through the leader. It uses a third of the timeout, which
// leaves time to fall back to a stale read.
func (a *app) upToDate(ctx context.Context, c *client.Client, h *health) error {
	ctx, cancel := context.WithTimeout(ctx, a.timeoutOr(callTimeout)/3)
	defer cancel()
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	h.Membership = notNil(clusters)
	if refused, ok := errors.AsType[*client.Error](err); ok && !refused.Temporary() {
		return nil // a rejected request, such as one without permission, does not make the rest stale
	}
	return err
}

// printSummary prints the facts about the deployment and about the node that has answered.
func printSummary(w io.Writer, h health) error {
	var t table
	t.add("deployment", h.Deployment)
	t.add("leader", fmt.Sprintf("%s (term %d)", or(h.Leader, "none"), h.Term))
	t.add("answered by", fmt.Sprintf("%s, %s, ready: %s, %s", h.Node, h.Version, yesNo(h.Ready), logProgress(h.Status)))
	if h.NotReady != "" {
		t.add("not ready", h.NotReady)
	}
	if answersAsFirst(h.Node, h.Peers) {
		t.add("upgrade", "all nodes must stop to leave the release "+firstRelease+": see docs/upgrade.md")
	} else if h.without == nil { // otherwise the node's answer is a guess, and printQuorum says more
		t.add("voters", tolerance(h.FailureTolerance))
	}
	if h.AppliedIndex > 0 { // otherwise the node has just started, and does not know yet
		t.add("holds", holds(h.Clusters, h.Services, h.Volumes))
		t.add("failovers", strconv.Itoa(len(h.Failovers))+" unfinished")
	}
	if r := h.Recovered; r.Incarnation > 0 {
		t.add(map[bool]string{false: "recovered", true: "restored"}[r.Backup], withReason(strings.TrimSpace(fmt.Sprintf("%s on %s by %s", clock(r.At), r.Node, or(r.By, "an unknown user"))), r.Reason))
	}
	return t.print(w)
}

func printHealth(w io.Writer, h health) error {
	left := 0
	for _, cl := range h.Membership {
		printOldSites(w, cl)
		left += len(cl.OldSites)
	}
	if left > 0 {
		fmt.Fprintln(w)
	}
	if err := printSummary(w, h); err != nil {
		return err
	}
	fmt.Fprintln(w)
	if err := printNodes(w, h.Peers); err != nil {
		return err
	}
	if h.without != nil && !h.Expelled {
		printQuorum(w, h.Status, h.Peers)
	}
	for _, cl := range h.Membership {
		fmt.Fprintf(w, "\n%s on %s, epoch %d, %s%s\n", cl.Name, cl.ActiveBackendID, cl.Epoch, cl.ReplicationStatus, remarks(cl))
		printNext(w, cl)
		if err := printMembers(w, cl); err != nil {
			return err
		}
		printOutside(w, cl, h.Peers)
		if err := printReplication(w, cl); err != nil {
			return err
		}
	}
	printUnfinished(w, h)
	return nil
}

// printOutside says how the members return whose nodes a recovery has left behind.
func printOutside(w io.Writer, cl client.Cluster, peers []client.Peer) {
	for _, m := range cl.Members {
		if m.Outside(peers) {
			say(w, fmt.Sprintf("next: empty the data directory of %s, then start its agent; the deployment continued without it", m.Node))
		}
	}
}

func printUnfinished(w io.Writer, h health) {
	seen := ""
	if h.without != nil {
		seen = "last seen "
	}
	for _, f := range h.Failovers {
		fmt.Fprintf(w, "\nfailover of %s, %s -> %s, requested %s\n%s%s\n", f.Subject(), f.From, f.Target, clock(f.RequestedAt), seen, phaseText(f))
		for _, m := range f.Now.WaitsFor {
			fmt.Fprintf(w, "waits for %s, which is given up in %s\n", m.Host, precise(m.Left()))
		}
		fmt.Fprintf(w, "watch it with: lockstep failovers watch %s\n", f.ID)
	}
}

func holds(clusters, services, volumes int) string {
	return strings.Join([]string{count(clusters, "cluster"), count(services, "service"), count(volumes, "volume")}, ", ")
}

// logProgress describes how much of the log a node has applied. After a start, a node does
// not know what is committed before it hears from a leader.
func logProgress(s client.Status) string {
	switch {
	case s.CommitIndex > 0:
		return fmt.Sprintf("applied %d of %d", s.AppliedIndex, s.CommitIndex)
	case s.Leader == "":
		return "starting: waiting for a leader"
	}
	return "starting: asking the leader for the log"
}

// tolerance describes how many more voters may be lost.
func tolerance(more int) string {
	switch {
	case more < 0:
		return "too few answer for a majority"
	case more == 0:
		return "none may be lost: the next loss stops all changes"
	}
	return fmt.Sprintf("%d more may be lost", more)
}

func remarks(cl client.Cluster) string {
	text := ""
	if cl.Disabled {
		text += ", " + withReason("disabled", cl.DisabledReason)
	}
	if cl.Frozen {
		text += ", frozen"
	}
	if cl.Held {
		text += ", held"
	}
	return text
}

func (a *app) peerRemove() *cobra.Command {
	var ok consent
	cmd := &cobra.Command{
		Use: "remove NODE", Short: "Remove a node for good from the deployment", Args: arguments("NODE"),
		Long: `Remove a node for good from the deployment. On a terminal, the command asks first. Without
one, it needs --yes only if the node still answers.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.confirmPeerRemoval(cmd, ok, args[0]); err != nil {
				return err
			}
			return a.change(cmd, "removed "+args[0], func(c *client.Client) error { return c.RemovePeer(cmd.Context(), args[0]) })
		},
	}
	ok.register(cmd)
	return a.takesReason(cmd)
}

// confirmPeerRemoval lets a script remove a node that is down without --yes, as the release
// df4a9ef does.
func (a *app) confirmPeerRemoval(cmd *cobra.Command, ok consent, id string) error {
	if _, asks := terminal(a.In); !asks && ok == (consent{}) {
		if up, err := a.staysUp(cmd, id); err != nil || !up {
			return err
		}
	}
	warning := fmt.Sprintf("This removes the node %s for good. It can rejoin only with an empty data directory.", id)
	return a.confirm(ok, id, "removing a node that is up", warning)
}

// staysUp reports whether a node is a member that keeps answering. It waits a little, because
// the others need a moment to miss a node that a script has just stopped.
func (a *app) staysUp(cmd *cobra.Command, id string) (bool, error) {
	c, ctx, cancel, err := a.client(cmd)
	if err != nil {
		return false, err
	}
	defer cancel()
	patience := time.After(a.timeoutOr(callTimeout) / 2)
	for {
		peers, err := c.Peers(ctx)
		if err != nil || !slices.ContainsFunc(peers, func(p client.Peer) bool { return p.ID == id && p.Alive }) {
			return false, err
		}
		select {
		case <-time.After(lookEvery): // the next request notices if ctx has ended
		case <-patience:
			return true, nil
		}
	}
}
