package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// namedPending is how many pending volumes a step names.
const namedPending = 3

// Pending returns the steps that complete the failover of volumes whose replicas could not be promoted.
func Pending(cl client.Cluster) []Step {
	return pendingSteps(cl, namePending)
}

// PendingBriefly is [Pending] for a screen that has already named the volumes, with their reasons.
func PendingBriefly(cl client.Cluster) []Step {
	return pendingSteps(cl, func(client.PendingVolumes) string { return "" })
}

func pendingSteps(cl client.Cluster, details func(client.PendingVolumes) string) (steps []Step) {
	if cl.Failover != "" || cl.Held {
		return nil
	}
	lastRun := cmp.Or(cl.Run, &client.Run{}).Asked
	for _, p := range cl.Pending {
		complete := completionTask(cl.Name, cl.SiteLabel(p.Site), p.Group)
		recoversInstances := cl.Nova && p.Group == ""
		if recoversInstances {
			complete = complete.With("--instances", LeaveFlags(lastRun))
		}
		steps = append(steps, Step{
			Code: "failover_pending", Level: Bad,
			Summary: fmt.Sprintf("%s could not promote %s of %s, whose failover is pending",
				cl.SiteName(p.Site), VolumesAndDisks(p.Count, p.Disks, ""), cl.Name), Detail: details(p),
			Action: "repair the storage at " + cl.SiteName(p.Site) + ", and complete the failover",
			Task:   complete,
		})

		// The operator's word that hosts are off does not pass to a later run.
		if recoversInstances && (lastRun.HostsOff || len(lastRun.LostHosts) > 0) {
			steps = append(steps, followUp("or, if all compute hosts of the lost site are still powered off", complete.With("--hosts-off")))
		}
	}
	return steps
}

// completionTask needs a group only if that is active at another site than its cluster.
func completionTask(cluster, site, group string) Task {
	if group == "" {
		return TaskComplete.At(cluster, site)
	}
	return TaskComplete.At(cluster, site).With("--group " + group)
}

func namePending(p client.PendingVolumes) string {
	var names []string
	for _, v := range p.Volumes[:min(len(p.Volumes), namedPending)] {
		names = append(names, cmp.Or(v.Name, v.ID))
	}
	text := explain.Names(names, p.Count)
	if i := slices.IndexFunc(p.Volumes, func(v client.FailedVolume) bool { return v.Reason != "" }); i >= 0 {
		text += " (" + p.Volumes[i].Reason + ")"
	}
	return text
}

// leftBehind counts the volumes that only a failover to another site brings back, and the disks of Nova among them.
func leftBehind(cl client.Cluster) (volumes, disks uint64) {
	volumes = cl.OutOfReach
	disks = cl.DisksOutOfReach
	for _, p := range cl.Pending {
		volumes -= min(volumes, uint64(p.Count)) //nolint:gosec // a count is not negative
		disks -= min(disks, uint64(p.Disks))     //nolint:gosec // likewise
	}
	return volumes, disks
}
