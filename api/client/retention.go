package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// Retention says which deleted volumes stay recoverable. In a change, an empty field keeps its value.
//
//openapi:request retention_set
type Retention struct {
	Scope  string `json:"scope,omitempty" see:"all" schema:"required" enum:"zone-changed,all,none"`
	Period string `json:"period,omitempty" see:"all" schema:"duration,required" request:"minLength=1"` // a duration from 1s to 8760h

	// Limit is [RetainWithinPool], which purges retained volumes early if less than 10% of their pool is free, or
	// [RetainWithinQuota], with which they take no more gigabytes than their project's quota, or [RetainUnlimited].
	Limit string `json:"limit,omitempty" see:"all" schema:"required" enum:"pool,quota,none"`
	// Lock is the delay of each [DelayedChange], from 1h to 720h, or [RetentionUnlocked].
	Lock string `json:"lock,omitempty" see:"all" schema:"required" request:"minLength=1"`
	// ZoneChangedPeriod is the longer period of volumes whose zone has changed, if they have one. A change ignores it.
	ZoneChangedPeriod string `json:"zone_changed_period,omitempty" see:"all"`
}

// Values in a [Retention].
const (
	RetainWithinPool  = "pool"  // retained volumes are purged early if their pool runs out of space
	RetainWithinQuota = "quota" // a project's retained volumes take no more gigabytes than its quota
	RetainUnlimited   = "none"
	RetentionUnlocked = "off"
)

// RetentionStatus is what retention needs from an operator.
type RetentionStatus struct {
	DelayedChanges  int   `json:"delayed_changes" see:"all"`
	SizeInFullPools int64 `json:"size_in_full_pools" see:"all"` // GiB of retained volumes in pools that are nearly full
}

// DelayedChange is a request that would destroy data or shorten its retention, and waits for the retention lock.
type DelayedChange struct {
	Kind        string    `json:"kind" see:"all" enum:"set-retention,set-points,set-schedule,delete-schedule,unfollow-volume,purge-volume,purge-backup,forget-backup"`
	Subject     string    `json:"subject,omitempty" see:"censored"` // the name of a schedule or cluster, or the id of a volume or backup
	Description string    `json:"description" see:"operator"`
	RequestedBy string    `json:"requested_by" see:"all"` // empty for a purge that the limit of retained volumes has caused
	RequestedAt time.Time `json:"requested_at" see:"all"`
	DueAt       time.Time `json:"due_at" see:"all"` // an estimate, because the delay stands still without a leader
}

// DelayedChangeList has the changes that wait for the retention lock, the earliest first.
type DelayedChangeList struct {
	Changes []DelayedChange `json:"changes" see:"all"`
}

// DelayedChanges returns the changes that wait for the retention lock, the earliest first.
func (c *Client) DelayedChanges(ctx context.Context) ([]DelayedChange, error) {
	list, err := ask[DelayedChangeList](ctx, c, request{method: http.MethodGet, path: "/v1/retention/changes"})
	return list.Changes, err
}

// CancelDelayedChanges cancels all changes that wait for the retention lock.
func (c *Client) CancelDelayedChanges(ctx context.Context) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/retention/changes"}, nil)
}

// DeletedVolume is a volume that a user has deleted, and whose data is still on the storage.
type DeletedVolume struct {
	ID        string    `json:"id" see:"id"`
	Name      string    `json:"name" see:"owner"`
	Project   string    `json:"project_id" see:"owner" owner:"project"`
	Cluster   string    `json:"cluster" see:"all"`
	Site      string    `json:"site" see:"all"`
	Type      string    `json:"volume_type" see:"owner"`
	Group     string    `json:"group_id,omitempty" see:"owner"` // the deleted group that is restored with the volume
	KeyID     string    `json:"encryption_key_id,omitempty" see:"owner"`
	Size      int64     `json:"size" see:"all"` // provisioned GiB, without snapshots and replicas
	Snapshots int       `json:"snapshots" see:"all"`
	State     string    `json:"state" see:"all" enum:"retained,purging,purge-failed,out-of-reach,lost"`
	Reason    string    `json:"reason,omitempty" see:"owner"` // for the last three states
	DeletedAt time.Time `json:"deleted_at" see:"all"`
	ExpiresAt time.Time `json:"expires_at,omitzero" see:"all"` // zero: it stays until an operator purges it
}

// DeletedVolumes is a page of deleted volumes, by id. The totals cover all pages.
type DeletedVolumes struct {
	Volumes    []DeletedVolume `json:"volumes" see:"all"`
	TotalCount int             `json:"total_count" see:"all"`
	TotalSize  int64           `json:"total_size" see:"all"`            // GiB
	NextMarker string          `json:"next_marker,omitempty" see:"all"` // empty on the last page
}

// Retention returns the policy for deleted volumes.
func (c *Client) Retention(ctx context.Context) (Retention, error) {
	return ask[Retention](ctx, c, request{method: http.MethodGet, path: "/v1/retention"})
}

// SetRetention changes the policy for later deletions, and returns the policy in force. A change that
// protects less waits for the retention lock.
func (c *Client) SetRetention(ctx context.Context, change Retention) (Retention, error) {
	return ask[Retention](ctx, c, request{method: http.MethodPut, path: "/v1/retention", body: change})
}

// DeletedVolumes returns all retained volumes of a project, or of all projects if project is empty.
func (c *Client) DeletedVolumes(ctx context.Context, project string) (DeletedVolumes, error) {
	query := given("project_id", project)
	volumes := []DeletedVolume{}
	for {
		page, err := ask[DeletedVolumes](ctx, c, request{method: http.MethodGet, path: "/v1/deleted-volumes", query: query})
		if err != nil {
			return DeletedVolumes{}, err
		}
		volumes = append(volumes, page.Volumes...)
		if page.NextMarker <= query.Get("marker") {
			page.Volumes = volumes
			return page, nil
		}
		query.Set("marker", page.NextMarker)
	}
}

// RestoreDeletedVolume gives a retained volume back to its owner, under the same id.
func (c *Client) RestoreDeletedVolume(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/deleted-volumes/" + url.PathEscape(id) + "/restore"}, nil)
}

// PurgeDeletedVolume begins to destroy the data of a retained volume, or waits for the retention lock.
func (c *Client) PurgeDeletedVolume(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/deleted-volumes/" + url.PathEscape(id)}, nil)
}
