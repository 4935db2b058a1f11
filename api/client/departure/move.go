package departure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
)

// Move is the failover of one cluster or group away from a site.
type Move struct {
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

	order   Order
	resumes bool // it has left the site, and only its servers are to follow
}

// RefusedError says why a failover was not even requested.
type RefusedError string

// Error implements error.
func (e RefusedError) Error() string { return string(e) }

// look finds out where the cluster can go. If a failover
// from the site is under way, look adopts it, unless its steps would delay a forced one.
func (m *Move) look(ctx context.Context, c *client.Client, to string) {
	if m.resume(ctx, c) {
		return
	}
	if id := underWay(m.Before); id != "" {
		f, err := c.Failover(ctx, id)
		overtaken := f.Phase == client.PhasePreparing && m.Mode == client.Forced //mutant:site-failover-waits-for-a-step
		ended := f.Phase == client.PhaseFailed || f.Phase == client.PhaseAborted
		if err == nil && !ended && !overtaken && f.Group == "" && f.From == m.From && (to == "" || to == f.Target) {
			m.Begun, m.To, m.Mode = f, f.Target, f.Mode
			return
		}
	}
	if m.Before.ActiveBackendID == m.From {
		m.To, m.Err = targetOf(m.Before, to)
	}
}

// underWay returns the ID of a cluster's failover if that or its run has not ended.
func underWay(cl client.Cluster) string {
	if r := cl.Run; cl.Failover == "" && r != nil && r.Kind == client.KindFailover && !r.Finished() {
		return r.ID
	}
	return cl.Failover
}

// targetOf returns the site that a cluster can switch to. Unlike a node, it never takes
// the site in use for the target.
func targetOf(cl client.Cluster, to string) (string, error) {
	others := slices.DeleteFunc(advice.SiteNames(cl), func(place string) bool { return place == cl.ActiveBackendID })
	list := strings.Join(others, ", ")
	var problem string
	switch {
	case len(others) == 0:
		problem = "it has no other site"
	case to != "" && !slices.Contains(others, to):
		problem = fmt.Sprintf("it has no site %s, only %s", to, list)
	case to == "" && len(others) > 1:
		problem = "it has several other sites, name one with --to: " + list
		for _, s := range advice.Sites(cl) {
			if s.Newer != "" {
				problem += fmt.Sprintf("; %s has newer data than %s", s.Newer, s.Name)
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

// asked returns the request for the failover.
func (m *Move) asked() client.RunRequest {
	return client.RunRequest{RunOptions: m.Options, FailoverRequest: client.FailoverRequest{
		Cluster: m.Cluster, BackendID: m.To, Mode: m.Mode, Reason: m.order.Reason, Group: m.Group, AllowAttached: m.Group != "",
	}}
}

// Due reports whether the failover must still be requested.
func (m *Move) Due() bool { return m.Begun.ID == "" && m.Err == nil }
