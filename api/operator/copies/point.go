package copies

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Choice is the recovery point that a user means.
type Choice struct {
	client.Point

	History client.PointHistory
	Volume  string    // that the user has named in place of an instance
	GapAt   time.Time // the time that the user has asked for, if that is in a gap of the history
}

// WithID returns the points with an ID, which may be shortened as by [ShortPointID], or else the saved points with a name.
func WithID(found client.PointHistories, typed string) []Choice {
	matching := func(matches func(client.Point) bool) (all []Choice) {
		for _, h := range found.Histories {
			for _, p := range h.Points {
				if matches(p) {
					all = append(all, Choice{Point: p, History: h, Volume: namedVolume(found)})
				}
			}
		}
		return all
	}
	if identified := matching(func(p client.Point) bool { return isPointID(p.ID, typed) }); len(identified) > 0 {
		return identified
	}
	return matching(func(p client.Point) bool { return p.Name != "" && p.Name == typed })
}

// Discardable is like [WithID], and also finds the open and failed requests for saved points.
func Discardable(found client.PointHistories, typed string) []Choice {
	found.Histories = slices.Clone(found.Histories)
	for i := range found.Histories {
		h := &found.Histories[i]
		h.Points = slices.Clone(h.Points)
		for _, r := range h.Unsaved {
			h.Points = append(h.Points, client.Point{ID: r.ID, Name: r.Name, At: r.At})
		}
	}
	return WithID(found, typed)
}

// UpTo returns the point that stands for a time in each cluster of a subject.
func UpTo(ctx context.Context, c *client.Client, subject string, until time.Time) ([]Choice, error) {
	found, err := c.PointsAt(ctx, subject, until)
	return Selected(found, until), err
}

// Selected returns the points that a node has selected for a time.
func Selected(found client.PointHistories, until time.Time) (chosen []Choice) {
	for _, h := range found.Histories {
		at := slices.IndexFunc(h.Points, func(p client.Point) bool { return p.ID == h.Selected })
		if at < 0 {
			continue
		}
		p := Choice{Point: h.Points[at], History: h, Volume: namedVolume(found)}
		if h.InGap {
			p.GapAt = until
		}
		chosen = append(chosen, p)
	}
	return chosen
}

func isPointID(id, typed string) bool {
	return strings.HasPrefix(id, typed) && strings.HasPrefix(typed, ShortPointID(id))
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

// GapWarning is empty unless the point is much older than the time that the user has asked for. That needs a consent.
func (p Choice) GapWarning() string {
	if p.GapAt.IsZero() {
		return ""
	}
	return fmt.Sprintf("the history of %s has a gap at %s: the last point before it is %s older, from %s",
		p.History.Set, explain.Clock(p.GapAt), explain.Span(p.GapAt.Sub(p.At).Round(time.Second)), explain.Clock(p.At))
}

// IsPartial reports whether a restore would change some disks, and leave others as they are. That needs a consent.
func (p Choice) IsPartial() bool { return len(p.Lacks) > 0 && len(p.Restores) > 0 }

// DiskNames names some disks of a point, or of its instances.
func (p Choice) DiskNames(ids []string) string {
	known := slices.Concat(p.Disks, p.History.Disks)
	var names []string
	for _, id := range ids {
		name := id
		if at := slices.IndexFunc(known, func(d client.PointDisk) bool { return d.VolumeID == id }); at >= 0 {
			name = DiskName(known[at])
		}
		names = append(names, name)
	}
	return strings.Join(names, ", ")
}

// MissingDisks returns the present disks of which the point has no data. A disk that Nova has replaced since keeps its name.
func (p Choice) MissingDisks() (ids []string) {
	for _, present := range p.History.Disks {
		isSame := func(d client.PointDisk) bool {
			return d.VolumeID == present.VolumeID || (d.Retained && strings.TrimSpace(d.Name) != "" && d.Name == present.Name)
		}
		if !slices.ContainsFunc(p.Disks, isSame) {
			ids = append(ids, present.VolumeID)
		}
	}
	return ids
}

// SelectDisks returns the disks of a point that have the given IDs or names, or all disks if none are given.
func (p Choice) SelectDisks(only []string) ([]client.PointDisk, error) {
	if len(p.Disks) == 0 {
		return nil, errors.New("the data of that recovery point has gone with its volumes: choose another")
	}
	for _, typed := range only {
		if !slices.ContainsFunc(p.Disks, func(d client.PointDisk) bool { return d.VolumeID == typed || d.Name == typed }) {
			return nil, fmt.Errorf("--volume %q: must be one of %s", typed, Disks(client.Copy{Disks: p.Disks}))
		}
	}
	return slices.DeleteFunc(slices.Clone(p.Disks), func(d client.PointDisk) bool {
		return len(only) > 0 && !slices.Contains(only, d.VolumeID) && !slices.Contains(only, d.Name)
	}), nil
}

// CheckVolume returns an error if a restore would leave the named volume alone, and change only other disks.
func (p Choice) CheckVolume() error {
	if p.Volume == "" || slices.Contains(p.Restores, p.Volume) {
		return nil
	}
	next := "lockstep points list " + p.Volume
	if hasDisk(p.Point, p.Volume) {
		next = fmt.Sprintf("lockstep points copy %[1]s %[2]s --volume %[1]s", p.Volume, ShortPointID(p.ID))
	}
	return fmt.Errorf("volume %s cannot return to the point %s of %s, because it was attached, detached, "+
		"transferred or given another key since; type: %s", p.Volume, ShortPointID(p.ID), p.History.Set, next)
}

// RestoreStakes returns what a user must know before a restore. The moment is that of the point, in the screen's words.
func (p Choice) RestoreStakes(moment string) []string {
	if len(p.Restores) == 0 {
		return []string{"That point changes no disk."}
	}
	lines := []string{fmt.Sprintf("This returns %s to %s: %s.", explain.Count(len(p.Restores), "disk"), moment, p.DiskNames(p.Restores))}
	if warning := p.GapWarning(); warning != "" {
		lines = append(lines, advice.Capitalize(warning)+".")
	}
	if p.IsPartial() {
		lines = append(lines, "These disks stay as they are, and will not match the others: "+p.DiskNames(p.Lacks)+".")
	}
	if len(p.History.Instances) > 0 {
		lines = append(lines, "These instances must stay stopped until it ends: "+strings.Join(p.History.Instances, ", ")+".")
	}
	return append(lines, "The present data is kept until you discard it.")
}

// WhatStays names a point that stays until it is discarded. It is empty for any other.
func (p Choice) WhatStays() string {
	switch {
	case p.Kept:
		return "the kept writes " + ShortPointID(p.ID)
	case p.Name != "":
		return fmt.Sprintf("the saved point %q", p.Name)
	}
	return ""
}

// DiscardStakes returns what a user must know before a discard of kept writes, or of a saved point.
func (p Choice) DiscardStakes(subject string) string {
	if p.Name != "" {
		return fmt.Sprintf("This destroys %s of %s, from %s. Copies of it stay.", p.WhatStays(), subject, explain.Clock(p.At))
	}
	return fmt.Sprintf("This destroys what %s had written until %s. Copies of it stay.", subject, explain.Clock(p.At))
}

// ListCommand returns the command that shows how the restore goes.
func (p Choice) ListCommand() string { return "lockstep points list " + p.History.Set }

// Progress returns the present state of the rollback that [client.Client.RestorePoint] has begun.
func (p Choice) Progress(ctx context.Context, c *client.Client, begun client.Rollback) (client.Rollback, error) {
	now, err := c.Rollback(ctx, p.History)
	if err == nil && now.KeptAs != begun.KeptAs {
		err = fmt.Errorf("another rollback has replaced this one; type: %s", p.ListCommand())
	}
	return now, err
}

// Finish releases Nova's locks after a rollback has ended. An error always says first whether the disks have returned.
func (p Choice) Finish(ctx context.Context, c *client.Client, ended client.Rollback) error {
	outcome := advice.RollbackProgress(ended)
	if err := c.UnlockRestored(ctx, p.History); err != nil {
		return errors.Join(errors.New(outcome), err, errors.New("the nodes unlock the instance once Nova lets them"))
	}
	if ended.Problem != "" {
		return fmt.Errorf("%s; type: %s", outcome, p.ListCommand())
	}
	return nil
}
