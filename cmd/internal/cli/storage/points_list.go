package storage

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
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
		t.Add(copies.ShortPointID(p.ID), term.Clock(p.At), ageOf(p.At), strconv.Itoa(len(p.Disks)),
			strings.Join(h.SiteLabels(p.Sites), ", "), pointNote(p, h))
		if p.Kept {
			kept = append(kept, copies.ShortPointID(p.ID))
		}
	}
	for _, r := range slices.Backward(h.Unsaved) {
		t.Add(copies.ShortPointID(r.ID), term.Clock(r.At), ageOf(r.At), "0", "", fmt.Sprintf("%q: %s", r.Name, copies.SaveNote(r)))
	}
	if len(h.Points)+len(h.Unsaved) > 0 {
		w.Table(t)
	} else {
		w.Say("It has no recovery point yet. An instance with one disk gets points only with a history, or by saving one.")
		w.Line("next: lockstep points status " + h.Cluster)
	}

	status := client.HistoryStatus{Gaps: h.Gaps, Problem: h.Problem}
	if r := h.Rollback; r != nil && (len(r.Remaining) > 0 || r.Problem != "" || !r.AsOf.IsZero()) {
		status.Rollback = r
	}
	printNotes(w, copies.Warnings(status))
	if len(kept) > 0 {
		w.Blank()
		w.Line("Kept writes stay until you discard them.")
		printKeptAdvice(w, h.Set, kept[0])
	}
}

func pointNote(p client.Point, h client.PointHistory) string {
	var notes []string
	if p.Kept {
		notes = append(notes, "kept writes")
	}
	if p.Name != "" {
		notes = append(notes, fmt.Sprintf("saved as %q", p.Name))
	}
	if limit := copies.PointNote(h, p); limit != "" {
		notes = append(notes, limit)
	}
	return strings.Join(notes, "; ")
}
