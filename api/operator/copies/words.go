// Package copies has what the CLI and the web UI share about the copies of a volume or an instance: their words, their
// commands, and the choice and the restore of a recovery point.
package copies

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// shortID is how many characters of an ID a command needs for a change.
const shortID = 8

// ShortPointID returns as much of an ID as a change needs.
func ShortPointID(id string) string {
	length := shortID
	if strings.HasPrefix(id, fsm.KeptPrefix) {
		length += len(fsm.KeptPrefix)
	}
	return id[:min(len(id), length)]
}

// Kind names the kind of a copy.
func Kind(kind client.CopyKind) string { return strings.ReplaceAll(string(kind), "_", " ") }

// ID returns the ID of a copy as its commands take it.
func ID(c client.Copy) string {
	if c.Set != "" {
		return ShortPointID(c.ID)
	}
	return c.ID
}

// DiskName returns the name of a disk, or the ID of an unnamed one, such as a boot volume that Nova has created.
func DiskName(d client.PointDisk) string { return cmp.Or(strings.TrimSpace(d.Name), d.VolumeID) }

// Disks names the disks whose data a copy has.
func Disks(c client.Copy) string {
	var names []string
	for _, d := range c.Disks {
		names = append(names, DiskName(d))
	}
	return strings.Join(names, ", ")
}

// Place names the sites of a copy, and the store of a backup.
func Place(c client.Copy) string {
	sites := strings.Join(c.SiteLabels(c.Sites), ", ")
	switch {
	case c.Store == "":
		return sites
	case sites == "":
		return "store " + c.Store
	}
	return sites + " (store " + c.Store + ")"
}

// End says how long a copy stays.
func End(c client.Copy) string {
	switch c.End {
	case client.EndExpires:
		return "until " + explain.Clock(c.EndsAt)
	case client.EndHold:
		return "on hold"
	case client.EndReplaced:
		return "until replaced"
	case client.EndReprotect:
		return "until reprotected"
	case client.EndDeleted:
	}
	if c.Kind == client.CopyKeptWrites {
		return "until discarded"
	}
	return "until deleted"
}

// Remarks returns the name of a copy, its schedule, and what limits its use.
func Remarks(c client.Copy) string {
	origin := strings.TrimSpace(c.Name)
	if c.Schedule != "" {
		origin = "by the schedule " + c.Schedule
	}
	return joinNotes(origin, c.Note)
}

func joinNotes(notes ...string) string {
	return strings.Join(slices.DeleteFunc(notes, func(note string) bool { return note == "" }), "; ")
}

// PointNote says what limits the use of a point, or nothing.
func PointNote(h client.PointHistory, p client.Point) string {
	var limit string
	switch {
	case len(p.Sites) == 0:
		limit = "not replicated before the site loss; can only be discarded"
	case !slices.Contains(p.Sites, h.Site):
		limit = "has not reached " + h.SiteName(h.Site)
	case len(p.Restores) == 0:
		limit = "can only be copied"
	case len(p.Lacks) > 0:
		limit = fmt.Sprintf("restores %d of %d disks", len(p.Restores), len(p.Restores)+len(p.Lacks))
	}
	return joinNotes(advice.PointRenewal(p), limit)
}

// SaveNote says why a request has no saved point.
func SaveNote(r client.PointSave) string {
	notes := map[fsm.SaveFailure]string{
		"":                  "being saved",
		fsm.SaveLate:        "not saved, because the storage was busy or out of reach for 30 seconds; try again",
		fsm.SaveRefused:     "not saved, because the storage has failed; try again, or ask an operator",
		fsm.SaveLacksSpace:  "not saved, because the storage is nearly full; ask an operator",
		fsm.SaveOutdated:    "not saved, because a disk was detached, overwritten, blocked or migrated meanwhile; try again",
		fsm.SaveInterrupted: "not saved, because a failover came first; try again",
		fsm.SaveLost:        "lost with its site, before it had reached the other one",
	}
	return joinNotes(cmp.Or(notes[fsm.SaveFailure(r.Failure)], r.Failure), r.Problem)
}

// Way is an action on one copy.
type Way struct {
	Label   string // of its button
	Command string
}

// WayOf returns how to take an action on a copy. It is zero for an action of a later release.
func WayOf(action client.CopyAction, c client.Copy) Way {
	point := c.Set + " " + ShortPointID(c.ID)
	switch action {
	case client.ActionRestorePoint:
		return Way{"Restore", "lockstep points restore " + point}
	case client.ActionCopyPoint:
		if len(c.Disks) == 1 {
			point += " --volume " + c.Disks[0].VolumeID
		}
		return Way{"Copy to new volumes", "lockstep points copy " + point}
	case client.ActionDiscardKept:
		return Way{"Discard", "lockstep points discard " + point}
	case client.ActionRescue:
		return Way{"Rescue", fmt.Sprintf("lockstep lost-writes rescue %s %s --site %s", c.Cluster, c.ID, Place(c))}
	case client.ActionRestoreSnapshot:
		return Way{"Copy to a new volume", "lockstep volume snapshot restore " + c.ID}
	case client.ActionRestoreBackup:
		return Way{"Copy to a new volume", "lockstep volume backup restore " + c.ID}
	case client.ActionUndeleteBackup:
		return Way{"Undelete", "lockstep volume backup undelete " + c.ID}
	case client.ActionUndeleteVolume:
		return Way{"Undelete", "lockstep volume undelete " + c.ID}
	}
	return Way{}
}

// HistoryOff says what it means that a cluster keeps no history.
func HistoryOff(cluster string) string {
	return "The history of " + cluster + " is off: only the newest recovery points stay, and a single disk gets none."
}

// Warnings returns what is wrong with a history: its newest gaps, a failed point, and an unfinished or failed rollback.
func Warnings(h client.HistoryStatus) (lines []string) {
	const maxGaps = 5
	for _, gap := range slices.Backward(h.Gaps[max(len(h.Gaps)-maxGaps, 0):]) {
		if gap.To.IsZero() {
			lines = append(lines, "The history has a gap since "+explain.Clock(gap.From)+".")
		} else {
			lines = append(lines, "The history has a gap from "+explain.Clock(gap.From)+" to "+explain.Clock(gap.To)+".")
		}
	}
	if older := len(h.Gaps) - maxGaps; older > 0 {
		lines = append(lines, "It has "+explain.Count(older, "older gap")+".")
	}
	if h.Problem != "" {
		lines = append(lines, "The last recovery point has failed: "+h.Problem+".")
	}
	if h.Rollback != nil {
		lines = append(lines, advice.RollbackProgress(*h.Rollback)+".")
	}
	return lines
}

// Omissions says which kinds of copies a list may lack, and why.
func Omissions(list client.CopyList) (lines []string) {
	for _, unread := range list.Unread {
		lines = append(lines, "The list may lack "+strings.ReplaceAll(unread.Part, "_", " ")+": "+unread.Why+".")
	}
	return lines
}
