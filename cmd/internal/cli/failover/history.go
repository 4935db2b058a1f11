package failover

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// historyEntry is a failover or a drill, in the output of lockstep history.
type historyEntry struct {
	client.Naming

	ID          string    `json:"id"`
	Kind        string    `json:"kind"` // failover, switchover or drill
	Cluster     string    `json:"cluster"`
	Target      string    `json:"target"`
	Result      string    `json:"result"` // for people; the record of the ID has the state
	RequestedAt time.Time `json:"requested_at"`
	FinishedAt  time.Time `json:"finished_at,omitzero"`
}

func historyCommand(a *term.App) *cobra.Command {
	var cluster string
	var limit int
	cmd := term.Parent("history", "Show past and running failovers and drills", failoversCommand(a), drillsCommand(a), runCommand(a))
	cmd.Use = "history [COMMAND]"
	cmd.Long = "Without a command, list the failovers, switchovers and drills, newest first."
	cmd.Example = "  lockstep history\n  lockstep history failovers show latest\n  lockstep history drills export latest > drill.md"
	cmd.RunE = a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
		if limit < 1 {
			return term.Usage("--limit %d: must be at least 1", limit)
		}
		entries, err := readHistory(ctx, c, cluster, limit)
		if err != nil {
			return err
		}
		return a.Show(entries, func(w *term.Screen) { printHistory(w, entries) })
	})
	cmd.Flags().StringVar(&cluster, "cluster", "", "list only those of this cluster")
	cmd.Flags().IntVar(&limit, "limit", 20, "maximum number of entries to list")
	return a.MayBeStale(cmd)
}

// readHistory returns the newest failovers and drills.
func readHistory(ctx context.Context, c *client.Client, cluster string, limit int) ([]historyEntry, error) {
	entries := []historyEntry{}
	for f, err := range c.Failovers(ctx, cluster) {
		if err != nil {
			return nil, err
		}
		if len(entries) == limit {
			break
		}
		entries = append(entries, failoverEntry(f))
	}

	drills, _, err := collectFirst(ctx, c, cluster, c.Drills(ctx, cluster), limit)
	if err != nil {
		return nil, err
	}
	for _, r := range drills {
		entries = append(entries, historyEntry{
			ID: r.ID, Kind: client.KindDrill, Cluster: r.Cluster, Target: r.Target, Naming: r.Naming, Result: advice.DrillVerdict(r).Text,
			RequestedAt: r.RequestedAt, FinishedAt: r.FinishedAt,
		})
	}

	slices.SortStableFunc(entries, func(x, y historyEntry) int { return y.RequestedAt.Compare(x.RequestedAt) })
	return entries[:min(len(entries), limit)], nil
}

func failoverEntry(f client.Failover) historyEntry {
	entry := historyEntry{
		ID: f.ID, Kind: client.KindFailover, Cluster: f.Subject(), Target: f.Target, Naming: f.Naming, Result: f.Phase,
		RequestedAt: f.RequestedAt, FinishedAt: f.FinishedAt,
	}
	if f.Mode == client.Planned {
		entry.Kind = "switchover"
	}
	if f.Phase == client.PhaseDone && f.Partial() {
		entry.Result = "partly done"
	}
	if f.AttachedClients > 0 {
		entry.Result += ", with attached clients"
	}
	if lag, _ := f.LostWrites(); f.Phase == client.PhaseDone && f.Mode == client.Forced && lag != "" {
		entry.Result += ", lost up to " + advice.ShownLag(lag)
	}
	return entry
}

func printHistory(w *term.Screen, entries []historyEntry) {
	if len(entries) == 0 {
		w.Say("There has been no failover or drill yet. To test recovery, type: lockstep drill --wait")
		return
	}
	t := term.Table{Header: []string{"ID", "REQUESTED", "KIND", "CLUSTER", "TO", "TOOK", "RESULT"}}
	for _, e := range entries {
		shortID := e.ID[:min(len(e.ID), term.ToChange)]
		t.Add(shortID, term.Clock(e.RequestedAt), e.Kind, e.Cluster, e.SiteLabel(e.Target), advice.Lasted(e.RequestedAt, e.FinishedAt), e.Result)
	}
	w.Table(t)
	w.Blank()
	w.Say("For details, type 'lockstep history failovers show ID' or 'lockstep history drills show ID'.")
}
