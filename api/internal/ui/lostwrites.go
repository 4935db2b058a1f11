package ui

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	maxCopies    = 200              // on one page
	listPatience = 20 * time.Second // so that a silent site leaves time for the rest of the page
)

// lostList is the first part of what only some sites have. The copies that are not rescued come first.
type lostList struct {
	Shown   []client.LostCopy
	More    int
	Problem string // why it may be incomplete

	// Counts of all copies, shown or not.
	Total   int
	Rescued int // their volumes are complete
	Due     int // that one request for all of them would rescue
}

// Unrescued counts the copies that a discard would destroy.
func (list lostList) Unrescued() int { return list.Total - list.Rescued }

// Ownerless reports whether an administrator must name the project of a copy.
func (list lostList) Ownerless() bool {
	return slices.ContainsFunc(list.Shown, func(c client.LostCopy) bool { return c.ProjectID == "" })
}

// listLost lists the copies that have a text in their name, id or project. There may be some beside an error.
func listLost(ctx context.Context, c *client.Client, cluster string, sites []string, find string) ([]client.LostCopy, error) {
	ctx, cancel := context.WithTimeout(ctx, listPatience)
	defer cancel()
	all, err := c.LostWritesAt(ctx, cluster, sites)
	return slices.DeleteFunc(all, func(c client.LostCopy) bool {
		return !strings.Contains(strings.ToLower(c.Name+" "+c.ID+" "+c.ProjectID), strings.ToLower(find))
	}), err
}

// lostAt is [listLost] for a page.
func (l *look) lostAt(ctx context.Context, cluster string, sites []string, find string) (list lostList) {
	all, err := listLost(ctx, l.api, cluster, sites, find)
	if err != nil {
		list.Problem = errorInForm(err)
	}
	var open, rescued []client.LostCopy
	for _, c := range all {
		if c.RescuedID != "" {
			rescued = append(rescued, c)
			continue
		}
		open = append(open, c)
		if awaitsRescue(c) {
			list.Due++
		}
	}

	list.Total = len(all)
	list.Rescued = len(rescued)
	list.Shown = slices.Concat(open, rescued)[:min(len(all), maxCopies)]
	list.More = len(all) - len(list.Shown)
	return list
}

// copyValue names a copy in one field of a form. A driver's reference may have any character.
func copyValue(c client.LostCopy) string {
	return url.Values{"site": {c.BackendID}, "reference": {c.Reference}}.Encode()
}

// rescuing is the content of the form that rescues copies.
type rescuing struct {
	lostList

	Outcomes map[string]string // by [copyValue]: why the last request has made no volume
	Batch    int               // how many of the due copies one request rescues
}

func rescueSites(e *entry) []string {
	if site := e.Text("site"); site != "" {
		return []string{e.Cluster.SiteLabel(site)}
	}
	return advice.SiteLabels(e.Cluster)
}

func askRescue(ctx context.Context, l *look, e *entry) sheet {
	r := rescuing{lostList: l.lostAt(ctx, e.Cluster.Name, rescueSites(e), e.Text("find"))}
	r.Outcomes, _ = e.Own.(map[string]string)
	r.Batch = min(r.Due, client.MaxRescues)

	s := question("Unreplicated writes of "+e.Cluster.Name, "Which unreplicated writes of %s do you need?", e.Cluster.Name)
	s.Say.More = "A rescue copies a volume, as a returned site has it, into a new volume of the same project. The volume in use stays as it is."
	s.Body = r
	s.Next = stepsOf(advice.KeptWrites(e.Cluster))
	return s
}

func sendRescue(ctx context.Context, c *client.Client, e *entry) (string, error) {
	if e.Values.Has("all") {
		remaining, err := remainingCopies(ctx, c, e)
		if err != nil {
			return "", err
		}
		return rescueMany(ctx, c, e, remaining)
	}
	chosen, err := chosenCopies(e)
	if err != nil {
		return "", err
	}
	if len(e.Values["copy"]) > 1 {
		return rescueMany(ctx, c, e, chosen)
	}
	site := slices.Collect(maps.Keys(chosen))[0]
	return rescueOne(ctx, c, e, site, chosen[site][0])
}

func rescueOne(ctx context.Context, c *client.Client, e *entry, site, reference string) (string, error) {
	asked := client.RescueRequest{Reference: reference, Name: e.Text("name"), ProjectID: e.Text("project")}
	outcome, err := c.RescueCopy(ctx, e.Cluster.Name, site, asked)
	if err != nil {
		return "", err
	}
	if outcome.Existing {
		return "", objection(http.StatusConflict, "%s. For a further volume, fill in another name.", capital(advice.AlreadyRescued(outcome)))
	}
	return rescuesPath(e.Cluster.Name) + "/" + url.PathEscape(outcome.VolumeID), nil
}

// showRescue follows the volume that a rescue creates.
func showRescue(x *web.Exchange, l *look, cl client.Cluster) (sheet, error) {
	v, err := l.api.Volume(x.Context(), x.Param("id"))
	if err != nil {
		return sheet{}, faultOf(err)
	}

	s := sheet{Title: "Rescue of " + v.Name, Here: root, Body: v, Say: advice.Sentence{Level: advice.Warn, Text: fmt.Sprintf("Volume %s is %s.", v.Name, v.Status)}}
	switch v.Status {
	case "creating":
		s.Say = advice.Sentence{Level: advice.Busy, Text: fmt.Sprintf("Copying %d GiB into %s.", v.Size, v.Name), More: "This continues if you leave the page."}
	case "error":
		s.Say = advice.Sentence{Level: advice.Bad, Text: fmt.Sprintf("The rescue into %s has failed.", v.Name), More: "Do not reprotect the site before another rescue has succeeded."}
	case "available", "in-use":
		s.Say.Level, s.Say.More, s.Next = advice.Good, "Its owner can attach it, and compare it with the volume in use.", l.next(cl)
		if v.ReplicationStatus == string(fsm.ReplicationNotCapable) {
			s.Say.Level = advice.Warn
			s.Say.More += " " + capital(advice.UnreplicatedRescue(v))
		}
	}

	s.offer(l.taskButton(advice.Task{Kind: advice.TaskLostWrites, Cluster: cl.Name}))
	s.offer(l.taskButton(advice.Task{Kind: advice.TaskGuide, Cluster: cl.Name}))
	return s, nil
}
