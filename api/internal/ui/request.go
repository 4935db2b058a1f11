package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// request is the form that asks for a failover, with what a user should know first.
type request struct {
	card

	Asked   client.FailoverRequest
	Key     string // so that a form that is sent twice requests one failover
	Problem string // why the last attempt was refused
	Plan    client.Plan
}

// planTime bounds the wait for a plan. Without a leader, the form comes without one.
const planTime = 3 * time.Second

// newRequest answers GET /ui/clusters/{name}/failover.
func (h *Handlers) newRequest(x *web.Exchange) error {
	return h.askRequest(x, request{Key: uuid.NewString(), Asked: client.FailoverRequest{
		BackendID: x.Query.Get("target"), Mode: x.Query.Get("mode"),
	}}, http.StatusOK)
}

// askRequest answers with the form, and with what the failover would do.
func (h *Handlers) askRequest(x *web.Exchange, r request, status int) error {
	l, err := h.look(x, &memory{})
	if err != nil {
		return err
	}
	cl, err := l.cluster(x.Param("name"))
	if err != nil {
		return err
	}
	r.card = l.card(cl)
	r.preselect()
	if r.Plan, err = h.plan(x, r.Asked); err != nil && r.Problem == "" {
		r.Problem = faultOf(err).Error()
	}
	s := sheet{Title: "Fail over " + cl.Name, Here: root, Say: advice.Sentence{Level: advice.Busy, Text: fmt.Sprintf("Where should %s work?", cl.Name), More: r.Say.Text}, Body: r}
	s.frame = l.frameOf(x)
	s.Stream = "" // new content would disturb somebody who fills in the form
	return h.render(x, status, "request", s)
}

// preselect fills in what the user has not chosen: the best target, and the mode that can work
// there. If no failover can work, it chooses the planned one, which loses no data.
func (r *request) preselect() {
	best, _ := advice.Target(r.Cluster)
	if best.Name == "" && len(r.Others) > 0 {
		best = r.Others[0].Site
	}
	r.Asked.Cluster, r.Asked.BackendID = r.Name, cmp.Or(r.Asked.BackendID, best.Name)
	for _, p := range r.Others {
		if p.Name == r.Asked.BackendID {
			r.Asked.Mode = cmp.Or(r.Asked.Mode, p.Mode)
		}
	}
	r.Asked.Mode = cmp.Or(r.Asked.Mode, client.Planned)
}

// plan returns what a failover would do.
func (h *Handlers) plan(x *web.Exchange, asked client.FailoverRequest) (client.Plan, error) {
	c, _, err := h.connect(x)
	if err != nil {
		return client.Plan{}, err
	}
	ctx, cancel := context.WithTimeout(x.Context(), planTime)
	defer cancel()
	return c.PlanFailover(ctx, asked)
}

// sendRequest answers POST /ui/clusters/{name}/failover. Like the command line, it asks for
// the cluster's name before a forced failover.
func (h *Handlers) sendRequest(x *web.Exchange, form url.Values) error {
	name := x.Param("name")
	r := request{Key: form.Get("key"), Asked: client.FailoverRequest{
		Cluster: name, BackendID: form.Get("target"), Mode: form.Get("mode"), Reason: form.Get("reason"),
	}}
	if r.Asked.Mode != client.Planned && strings.TrimSpace(form.Get("confirm")) != name { //mutant:forced-without-confirmation
		r.Problem = fmt.Sprintf("Not confirmed, so nothing was done: type %s below.", name)
		return h.askRequest(x, r, http.StatusBadRequest)
	}
	c, _, err := h.connect(x)
	if err != nil {
		return err
	}
	f, err := c.RequestFailover(x.Context(), r.Asked, r.Key)
	refused, ok := errors.AsType[*client.Error](err)
	switch {
	case err == nil:
		return redirect(x, root+"/failovers/"+url.PathEscape(f.ID))
	case !ok || refused.Status == http.StatusForbidden:
		return faultOf(err)
	case !refused.Temporary(): // the key of a definite refusal is used up
		r.Key = uuid.NewString()
	}
	r.Problem = refused.Error()
	return h.askRequest(x, r, refused.Status)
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
	return redirect(x, root+"/failovers/"+url.PathEscape(id))
}

// checkLevel returns how bad the result of a plan's check is.
func checkLevel(result string) advice.Level {
	switch result {
	case "ok":
		return advice.Good
	case "warning":
		return advice.Warn
	}
	return advice.Bad
}
