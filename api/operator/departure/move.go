package departure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// Move is the failover of one cluster or group away from a site.
type Move struct {
	client.Naming

	Cluster string `json:"cluster"`
	Group   string `json:"group,omitempty"` // set if only this group is at the site
	From    string `json:"from"`
	To      string `json:"to"` // empty if the cluster cannot move
	Mode    string `json:"mode"`

	Options client.RunOptions `json:"-"`
	Before  client.Cluster    `json:"-"` // when the user decided
	Checked *client.Plan      `json:"-"` // nil unless a node has made a plan in time
	Begun   client.Failover   `json:"-"` // without an ID if none has begun
	Err     error             `json:"-"` // why none has begun

	order          Order
	situation      string // see [Moves.Consent]
	sawWorkingSite bool   // the operator knew that From works
	serversOnly    bool   // the cluster has left the site, and only its instances remain to be recovered
}

// RefusedError says why a failover was not even requested.
type RefusedError string

// Error implements error.
func (e RefusedError) Error() string { return string(e) }

// chooseTarget finds out where the cluster can go. If a suitable failover from the site has begun already,
// the move adopts it. An empty target stands for the cluster's only other site.
func (m *Move) chooseTarget(ctx context.Context, c *client.Client, target string) {
	serversOnly := m.resumeServers(ctx, c)
	if serversOnly {
		return
	}
	if id := unfinishedFailover(m.Before); id != "" {
		f, err := c.Failover(ctx, id)
		if err == nil && m.canAdopt(f, target) {
			m.Begun = f
			m.To = f.Target
			m.Mode = f.Mode
			return
		}
	}
	if m.Before.ActiveBackendID == m.From {
		m.To, m.Err = targetOf(m.Before, target)
	}
}

// canAdopt reports whether a failover that has begun does what the move asks for.
func (m *Move) canAdopt(f client.Failover, target string) bool {
	// A forced failover replaces one that is still running its hooks, which would delay it.
	overtaken := f.Phase == client.PhasePreparing && m.Mode == client.Forced //mutant:site-failover-waits-for-a-step
	gaveUp := f.Phase == client.PhaseFailed || f.Phase == client.PhaseAborted
	sameRoute := f.Group == "" && f.From == m.From && (target == "" || target == f.Target)
	return !gaveUp && !overtaken && sameRoute
}

// unfinishedFailover returns the ID of a cluster's failover if that or its run has not ended, or else "".
func unfinishedFailover(cl client.Cluster) string {
	run := cl.Run
	runIsOpen := run != nil && run.Kind == client.KindFailover && !run.Finished()
	if cl.Failover == "" && runIsOpen {
		return run.ID
	}
	return cl.Failover
}

// targetOf returns the site that a cluster can switch to. Unlike a node, it never takes
// the active site for the target.
func targetOf(cl client.Cluster, to string) (string, error) {
	others := advice.InactiveSites(cl)
	list := strings.Join(cl.SiteLabels(others), ", ")

	var problem string
	switch {
	case len(others) == 0:
		problem = "it has no other site"
	case to == cl.ActiveBackendID:
		problem = fmt.Sprintf("it is active at %s already, and can fail over to %s", cl.SiteName(to), list)
	case to != "" && !slices.Contains(others, to):
		problem = fmt.Sprintf("it has no site %s, only %s", cl.SiteLabel(to), list)
	case to == "" && len(others) > 1:
		problem = "it has several other sites, name one with --to: " + list
		for _, s := range advice.Sites(cl) {
			if s.Newer != "" {
				problem += fmt.Sprintf("; %s has newer data than %s", cl.SiteName(s.Newer), s.InProse())
			}
		}
	default:
		return cmp.Or(to, others[0]), nil
	}
	return "", RefusedError(problem)
}

// Subject names what moves.
func (m *Move) Subject() string {
	for _, g := range m.Before.Groups {
		if g.ID == m.Group {
			return m.Cluster + ", group " + cmp.Or(g.Name, g.ID)
		}
	}
	return m.Cluster
}

// runRequest returns the request for the failover.
func (m *Move) runRequest() client.RunRequest {
	return client.RunRequest{
		RunOptions:    m.Options,
		Cluster:       m.Cluster,
		BackendID:     m.To,
		Mode:          m.Mode,
		Reason:        m.order.Reason,
		Group:         m.Group,
		AllowAttached: m.order.AllowAttached || (m.Group != "" && m.Mode == client.Forced),
		Recovery:      m.order.Recovery,
		Point:         m.order.Point,
		AllowGap:      m.order.AllowGap,
		Situation:     m.situation,

		// The consent of a cluster's first group covers its further ones.
		AllowWorkingSite: m.order.AllowWorkingSite || m.sawWorkingSite,
	}
}

// Due reports whether the failover must still be requested.
func (m *Move) Due() bool { return !m.hasBegun() && m.Err == nil }

func (m *Move) hasBegun() bool { return m.Begun.ID != "" }
