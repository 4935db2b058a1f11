package v1

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	headerIndex = "X-Lockstep-Index"

	defaultFailovers = 100             // default length of a list
	maxWait          = 5 * time.Minute // limit of a blocking read
)

func noCluster(state *fsm.State, field, name string) error {
	var allowed []string
	for cl := range state.Clusters() {
		if len(allowed) < 100 {
			allowed = append(allowed, cl.Name)
		}
	}
	return notFound(field, name, fmt.Sprintf("%s %q could not be found", field, name), allowed...)
}

func noFailover(id string) error {
	fault := notFound("id", id, fmt.Sprintf("failover %q could not be found", id))
	return web.WithCause(fault, web.Cause{Subject: client.SubjectFailover})
}

func notFound(field, value, message string, allowed ...string) error {
	return &web.Fault{Status: http.StatusNotFound, Code: fsm.ErrNotFound, Message: message, Field: field, Value: value, Allowed: allowed}
}

// requestFailover answers POST /v1/failovers.
func (h *Handlers) requestFailover(x *web.Exchange) error {
	var asked failoverRequest
	if err := x.Decode(h.schemas, "failover_request", &asked); err != nil {
		return err
	}

	dryRun, err := x.Flag("dry_run")
	if err != nil {
		return err
	}
	if dryRun {
		x.OnlyLooks()
		return h.planFailover(x, asked)
	}

	x.MayBegin()
	id := x.NewID("failover")
	if !x.Repeated {
		if err := h.startFailover(x, id, asked); err != nil {
			return err
		}
	}
	return h.answerFailover(x, http.StatusAccepted, id)
}

func (h *Handlers) startFailover(x *web.Exchange, id string, asked failoverRequest) error {
	cmd, err := asked.command(x)
	if err != nil {
		return err
	}

	cmd.ID = id
	cmd.RequestedBy = x.User
	cmd.Epoch = consentEpoch(x, cmd.Cluster)

	// Check that the caller's consent and dry run still hold, and that the instances can be recovered.
	before := x.Preflight(cmd)
	route := advice.Route{From: before.Request().From, To: before.Request().To, Mode: string(cmd.Mode)}
	if err := h.checkConsent(x, cmd.Cluster, route); err != nil {
		return err
	}
	if !asked.AllowWorkingSite { //mutant:yes-leaves-a-working-site
		if err := h.refuseLeavingWorkingSite(x, before); err != nil {
			return err
		}
	}
	if err := h.samePlan(x, before, asked.PlanVersion); err != nil {
		return err
	}
	if err := h.vetoServers(x, before.Request()); err != nil {
		return err
	}

	x.AskPresence()
	err = before.Commit(cmd.Cluster)
	if _, refused := errors.AsType[*fsm.Refusal](err); refused {
		return before.WithOtherVetoes(err)
	}
	return err
}

// failoverRequest is the body of POST /v1/failovers.
type failoverRequest struct {
	client.RunRequest

	Point string `json:"point"` // as text, so that an error can name the field
}

// mode makes a failback planned unless the request says otherwise, because both sites should be up.
func (r *failoverRequest) mode() fsm.Mode {
	if r.BackendID == fsm.DefaultBackendID {
		return cmp.Or(fsm.Mode(r.Mode), fsm.Planned)
	}
	return cmp.Or(fsm.Mode(r.Mode), fsm.Forced)
}

// command validates a request and returns its command. It also changes the request: BackendID becomes
// the ID of the site.
func (r *failoverRequest) command(x *web.Exchange) (fsm.RequestFailover, error) {
	if err := x.EnsureFresh(); err != nil {
		return fsm.RequestFailover{}, err
	}

	// SiteID also selects the site names that errors use, so it comes before any error is returned.
	cluster, err := r.cluster(x.State)
	r.BackendID = x.SiteID(cluster, r.BackendID)
	if err != nil {
		return fsm.RequestFailover{}, err
	}
	if err := r.checkGroup(x.State, cluster); err != nil {
		return fsm.RequestFailover{}, err
	}

	moment, err := r.recoveryMoment(x.State)
	if err != nil {
		return fsm.RequestFailover{}, err
	}

	for _, name := range r.With {
		if _, ok := x.State.Cluster(name); !ok {
			return fsm.RequestFailover{}, noCluster(x.State, "with", name)
		}
	}

	cmd := fsm.RequestFailover{
		Cluster: cluster, Group: r.Group, Target: r.BackendID, Mode: r.mode(), Reason: r.Reason, Attached: r.AllowAttached,
		Moment: moment,
	}
	if r.hasRunOptions() {
		cmd.Run = new(fsm.RunOptions(r.RunOptions))
	}

	if err := r.authorize(x); err != nil {
		return fsm.RequestFailover{}, err
	}
	return cmd, nil
}

// checkGroup returns an error if the request names a group that the cluster does not have.
func (r *failoverRequest) checkGroup(state *fsm.State, cluster string) error {
	if r.Group == "" {
		return nil
	}
	g, ok := state.Group(r.Group)
	if !ok || g.Cluster != cluster {
		return notFound("group", r.Group, fmt.Sprintf("group %q could not be found in %q", r.Group, cluster))
	}
	return nil
}

// recoveryMoment returns which recovery points the request selects, or an error if its time is invalid.
func (r *failoverRequest) recoveryMoment(state *fsm.State) (fsm.RecoveryMoment, error) {
	before, err := momentOf(r.Point)
	if err != nil {
		return fsm.RecoveryMoment{}, err
	}

	moment := fsm.RecoveryMoment{Choice: fsm.RecoveryChoice(r.Recovery), Before: before}
	moment.AllowGap = r.AllowGap && before != 0 && state.Supports(fsm.DiscardHistory{}) == nil // an older log format knows no gaps
	return moment, nil
}

// hasRunOptions reports whether the request sets an option for the run around the failover.
func (r *failoverRequest) hasRunOptions() bool {
	hasFlag := r.Servers || r.Enable || r.HostsOff || r.OldDisksRemoved
	hasList := len(r.LostHosts) > 0 || len(r.Leave) > 0 || len(r.With) > 0
	return hasFlag || hasList
}

// authorize applies a cloud's access policy to what the request does beside failing a cluster over.
func (r *failoverRequest) authorize(x *web.Exchange) error {
	if g, ok := x.State.Group(r.Group); ok {
		owner := &auth.Target{Project: g.ProjectID, User: g.UserID}
		if err := x.AlsoAsInCinder("group:failover_replication", owner); err != nil {
			return err
		}
	}
	if r.Enable {
		return x.AlsoAsInCinder("clusters:update", nil)
	}
	return nil
}

// cluster returns the name of the cluster that a request identifies by name or by host.
func (r *failoverRequest) cluster(state *fsm.State) (string, error) {
	if (r.Cluster == "") == (r.Host == "") {
		return "", web.FieldFault("cluster", r.Cluster, "exactly one of cluster and host must be given", "cluster", "host")
	}
	if r.Cluster != "" {
		if _, ok := state.Cluster(r.Cluster); !ok {
			return "", noCluster(state, "cluster", r.Cluster)
		}
		return r.Cluster, nil
	}

	var names []string
	for _, cl := range web.ClustersOnHost(state, r.Host) {
		names = append(names, cl.Name)
	}
	switch len(names) {
	case 0:
		return "", noCluster(state, "host", r.Host)
	case 1:
		return names[0], nil
	}
	return "", web.FieldFault("host", r.Host, fmt.Sprintf("host %q has services of %d clusters: name one", r.Host, len(names)), names...)
}

// answerFailover answers with a failover from the local state.
func (h *Handlers) answerFailover(x *web.Exchange, status int, id string) error {
	t := h.applied(x)
	f, ok := findFailover(t.State, id)
	x.Header().Set(headerIndex, strconv.FormatUint(f.Index, 10))
	if !ok {
		return noFailover(id)
	}
	if status == http.StatusAccepted {
		x.Header().Set("Location", x.Prefix()+"/v1/failovers/"+id)
		x.Header().Set(web.HeaderFailover, id)
	}
	v, err := t.withRecord(&f)
	if err != nil {
		return err
	}
	return x.JSON(status, v)
}

// abortFailover answers POST /v1/failovers/{id}/abort.
func (h *Handlers) abortFailover(x *web.Exchange) error {
	id := x.Param("id")
	if err := x.Commit(id, fsm.AbortFailover{ID: id}); err != nil {
		return err
	}
	return h.answerFailover(x, http.StatusAccepted, id)
}

// listFailovers answers GET /v1/failovers, newest first.
func (h *Handlers) listFailovers(x *web.Exchange) error {
	limit, err := x.Number("limit", defaultFailovers)
	if err != nil {
		return err
	}
	t, err := h.fresh(x)
	if err != nil {
		return err
	}
	var before uint64
	if marker := x.Query.Get("marker"); marker != "" {
		last, ok := t.Failover(marker)
		if !ok {
			return noFailover(marker)
		}
		before = last.RequestedIn
	}
	views, next := t.failovers(before, x.Query.Get("cluster"), min(limit, web.MaxLimit))
	return x.JSON(http.StatusOK, client.FailoverPage{Failovers: views, Next: next})
}

// failovers returns up to limit failovers, optionally of one cluster. If more follow,
// next is the marker of the next page.
func (t viewContext) failovers(before uint64, cluster string, limit int) (views []client.Failover, next string) {
	views = []client.Failover{}
	for f := range t.Failovers(before) {
		if cluster != "" && f.Cluster != cluster {
			continue
		}
		if len(views) == limit {
			if limit > 0 {
				next = views[limit-1].ID
			}
			break
		}
		views = append(views, t.failover(&f))
	}
	return views, next
}

// showFailover answers GET /v1/failovers/{id}. With wait, it answers once the record is
// newer than index or the failover has ended, but no later than wait.
func (h *Handlers) showFailover(x *web.Exchange) error {
	id := x.Param("id")
	x.AskPresence()
	err := h.await(x, func(state *fsm.State, index uint64) bool {
		f, ok := findFailover(state, id)
		return !ok || f.Index > index || (f.Phase.Terminal() && !state.AwaitsRollbacks(&f))
	})
	if err != nil {
		return err
	}
	return h.answerFailover(x, http.StatusOK, id)
}

// await gives a blocking read its state, once done reports true or the wait has passed.
func (h *Handlers) await(x *web.Exchange, done func(state *fsm.State, index uint64) bool) error {
	wait, index, err := blocking(x)
	if err != nil {
		return err
	}
	if err := x.Within(h.Timeout, x.EnsureFresh); err != nil {
		return err
	}
	if wait > 0 {
		x.Await(wait, func(state *fsm.State) bool { return done(state, index) })
	}
	x.State = x.Known()
	return x.LostAccess()
}

// blocking returns the parameters of a blocking read: how long it waits, and the index
// that the record must exceed.
func blocking(x *web.Exchange) (wait time.Duration, index uint64, err error) {
	if text := x.Query.Get("wait"); text != "" {
		wait, err = time.ParseDuration(text)
		if err != nil || wait < 0 || wait > maxWait {
			return 0, 0, web.FieldFault("wait", text, fmt.Sprintf("wait %q must be a duration from 0s to %s, as in 30s.", text, maxWait), "0s", maxWait.String())
		}
	}
	if text := x.Query.Get("index"); text != "" {
		index, err = strconv.ParseUint(text, 10, 64)
		if err != nil {
			return 0, 0, web.FieldFault("index", text, fmt.Sprintf("index %q must be a whole number that is not negative.", text))
		}
	}
	return wait, index, nil
}
