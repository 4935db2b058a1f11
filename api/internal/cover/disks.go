package cover

import (
	"cmp"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// MaxDiskOwners bounds the lists of instances with disks that Nova keeps itself.
const MaxDiskOwners = 1000

// DiskReplication describes the replication of Nova's own disks in a cluster.
func DiskReplication(state *fsm.State, cluster string) client.DiskReplication {
	cl, _ := state.Cluster(cluster)
	view := client.DiskReplication{Cluster: cluster, Selection: DiskSelection(cl.Disks), Instances: DiskOwners(state, cluster)}
	stages := []string{
		client.DisksLeftBehind, client.DisksPending, client.DisksNotReprotected,
		client.DisksWaiting, client.DisksFlattening, client.DisksCopying, client.DisksReplicated,
	}

	inStage := map[string]int{}
	for _, in := range view.Instances {
		inStage[in.Stage]++
		if in.Problem != "" {
			view.Problems++
		} else if in.Stage != client.DisksReplicated {
			view.Advancing++
		}
		for _, d := range in.Disks {
			view.SharedBytes += d.SharedBytes
		}
	}

	view.LeftBehind = inStage[client.DisksLeftBehind]
	view.Pending = inStage[client.DisksPending]
	view.NotReprotected = inStage[client.DisksNotReprotected]
	view.Waiting = inStage[client.DisksWaiting]
	view.Flattening = inStage[client.DisksFlattening]
	view.Copying = inStage[client.DisksCopying]
	view.Replicated = inStage[client.DisksReplicated]

	// List the instances with a problem first, then by stage, so that the limit cuts off the least urgent ones.
	place := func(in client.InstanceDisks) int {
		if in.Problem != "" {
			return -1
		}
		return slices.Index(stages, in.Stage)
	}
	slices.SortStableFunc(view.Instances, func(a, b client.InstanceDisks) int { return cmp.Or(place(a)-place(b), cmp.Compare(a.Name, b.Name)) })
	view.Instances = view.Instances[:min(len(view.Instances), MaxDiskOwners)]
	return view
}

// DiskSelection describes a selection, which may be nil.
func DiskSelection(s *fsm.DiskSelection) client.DiskSelection {
	view := client.DiskSelection{Projects: []string{}, Rate: s.FlattenRate()}
	if s != nil {
		view.All = s.All
		view.Projects = append(view.Projects, s.Projects...)
		view.Property = s.Property
	}
	return view
}

// DiskOwners returns all instances whose disks have records in a cluster, by id.
func DiskOwners(state *fsm.State, cluster string) []client.InstanceDisks {
	cl, _ := state.Cluster(cluster)
	all := []client.InstanceDisks{}
	for v := range state.Disks() {
		if v.ClusterName() != cluster {
			continue
		}

		// The disks of one instance are adjacent, so a new owner begins a new entry.
		owner := &v.Disk.Owner
		if len(all) == 0 || all[len(all)-1].ID != owner.ID {
			all = append(all, client.InstanceDisks{
				ID: owner.ID, Name: owner.Name, Project: owner.Project, Host: owner.Host, Stage: string(owner.Stage), Problem: diskProblem(state, &cl, owner),
			})
		}

		in := &all[len(all)-1]
		addFailoverEffect(in, state, &cl, &v)
		in.Disks = append(in.Disks, client.InstanceDisk{
			ID: v.ID, Name: v.Name, DisplayName: explain.VolumeName(&v), Size: v.Size, Replicated: v.Replicated, SharedBytes: v.Disk.SharedBytes,
		})
	}

	for _, in := range all {
		slices.SortFunc(in.Disks, func(a, b client.InstanceDisk) int { return cmp.Compare(a.Name, b.Name) })
	}
	return all
}

// awaitsReprotect is the problem of disks that have failed over.
const awaitsReprotect = "the former primary receives no copy until it is reprotected: take the next step of `lockstep status`"

// addFailoverEffect replaces the recorded stage of an instance if a failover has left one of its disks without a replica.
func addFailoverEffect(in *client.InstanceDisks, state *fsm.State, cl *fsm.Cluster, v *fsm.Volume) {
	switch {
	case in.Stage == client.DisksLeftBehind:
	case v.PendingAt != "":
		in.Stage = client.DisksPending
		in.Problem = "the failover could not promote a replica at " + v.PendingAt + ": take the next step of `lockstep status`"
	case isLeftBehind(cl, v):
		in.Stage = client.DisksLeftBehind
		in.Problem = cmp.Or(v.Disk.Owner.Problem, "a failover has left the disks at another site: see `lockstep protection "+cl.Name+"`")
	case in.Stage == client.DisksReplicated && !state.IsReprotected(cl.Name):
		in.Stage = client.DisksNotReprotected
		in.Problem = cmp.Or(in.Problem, awaitsReprotect)
	}
}

// DisksOutOfReach counts the disks of Nova that failovers have left at other sites of a cluster.
func DisksOutOfReach(state *fsm.State, cl *fsm.Cluster) (count uint64) {
	for v := range state.Disks() {
		if v.ClusterName() == cl.Name && isLeftBehind(cl, &v) {
			count++
		}
	}
	return count
}

func isLeftBehind(cl *fsm.Cluster, v *fsm.Volume) bool {
	return v.Missed() || (!v.Replicated && v.Site != cl.ActiveBackendID)
}

// UnmeasuredInstances counts the replicated instances of a cluster with a disk whose protection is unknown.
func (c *Census) UnmeasuredInstances(cluster string) int {
	unmeasured := map[string]bool{}
	for v := range c.State.Disks() {
		owner := &v.Disk.Owner
		isReplicated := v.ClusterName() == cluster && owner.Stage == fsm.DisksReplicated && owner.Problem == ""
		if isReplicated && c.Covers[cluster].Best(&v).Cause.Doubtful() {
			unmeasured[owner.ID] = true
		}
	}
	return len(unmeasured)
}

// diskProblem returns what an operator must do for the disks of an instance, or "".
func diskProblem(state *fsm.State, cl *fsm.Cluster, owner *fsm.DiskOwner) string {
	switch {
	case owner.Problem != "":
		return owner.Problem
	case owner.Stage == fsm.DisksFlattening && cl.Frozen:
		return "no disk is flattened while the cluster is frozen: run `lockstep cluster thaw " + cl.Name + "`"
	case owner.Stage == fsm.DisksCopying && !state.IsReprotected(cl.Name):
		return awaitsReprotect
	}
	return ""
}

// novaDiskCauses returns why a disk that Nova keeps does not protect its instance. Its exposure counts
// only once its first copy has ended.
func (c *Census) novaDiskCauses(cl *fsm.Cluster, v *fsm.Volume, e preflight.Exposure) []client.Cause {
	owner := &v.Disk.Owner
	problem := diskProblem(c.State, cl, owner)
	cause := client.Cause{Verdict: client.Unprotected, Cluster: cl.Name}

	switch {
	case e.Cause == preflight.LeftBehind:
		cause.Code = client.CauseDisksLeftBehind
		cause.Site = e.Site
		cause.Message = "a failover has left the disks at " + explain.NamingOf(c.State, cl.Name).SiteName(e.Site)
		cause.Detail = owner.Problem
	case e.Cause == preflight.FailoverPending, e.Cause == preflight.BlockedByFailover, e.Cause == preflight.RollingBack,
		owner.Stage == fsm.DisksReplicated && problem == "":
		if !atRisk(verdictOf(e.Cause)) {
			return nil
		}
		cause = causeOf(c.State, cl.Name, e)
		subject := "disk " + explain.VolumeName(v) + " (" + v.ID + ")"
		if cause.Detail != "" {
			subject += ": "
		}
		cause.Detail = subject + cause.Detail
	case problem != "", owner.Stage == fsm.DisksWaiting:
		cause.Code = client.CauseDisksWaiting
		cause.Message = "the disks are in the stage " + string(owner.Stage) + ", with a problem: " + problem
	case owner.Stage == fsm.DisksFlattening:
		var left int64
		for _, sibling := range c.State.DisksOf(owner.ID) {
			left += sibling.Disk.SharedBytes
		}
		cause.Code = client.CauseDisksFlattening
		cause.Message = "the disks are being flattened, and have no replicas yet"
		cause.Detail = advice.Bytes(left) + " left for " + cmp.Or(owner.Name, owner.ID)
	default:
		cause.Code = client.CauseDisksCopying
		cause.Message = "the first copy of the disks has not ended"
	}

	return []client.Cause{cause}
}

// isAboutMissingDiskReplicas reports whether a cause says that an instance's disks have no complete replicas.
func isAboutMissingDiskReplicas(c client.Cause) bool {
	return slices.Contains([]string{client.CauseDisksWaiting, client.CauseDisksFlattening, client.CauseDisksCopying, client.CauseDisksLeftBehind}, c.Code)
}

// isOrphaned reports whether Nova has deleted an instance, but not its disks.
func isOrphaned(owner *fsm.DiskOwner) bool { return owner.Host == "" && owner.Problem != "" }

// orphanedDiskWarnings counts the disks of deleted instances, which need no protection.
func (c *Census) orphanedDiskWarnings() (warnings []string) {
	orphans := map[string]int{}
	for v := range c.State.Disks() {
		if isOrphaned(&v.Disk.Owner) && c.Covers[v.ClusterName()] != nil && c.counts(v.Disk.Owner.Project) {
			orphans[v.ClusterName()]++
		}
	}
	for _, cluster := range slices.Sorted(maps.Keys(orphans)) {
		warnings = append(warnings, cluster+" still replicates "+explain.Count(orphans[cluster], "disk")+
			" of deleted instances: see `lockstep instances protect "+cluster+"`")
	}
	return warnings
}
