package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/nodes"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

// health is the output of the status command.
type health struct {
	client.Status

	Peers      []client.Peer     `json:"peers"`
	Membership []client.Cluster  `json:"membership"`
	Failovers  []client.Failover `json:"failovers"` // unfinished ones only

	NotCurrent string `json:"not_current,omitempty"` // why the output may be stale

	without *term.Leaderless // the error behind NotCurrent, for the exit code
}

// watchEvery is the pause between two screens of status --watch.
const watchEvery = 2 * time.Second

func statusCommand(a *term.App) *cobra.Command {
	var watch, verbose bool
	cmd := &cobra.Command{
		Use: "status", Short: "Show whether the volumes are protected, and what to do next", Args: term.Arguments(),
		Long: `Show a verdict, and for each cluster its protected volumes and instances, its lag, its last
drill, its auto-failover policy and its last failover. A line is "ok" only if it was checked.
The next steps come last, the most urgent first.`,
		Example: "  lockstep status\n  lockstep status --watch",
		RunE: func(cmd *cobra.Command, args []string) error {
			layout := printGlance
			if verbose {
				layout = printVerbose
			}

			return a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
				if watch {
					return watchStatus(cmd.Context(), a, c, layout) //nolint:contextcheck // ctx has the timeout of one request
				}
				return showStatus(ctx, a, c, layout)
			})(cmd, args)
		},
	}

	cmd.Flags().BoolVar(&watch, "watch", false, "show the status again every "+watchEvery.String()+", until interrupted")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "add the details of Raft, nodes, members and sites")
	return a.MayBeStale(cmd)
}

func showStatus(ctx context.Context, a *term.App, c *client.Client, layout func(*term.Screen, health)) error {
	h, err := gatherHealth(ctx, a, c)
	if err != nil {
		return err
	}
	if err := a.Show(h, func(w *term.Screen) { layout(w, h) }); err != nil || h.without == nil {
		return err
	}
	return h.without.Exit()
}

// watchStatus shows the status until ctx ends. Once a node has answered, an outage replaces the screen, and
// does not end the command.
func watchStatus(ctx context.Context, a *term.App, c *client.Client, layout func(*term.Screen, health)) error {
	for first := true; ; first = false {
		limited, cancel := context.WithTimeout(ctx, a.TimeoutOr(term.CallTimeout))
		stillAsking := a.IfSlow("no answer yet, so the screen may be outdated")
		h, err := gatherHealth(limited, a, c)
		stillAsking()
		cancel()
		switch {
		case ctx.Err() != nil:
			return nil //nolint:nilerr // the user has ended the watch
		case err != nil && first:
			return err
		case err != nil:
			h = health{NotCurrent: err.Error()}
		}

		shown := a.Show(h, func(w *term.Screen) {
			w.Replace(func(w *term.Screen) {
				if err != nil {
					w.Say("UNKNOWN: the status cannot be read: " + h.NotCurrent)
				} else {
					layout(w, h)
				}
				w.Line("", "as of "+term.Clock(time.Now())+"; Ctrl-C ends the watch", "")
			})
		})
		if shown != nil || ticks.Sleep(ctx, watchEvery) != nil {
			return shown
		}
	}
}

// gatherHealth collects the status of the node that answers. If that node cannot reach a
// leader, the result holds the node's own, possibly stale, state and says why.
func gatherHealth(ctx context.Context, a *term.App, c *client.Client) (health, error) {
	h := health{Failovers: []client.Failover{}}
	var err error
	if h.Status, err = c.Status(ctx); err != nil {
		return h, err
	}
	if h.Peers, err = c.Peers(ctx); err != nil {
		return h, err
	}

	led := h.Leader != "" && !h.Expelled
	if led && !a.Stale {
		err = upToDate(ctx, a, c, &h)
	}

	// Without a current answer from the leader, fall back to this node's own state.
	if !led || a.Stale || err != nil {
		noteAge(a, &h, err)
		c = c.Stale()
		clusters, err := c.AllClusters(ctx, client.Stale)
		if err != nil {
			return h, err
		}
		h.Membership = term.NotNil(clusters)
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
func noteAge(a *term.App, h *health, err error) {
	if h.Leader != "" && !h.Expelled && err == nil {
		a.SayAge(h.Status)
		h.NotCurrent = "--stale: the leader was not asked"
		return
	}
	h.without = term.WithoutLeader(h.Status, err)
	h.NotCurrent = h.without.Error()
}

// upToDate reads the clusters through the leader. It waits 3 seconds at most, and leaves
// time to fall back to a stale read.
func upToDate(ctx context.Context, a *term.App, c *client.Client, h *health) error {
	ctx, cancel := context.WithTimeout(ctx, min(a.TimeoutOr(term.CallTimeout)/3, 3*time.Second))
	defer cancel()
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	h.Membership = term.NotNil(clusters)
	if refused, ok := errors.AsType[*client.Error](err); ok && !refused.Temporary() {
		return nil // a rejected request, such as one without permission, does not make the rest stale
	}
	return err
}

// printSummary prints the facts about the deployment and about the node that has answered.
func printSummary(w *term.Screen, h health, q advice.Quorum) {
	var t term.Table
	t.Add("deployment", h.Deployment)
	t.Add("leader", fmt.Sprintf("%s (term %d)", cmp.Or(h.Leader, "none"), h.Term))
	t.Add("answered by", fmt.Sprintf("%s, %s, ready: %s, %s", h.Node, h.Version, term.YesNo(h.Ready), logProgress(h.Status)))
	if h.NotReady != "" {
		t.Add("not ready", notReady(h))
	}

	if h.without == nil { // otherwise printVoters says more
		t.Add("quorum", q.Count().Text)
		t.Add("voters", q.Count().More)
	}
	if h.AppliedIndex > 0 { // otherwise the node has just started, and does not know yet
		t.Add("holds", term.Holds(h.Clusters, h.Services, h.Volumes))
		t.Add("failovers", strconv.Itoa(len(h.Failovers))+" unfinished")
	}

	if n := h.Notifications; n != nil {
		t.Add("notifications", fmt.Sprintf("%d waiting, %d lost", n.Waiting, n.Lost))
	}
	for _, endpoint := range q.VolumeEndpoints() {
		t.Add("catalog", endpoint.Text)
	}
	if r := h.Recovered; r.Incarnation > 0 {
		event := "recovered"
		if r.Backup {
			event = "restored"
		}
		details := fmt.Sprintf("%s on %s by %s", term.Clock(r.At), r.Node, cmp.Or(r.By, "an unknown user"))
		t.Add(event, term.WithReason(strings.TrimSpace(details), r.Reason))
	}

	w.Table(t)
}

// notReady says why the node is not ready. It omits a member's error, which is printed below with the cluster.
func notReady(h health) string {
	if host := failingMember(h); host != "" {
		return host + " cannot work: see below"
	}
	return h.NotReady
}

// failingMember returns a member of the answering node that has an error, or "".
func failingMember(h health) string {
	for _, cl := range h.Membership {
		for _, m := range cl.Members {
			if m.Node == h.Node && m.Error != "" && h.without == nil {
				return m.Host
			}
		}
	}
	return ""
}

// printVerbose is [printGlance] with all details.
func printVerbose(w *term.Screen, h health) {
	q := advice.QuorumOf(h.Status, h.Peers)
	steps := q.Next(h.Membership...)
	w.Say(headline(h, steps))
	for _, cl := range h.Membership {
		printFacts(w, cl, h.glanceAt(cl))
	}

	w.Blank()
	printSummary(w, h, q)
	w.Blank()
	nodes.PrintNodes(w, h.Peers)
	if h.without != nil && !h.Expelled {
		w.Blank()
		printVoters(w, q.NoLeader(), q)
	}

	for _, cl := range h.Membership {
		w.Printf("\n%s at %s, epoch %d, %s\n", cl.Name, cl.SiteName(cl.ActiveBackendID), cl.Epoch, remarks(cl))
		printMembers(w, cl)
		printSites(w, cl)
		PrintPromise(w, cl.Naming, cl.Promise)
	}

	printUnfinished(w, h)
	printAgenda(w, steps) // last, because long tables scroll away
}

func printUnfinished(w *term.Screen, h health) {
	seen := ""
	if h.without != nil {
		seen = "last seen "
	}
	for _, f := range h.Failovers {
		w.Printf("\nfailover of %s, %s -> %s, requested %s\n%s%s\n", f.Subject(), f.SiteLabel(f.From), f.SiteLabel(f.Target), term.Clock(f.RequestedAt), seen, advice.Progress(f))
		for _, m := range f.Now.WaitsFor {
			w.Printf("waits for %s, which is given up in %s\n", m.Host, advice.Duration(m.Left()))
		}
		w.Printf("watch it with: lockstep history failovers watch %s\n", f.ID)
	}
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
	return "starting: asking the leader for the Raft log"
}

// remarks returns the state of a cluster's replication, and what restricts the cluster.
func remarks(cl client.Cluster) string {
	text := cl.ReplicationStatus
	if text == "disabled" && len(cl.Targets) == 0 { // "disabled" would read as if the cluster were disabled
		text = "not replicated"
	}
	if cl.Disabled {
		text += ", " + term.WithReason("disabled", cl.DisabledReason)
	} else if cl.ReplicationStatus == "failed-over" { // a failover disables it, so operators ask
		text += ", enabled"
	}
	if cl.Frozen {
		text += ", frozen"
	}
	if cl.Held {
		text += ", held"
	}
	return text
}
