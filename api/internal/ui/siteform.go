package ui

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	// siteGlance is how long the form of a site waits for a plan, with the servers and then without.
	siteGlance = 8 * time.Second

	// siteTime bounds the requests for the failovers of one site.
	siteTime = 5 * time.Minute
)

// siteFailoverForm is the form that fails over a whole site.
type siteFailoverForm struct {
	sending
	client.Naming // on which its clusters agree

	Asked     departure.Order
	Moment    momentFields
	Clusters  []client.Cluster // that work at the site
	Targets   []string         // "" stands for the only other site of each cluster
	Nova      bool
	Moves     departure.Moves
	NoServers bool             // Nova was too slow for the plan
	Refusals  departure.Causes // of the last attempt

	// Situations is like [sending].Situation, for each cluster by name.
	Situations map[string]string
}

// situationsOf reads [siteFailoverForm].Situations. Each value is a situation, a space, and a cluster.
func situationsOf(form url.Values) map[string]string {
	all := map[string]string{}
	for _, value := range form["situations"] {
		situation, cluster, _ := strings.Cut(value, " ")
		if situation != "" {
			all[cluster] = advice.BothSituations(all[cluster], situation)
		}
	}
	return all
}

// Back returns the path of the site's page.
func (f *siteFailoverForm) Back() string { return sitePath(f.Asked.Site) }

// Leaves reports whether the user has left a cluster out.
func (f *siteFailoverForm) Leaves(cluster string) bool {
	return slices.Contains(f.Asked.Except, cluster)
}

// Seen names a move as the plan shows it. The confirmation covers no other.
func (*siteFailoverForm) Seen(m *departure.Move) string {
	return url.QueryEscape(fmt.Sprint(m.Before.Epoch, " ", m.Cluster, " ", m.Group))
}

// Verdict says in a word what would become of a move.
func (*siteFailoverForm) Verdict(m *departure.Move) advice.Sentence {
	_, refused := m.Obstacle()
	switch {
	case refused:
		return advice.Sentence{Level: advice.Bad, Text: "refused"}
	case !m.Due():
		return advice.Sentence{Level: advice.Busy, Text: "begun"}
	case m.Checked == nil:
		return advice.Sentence{Text: "unchecked"}
	case m.Mode == client.Forced:
		return advice.Sentence{Level: advice.Warn, Text: "possible"}
	}
	return advice.Sentence{Level: advice.Good, Text: "possible"}
}

func orderOf(x *web.Exchange, form url.Values) departure.Order {
	return departure.Order{
		Site: x.Param("site"), Target: form.Get("target"), Mode: form.Get("mode"), Reason: form.Get("reason"), RunOptions: optionsOf(form),
		Priority: split(form.Get("priority")), Except: form["except"], Key: form.Get("key"), AllowAttached: form.Has("allow_attached"),
	}
}

// openSite answers GET /ui/sites/{site}/failover.
func (h *Handlers) openSite(x *web.Exchange) error {
	f := &siteFailoverForm{Key: uuid.NewString(), Asked: orderOf(x, x.Query), Moment: momentFieldsOf(x.Query)}
	return h.askSite(x, f, http.StatusOK)
}

// askSite answers with the form, and with what the failovers would do.
func (h *Handlers) askSite(x *web.Exchange, f *siteFailoverForm, status int) error {
	l, err := h.look(x)
	if err != nil {
		return err
	}
	site := f.Asked.Site
	if err := l.knownSite(site); err != nil {
		return err
	}
	c, _, err := h.connect(x)
	if err != nil {
		return err
	}

	isNew := status == http.StatusOK && !x.Query.Has("chosen")
	if f.outdated {
		f.forgetChoices()
	}

	// A link that asks for a forced failover of a healthy site is from an outage that has ended.
	isStaleLink := isNew && f.Asked.Mode == client.Forced && l.isHealthyAt(site)
	if isStaleLink {
		f.Asked.Mode = ""
	}

	// Keep the situation that the user first saw for each cluster, so that a change since then is noticed.
	shownBefore := f.Situations
	f.Situations = departure.Situations(l.clusters)
	maps.Copy(f.Situations, shownBefore)

	proposedTarget := f.loadOptions(l)
	if isNew {
		f.preselect(l, proposedTarget)
	}

	// Plan the failovers. If that fails, the form shows the error in place of the plan.
	f.Asked.AllowGap = f.Moment.allowsGap(f.Asked.Mode)
	f.Asked.Recovery, f.Asked.Point, err = f.Moment.read(f.Asked.Mode)
	if err == nil {
		f.Moves, err = f.Asked.Moves(x.Context(), l.api, l.clusters)
	}
	if err != nil {
		f.NoPlan = errorInForm(err)
	}
	f.runPreflight(x.Context(), c, l)

	s := question("Fail over "+f.SiteName(site), "Where should the clusters of %s fail over to?", f.SitePhrase(site))
	s.Say.More = advice.LostSite(f.Clusters).Text
	s.Body = f
	return h.renderForm(x, l, status, "forms/site", s)
}

// isHealthyAt reports whether every cluster that is active at a site is healthy.
func (l *look) isHealthyAt(site string) bool {
	return !slices.ContainsFunc(l.clusters, func(cl client.Cluster) bool { return cl.ActiveBackendID == cl.SiteID(site) && !advice.IsHealthy(cl) })
}

// forgetChoices drops what the user has decided in a situation that has passed.
func (f *siteFailoverForm) forgetChoices() {
	f.Situations = nil
	f.Asked.Mode = ""
	f.Asked.HostsOff = false
	f.Asked.LostHosts = nil
}

// loadOptions finds what the form can offer, and returns the target to propose.
func (f *siteFailoverForm) loadOptions(l *look) (target string) {
	site := f.Asked.Site
	f.Clusters = l.clustersAt(site)
	f.Naming = advice.CommonNaming(f.Clusters)
	f.Nova = slices.ContainsFunc(l.clusters, func(cl client.Cluster) bool {
		return cl.Nova && (cl.ActiveBackendID == cl.SiteID(site) || cl.PreviousSite == cl.SiteID(site))
	})
	f.Targets = otherSites(f.Clusters, site)

	if f.Asked.Mode != client.Planned && f.Asked.Mode != client.Forced {
		f.Asked.Mode = advice.LeavingMode(l.clusters, site)
	}

	// A cluster that is active elsewhere is listed because one of its groups is active at this site.
	hasSeparateGroups := slices.ContainsFunc(f.Clusters, func(cl client.Cluster) bool { return cl.ActiveBackendID != cl.SiteID(site) })
	switch {
	case len(f.Targets) == 1:
		target = f.Targets[0]
	case !hasSeparateGroups:
		target = advice.CommonTarget(f.Clusters)
	}
	if target == "" {
		f.Targets = slices.Insert(f.Targets, 0, "")
	}
	return target
}

// preselect fills in a new form.
func (f *siteFailoverForm) preselect(l *look, target string) {
	f.Asked.Target = cmp.Or(f.SiteLabel(f.Asked.Target), target)
	f.Asked.Servers = f.Nova
	f.Asked.Enable = !slices.ContainsFunc(f.Clusters, advice.DisabledOnPurpose)

	for _, cl := range l.clusters {
		if cl.PreviousSite == cl.SiteID(f.Asked.Site) {
			f.Asked.Leave = append(f.Asked.Leave, spared(cl)...)
		}
	}
	f.Asked.Leave = slices.Compact(slices.Sorted(slices.Values(f.Asked.Leave)))
}

// runPreflight runs the preflight checks. A slow Nova must not hide those of the storage.
func (f *siteFailoverForm) runPreflight(ctx context.Context, c *client.Client, l *look) {
	checkWithin := func(limit time.Duration) (inTime bool) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		f.Moves.Check(ctx, c)
		return !overdue(ctx)
	}

	limit := siteGlance
	if !l.led {
		limit = planGlance
	}

	// Try with the instances first. If that times out, check again without them.
	if f.Asked.Servers {
		inTime := checkWithin(limit)
		f.NoServers = !inTime
		if inTime {
			return
		}
		for _, m := range f.Moves {
			m.Options = client.RunOptions{}
			m.Checked = nil
		}
	}

	if l.led && f.Asked.Mode == client.Planned {
		limit = planPatience
	}
	checkWithin(limit)
}

// sendSite answers POST /ui/sites/{site}/failover. Once it has begun to request failovers, it
// requests them all, even if the browser leaves.
func (h *Handlers) sendSite(x *web.Exchange, form url.Values) error {
	f := &siteFailoverForm{sending: sendingOf(form), Asked: orderOf(x, form), Moment: momentFieldsOf(form), Situations: situationsOf(form)}
	c, _, err := h.connect(x)
	if err != nil {
		return err
	}

	return x.Outlast(client.ServerListTime+siteTime+2*patience, func(left func() bool) error {
		err := f.verifyConsent(x.Context(), c, form)
		if left() { //mutant:abandoned-site-is-requested
			return web.NewFault(http.StatusRequestTimeout, "The browser has left, so nothing was done.")
		}
		if err == nil {
			err = f.request(x.Context(), c)
		}
		if err == nil {
			return redirect(x, f.Back())
		}
		return f.reopen(x, err, func(status int) error { return h.askSite(x, f, status) })
	})
}

// verifyConsent finds the moves, and makes sure that they are the ones that the user has seen and confirmed.
func (f *siteFailoverForm) verifyConsent(ctx context.Context, c *client.Client, form url.Values) (err error) {
	f.Asked.AllowGap = f.Moment.allowsGap(f.Asked.Mode)
	f.Asked.Recovery, f.Asked.Point, err = f.Moment.read(f.Asked.Mode)
	if err != nil {
		return err
	}
	o := f.Asked
	if o.Mode != client.Planned && o.Mode != client.Forced {
		return objection(http.StatusBadRequest, "The mode %q must be planned or forced.", web.Cut(o.Mode))
	}

	// The user must type the site's name if the failover can lose writes or interrupt instances.
	needsConfirmation := o.Mode == client.Forced || o.Servers || o.AllowAttached
	if needsConfirmation { //mutant:site-without-confirmation
		if err := confirm(form, o.Site); err != nil {
			return err
		}
	}

	ctx, cancel := context.WithTimeout(ctx, client.ServerListTime+patience)
	defer cancel()
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		return err
	}
	f.Moves, err = o.Moves(ctx, c, clusters)
	if err != nil {
		return objection(http.StatusBadRequest, "Nothing was done: %s.", err)
	}

	// Each move must be one that the form has shown, and no change since may have outdated that plan.
	for _, m := range f.Moves {
		if m.Due() && !slices.Contains(form["seen"], f.Seen(m)) { //mutant:old-form-moves-a-site
			return outdatedObjection("%s is not as the plan showed it; read the plan again.", m.Subject())
		}
	}
	if err := f.Moves.Consent(f.Situations, clusters); err != nil {
		return err
	}

	if o.Mode == client.Planned && o.Servers { // nothing else gets a veto, and a forced failover must not wait for Nova
		f.Moves.Check(ctx, c)
	}
	if err := f.Moves.Veto(); err != nil {
		return objection(http.StatusConflict, "%s.", capital(err.Error()))
	}
	return nil
}

// request requests all failovers, and returns an objection unless each has begun.
func (f *siteFailoverForm) request(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, siteTime)
	defer cancel()

	status := http.StatusConflict
	if err := f.Moves.Request(ctx, c); err != nil {
		status = http.StatusServiceUnavailable
	}
	f.Moves.RequestRest(ctx, c, func(m *departure.Move) {
		for now, err := range c.FollowFailover(ctx, m.Begun.ID) {
			if err != nil {
				return // the next request says what is wrong
			}
			m.Begun.Phase = now.Phase
			if now.Finished() {
				return // its rollbacks need not delay another cluster
			}
		}
	})

	// Collect the refusals. A cluster that is already at its target counts as begun.
	begun := len(f.Moves)
	for _, m := range f.Moves {
		if m.Err == nil || hasLeft(ctx, c, m) {
			delete(f.Situations, m.Cluster) // the user's own failover changes it
			continue
		}
		begun--
		f.Refusals.Add(m, cmp.Or(whyUnanswered(m.Err), m.Err.Error()))
		if client.Outdated(m.Err) {
			f.forgetChoices()
		}
	}

	if len(f.Refusals) == 0 {
		return nil
	}
	f.Key = uuid.NewString() // the log would repeat its refusals, and a failover that has begun is not requested again
	return objection(status, "Begun: %d of %s.", begun, explain.Count(len(f.Moves), "failover"))
}

// hasLeft reports whether a cluster is where a move would lead, as after the first of two clicks.
func hasLeft(ctx context.Context, c *client.Client, m *departure.Move) bool {
	cl, err := c.Stale().Cluster(ctx, m.Cluster)
	return err == nil && m.Before.ActiveBackendID == m.From && cl.ActiveBackendID == m.To
}
