package ui

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

const (
	protectionRows = 50              // of each list on a page
	novaGlance     = 3 * time.Second // how long a page waits for Nova unless the user asks for more
)

// coverage is the content of the pages about protection.
type coverage struct {
	client.Protection

	Asked    client.ProtectionQuery
	Remedies []remedy
	Clusters []client.Cluster
	Hidden   string // why volumes may be missing

	// Links; empty if they do not apply.
	MoreVolumes, MoreServers, Wait string

	Columns []column // of the volumes' table
}

// remedy is a cause, and the link to its volumes and servers.
type remedy struct {
	advice.Step

	Verdict, Detail, Link string

	Way step // with its button
}

func linkTo(page string, q client.ProtectionQuery) string {
	q.Limit = 0
	return root + "/" + page + "?" + q.Values().Encode()
}

// showCoverage answers with a page that does not follow the state, because each look may judge all volumes.
func (h *Handlers) showCoverage(x *web.Exchange, page string, read func(*client.Client, *coverage) (advice.Sentence, error)) error {
	l, err := h.look(x)
	if err != nil {
		return err
	}
	c := &coverage{Clusters: l.clusters, Asked: client.ProtectionQuery{
		Cluster: x.Query.Get("cluster"), Project: strings.TrimSpace(x.Query.Get("project_id")), Cause: x.Query.Get("cause"),
		Search: strings.TrimSpace(x.Query.Get("search")), All: x.Query.Get("all") == "true", Marker: x.Query.Get("marker"), Limit: protectionRows,
		Sort: x.Query.Get("sort"),
	}}
	var say advice.Sentence
	err = l.patiently(func(api *client.Client) (err error) {
		say, err = read(api, c)
		return err
	})
	if err != nil {
		return err
	}
	c.Columns = columnsOf(c.Asked)
	if !l.led {
		say = l.withoutLeader()
	}
	if next := c.Asked; c.NextVolumes != "" {
		next.Marker = c.NextVolumes
		c.MoreVolumes = linkTo("volumes", next)
	}
	if c.OwnOnly {
		c.Hidden = advice.OwnOnly
	}
	s := sheet{Title: capital(page), Here: root + "/" + page, Say: say, Body: c}
	for i, r := range c.Remedies {
		c.Remedies[i].Way = l.stepOf(r.Step)
		s.Inner = append(s.Inner, buttonsOf([]step{c.Remedies[i].Way})...)
	}
	return h.renderForm(x, l, http.StatusOK, page, s)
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

// showProtection answers GET /ui/protection.
func (h *Handlers) showProtection(x *web.Exchange) error {
	wait, keep := novaGlance, ""
	if x.Query.Has("patient") {
		wait, keep = client.ServerListTime, patient
	}
	return x.Within(wait+patience, func() error {
		return h.showCoverage(x, "protection", func(api *client.Client, c *coverage) (_ advice.Sentence, err error) {
			c.Protection, err = api.Protection(x.Context(), c.Asked, wait)
			c.link(keep)
			return advice.Protection(c.Protection), err
		})
	})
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
	if next := c.Asked; c.NextServers != "" {
		next.Marker = c.NextServers
		c.MoreServers = linkTo("protection", next) + keep + "#servers"
	}
}
