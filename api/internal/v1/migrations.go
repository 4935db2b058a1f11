package v1

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// migrationJobs returns a job for each migration, and for each internal volume that waits for its deletion.
func migrationJobs(state *fsm.State) (jobs []client.Job) {
	for _, mg := range slices.SortedFunc(state.Migrations(), func(a, b fsm.Migration) int { return cmp.Compare(a.ID, b.ID) }) {
		jobs = append(jobs, migrationView(state, &mg))
	}
	for v := range state.InternalVolumes() {
		if v.Role == fsm.RoleRemains {
			jobs = append(jobs, remainsView(state, &v))
		}
	}
	return jobs
}

func migrationView(state *fsm.State, mg *fsm.Migration) client.Job {
	op, works := state.Operation(mg.Work)
	view := client.Job{
		ID: strconv.FormatUint(mg.ID, 10), Kind: "migrate", State: "running", VolumeID: mg.VolumeID, Member: op.Host, Cluster: mg.To.Cluster,
		Done: op.Job.Done, Total: op.Job.Total, Bandwidth: mg.Bandwidth, BeganAt: mg.BeganAt.Time(), Waits: op.Job.Waits, Phase: string(mg.Phase),
	}

	switch {
	case mg.Problem != nil:
		view.State, view.Phase = "ending", ""
	case mg.Phase == fsm.MigrationCreating && !works:
		view.State, view.Phase = "waiting", "queued"
	case view.Waits != "":
		view.State = "waiting"
	case view.Done > 0 && 2*view.Done >= view.Total:
		view.Phase = "comparing"
	}

	for _, name := range [...]string{mg.From.Cluster, mg.To.Cluster} {
		if cl, _ := state.Cluster(name); cl.Frozen || cl.Held {
			view.State, view.Waits = "waiting", name+" is frozen or held: see lockstep status"
		}
	}
	return view
}

func remainsView(state *fsm.State, v *fsm.Volume) client.Job {
	view := client.Job{Kind: "clean-up", State: "waiting", VolumeID: v.ID, Cluster: v.ClusterName(), BeganAt: v.UpdatedAt.Time()}
	switch site, lost := state.LostAt(v.ID); {
	case lost:
		view.Waits = fmt.Sprintf("it is deleted when %s works at site %s again; if that is lost for good, type: lockstep volume forget %s", view.Cluster, site, v.ID)
	case v.Status == fsm.StatusErrorDeleting:
		view.Waits = explain.Refusal(state.VolumeProblem(v.ID))
	case len(state.Attachments(v.ID)) > 0:
		view.Waits = "an instance is still connected to it: delete attachment " + state.Attachments(v.ID)[0].ID
	default:
		view.State = "running"
	}
	return view
}
