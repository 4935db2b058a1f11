package storage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// chosenPoint is the point that a user means.
type chosenPoint struct {
	client.Point

	history client.PointHistory
	volume  string    // that the user has named in place of an instance
	gapAt   time.Time // the time that the user has asked for, if that is in a gap of the history
}

// pointFinder returns the points that a text means.
type pointFinder func(ctx context.Context, c *client.Client, found client.PointHistories, typed string) ([]chosenPoint, error)

// findHistories resolves the argument INSTANCE of a command that changes something.
func findHistories(ctx context.Context, c *client.Client, typed string) (client.PointHistories, error) {
	found, err := c.Points(ctx, typed)
	if err != nil {
		return found, err
	}
	_, err = term.FullID("instance", typed, term.ToChange, []string{found.Subject})
	return found, err
}

// findPoint resolves the arguments INSTANCE and POINT. If POINT is not the ID of a point, it calls the function otherwise,
// which may be nil.
func findPoint(a *term.App, cmd *cobra.Command, args []string, otherwise pointFinder) (chosenPoint, error) {
	c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return chosenPoint{}, err
	}
	defer cancel()
	found, err := findHistories(ctx, c, args[0])
	if err != nil {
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
	if len(matches) == 0 && otherwise != nil {
		if matches, err = otherwise(ctx, c, found, args[1]); err != nil {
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

// pointsUpTo is a [pointFinder] for the point that stands for a time in each cluster.
func pointsUpTo(ctx context.Context, c *client.Client, found client.PointHistories, typed string) ([]chosenPoint, error) {
	until, err := client.ParseMoment(typed, time.Now())
	switch {
	case err != nil:
		return nil, term.Usage("%q is no point from 'lockstep points list %s', so it %v", typed, found.Subject, err)
	case time.Until(until) > client.PointClockSkew:
		return nil, term.Usage("%s is in the future: give an earlier time, in UTC", term.Clock(until))
	}
	if found, err = c.PointsAt(ctx, found.Subject, until); err != nil {
		return nil, err
	}

	chosen := map[string]chosenPoint{} // by cluster
	for _, h := range found.Histories {
		at := slices.IndexFunc(h.Points, func(p client.Point) bool { return p.ID == h.Selected })
		if at < 0 {
			continue
		}
		p := chosenPoint{Point: h.Points[at], history: h, volume: namedVolume(found)}
		if h.InGap {
			p.gapAt = until
		}
		chosen[h.Cluster] = p
	}
	return slices.Collect(maps.Values(chosen)), nil
}

// gapWarning is empty unless the point is much older than the time that the user has asked for.
func (p chosenPoint) gapWarning() string {
	if p.gapAt.IsZero() {
		return ""
	}
	return fmt.Sprintf("the history of %s has a gap at %s: the last point before it is %s older, from %s",
		p.history.Set, term.Clock(p.gapAt), explain.Span(p.gapAt.Sub(p.At).Round(time.Second)), term.Clock(p.At))
}

// refuseGap returns an error if a point needs the consent --allow-gap.
func (p chosenPoint) refuseGap() error {
	if p.gapAt.IsZero() {
		return nil
	}
	return term.Exit(term.ExitRefused, fmt.Errorf("%s; to use that point, pass --allow-gap, or choose another from 'lockstep points list %s'",
		p.gapWarning(), p.history.Set))
}

// diskNames names some disks of a point, or of its instances.
func (p chosenPoint) diskNames(ids []string) string {
	known := slices.Concat(p.Disks, p.history.Disks)
	var names []string
	for _, id := range ids {
		name := id
		if at := slices.IndexFunc(known, func(d client.PointDisk) bool { return d.VolumeID == id && d.Name != "" }); at >= 0 {
			name = known[at].Name
		}
		names = append(names, name)
	}
	return strings.Join(names, ", ")
}

// missingDisks returns the present disks of which the point has no data. A disk that Nova has replaced since keeps its name.
func (p chosenPoint) missingDisks() (ids []string) {
	for _, present := range p.history.Disks {
		isSame := func(d client.PointDisk) bool {
			return d.VolumeID == present.VolumeID || (d.Retained && d.Name != "" && d.Name == present.Name)
		}
		if !slices.ContainsFunc(p.Disks, isSame) {
			ids = append(ids, present.VolumeID)
		}
	}
	return ids
}
