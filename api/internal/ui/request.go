package ui

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// request is the form that asks for a failover, with what a user should know first.
type request struct {
	card
	sending

	Asked  client.RunRequest
	Moment momentFields
	Plan   client.Plan
}

// How long the form waits for a plan. Without a leader, it comes without one.
const (
	planGlance   = 3 * time.Second
	planPatience = 20 * time.Second // the members may take 15 s to try both sites of a planned failover
)

// newRequest answers GET /ui/clusters/{name}/failover.
func (h *Handlers) newRequest(x *web.Exchange) error {
	return h.askRequest(x, request{Key: uuid.NewString(), Asked: runRequest(x, x.Query), Moment: momentFieldsOf(x.Query)}, http.StatusOK)
}

func runRequest(x *web.Exchange, form url.Values) client.RunRequest {
	return client.RunRequest{
		RunOptions: optionsOf(form),
		Cluster:    x.Param("name"), BackendID: form.Get("target"), Mode: form.Get("mode"), Reason: form.Get("reason"),
		Group: form.Get("group"), AllowAttached: form.Has("allow_attached"),
	}
}

// askRequest answers with the form, and with what the failover would do.
func (h *Handlers) askRequest(x *web.Exchange, r request, status int) error {
	l, err := h.look(x)
	if err != nil {
		return err
	}
	cl, err := l.cluster(x.Param("name"))
	if err != nil {
		return err
	}

	r.card = l.card(cl)
	r.Situation = cmp.Or(r.Situation, cl.Situation)

	// Fill in what the user has not chosen.
	isNew := status == http.StatusOK && !x.Query.Has("chosen")
	if r.outdated {
		r.forgetChoices()
	}
	if isNew && r.Asked.Mode == client.Forced && advice.IsHealthy(cl) { // the link is from an outage that has ended
		r.Asked.Mode = ""
	}
	r.preselect()
	if isNew && r.Asked.Group == "" { // as the advised command has them
		needed := advice.WorkingCloud(cl)
		r.Asked.Servers = needed.Servers
		r.Asked.Enable = needed.Enable
	}

	r.Asked.AllowGap = r.Moment.allowsGap(r.Asked.Mode)
	r.Asked.Recovery, r.Asked.Point, err = r.Moment.read(r.Asked.Mode)
	if err == nil {
		r.Plan, err = h.plan(x, l, r.Asked)
		if err != nil && (r.Asked.Servers || r.Asked.Enable) { // a slow Nova or an old log format must not hide the checks of the storage
			r.Plan, err = h.plan(x, l, client.RunRequest{FailoverRequest: r.Asked.FailoverRequest})
		}
	}
	if err != nil && r.Problem == "" {
		r.NoPlan = errorInForm(err)
	}

	s := sheet{Title: "Fail over " + cl.Name, Say: advice.Sentence{Level: advice.Busy, Text: fmt.Sprintf("Where should %s work?", r.Subject()), More: r.Say.Text}, Body: r}
	return h.renderForm(x, l, status, "request", s)
}

// Subject names what the failover moves.
func (r request) Subject() string {
	if r.Asked.Group == "" {
		return r.Name
	}
	return "group " + cmp.Or(r.HeldGroup.Name, r.HeldGroup.ID) + " of " + r.Name
}

// From returns the site that the failover leaves.
func (r request) From() string { return cmp.Or(r.HeldGroup.Site, r.ActiveBackendID) }

// Targets returns the sites that the form offers. A failover to the active site unblocks a held cluster, and
// promotes pending volumes.
func (r request) Targets() []place {
	if r.Held || len(r.Pending) > 0 {
		return r.Map.places()
	}
	return r.Map.Others()
}

// forgetChoices drops what the user has decided in a situation that has passed.
func (r *request) forgetChoices() {
	r.Asked.Mode = ""
	r.Asked.HostsOff = false
	r.Asked.LostHosts = nil
	if !slices.ContainsFunc(r.Targets(), func(p place) bool { return p.Name == r.SiteID(r.Asked.BackendID) }) {
		r.Asked.BackendID = ""
	}
}

// preselect fills in what the user has not chosen.
func (r *request) preselect() {
	r.Asked.Cluster = r.Name
	r.Asked.BackendID = r.SiteID(r.Asked.BackendID)
	r.Asked.Group = ""
	if r.Held {
		advised := advice.HeldFailover(r.Cluster)
		r.Asked.Group = advised.Group
		r.Asked.BackendID = cmp.Or(r.Asked.BackendID, advised.BackendID)
	}
	if r.Asked.Group != "" { // a group's failover has no run
		r.Asked.RunOptions = client.RunOptions{}
	}
	r.Asked.BackendID = cmp.Or(r.Asked.BackendID, r.likelyTarget())
	r.Asked.Mode = cmp.Or(r.Asked.Mode, r.likelyMode())
}

// likelyMode returns the mode that can work at the chosen target. For a healthy cluster, and if no failover
// can work, that is the planned one, which loses no data.
func (r *request) likelyMode() string {
	completes := len(r.Pending) > 0 && r.Asked.BackendID == r.ActiveBackendID
	if r.Held || completes {
		return client.Forced
	}
	for _, p := range r.Map.Others() {
		if p.Name == r.Asked.BackendID && p.Mode != "" && !advice.IsHealthy(r.Cluster) {
			return p.Mode
		}
	}
	return client.Planned
}

// likelyTarget returns the best target, or the first one if none is ready.
func (c card) likelyTarget() string {
	best, ok := advice.Target(c.Cluster)
	if !ok && len(c.Map.Others()) > 0 {
		return c.Map.Others()[0].Name
	}
	return best.Name
}

// plan returns what a failover would do.
func (h *Handlers) plan(x *web.Exchange, l *look, asked client.RunRequest) (client.Plan, error) {
	c, _, err := h.connect(x)
	if err != nil {
		return client.Plan{}, err
	}
	limit := planGlance
	if l.led && asked.Mode == client.Planned && !asked.Servers {
		limit = planPatience
	}
	ctx, cancel := context.WithTimeout(x.Context(), limit)
	defer cancel()
	p, err := c.PlanRun(ctx, asked)
	// A check that was cut short has failed, but might pass.
	if asked.Servers && !p.Possible && overdue(ctx) {
		return client.Plan{}, context.DeadlineExceeded
	}
	return p, err
}

// overdue reports whether the deadline of ctx has passed. The client's timer can fire before that of ctx.
func overdue(ctx context.Context) bool {
	end, _ := ctx.Deadline()
	return !time.Now().Before(end)
}

// sendRequest answers POST /ui/clusters/{name}/failover. Like the command line, it asks for
// the cluster's name before a forced failover, and before one that stops servers or leaves clients running.
func (h *Handlers) sendRequest(x *web.Exchange, form url.Values) error {
	r := request{sending: sendingOf(form), Asked: runRequest(x, form), Moment: momentFieldsOf(form)}
	r.Asked.Situation = r.Situation
	isDestructive := r.Asked.Mode != client.Planned || r.Asked.Servers || r.Asked.AllowAttached
	if isDestructive && !r.confirmed(form, r.Asked.Cluster) { //mutant:forced-without-confirmation
		return h.askRequest(x, r, http.StatusBadRequest)
	}

	c, _, err := h.connect(x)
	if err != nil {
		return err
	}

	var f client.Failover
	r.Asked.AllowGap = r.Moment.allowsGap(r.Asked.Mode)
	r.Asked.Recovery, r.Asked.Point, err = r.Moment.read(r.Asked.Mode)
	if err == nil && isDestructive {
		err = r.checkUnseen(x.Context(), c, r.Asked.Cluster)
	}
	if err == nil {
		f, err = c.RequestRun(x.Context(), r.Asked, r.Key)
	}

	switch {
	case err == nil && f.Run != "":
		return redirect(x, runPath(f.Run))
	case err == nil:
		return redirect(x, failoverPath(f.ID))
	}
	r.mayHaveBegun()
	return r.reopen(x, err, func(status int) error { return h.askRequest(x, r, status) })
}

// abort answers POST /ui/failovers/{id}/abort.
func (h *Handlers) abort(x *web.Exchange, _ url.Values) error {
	c, _, err := h.connect(x)
	if err != nil {
		return err
	}
	id := x.Param("id")
	if _, err := c.AbortFailover(x.Context(), id); err != nil {
		return faultOf(err)
	}
	return redirect(x, failoverPath(id))
}

// checkLevel returns how bad the result of a plan's check is.
func checkLevel(result string) advice.Level {
	levels := map[string]advice.Level{client.CheckOK: advice.Good, client.CheckWarning: advice.Warn}
	return cmp.Or(levels[result], advice.Bad)
}
