package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Strays returns the step for volumes that someone has switched at the storage.
func Strays(cl client.Cluster) []Step {
	if cl.Strays == nil {
		return nil
	}
	first := cl.Strays.Volumes[0]
	return []Step{{
		Level:   Bad,
		Task:    TaskSettle.In(cl.Name),
		Note:    "to undo that; no data are discarded",
		Code:    "volume_switched",
		Summary: fmt.Sprintf("someone has switched %s of %s at the storage", explain.Count(cl.Strays.Count, "volume"), cl.Name),
		Detail:  cmp.Or(first.Name, first.ID) + " " + first.Message,
	}}
}

// IsRescued reports whether a copy needs no further rescue, because one has finished or is under way.
func IsRescued(c client.LostCopy) bool { return c.RescuedID != "" || c.RescuingID != "" }

// Unrescued counts the copies that no complete volume has.
func Unrescued(copies []client.LostCopy) int {
	return len(filter(copies, func(c client.LostCopy) bool { return c.RescuedID == "" }))
}

// AwaitsRestore reports whether a lost volume has a restorable backup, and no new volume from it yet.
func AwaitsRestore(f client.Fallback) bool { return f.BackupID != "" && f.RescuedID == "" }

// AlreadyRescued says why a rescue has made no volume.
func AlreadyRescued(outcome client.RescueOutcome) string {
	return "this copy is already rescued as " + cmp.Or(outcome.Name, outcome.VolumeID) + ", so no volume was made"
}

// Rescues says how far the rescues of a cluster are.
func Rescues(cluster string, r client.Rescues) Sentence {
	total := r.Copying + r.Done + r.Failed
	failures := ""
	if r.Failed > 0 {
		failures = "Unless another rescue of its source has succeeded, repeat each failed one before you reprotect a site."
	}
	switch {
	case total == 0:
		return say(Unknown, "Nothing of %s was rescued since its last switch.", cluster)
	case r.Copying > 0:
		return say(Busy, "Rescuing volumes of %s: %d of %d done.", cluster, r.Done, total).
			with(join(" ", "This continues if you leave the page.", failures))
	case r.Failed > 0:
		return say(Bad, "Rescues of %s have failed: %d of %d.", cluster, r.Failed, total).with(failures)
	}
	return say(Good, "Rescued %s of %s.", explain.Count(total, "volume"), cluster).
		with("Their owners can attach them, and compare them with the volumes in use.")
}

// Group describes the replication of a group that is active at another site than its cluster.
func Group(r client.GroupReplication) Sentence {
	group := fmt.Sprintf("group %s at %s", cmp.Or(r.Group.Name, r.Group.ID), r.SiteName(r.Group.Site))
	switch {
	case r.Health == string(preflight.Broken):
		return say(Warn, "%s does not replicate from %s", r.SiteName(r.BackendID), group).with(r.Error)
	case r.Health != string(preflight.Follows):
		return say(Unknown, "no member can tell whether %s replicates from %s", r.SiteName(r.BackendID), group)
	}
	return say(Good, "%s replicates from %s", r.SiteName(r.BackendID), group).with("lag " + cmp.Or(r.Lag, "unknown"))
}

// groupReplicationSteps omits a group whose site is unreachable, which has a more urgent step.
func groupReplicationSteps(cl client.Cluster) (steps []Step) {
	for _, r := range cl.GroupReplication {
		if r.Health != string(preflight.Broken) || slices.Contains(cl.Stranded(), r.Group) {
			continue
		}
		steps = append(steps, Step{
			Code: "group_not_replicating", Level: Warn,
			Summary: Group(r).Text,
			Action:  "find out why",
			Task:    TaskShowCluster.In(cl.Name),
		})
	}
	return steps
}
