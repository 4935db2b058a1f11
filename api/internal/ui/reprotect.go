package ui

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// discarding is the content of the form that reprotects a site.
type discarding struct {
	advice.Discard

	Site   string
	Mark   string // of the quarantined copies that the user has seen; empty for a resync
	Wait   string // why the site cannot be reprotected yet
	Lost   lostList
	Rescue *button
}

func askReprotect(ctx context.Context, l *look, e *entry) sheet {
	cl := e.Cluster
	site := cl.SiteID(e.Text("site"))
	due := advice.DueSites(cl)
	if site == "" && len(due) > 0 {
		site = due[0]
	}
	if !slices.Contains(due, site) {
		return question("Reprotect "+cl.Name, "%s is not known to have anything to discard at %s.", cl.Name, cmp.Or(cl.SiteName(web.Cut(site)), "any site"))
	}

	d := discarding{Discard: advice.DiscardAt(cl, site), Site: site, Wait: advice.WhyNotReprotect(cl, site)}
	d.Mark = d.AsideMark()
	if e.Problem != "" && !e.outdated {
		d.Mark = e.Values.Get("mark")
	}
	if d.Wait == "" {
		d.Lost = l.lostAt(ctx, cl.Name, []string{cl.SiteLabel(site)}, "")
		d.Rescue = l.taskButton(advice.Task{Kind: advice.TaskLostWrites, Cluster: cl.Name, Site: site})
	}

	s := question("Reprotect "+cl.Name, "Discard what only %s of %s has?", cl.SitePhrase(site), cl.Name)
	s.Say.Level, s.Body = advice.Warn, d
	return s
}

func sendReprotect(ctx context.Context, c *client.Client, e *entry) (string, error) {
	cl := e.Cluster
	site := cl.SiteID(e.Text("site"))
	if err := confirm(e.Values, cl.Name); err != nil { //mutant:page-discards-without-consent
		return "", err
	}
	if sites := advice.SiteNames(cl); !slices.Contains(advice.DueSites(cl), site) {
		if !slices.Contains(sites, site) {
			return "", objection(http.StatusBadRequest, "%s has no site %q, only %s.", cl.Name, web.Cut(site), strings.Join(cl.SiteLabels(sites), ", "))
		}
		return e.Back(), nil // as when the form is sent twice
	}
	if e.Situation == "" {
		return "", outdatedObjection("This form has not shown what it would discard; read the plan again.")
	}

	r := client.DiscardRequest{Cluster: cl.Name, Site: site, Mark: e.Values.Get("mark"), Situation: e.Situation}
	if err := advice.CheckDiscard(r, cl); err != nil {
		return "", err
	}

	// A volume that rescued a copy may have been deleted since the form was shown.
	if shown, err := strconv.Atoi(e.Values.Get("unrescued")); err == nil {
		copies, _ := listLost(ctx, c, cl.Name, []string{cl.SiteLabel(site)}, "") // without a list, the consent stands
		if advice.Unrescued(copies) > shown {
			return "", outdatedObjection("More copies than this form has shown are not rescued; read the plan again.")
		}
	}
	_, err := c.Discard(ctx, r, e.Key)
	return e.Back(), err
}
