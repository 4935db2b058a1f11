package client

import (
	"context"
	"net/http"
	"time"
)

// StorageSite is a site of a cluster as its storage last described itself.
type StorageSite struct {
	BackendID string    `json:"backend_id" see:"all"`
	Identity  string    `json:"identity" see:"censored"`
	InUse     bool      `json:"in_use" see:"all"` // the committed site, or the storage's own claim while the storage is ahead of the log
	Epoch     uint64    `json:"epoch" see:"all"`  // with Claim: the highest fencing token that the site had seen at SeenAt
	Claim     uint64    `json:"claim" see:"all"`
	Volumes   uint64    `json:"volumes" see:"all"`                            // at SeenAt
	SeenAt    time.Time `json:"seen_at,omitzero" see:"all" schema:"nullable"` // time of the last report by a member
	SeenBy    string    `json:"seen_by" see:"all"`                            // member that sent the last report
	BoundBy   string    `json:"bound_by" see:"all"`

	Aside Aside `json:"set_aside,omitzero" see:"all"`
}

// Aside describes data that only one site had when it began to follow another one again. They
// stay until an operator discards them.
//
//openapi:name set_aside
type Aside struct {
	Copies     uint64 `json:"copies" see:"all"`       // of volumes and snapshots
	Mark       string `json:"mark" see:"all"`         // changes whenever the copies do
	Where      string `json:"where" see:"censored"`   // how to get at them
	Discarding bool   `json:"discarding" see:"all"`   // an operator has given them up
	Message    string `json:"message" see:"censored"` // what that means, and what to do
}

// GroupSite is a replication group that works at another site than its cluster.
type GroupSite struct {
	ID   string `json:"id" see:"id" owner:"record"`
	Name string `json:"name" see:"owner"`
	Site string `json:"site" see:"all"`
}

// OldSite is a site that a failover has left, and that does not follow the active one yet.
type OldSite struct {
	BackendID string    `json:"backend_id" see:"all"`
	State     string    `json:"state" see:"all" schema:"old_site_state"`      // unreachable and open sites may accept writes: the cluster closes them; a closed one waits for an operator, and a forgotten one for new storage
	Message   string    `json:"message" see:"censored"`                       // what that means, and what to do
	Owner     string    `json:"owner" see:"all"`                              // the member that closes and resynchronises the site
	LeftAt    time.Time `json:"left_at,omitzero" see:"all" schema:"nullable"` // time of the switch to another site
	AskedBy   string    `json:"asked_by" see:"all"`                           // the user who requested the resync
	Remaining uint64    `json:"remaining" see:"all"`                          // volumes that do not follow yet
	Note      string    `json:"note" see:"censored"`                          // what the driver is waiting for

	// DamageRisk is about the volumes that have replaced those of the site.
	DamageRisk DamageRisk `json:"damage_risk,omitzero" see:"all"`
}

// States of an old site.
//
//openapi:enum old_site_state
const (
	OldSiteUnreachable = "unreachable" // it may accept writes when it returns
	OldSiteOpen        = "open"        // it accepts writes beside the active site
	OldSiteClosed      = "closed"      // it rejects writes, and waits for a request to reprotect it
	OldSiteResyncing   = "resyncing"   // it follows the active site again, as an operator asked
	OldSiteForgotten   = "forgotten"   // it waits for new storage
)

// DiscardRequest gives up the data that only one site of a cluster has.
//
//openapi:request cluster_reprotect nullable
type DiscardRequest struct {
	Cluster   string `json:"-"`
	Site      string `json:"backend_id"`          // empty selects the only old site
	Mark      string `json:"set_aside,omitempty"` // of the site's [Aside]; empty resyncs an old site
	Force     bool   `json:"force,omitempty"`     // even if the active site is not known to serve
	Situation string `json:"-"`                   // see [HeaderSituation]
}

// Discard is [Client.Reprotect] or, with a mark, [Client.DiscardAside].
func (c *Client) Discard(ctx context.Context, r DiscardRequest, key string) (Cluster, error) {
	path := "/v1/clusters/" + segment(r.Cluster) + "/reprotect"
	return ask[Cluster](ctx, c, request{method: http.MethodPost, path: path, body: r, key: key, header: situationHeader(r.Situation)})
}

// Reprotect makes a closed old site follow the active one again. What only the old site
// has is lost. An empty site selects the only old one. It fails unless the active site serves.
func (c *Client) Reprotect(ctx context.Context, cluster, site, key string) (Cluster, error) {
	return c.Discard(ctx, DiscardRequest{Cluster: cluster, Site: site}, key)
}

// DiscardAside has a driver delete what a site has set aside. It fails unless mark is still that
// of the site's [Aside], and the active site serves.
func (c *Client) DiscardAside(ctx context.Context, cluster, site, mark string) error {
	_, err := c.Discard(ctx, DiscardRequest{Cluster: cluster, Site: site, Mark: mark}, "")
	return err
}

// ForgetSite allows a site of a cluster to bind to a new storage.
func (c *Client) ForgetSite(ctx context.Context, cluster, site string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/clusters/" + segment(cluster) + "/sites/" + segment(site)}, nil)
}

// Adoption commits the state that a cluster's storage reports.
//
//openapi:request cluster_adopt
type Adoption struct {
	Confirm string `json:"confirm" request:"required"` // the name of the cluster
	Shown   string `json:"shown" request:"required"`   // must repeat [Cluster].Shown
	Site    string `json:"site,omitempty"`             // the active site; only with [Cluster].SiteUnknown
}

// AdoptCluster commits the state that a cluster's storage reports. Confirm must repeat
// the cluster's name, and shown must repeat [Cluster.Shown].
func (c *Client) AdoptCluster(ctx context.Context, cluster, confirm, shown string) error {
	return c.do(ctx, request{
		method: http.MethodPost, path: "/v1/clusters/" + segment(cluster) + "/adopt", body: Adoption{Confirm: confirm, Shown: shown},
	}, nil)
}

// AdoptSite is [Client.AdoptCluster] with the active site, which [Cluster].SiteUnknown asks for.
func (c *Client) AdoptSite(ctx context.Context, cluster, site, shown string) error {
	body := Adoption{Confirm: cluster, Shown: shown, Site: site}
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/clusters/" + segment(cluster) + "/adopt", body: body}, nil)
}
