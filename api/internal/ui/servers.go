package ui

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// maxServers is the number of servers that a page shows.
const maxServers = 200

// serverRow is a server of a plan or of a run.
type serverRow struct {
	ID, Name, Host, Way string
	Say                 advice.Sentence
	To                  string // the host that a plan gives it
	After               string // from the request to its end
}

// serverRows is a table of servers, the most urgent first.
type serverRows struct {
	Shown []serverRow
	More  int
}

func urgentFirst(all []serverRow) serverRows {
	slices.SortStableFunc(all, func(a, b serverRow) int { return advice.CompareUrgency(a.Say.Level, b.Say.Level) })
	n := min(len(all), maxServers)
	return serverRows{Shown: all[:n], More: len(all) - n}
}

func movedRows(r client.Run) serverRows {
	var all []serverRow
	for _, s := range r.Servers {
		row := serverRow{ID: s.ID, Name: s.Name, Host: s.Host, Way: s.Way, Say: advice.Server(s)}
		if s.State == client.ServerFollowed {
			row.After = rounded(s.EndedAt.Sub(r.RequestedAt))
		}
		all = append(all, row)
	}
	return urgentFirst(all)
}

func plannedRows(p client.ServerPlan) serverRows {
	var all []serverRow
	for _, s := range p.Servers {
		all = append(all, serverRow{ID: s.ID, Name: s.Name, Host: s.Host, Way: s.Way, To: s.NewHost, Say: advice.PlannedServer(s)})
	}
	return urgentFirst(all)
}

// optionsOf reads the options of a run. The form hides hosts and servers unless servers follow.
func optionsOf(form url.Values) client.RunOptions {
	o := client.RunOptions{Servers: form.Has("servers"), Enable: form.Has("enable")}
	if o.Servers {
		o.LostHosts, o.Leave, o.HostsOff = split(form.Get("lost_hosts")), split(form.Get("leave")), form.Has("hosts_off")
	}
	return o
}

// spared returns the servers that the last run was told to leave, while others must still follow. The next run should leave them too.
func spared(cl client.Cluster) []string {
	if cl.Run == nil || !advice.ServersWait(cl) {
		return nil
	}
	return cl.Run.Asked.Leave
}

func split(list string) (all []string) {
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.TrimSpace(name); name != "" {
			all = append(all, name)
		}
	}
	return all
}

// following is the page with the servers of a cluster, and the form that lets them follow.
type following struct {
	sending

	Asked     client.FollowRequest
	Mode      string // of the failover that the plan is for; empty for the site in use
	Plan      client.ServerPlan
	MayFollow bool
}

func followRequest(x *web.Exchange, form url.Values) client.FollowRequest {
	return client.FollowRequest{
		Cluster: x.Param("name"), LostHosts: split(form.Get("lost_hosts")), Leave: split(form.Get("leave")), HostsOff: form.Has("hosts_off"),
		Reason: form.Get("reason"),
	}
}

// showServers answers GET /ui/clusters/{name}/servers.
func (h *Handlers) showServers(x *web.Exchange) error {
	f := following{Key: uuid.NewString(), Asked: followRequest(x, x.Query), Mode: x.Query.Get("mode")}
	return x.Within(client.ServerListTime+patience, func() error { return h.askFollow(x, f, http.StatusOK) }) // Nova may need longer than other pages
}

func (h *Handlers) askFollow(x *web.Exchange, f following, status int) error {
	l, err := h.look(x)
	if err != nil {
		return err
	}
	cl, err := l.cluster(f.Asked.Cluster)
	if err != nil {
		return err
	}

	f.Situation = cmp.Or(f.Situation, cl.Situation)
	if f.outdated { // they were said of another site
		f.Asked.HostsOff = false
		f.Asked.LostHosts = nil
	}

	target := ""
	question := fmt.Sprintf("Which instances of %s must still be recovered at %s?", cl.Name, cl.SiteName(cl.ActiveBackendID))
	if f.Mode != "" {
		r := request{card: l.card(cl)}
		r.Asked.BackendID = x.Query.Get("target")
		r.preselect()
		target = r.Asked.BackendID
		question = fmt.Sprintf("Which instances of %s would be recovered in a failover to %s?", cl.Name, cl.SiteName(target))
	}

	if f.Plan, err = l.api.PlanServers(x.Context(), f.Asked, target, f.Mode); err != nil {
		f.NoPlan = errorInForm(err)
	}
	f.MayFollow = f.Mode == "" && x.Allowed(mayFollow) == nil

	s := sheet{Title: "Instances of " + cl.Name, Say: advice.Sentence{Level: advice.Busy, Text: question}, Body: f}
	return h.renderForm(x, l, status, "servers", s)
}

// sendFollow answers POST /ui/clusters/{name}/servers. It restarts servers, so it asks for the
// cluster's name.
func (h *Handlers) sendFollow(x *web.Exchange, form url.Values) error {
	f := following{sending: sendingOf(form), Asked: followRequest(x, form)}
	f.Asked.Situation = f.Situation
	if !f.confirmed(form, f.Asked.Cluster) {
		return h.askFollow(x, f, http.StatusBadRequest)
	}
	c, _, err := h.connect(x)
	if err != nil {
		return err
	}
	var r client.Run
	if err = f.checkUnseen(x.Context(), c, f.Asked.Cluster); err == nil {
		r, err = c.FollowServers(x.Context(), f.Asked, f.Key)
	}
	if err == nil {
		return redirect(x, runPath(r.ID))
	}
	f.mayHaveBegun()
	return f.reopen(x, err, func(status int) error { return h.askFollow(x, f, status) })
}
