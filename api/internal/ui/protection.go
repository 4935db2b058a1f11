package ui

import (
	"cmp"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// novaGlance is how long a page waits for Nova unless the user asks for more.
const novaGlance = 3 * time.Second

// coverage is the content of the page about protection.
type coverage struct {
	client.Protection

	Asked    client.ProtectionQuery
	Remedies []remedy

	VolumeTable volumeTable
	Instances   section

	// Links; empty if they do not apply.
	AllInstances, Wait string
}

// remedy is a cause, and the link to its volumes and servers.
type remedy struct {
	advice.Step

	Verdict, Detail, Link string

	Way step // with its button
}

// patiently reads through the leader, so that a slow one does not make every verdict unknown. Without a leader,
// it reads this node's state.
func (l *look) patiently(read func(*client.Client) error) error {
	if l.led {
		err := read(l.current)
		if refused, ok := errors.AsType[*client.Error](err); !ok || !refused.Temporary() {
			return faultOf(err)
		}
	}
	return faultOf(read(l.api))
}

// showProtection answers GET /ui/protection. The page does not follow the state, because each look judges all volumes.
func (h *Handlers) showProtection(x *web.Exchange) error {
	wait, keep := novaGlance, ""
	if x.Query.Has("patient") {
		wait, keep = client.ServerListTime, patient
	}
	return x.Within(wait+patience, func() error {
		l, err := h.look(x)
		if err != nil {
			return err
		}

		// The page has the first rows that are at risk. The tables of volumes and of instances have the others.
		f := filterOf(x, l, "volumes")
		f.Asked.All = x.Query.Get("all") == "true"
		f.Asked.Marker = ""
		c := &coverage{Asked: f.Asked}
		err = l.patiently(func(api *client.Client) (err error) {
			c.Protection, err = api.Protection(x.Context(), c.Asked, wait)
			return err
		})
		if err != nil {
			return err
		}
		c.VolumeTable = volumeTableOf(f, c.VolumeProtections)
		c.addInstances()
		c.link(keep)

		s := sheet{Title: "Protection", Here: root + "/protection", Say: l.headline(advice.Protection(c.Protection)), Body: c}
		s.Next = stepsOf(advice.OtherConditions(c.Protection))
		for i, r := range c.Remedies {
			c.Remedies[i].Way = l.stepOf(r.Step)
			s.Inner = append(s.Inner, buttonsOf([]step{c.Remedies[i].Way})...)
		}
		return h.renderReport(x, l, "protection", s)
	})
}

func (c *coverage) addInstances() {
	var rows []item
	for _, s := range c.Servers {
		row := item{Say: advice.Instance(s), Name: cmp.Or(s.Name, "(name unknown)"), Link: instancePath(s.ID), Detail: s.ID}
		if s.Project != "" {
			row.Note = "project " + s.Project
		}
		rows = append(rows, row)
	}
	c.Instances = section{ID: "servers", Title: "Instances", Total: c.TotalServers}.filled(rows, 2*openRows)
	if c.NextServers != "" {
		all := c.Asked
		all.Sort = client.SortByRisk // an empty query would list the protected ones too
		c.AllInstances = linkTo("instances", all)
	}
}

// patient ends a link to a page that waits for Nova as long as a node allows.
const patient = "&patient=true"

// link adds the causes, and the links that ask Nova again. Those end with keep.
func (c *coverage) link(keep string) {
	for _, cause := range c.Causes {
		r := remedy{Step: advice.Protect(cause), Verdict: cause.Verdict, Detail: cause.Detail}
		only := client.ProtectionQuery{Cluster: cmp.Or(cause.Cluster, c.Asked.Cluster), Project: c.Asked.Project, Cause: cause.Code}
		if cause.Servers > 0 {
			r.Link = linkTo("protection", only) + keep + "#lists"
		} else if cause.Volumes > 0 {
			r.Link = linkTo("volumes", only)
		}
		if c.Remedies = append(c.Remedies, r); cause.Code == client.CauseNovaSilent {
			c.Wait = linkTo("protection", c.Asked) + patient
		}
	}
}
