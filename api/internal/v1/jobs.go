package v1

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listJobs answers GET /v1/jobs.
func listJobs(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	jobs := []client.Job{}
	for _, op := range slices.SortedFunc(x.State.Jobs(), func(a, b fsm.Operation) int { return cmp.Compare(a.ID, b.ID) }) {
		jobs = append(jobs, jobView(x.State, &op))
	}
	return client.JobList{Jobs: append(jobs, migrationJobs(x.State)...)}, nil
}

func jobView(state *fsm.State, op *fsm.Operation) client.Job {
	j := &op.Job
	b, _ := state.VolumeBackup(j.BackupID)
	store, _ := state.StoreOf(&b)
	view := client.Job{
		ID: strconv.FormatUint(op.ID, 10), Kind: "restore", State: "running", BackupID: j.BackupID, VolumeID: op.VolumeID, Member: op.Host,
		Done: j.Done, Total: j.Total, Bandwidth: j.Bandwidth, BeganAt: j.BeganAt.Time(), Store: store.Name, ImageID: op.Image.ID,
	}

	switch {
	case op.Kind == fsm.OpUploadVolume:
		view.Kind = "upload"
	case op.Image.ID != "":
		view.Kind = "download"
	case op.Formats:
		view.Kind = "format"
	case op.BacksUp():
		view.Kind = "backup"
	case op.Kind == fsm.OpImportBackup:
		view.Kind = "import"
	case op.Kind == fsm.OpDeleteBackup:
		view.Kind = "delete"
	}

	switch {
	case j.Cancelled || j.Copied || j.Error != "":
		view.State = "ending"
	case j.Waits != "" || j.Epoch == 0 && op.VolumeID != "":
		view.State, view.Waits = "waiting", j.Waits
		if outage, isDown := state.StoreOutage(store.Name, op.Host); isDown {
			view.Waits = describeStore(store) + ": " + outage.Error
		}
	case j.Intact:
		view.Phase = "verifying"
	}
	return view
}

// stalledJobs counts the jobs that something holds up.
func stalledJobs(state *fsm.State) (n int) {
	for op := range state.Jobs() {
		if op.Job.Waits != "" {
			n++
		}
	}
	for _, job := range migrationJobs(state) {
		if _, lost := state.LostAt(job.VolumeID); job.Waits != "" && !lost { // the lost site has its own warning
			n++
		}
	}
	return n
}

// steerJob answers PUT /v1/jobs/{id}.
func (h *Handlers) steerJob(x *web.Exchange) error {
	var asked client.JobChange
	if err := x.Decode(h.schemas, "job_change", &asked); err != nil {
		return err
	}
	id := x.Param("id")
	number, err := strconv.ParseUint(id, 10, 64)
	if err != nil {
		fault := notFound("job", id, fmt.Sprintf("job %q is not a number", web.Cut(id)))
		return web.WithCause(fault, web.Cause{Subject: client.SubjectJob})
	}
	return commitChange(x, id, fsm.SteerJob{Operation: number, Cancel: asked.Cancel, Bandwidth: asked.Bandwidth})
}
