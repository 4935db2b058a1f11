package storage

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

func pointsListCommand(a *term.App) *cobra.Command {
	return a.MayBeStale(&cobra.Command{
		Use: "list INSTANCE|GROUP|VOLUME", Short: "List the recovery points of an instance, newest first",
		Args: term.Arguments("INSTANCE|GROUP|VOLUME"),
		RunE: a.ReadingLong(func(ctx context.Context, c *client.Client, args []string) error {
			found, err := c.Points(ctx, args[0])
			if err != nil {
				return err
			}
			return a.Show(found, func(w *term.Screen) {
				for i, h := range found.Histories {
					if i > 0 {
						w.Blank()
					}
					printPointHistory(w, h)
				}
			})
		}),
	})
}

func printPointHistory(w *term.Screen, h client.PointHistory) {
	w.Printf("%s in %s, at %s\n", h.Set, h.Cluster, h.SiteName(h.Site))
	if len(h.Instances) > 1 {
		w.Say("These instances share volumes, and return together: " + strings.Join(h.Instances, ", "))
	}
	w.Blank()

	t := term.Table{Header: []string{"POINT", "TIME", "AGE", "DISKS", "USABLE AT", "NOTE"}}
	var kept []string
	for _, p := range slices.Backward(h.Points) {
		t.Add(shortPointID(p.ID), term.Clock(p.At), ageOf(p.At), strconv.Itoa(len(p.Disks)),
			strings.Join(h.SiteLabels(p.Sites), ", "), pointNote(p, h))
		if p.Kept {
			kept = append(kept, shortPointID(p.ID))
		}
	}
	if len(h.Points) > 0 {
		w.Table(t)
	} else {
		w.Say("It has no recovery point yet. An instance with one disk gets points only with a history.")
		w.Line("next: lockstep points status " + h.Cluster)
	}

	printGaps(w, h.Gaps)
	if h.Problem != "" {
		w.Blank()
		w.Say("The last point has failed: " + h.Problem)
	}
	if r := h.Rollback; r != nil && (len(r.Remaining) > 0 || r.Problem != "" || !r.AsOf.IsZero()) {
		w.Blank()
		w.Say(advice.RollbackProgress(*r))
	}
	if len(kept) > 0 {
		w.Blank()
		w.Line("Kept writes stay until you discard them.")
		printKeptAdvice(w, h.Set, kept[0])
	}
}

func printGaps(w *term.Screen, gaps []client.HistoryGap) {
	if len(gaps) == 0 {
		return
	}
	var lines []string
	for _, gap := range slices.Backward(gaps) {
		if gap.To.IsZero() {
			lines = append(lines, "since "+term.Clock(gap.From))
		} else {
			lines = append(lines, term.Clock(gap.From)+" to "+term.Clock(gap.To))
		}
	}
	w.Blank()
	w.Line("The history has gaps:")
	printSome(w, lines, len(lines))
}

func pointNote(p client.Point, h client.PointHistory) string {
	var notes []string
	if p.Kept {
		notes = append(notes, "kept writes")
	}
	if renewal := advice.PointRenewal(p); renewal != "" {
		notes = append(notes, renewal)
	}
	switch {
	case len(p.Sites) == 0:
		notes = append(notes, "not replicated before the site loss; can only be discarded")
	case !slices.Contains(p.Sites, h.Site):
		notes = append(notes, "has not reached "+h.SiteName(h.Site))
	case len(p.Restores) == 0:
		notes = append(notes, "can only be copied")
	case len(p.Lacks) > 0:
		notes = append(notes, fmt.Sprintf("restores %d of %d disks", len(p.Restores), len(p.Restores)+len(p.Lacks)))
	}
	return strings.Join(notes, "; ")
}

// shortPointID returns as much of an ID as a change needs.
func shortPointID(id string) string {
	length := term.ToChange
	if strings.HasPrefix(id, fsm.KeptPrefix) {
		length += len(fsm.KeptPrefix)
	}
	return id[:min(len(id), length)]
}
