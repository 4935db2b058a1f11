package ui

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	maxCopies    = 200              // on one page
	listPatience = 20 * time.Second // so that a silent site leaves time for the rest of the page
)

// lostList is the first part of what only some sites have.
type lostList struct {
	Shown   []client.LostCopy
	More    int
	Problem string // why it may be incomplete
}

// Ownerless reports whether an administrator must name the project of a copy.
func (list lostList) Ownerless() bool {
	return slices.ContainsFunc(list.Shown, func(c client.LostCopy) bool { return c.ProjectID == "" })
}

// lostAt lists the copies that have a text in their name, id or project.
func (l *look) lostAt(ctx context.Context, cluster string, sites []string, find string) (list lostList) {
	ctx, cancel := context.WithTimeout(ctx, listPatience)
	defer cancel()
	all, err := l.api.LostWritesAt(ctx, cluster, sites)
	if err != nil {
		list.Problem = errorInForm(err)
	}
	all = slices.DeleteFunc(all, func(c client.LostCopy) bool {
		return !strings.Contains(strings.ToLower(c.Name+" "+c.ID+" "+c.ProjectID), strings.ToLower(find))
	})
	n := min(len(all), maxCopies)
	list.Shown, list.More = all[:n], len(all)-n
	return list
}

// copyValue names a copy in one field of a form. A driver's reference may have any character.
func copyValue(c client.LostCopy) string {
	return url.Values{"site": {c.BackendID}, "reference": {c.Reference}}.Encode()
}

func askRescue(ctx context.Context, l *look, e *entry) sheet {
	sites := advice.SiteNames(e.Cluster)
	if site := e.Text("site"); site != "" {
		sites = []string{site}
	}
	s := question("Unreplicated writes of "+e.Cluster.Name, "Which unreplicated writes of %s do you need?", e.Cluster.Name)
	s.Say.More = "A rescue copies a volume, as a returned site has it, into a new volume of the same project. The volume in use stays as it is."
	s.Body = l.lostAt(ctx, e.Cluster.Name, sites, e.Text("find"))
	return s
}

func sendRescue(ctx context.Context, c *client.Client, e *entry) (string, error) {
	chosen, err := url.ParseQuery(e.Text("copy"))
	if err != nil || chosen.Get("site") == "" {
		return "", objection(http.StatusBadRequest, "Choose the copy to rescue.")
	}
	asked := client.RescueRequest{Reference: chosen.Get("reference"), Name: e.Text("name"), ProjectID: e.Text("project")}
	id, err := c.Rescue(ctx, e.Cluster.Name, chosen.Get("site"), asked)
	return e.Back() + "/rescues/" + url.PathEscape(id), err
}

// showRescue follows the volume that a rescue creates.
func showRescue(x *web.Exchange, l *look) (sheet, error) {
	cl, err := l.cluster(x.Param("name"))
	if err != nil {
		return sheet{}, err
	}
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
	return s, nil
}
