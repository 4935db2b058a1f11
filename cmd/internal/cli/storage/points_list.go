package storage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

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

	if h.Problem != "" {
		w.Blank()
		w.Say("The last point has failed: " + h.Problem)
	}
	if r := h.Rollback; r != nil && (len(r.Remaining) > 0 || r.Problem != "") {
		w.Blank()
		w.Say(advice.RollbackProgress(*r))
	}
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

// chosenPoint is the point that a user means.
type chosenPoint struct {
	client.Point

	history client.PointHistory
	volume  string // that the user has named in place of an instance
}

// findPoint resolves the arguments INSTANCE and POINT of a command that changes something. If POINT is not the ID
// of a point, it calls the function otherwise.
func findPoint(a *term.App, cmd *cobra.Command, args []string, otherwise pointFinder) (chosenPoint, error) {
	c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return chosenPoint{}, err
	}
	defer cancel()

	found, err := c.Points(ctx, args[0])
	if err != nil {
		return chosenPoint{}, err
	}
	if _, err := term.FullID("instance", args[0], term.ToChange, []string{found.Subject}); err != nil {
		return chosenPoint{}, err
	}

	var matches []chosenPoint
	for _, h := range found.Histories {
		for _, p := range h.Points {
			if isPointID(p.ID, args[1]) {
				matches = append(matches, chosenPoint{Point: p, history: h, volume: namedVolume(found)})
			}
		}
	}
	if len(matches) == 0 {
		if matches, err = otherwise(found, args[1]); err != nil {
			return chosenPoint{}, err
		}
	}

	switch len(matches) {
	case 0:
		return chosenPoint{}, term.Exit(term.ExitRefused,
			fmt.Errorf("%[1]s has no recovery point for %[2]q; type: lockstep points list %[1]s", args[0], args[1]))
	case 1:
		return matches[0], nil
	}
	return chosenPoint{}, term.Usage("%[2]q matches several recovery points: name one from 'lockstep points list %[1]s'", args[0], args[1])
}

// pointFinder returns the points that a text means.
type pointFinder func(found client.PointHistories, typed string) ([]chosenPoint, error)

// namedVolume returns the subject of the histories if the user has named a volume, or else "".
func namedVolume(found client.PointHistories) string {
	for _, h := range found.Histories {
		for _, p := range h.Points {
			if hasDisk(p, found.Subject) || slices.Contains(p.Lacks, found.Subject) {
				return found.Subject
			}
		}
	}
	return ""
}

func hasDisk(p client.Point, volume string) bool {
	return slices.ContainsFunc(p.Disks, func(d client.PointDisk) bool { return d.VolumeID == volume })
}

func isPointID(id, typed string) bool {
	return strings.HasPrefix(id, typed) && strings.HasPrefix(typed, shortPointID(id))
}

// pointsUpTo is a [pointFinder] for the last point in each cluster up to a time. It skips kept writes, because they
// do not show the state that the instance was in at their recorded time.
func pointsUpTo(found client.PointHistories, typed string) ([]chosenPoint, error) {
	until, err := client.ParseMoment(typed, time.Now())
	switch {
	case err != nil:
		return nil, term.Usage("%q is no point from 'lockstep points list %s', so it %v", typed, found.Subject, err)
	case time.Until(until) > client.PointClockSkew:
		return nil, term.Usage("%s is in the future: give an earlier time, in UTC", term.Clock(until))
	}

	volume := namedVolume(found)
	last := map[string]chosenPoint{} // by cluster
	for _, h := range found.Histories {
		for _, p := range h.Points {
			fits := !p.Kept && slices.Contains(p.Sites, h.Site) && (volume == "" || hasDisk(p, volume))
			if fits && !p.Since().After(until) && p.Since().After(last[h.Cluster].Since()) {
				last[h.Cluster] = chosenPoint{Point: p, history: h, volume: volume}
			}
		}
	}
	return slices.Collect(maps.Values(last)), nil
}

// diskNames names some volumes of a point.
func diskNames(p client.Point, ids []string) string {
	var names []string
	for _, id := range ids {
		name := ""
		if at := slices.IndexFunc(p.Disks, func(d client.PointDisk) bool { return d.VolumeID == id }); at >= 0 {
			name = p.Disks[at].Name
		}
		names = append(names, cmp.Or(name, id))
	}
	return strings.Join(names, ", ")
}
