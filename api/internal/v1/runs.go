package v1

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (h *Handlers) runRoutes() []web.Route {
	const get, post = http.MethodGet, http.MethodPost
	read, update := web.Needs("lockstep:runs:get"), web.Needs("lockstep:runs:update")
	return []web.Route{
		{Method: get, Path: "/v1/runs", Access: read, Handle: listRuns},
		{Method: post, Path: "/v1/runs", Access: web.Needs("lockstep:runs:create"), Handle: h.followServers},
		{Method: get, Path: "/v1/runs/:id", Access: read, Waits: true, Handle: h.showRun},
		{Method: post, Path: "/v1/runs/:id/retry", Access: update, Handle: retryRun},
		{Method: post, Path: "/v1/runs/:id/skip", Access: update, Handle: skipStep},
		{Method: post, Path: "/v1/runs/:id/cancel", Access: update, Handle: cancelRun},
		{Method: get, Path: "/v1/servers/plan", Access: web.Needs("lockstep:servers:get"), Handle: h.planServers, Waits: true},
		{Method: get, Path: "/v1/compute-hosts", Access: web.Needs("lockstep:servers:get"), Handle: h.listComputeHosts, Waits: true},
		{Method: get, Path: "/v1/forced-down-hosts", Access: web.Needs("lockstep:servers:get"), Handle: h.listForcedDownHosts, Waits: true},
		{Method: http.MethodDelete, Path: "/v1/forced-down-hosts/:host", Access: web.Needs("lockstep:runs:create"), Done: http.StatusNoContent, Handle: h.markHostUp, Waits: true},
	}
}

// listRuns answers GET /v1/runs. The state keeps too few of them to need pages.
func listRuns(x *web.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	views, cluster := []client.Run{}, x.Query.Get("cluster")
	for r := range x.State.Runs(0) {
		if !isDrill(&r) && (cluster == "" || r.Cluster == cluster) {
			views = append(views, runView(x.State, &r))
		}
	}
	return x.JSON(http.StatusOK, client.RunList{Runs: views})
}

// showRun answers GET /v1/runs/{id}, and waits as showFailover does.
func (h *Handlers) showRun(x *web.Exchange) error {
	id := x.Param("id")
	err := h.await(x, func(state *fsm.State, index uint64) bool {
		r, ok := state.Run(id)
		return !ok || r.State.Terminal() || r.Index > index
	})
	if err != nil {
		return err
	}
	return answerRun(x, http.StatusOK, id)
}

// followServers answers POST /v1/runs.
func (h *Handlers) followServers(x *web.Exchange) error {
	var asked client.FollowRequest
	if err := x.Decode(h.schemas, "run_request", &asked); err != nil {
		return err
	}

	x.MayBegin()
	id := x.NewID("run")
	if x.Repeated {
		return answerRun(x, http.StatusAccepted, repeatedRun(x.State, asked.Cluster, id))
	}

	if err := knownCluster(x, asked.Cluster); err != nil {
		return err
	}
	if err := h.checkConsent(x, asked.Cluster, advice.Route{}); err != nil {
		return err
	}

	epoch := consentEpoch(x, asked.Cluster)
	o := fsm.RunOptions{LostHosts: asked.LostHosts, Leave: asked.Leave, HostsOff: asked.HostsOff, OldDisksRemoved: asked.OldDisksRemoved}
	if o.HostsOff || len(o.LostHosts)+len(o.Leave) > 0 {
		// If Nova does not answer here, the run checks the names.
		p, _ := h.look(x, following(asked.Cluster, o), novaGlance)
		if err := p.Mistake(); err != nil {
			return web.BadRequest("%v", err)
		}
	}

	// If a run is still in progress, add the request's declarations to it where possible, instead of starting
	// another.
	if amend, ok := amendment(x.State, asked.Cluster, o); ok {
		return commitRun(x, amend.ID, amend)
	}
	return commitRun(x, id, fsm.FollowServers{ID: id, Cluster: asked.Cluster, Options: o, Reason: asked.Reason, RequestedBy: x.User, Epoch: epoch})
}

// amendment returns the command that adds a request's declarations to a run that is still at work.
// It reports false if the request needs a run of its own.
func amendment(state *fsm.State, cluster string, o fsm.RunOptions) (fsm.AmendRun, bool) {
	open, ok := state.RunToAmend(cluster)
	cmd := fsm.AmendRun{ID: open.ID, LostHosts: o.LostHosts, HostsOff: o.HostsOff, OldDisksRemoved: o.OldDisksRemoved}
	declaresNothing := fsm.RunOptions{}.Declares(o)
	leavesMore := slices.ContainsFunc(o.Leave, func(name string) bool { return !slices.Contains(open.Options.Leave, name) })
	return cmd, ok && !declaresNothing && !leavesMore
}

// repeatedRun returns the id of the run that an earlier copy of a request has opened, or else amended.
func repeatedRun(state *fsm.State, cluster, id string) string {
	_, opened := state.RunOnRecord(id)
	if last, ok := state.LastRun(cluster); ok && !opened {
		return last.ID
	}
	return id
}

func retryRun(x *web.Exchange) error {
	return commitRun(x, x.Param("id"), fsm.RetryRun{ID: x.Param("id"), By: x.User})
}

func skipStep(x *web.Exchange) error {
	return commitRun(x, x.Param("id"), fsm.SkipStep{ID: x.Param("id"), By: x.User})
}

func cancelRun(x *web.Exchange) error {
	return commitRun(x, x.Param("id"), fsm.CancelRun{ID: x.Param("id"), By: x.User})
}

func commitRun(x *web.Exchange, id string, cmd fsm.Command) error {
	if err := x.Commit(id, cmd); err != nil {
		return err
	}
	return answerRun(x, http.StatusAccepted, id)
}

// answerRun answers with a run from the local state.
func answerRun(x *web.Exchange, status int, id string) error {
	r, ok := x.State.RunOnRecord(id)
	if !ok {
		fault := notFound("id", id, fmt.Sprintf("run %q could not be found", web.Cut(id)))
		return web.WithCause(fault, web.Cause{Subject: client.SubjectRun})
	}
	v, err := wholeRun(x.State, &r)
	if err != nil {
		return err
	}
	if v.Progress != nil {
		v.Progress.TimeLeft = estimateView(instances.EstimateTimeLeft(x.State, &r, fsm.TimeOf(time.Now())))
	}
	drillAudience{state: x.State, sees: x.Sees}.restrict(&v)
	x.Header().Set(headerIndex, strconv.FormatUint(r.Index, 10))
	if status == http.StatusAccepted {
		x.Header().Set("Location", x.Prefix()+"/v1/runs/"+id)
	}
	return x.JSON(status, v)
}
