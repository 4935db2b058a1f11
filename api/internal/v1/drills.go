package v1

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func (h *Handlers) drillRoutes() []web.Route {
	return []web.Route{
		{Method: http.MethodGet, Path: "/v1/drills", Access: web.Needs("lockstep:runs:get"), Handle: listDrills},
		{Method: http.MethodPost, Path: "/v1/drills", Access: web.Needs("lockstep:drills:create"), Handle: h.requestDrill},
		{Method: http.MethodPost, Path: "/v1/drills/:id/abandon", Access: web.Needs("lockstep:runs:update"), Handle: abandonDrill},
		{Method: http.MethodPut, Path: "/v1/clusters/:name/promise", Access: web.Needs("lockstep:promises:set"), Handle: h.setPromise},
	}
}

func isDrill(r *fsm.Run) bool { return r.Drill != nil }

// requestDrill answers POST /v1/drills.
func (h *Handlers) requestDrill(x *web.Exchange) error {
	var asked struct {
		client.DrillRequest

		Point string `json:"point"` // as text, so that an error can name the field
	}
	if err := x.Decode(h.schemas, "drill_request", &asked); err != nil {
		return err
	}

	id := x.NewID("run")
	if x.Repeated {
		return answerRun(x, http.StatusAccepted, id)
	}

	keep, err := spanOf("keep", asked.Keep)
	if err != nil {
		return err
	}
	before, err := momentOf(asked.Point)
	if err != nil {
		return err
	}
	if err := knownCluster(x, asked.Cluster); err != nil {
		return err
	}

	cmd := fsm.RequestDrill{
		ID: id, Cluster: asked.Cluster, Target: x.SiteID(asked.Cluster, asked.BackendID), Reason: asked.Reason, RequestedBy: x.User, Backups: asked.Backups,
		Options: fsm.DrillOptions{Project: asked.Project, Group: asked.Group, Sample: asked.Sample, Keep: keep, Before: before},
	}

	// Record the user's name only if it is valid text.
	if fsm.CheckText("", x.UserName) == nil {
		cmd.Operator = x.UserName
	}

	if err := checkScope(x.State, cmd); err != nil {
		return err
	}
	if asked.Boot == nil {
		return commitRun(x, id, cmd)
	}

	// A slow Nova may need longer than other requests have.
	return x.Outlast(client.DrillBootTime+h.Timeout, func(hasClientLeft func() bool) error {
		if cmd.Boot, err = h.bootOf(x, cmd, asked.Boot); err != nil {
			return err
		}
		if hasClientLeft() {
			return context.Canceled
		}
		return commitRun(x, id, cmd)
	})
}

// checkScope refuses a drill of no volumes, or of too many. The log does not count them, because
// that would hold up other commits.
func checkScope(state *fsm.State, cmd fsm.RequestDrill) error {
	target, refused := state.AdmitDrill(cmd)
	if refused != nil {
		return nil //nolint:nilerr // the log must remember its own refusal for a repeat
	}
	site := explain.NamingOf(state, cmd.Cluster).SiteName(target)
	switch volumes, _ := state.DrillScope(cmd.Cluster, target, cmd.Options); {
	case len(volumes) == 0 && cmd.Options.Project != "":
		return web.BadRequest("project %q has no such replicated volume in %s: give the project's id, not its name", web.Cut(cmd.Options.Project), cmd.Cluster)
	case len(volumes) == 0:
		return web.BadRequest("%s has no volume to copy at %s: create one of a replicated type first", cmd.Cluster, site)
	case len(volumes) > fsm.MaxDrilled && cmd.Options.Sample == 0:
		return web.BadRequest("a drill can copy at most %d volumes, not %d: use --sample, --project or --group", fsm.MaxDrilled, len(volumes))
	case cmd.Options.Before != 0 && !hasEarlierPoint(state, cmd.Cluster, target, cmd.Options.Before):
		return web.BadRequest("%s has no recovery point from before %s at %s: choose a later time, see 'lockstep points list INSTANCE'",
			cmd.Cluster, explain.Clock(cmd.Options.Before.Time()), site)
	}
	return nil
}

func hasEarlierPoint(state *fsm.State, cluster, target string, before fsm.Time) bool {
	return slices.ContainsFunc(state.PointSets(cluster), func(set fsm.PointSet) bool {
		return state.PointCover(&set, target, fsm.RecoveryMoment{Before: before}).Earlier
	})
}

func abandonDrill(x *web.Exchange) error {
	return commitRun(x, x.Param("id"), fsm.AbandonDrill{ID: x.Param("id"), By: x.User})
}

// setPromise answers PUT /v1/clusters/{name}/promise.
func (h *Handlers) setPromise(x *web.Exchange) error {
	var asked client.Terms
	if err := x.Decode(h.schemas, "promise_set", &asked); err != nil {
		return err
	}
	cmd := fsm.SetPromise{Cluster: x.Param("name"), Promise: fsm.Promise{Sample: asked.Sample, SetBy: x.User}}
	var err error
	if cmd.Promise.MaxLoss, err = spanOf("max_loss", asked.MaxLoss); err != nil {
		return err
	}
	if cmd.Promise.Every, err = spanOf("drill_every", asked.DrillEvery); err != nil {
		return err
	}
	if err := knownCluster(x, cmd.Cluster); err != nil {
		return err
	}
	if err := x.Commit(cmd.Cluster, cmd); err != nil {
		return err
	}
	return x.Show(h.namedCluster)
}

// spanOf is durationOf with zero for an absent field.
func spanOf(field, text string) (time.Duration, error) {
	d, err := durationOf(field, text)
	if d == nil {
		return 0, err
	}
	return *d, nil
}
