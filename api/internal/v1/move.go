package v1

import (
	"cmp"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// moveRoutes returns the routes for migrating from Cinder, and for rolling back to Cinder. Lists with secrets use
// POST, so that the audit records them and no cache keeps them.
func (h *Handlers) moveRoutes() []web.Route {
	const get, post = http.MethodGet, http.MethodPost
	access := web.Needs("lockstep:move")
	return []web.Route{
		{Method: get, Path: "/v1/move", Access: access, Handle: showMove},
		{Method: get, Path: "/v1/move/hashes", Access: access, Handle: h.listHashes},
		{Method: post, Path: "/v1/move/batches", Access: access, Done: http.StatusNoContent, Handle: h.importBatch},
		{Method: get, Path: "/v1/move/previews/:name", Access: access, Waits: true, Handle: h.previewImport},
		{Method: post, Path: "/v1/move/finish", Access: access, Handle: h.finishImport},
		{Method: get, Path: "/v1/move/findings", Access: access, Handle: listFindings},
		{Method: post, Path: "/v1/move/open", Access: access, Handle: h.openImport},
		{Method: post, Path: "/v1/move/corrections", Access: access, Done: http.StatusNoContent, Handle: h.correctReplication},
		{Method: post, Path: "/v1/move/pause", Access: access, Handle: pauseForExport},
		{Method: post, Path: "/v1/move/connections", Access: access, Handle: h.exportConnections},
		{Method: post, Path: "/v1/move/release", Access: access, Handle: h.releaseStorage},
		{Method: post, Path: "/v1/move/records", Access: access, Handle: h.exportRecords},
		{Method: post, Path: "/v1/move/cancel", Access: access, Handle: cancelExport},
	}
}

// showMove answers GET /v1/move.
func showMove(x *web.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}

	m := x.State.Move()
	view := client.Move{Phase: cmp.Or(movePhase(x.State), client.MoveServing), Index: m.Index, Imported: m.Imported, Round: m.Round, Checks: []client.ImportCheck{}}
	if t := m.Tally; t != (fsm.Tally{}) {
		view.Tally = client.Tally{Records: t.Records, Volumes: t.Volumes, Snapshots: t.Snapshots, Attachments: t.Attachments, Digest: t.Digest.String()}
	}
	if m.Source != (fsm.ImportSource{}) {
		view.Source = client.MoveSource{Cloud: m.Source.Cloud, At: m.Source.At.Time()}
	}

	for c := range x.State.ImportChecks() {
		check := client.ImportCheck{
			Cluster: c.Cluster, Member: c.Owner, Checked: c.Checked, Total: c.Total, OutOfReach: c.OutOfReach, Findings: c.Findings, Unchecked: c.Unchecked, Done: c.Done,
		}
		if !c.Done {
			check.Problem = cmp.Or(c.Error, memberProblem(x.State, c.Cluster))
		}
		view.Checks = append(view.Checks, check)
	}
	return x.JSON(http.StatusOK, view)
}

// advanceMove commits a step of the move, and answers with its result.
func advanceMove(x *web.Exchange, step fsm.Command) error {
	if err := x.Commit("the move", step); err != nil {
		return err
	}
	return showMove(x)
}

// movePhase is empty while the deployment serves.
func movePhase(state *fsm.State) string {
	return map[fsm.MovePhase]string{
		fsm.MoveImporting: client.MoveImporting, fsm.MoveChecking: client.MoveChecking,
		fsm.MoveExporting: client.MovePaused, fsm.MoveExported: client.MovePaused,
	}[state.Move().Phase]
}

// memberProblem returns why some member of a cluster cannot work, or "".
func memberProblem(state *fsm.State, cluster string) string {
	cl, _ := state.Cluster(cluster)
	for svc := range state.Services() {
		if svc.ClusterName() != cluster {
			continue
		}
		if problem := web.ProblemOf(state, &cl, &svc); problem != "" {
			return svc.Host + ": " + problem
		}
	}
	return ""
}
