package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// namedBlocked is how many blocked volumes a screen names.
const namedBlocked = 3

// Blocked returns the steps for the volumes of a cluster that wait for an operator's consent.
func Blocked(cl client.Cluster) (steps []Step) {
	named := cl.Blocked.Volumes[:min(len(cl.Blocked.Volumes), namedBlocked)]
	for _, v := range named {
		step := Step{
			Code: "volume_blocked", Level: Bad,
			Subject:  cl.Name,
			Summary:  describeBlocked(v),
			headline: "volume " + cmp.Or(v.Name, v.ID) + " is blocked",
			Action:   "delete it, or see what accepting it does",
			Task:     TaskAccept.For(v.ID),
		}
		if explain.OnlyRollback(v.Causes) { // the loss of a part of the log has interrupted it
			step.Action = "restore that point again, or accept the volume"
			step.Task = TaskListVolumePoints.For(v.ID)
		}
		if slices.Contains(v.Causes, "superseded") {
			step.Action = "only it has the writes from after its last backup, so accept it, and compare it with the rescued volume"
		}
		steps = append(steps, step)
	}
	if more := cl.Blocked.Count - uint64(len(named)); more > 0 {
		steps = append(steps, Step{
			Code: "volume_blocked", Level: Bad,
			Subject: cl.Name,
			Summary: "a failover has blocked " + explain.Count(more, "further volume"),
			Action:  "list them",
			Task:    showCause(cl.Name, string(fsm.ConditionBlocked)),
		})
	}
	return steps
}

// Untransferred returns the step for the volumes that the storage has failed to give to their new projects.
func Untransferred(all client.BlockedVolumes) []Step {
	if len(all.Volumes) == 0 {
		return nil
	}
	id := all.Volumes[0].ID
	return []Step{{
		Code: "volume_untransferred", Level: Bad,
		Summary: "the storage has failed to transfer " + explain.Count(all.Count, "volume") + ", which cannot be attached",
		Action:  "fix the driver's error, and the call is repeated; or give up with 'lockstep volume accept " + id + "'",
		Task:    TaskShowVolume.For(id),
	}}
}

func describeBlocked(v client.BlockedVolume) string {
	return fmt.Sprintf("volume %s is blocked, because %s", cmp.Or(v.Name, v.ID), explain.BlockCauses(v.Causes))
}

// blockedNotes names the volumes that a failover has blocked. They may have been accepted since.
func blockedNotes(f client.Failover) (notes []string) {
	named := f.Blocked.Volumes[:min(len(f.Blocked.Volumes), namedBlocked)]
	for _, v := range named {
		notes = append(notes, fmt.Sprintf("volume %[1]s was blocked, because %[2]s; to use it, type: lockstep volume accept %[1]s",
			v.ID, explain.BlockCauses(v.Causes)))
	}
	if more := f.Blocked.Count - uint64(len(named)); more > 0 {
		notes = append(notes, fmt.Sprintf("the failover has also blocked %s; to list them, type: lockstep protection %s --cause blocked",
			explain.Count(more, "further volume"), f.ClusterName()))
	}
	return notes
}

// Acceptance says what accepting a blocked volume does.
func Acceptance(b client.VolumeBlock) []string {
	if explain.OnlyRollback(b.Causes) {
		return []string{
			fmt.Sprintf("Volume %[1]s is returning to a recovery point. To see how far it is, type: lockstep points list %[1]s", b.ID),
			fmt.Sprintf("This gives that up, and lets project %s use it as it is. It may hold a mixture of two moments.", b.ProjectID),
		}
	}

	lines := []string{fmt.Sprintf("Volume %s is blocked, because %s.", b.ID, explain.BlockCauses(b.Causes))}
	if slices.Contains(b.Causes, "storage_transfer") {
		return append(lines, fmt.Sprintf("This stops the attempts, and lets project %s attach it. If the storage has an account for each project, "+
			"its connections show the former project's password, which opens that project's other volumes.", b.ProjectID))
	}

	if b.Recipient == b.ProjectID {
		lines = append(lines, fmt.Sprintf("This lets project %s use it as it is.", b.ProjectID))
	} else {
		lines = append(lines, fmt.Sprintf("This takes it and its snapshots from project %s, and returns them to project %s as they are.",
			b.ProjectID, b.Recipient))
	}

	if slices.Contains(b.Causes, "superseded") {
		return append(lines, "The rescued volume stays. Neither volume gets what was written to the other.")
	}
	intact := "The former primary may have"
	if b.IntactAt != "" {
		intact = "Site " + b.IntactAt + " has"
	}
	return append(lines, fmt.Sprintf("%s the volume as it was before the failover, until you reprotect that site. "+
		"To rescue that copy, begin with: lockstep lost-writes list %s", intact, b.Cluster))
}
