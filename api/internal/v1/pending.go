package v1

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// maxNamedPending bounds [client.PendingVolumes].Volumes.
const maxNamedPending = 50

// pendingOf returns the pending volumes of a cluster, divided by the request that completes them.
func pendingOf(state *fsm.State, cl *fsm.Cluster) (all []client.PendingVolumes) {
	for _, v := range state.PendingVolumes(cl.Name) {
		group := ""
		if v.PendingAt != cl.ActiveBackendID {
			group = v.ReplicaGroup
		}
		i := slices.IndexFunc(all, func(p client.PendingVolumes) bool { return p.Group == group })
		if i < 0 {
			i = len(all)
			all = append(all, client.PendingVolumes{Site: v.PendingAt, Group: group})
		}
		all[i].Count++
		if v.Disk != nil {
			all[i].Disks++
		}
		if all[i].Count <= maxNamedPending {
			all[i].Volumes = append(all[i].Volumes, client.FailedVolume{ID: v.ID, Reason: v.ReplicationExtendedStatus, Name: explain.DiskName(state, v.ID)})
		}
	}
	return all
}
