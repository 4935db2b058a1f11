package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// Strays are volumes that someone has switched at the storage. They get no new connections.
type Strays struct {
	Count   int     `json:"count" see:"all"`
	Volumes []Stray `json:"volumes" see:"all"` // the first 1,000
}

// Stray is one of [Strays].
type Stray struct {
	ID       string `json:"id" see:"id" owner:"record"`
	Name     string `json:"name" see:"owner"`
	Site     string `json:"site" see:"all"`      // where it should be writable
	OpenAt   string `json:"open_at" see:"all"`   // the other site at which it is, if any
	Twice    bool   `json:"twice" see:"all"`     // it is writable at both
	Message  string `json:"message" see:"owner"` // all of that, as the words after its name
	Settling bool   `json:"settling" see:"all"`  // a member is bringing it back
	Error    string `json:"error" see:"owner"`   // why that has failed
}

// GroupReplication says how a site follows a group that works at another site than its cluster.
//
//openapi:name group_protection
type GroupReplication struct {
	Naming

	Group     GroupSite `json:"group" see:"all"`
	BackendID string    `json:"backend_id" see:"all"`
	Health    string    `json:"health" see:"all" enum:"follows,broken,untold,stale,unmeasured"`
	Lag       string    `json:"lag" see:"all"` // empty if unknown
	Error     string    `json:"error" see:"censored"`

	Replicas ReplicaCounts `json:"replicas,omitzero" see:"all"` // as in [Replication]
}

// SettleRequest names the strays to bring back.
//
//openapi:request cluster_settle
type SettleRequest struct {
	Volumes []string `json:"volumes" request:"required,minItems=1,maxItems=1000"` // IDs
}

// Settle brings strays back to their site, and discards no data. It ignores other volumes.
func (c *Client) Settle(ctx context.Context, cluster string, volumes []string) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/clusters/" + segment(cluster) + "/settle", body: SettleRequest{Volumes: volumes}}, nil)
}

// LostCopy is a copy of a volume or a snapshot with data that only one site has.
type LostCopy struct {
	Naming

	BackendID string    `json:"backend_id" see:"all"`
	Reference string    `json:"reference" see:"owner"`                       // the driver's name for it
	ID        string    `json:"id" see:"id"`                                 // of the volume or snapshot
	Kind      string    `json:"kind" see:"all" enum:"volume,snapshot,disk,"` // volume, snapshot, or disk of an instance; empty if that has no record any more
	Name      string    `json:"name" see:"owner"`
	ProjectID string    `json:"project_id" see:"owner" owner:"project"` // empty if it is not certain whose the data are
	Size      int64     `json:"size" see:"all"`                         // GiB
	WrittenAt time.Time `json:"written_at,omitzero" see:"all"`

	RescuedID   string `json:"rescued_id,omitempty" see:"owner"` // the volume into which this very copy was rescued, if that is known
	RescuedName string `json:"rescued_name,omitempty" see:"owner"`

	// RescuingID is the volume that is still getting the data of this copy. It is empty if RescuedID is set.
	RescuingID string `json:"rescuing_id,omitempty" see:"owner"`

	// EarlierRescueID replaces the three above for a copy without WrittenAt, which may have changed since its rescue.
	EarlierRescueID string `json:"earlier_rescue_id,omitempty" see:"owner"`
}

// LostWrites is a page of the copies at one site.
type LostWrites struct {
	Copies []LostCopy `json:"copies" see:"all"`
	Next   string     `json:"next" see:"all"` // marker of the next page; empty at the end
}

// RescueRequest asks for a new volume with the content of a [LostCopy].
//
//openapi:request lost_writes_rescue nullable
type RescueRequest struct {
	Reference string `json:"reference" request:"required,minLength=1"`
	Name      string `json:"name,omitempty"`       // default: that of the original, and "-rescued"
	ProjectID string `json:"project_id,omitempty"` // for a copy without one; only administrators may set it
}

// LostWritesTime is how long a request waits for a driver that keeps making progress with a list of
// lost writes. The driver may have to look at every volume of the site.
const LostWritesTime = 10 * time.Minute

// ManageableTime is the same for a list of the volumes or snapshots that could be managed.
const ManageableTime = 10 * time.Minute

func lostWritesPath(cluster, site string) string {
	return "/v1/clusters/" + segment(cluster) + "/sites/" + segment(site) + "/lost-writes"
}

// LostWrites lists all copies that [Client.Reprotect] or [Client.DiscardAside] would delete at a site.
func (c *Client) LostWrites(ctx context.Context, cluster, site string) (all []LostCopy, err error) {
	for marker := ""; ; {
		page, err := ask[LostWrites](ctx, c, request{
			method: http.MethodGet, path: lostWritesPath(cluster, site), query: url.Values{"marker": {marker}}, wait: LostWritesTime,
		})
		all = append(all, page.Copies...)
		if err != nil || page.Next <= marker {
			return all, err
		}
		marker = page.Next
	}
}

// LostWritesAt is [Client.LostWrites] for several sites. One that cannot tell does not hide the
// others, so there may be copies beside the error.
func (c *Client) LostWritesAt(ctx context.Context, cluster string, sites []string) (all []LostCopy, err error) {
	for _, site := range sites {
		found, failed := c.LostWrites(ctx, cluster, site)
		all = append(all, found...)
		if failed != nil && err == nil {
			err = fmt.Errorf("site %s cannot be listed now: %w", site, failed)
		}
	}
	return all, err
}

// Rescue is like [Client.RescueCopy], and returns only the id of the volume.
func (c *Client) Rescue(ctx context.Context, cluster, site string, r RescueRequest) (id string, err error) {
	outcome, err := c.RescueCopy(ctx, cluster, site, r)
	return outcome.VolumeID, err
}
