package ui

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func rescuesPath(cluster string) string { return clusterPath(cluster) + "/rescues" }

// referencesBySite names copies.
type referencesBySite map[string][]string

// chosenCopies returns the copies that the user has ticked.
func chosenCopies(e *entry) (referencesBySite, error) {
	chosen := referencesBySite{}
	for _, value := range e.Values["copy"] {
		fields, err := url.ParseQuery(value)
		site := fields.Get("site")
		if err != nil || site == "" {
			return nil, objection(http.StatusBadRequest, "This form cannot be read. Choose the copies again.")
		}
		chosen[site] = append(chosen[site], fields.Get("reference"))
	}
	if len(chosen) == 0 || len(e.Values["copy"]) > client.MaxRescues {
		return nil, objection(http.StatusBadRequest, "Choose the copy to rescue, or several, up to %d.", client.MaxRescues)
	}
	return chosen, nil
}

// remainingCopies returns the first copies that the form would list, and that a rescue without further input can save.
func remainingCopies(ctx context.Context, c *client.Client, e *entry) (referencesBySite, error) {
	all, err := listLost(ctx, c, e.Cluster.Name, rescueSites(e), e.Text("find"))
	all = slices.DeleteFunc(all, func(c client.LostCopy) bool { return !awaitsRescue(c) })
	if len(all) == 0 && err != nil {
		return nil, objection(http.StatusConflict, "Nothing was rescued: %v", err)
	}
	remaining := referencesBySite{}
	for _, lost := range all[:min(len(all), client.MaxRescues)] {
		remaining[lost.BackendID] = append(remaining[lost.BackendID], lost.Reference)
	}
	return remaining, nil
}

// awaitsRescue reports whether a request for many copies would make a volume of one.
func awaitsRescue(c client.LostCopy) bool {
	return !advice.IsRescued(c) && c.EarlierRescueID == "" && c.ProjectID != ""
}

// rescueMany starts several rescues. Unless each has begun, the form comes back with the outcomes of the others.
func rescueMany(ctx context.Context, c *client.Client, e *entry, copies referencesBySite) (string, error) {
	if e.Text("name")+e.Text("project") != "" {
		return "", objection(http.StatusBadRequest, "A name or a project is for one copy, so nothing was rescued. Choose one copy, or empty these fields.")
	}

	begun := 0
	others := map[string]string{}
	for _, site := range slices.Sorted(maps.Keys(copies)) {
		outcomes, err := c.RescueCopies(ctx, e.Cluster.Name, site, copies[site])
		if err != nil {
			return "", err
		}

		for _, outcome := range outcomes {
			value := copyValue(client.LostCopy{BackendID: site, Reference: outcome.Reference})
			switch {
			case outcome.Existing:
				others[value] = advice.AlreadyRescued(outcome)
			case outcome.Error != "":
				others[value] = cmp.Or(describeRescueRefusal(outcome.Cause, outcome.Subject), outcome.Error)
			default:
				begun++
			}
		}
	}
	if len(others) == 0 {
		return rescuesPath(e.Cluster.Name), nil
	}

	e.Own = others
	e.Values.Del("copy")
	return "", objection(http.StatusConflict, "Rescues that have begun: %d. No volume was made for %s: see why below.", begun, countCopies(len(others)))
}

func countCopies(n int) string { return fmt.Sprint(n, verb(n, " copy", " copies")) }

// describeRescueRefusal words the refusals of a rescue whose next step differs from that of the command line.
// It is empty for any other cause.
func describeRescueRefusal(cause, subject string) string {
	switch {
	case cause == client.CodeOwnerUnknown:
		return "its volume was deleted or transferred, so an administrator must say whose data these are: " +
			"choose only this copy, and fill in its project"
	case cause == client.CodeOwnerDiffers:
		return "these data belong to project " + subject + ": leave the project empty"
	case cause == client.CodeNotFound && subject == client.SubjectLostCopy:
		return "the site has no lost copy that matches your choice: choose again from the list"
	}
	return ""
}

// rescueProgress is the content of the page with the rescues of a cluster.
type rescueProgress struct {
	client.Rescues

	More int // volumes that the list leaves out
}

// showRescues follows all rescues of a cluster.
func showRescues(x *web.Exchange, l *look, cl client.Cluster) (sheet, error) {
	r, err := l.api.Rescues(x.Context(), cl.Name)
	if err != nil {
		return sheet{}, faultOf(err)
	}
	r.Volumes = r.Volumes[:min(len(r.Volumes), maxCopies)]
	body := rescueProgress{Rescues: r, More: r.Done + r.Copying + r.Failed - len(r.Volumes)}

	s := sheet{Title: "Rescues of " + cl.Name, Here: root, Say: l.headline(advice.Rescues(cl.Name, r)), Body: body}
	if len(advice.DueSites(cl)) > 0 {
		s.offer(l.taskButton(advice.Task{Kind: advice.TaskLostWrites, Cluster: cl.Name}))
	}
	s.offer(l.taskButton(advice.Task{Kind: advice.TaskGuide, Cluster: cl.Name}))
	return s, nil
}
