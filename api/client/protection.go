package client

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Verdicts on the protection of a volume or a server.
//
//openapi:enum protection_verdict
const (
	Protected         = "protected"   // a forced failover brings it back, and keeps the promise
	Unprotected       = "unprotected" // it would not, or only the replica is left
	ProtectionUnknown = "unknown"     // it was not checked, or cannot be
	NothingToProtect  = "empty"       // the volume's creation has not succeeded
	ProtectionExempt  = "exempt"      // the type of the volume, or of each volume of the server, opts out
)

// Protection says which volumes and servers are not protected, and why.
type Protection struct {
	Verdict      string          `json:"verdict" see:"all" schema:"protection_verdict"` // the worst one
	VolumeCounts ProtectionCount `json:"volume_counts" see:"all"`
	ServerCounts ProtectionCount `json:"server_counts" see:"all"`
	NovaAnswered bool            `json:"nova_answered" see:"all"` // otherwise only the servers with an attachment are counted
	Causes       []SharedCause   `json:"causes" see:"all"`        // the worst first
	Warnings     []string        `json:"warnings,omitempty" see:"censored"`
	Verification []Verification  `json:"verification,omitempty" see:"all"` // of each cluster that has replicas
	Inventory    *Inventory      `json:"inventory,omitempty" see:"all"`    // nil without Nova, and until the node has read all instances

	Conditions []ConditionCount `json:"conditions,omitempty" see:"all"` // also of protected volumes

	VolumeProtections

	Servers     []ServerProtection `json:"servers" see:"all"`      // the worst first, then by id
	NextServers string             `json:"next_servers" see:"all"` // marker for /v1/protection; empty on the last page

	TotalServers int `json:"total_servers,omitempty" see:"all"` // on this page and the following ones
}

// Inventory says how current a node's copy of Nova's list of instances is.
type Inventory struct {
	Instances   int    `json:"instances" see:"all"`
	Age         string `json:"age" see:"all"`           // since the node last read Nova's changes, as in 3s
	FullPassAge string `json:"full_pass_age" see:"all"` // since it last read all instances
}

// ProtectionCount counts volumes or servers by their verdict.
type ProtectionCount struct {
	Protected   int `json:"protected" see:"all"`
	Unprotected int `json:"unprotected" see:"all"`
	Unknown     int `json:"unknown" see:"all"`
	Empty       int `json:"empty,omitempty" see:"all"`
	Exempt      int `json:"exempt,omitempty" see:"all"`
}

// Cause is one reason why a volume or a server does not count as protected.
//
//openapi:name protection_cause
type Cause struct {
	Naming

	Code    string `json:"code" see:"all"` // later releases may add codes
	Verdict string `json:"verdict" see:"all" schema:"protection_verdict"`
	Cluster string `json:"cluster,omitempty" see:"all"`
	Site    string `json:"site,omitempty" see:"all"`
	Message string `json:"message" see:"censored"`
	Detail  string `json:"detail,omitempty" see:"owner"`    // such as the driver's own words
	Group   string `json:"group,omitempty" see:"reference"` // with `failover_pending`: the group that the request must name
}

// Causes for which an instance is not protected, besides the obstacles of a [PlannedServer].
const (
	CausePointsDriver       = "points_driver"         // the instance's disks can recover to different moments, because the driver takes no recovery points
	CausePointsSplit        = "points_split"          // the instance's disks are in several clusters, or active at several sites
	CausePointsTooManyDisks = "points_too_many_disks" // the instance has more disks than a recovery point can have
	CausePointsNoPoint      = "points_no_point"       // the instance has several disks, and the target has no usable recovery point of them
	CausePointsPartial      = "points_partial"        // the newest usable recovery point lacks one of the instance's disks
	CausePointsWaiting      = "points_waiting"        // the instance's disks have just changed, and their recovery point is on its way; the verdict is unknown
	CausePointsHistoryGap   = "points_history_gap"    // no recovery point joins the history of the instance
	CauseOldConnection      = "old_connection"        // the instance is still connected to the former primary
	CauseComputeHostDown    = "compute_host_down"     // Nova reports the instance's compute host down, which alone starts no failover
	CauseDeleted            = "deleted"               // recovery would delete the instance to release its volumes
	CauseNoVolumes          = "no_volumes"            // the instance has no Lockstep volume
	CauseDisksUnselected    = "disks_unselected"      // the instance has disks in Nova's Ceph pool, and they are not replicated
	CauseDisksWaiting       = "disks_waiting"         // a problem keeps the instance's disks from being replicated
	CauseDisksFlattening    = "disks_flattening"      // a disk of the instance still shares data with its image, so it has no replica yet
	CauseDisksCopying       = "disks_copying"         // the first copy of the instance's disks has not ended
	CauseDisksLeftBehind    = "disks_left_behind"     // a failover left the instance's current disks at another site
	CauseImageNotCopied     = "image_not_copied"      // the instance is shelved, and Glance's store at some site lacks its image
)

// Causes for which the protection of instances is unknown, besides the doubts of a [PlannedServer].
const (
	CauseNoNova         = "no_nova"         // Nova is not configured on the node
	CauseNovaSilent     = "nova_silent"     // Nova has failed, has listed only some instances, or did not respond within 20 s (`--nova-wait`) while the node has no earlier check; the web UI waits 3 s, and then offers to wait longer
	CauseNotChecked     = "not_checked"     // the report uses the node's periodic check, which has not included the instance with its present disks
	CauseNotInNova      = "not_in_nova"     // an attachment refers to an instance that Nova does not know
	CauseImageUnchecked = "image_unchecked" // the instance is shelved, and Glance does not answer, or `openstack.image_stores` is not set
	CauseEmptyProject   = "empty_project"   // `--project` matched no volume or instance; the flag takes an ID, not a name
	CauseNoForecast     = "no_forecast"     // the instance uses a group that is active at a different site from its cluster
)

// SharedCause counts the volumes and servers that have a cause. Its words are those for the first one.
type SharedCause struct {
	Cause

	Volumes int    `json:"volumes" see:"all"`
	Servers int    `json:"servers" see:"all"`
	Example string `json:"example,omitempty" see:"censored"` // the first server, if no volume has the cause
	Remedy  string `json:"remedy" see:"censored"`            // empty if the message has it
}

// VolumeProtection is the verdict on one volume.
type VolumeProtection struct {
	Naming

	ID      string `json:"id" see:"id"`
	Name    string `json:"name" see:"owner"`
	Project string `json:"project_id" see:"owner" owner:"project"`
	Cluster string `json:"cluster" see:"all"`
	Type    string `json:"volume_type" see:"owner"`
	Size    int64  `json:"size" see:"all"` // GiB
	Status  string `json:"status" see:"all"`
	Verdict string `json:"verdict" see:"all" schema:"protection_verdict"`
	Target  string `json:"target,omitempty" see:"owner"` // a site that protects it
	Cause   Cause  `json:"cause,omitzero" see:"all"`

	Conditions []Condition `json:"conditions,omitempty" see:"all"` // the gravest first

	// The replica has every write from before RecoveryPoint, which was Lag before the last measurement.
	// Both are zero if that is unknown.
	RecoveryPoint time.Time `json:"recovery_point,omitzero" see:"all"`
	Lag           string    `json:"lag,omitempty" see:"all" schema:"duration"` // the age of the recovery point at the last measurement

	BackupAt     time.Time `json:"backup_at,omitzero" see:"all"`      // the time of the data in its newest restorable backup
	BackupFailed bool      `json:"backup_failed,omitempty" see:"all"` // a newer backup has failed, or is not restorable

	OffSiteBackupAt   time.Time `json:"off_site_backup_at,omitzero" see:"all"`  // like BackupAt, of a backup at another site than the volume
	BackupUnscheduled bool      `json:"backup_unscheduled,omitempty" see:"all"` // it has left its backup schedule, and no other selects it

	// Verification is the result for its worst replica: verified, pending, unverified, overdue or differs. It is
	// empty without a replica. VerifiedAt is when that replica was last found equal in every allocated byte.
	Verification string    `json:"verification,omitempty" see:"owner" schema:"verification_result"`
	VerifiedAt   time.Time `json:"verified_at,omitzero" see:"all"` // when that replica was last found equal in every allocated byte

	// ChangesComparedAt is a time until which all changes that had reached its replicas were compared.
	ChangesComparedAt time.Time `json:"changes_compared_at,omitzero" see:"all"`

	CreatedAt time.Time `json:"created_at,omitzero" see:"all"`
	DrilledAt time.Time `json:"drilled_at,omitzero" see:"all"` // of the last drill that it has passed since the last switch
}

// VolumeProtections is a page of volumes, in the order of [ProtectionQuery].Sort.
type VolumeProtections struct {
	Volumes     []VolumeProtection `json:"volumes" see:"all"`            // newest first, unless `sort` is given
	NextVolumes string             `json:"next_volumes" see:"all"`       // marker for /v1/protection/volumes; empty on the last page
	OwnOnly     bool               `json:"own_only,omitempty" see:"all"` // the caller may list only the volumes of its own project

	TotalVolumes int `json:"total_volumes,omitempty" see:"all"` // on all pages; only with an order
}

// ServerProtection is the verdict on one server.
type ServerProtection struct {
	ID      string  `json:"id" see:"id"`
	Name    string  `json:"name" see:"owner"` // empty unless Nova has told it
	Project string  `json:"project_id" see:"owner" owner:"project"`
	Verdict string  `json:"verdict" see:"all" schema:"protection_verdict"`
	Causes  []Cause `json:"causes,omitempty" see:"all"`
}

// ProtectionQuery selects volumes and servers. Its zero value lists those that are unprotected or unknown.
type ProtectionQuery struct {
	Cluster, Project string // these narrow the counts, too

	Cause  string // list only those with this code
	Search string // list only those with this in their name, or whose id begins with at least six such characters
	All    bool   // also list the protected and the empty ones
	Limit  int    // of each list; 0: as many as the node allows
	Marker string

	Volume string // list only the volume with this id
	Sort   string // of the volumes: a Sort constant, which a leading "-" reverses; empty: newest first
}

// Orders of [VolumeProtections].
const (
	SortByRisk = "risk" // the worst verdict first, and then as by lag
	SortByLag  = "lag"  // unknown lags first, and then the longest
	SortByName = "name"
	SortBySize = "size" // the largest first
)

// Values returns the query as the parameters of a URL.
func (q ProtectionQuery) Values() url.Values {
	query := given("cluster", q.Cluster, "project_id", q.Project, "cause", q.Cause, "search", q.Search, "marker", q.Marker, "volume_id", q.Volume, "sort", q.Sort)
	if q.All {
		query.Set("all", "true")
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	return query
}

// Protection judges all volumes and servers, and returns the first ones that the query selects. Its marker
// continues the servers. They are unknown unless Nova answers within wait, at most [ServerListTime].
func (c *Client) Protection(ctx context.Context, q ProtectionQuery, wait time.Duration) (Protection, error) {
	query := q.Values()
	query.Set("nova_wait", wait.String())
	return ask[Protection](ctx, c, request{method: http.MethodGet, path: "/v1/protection", query: query, wait: wait})
}

// VolumeProtections returns a page of volumes. It does not ask Nova.
func (c *Client) VolumeProtections(ctx context.Context, q ProtectionQuery) (VolumeProtections, error) {
	return ask[VolumeProtections](ctx, c, request{method: http.MethodGet, path: "/v1/protection/volumes", query: q.Values()})
}

// WholeProtection is like [Client.Protection], and reads both lists to their ends.
func (c *Client) WholeProtection(ctx context.Context, q ProtectionQuery, wait time.Duration) (Protection, error) {
	p, err := c.Protection(ctx, q, wait)
	if err != nil {
		return p, err
	}

	p.Volumes, err = remaining(p.Volumes, p.NextVolumes, func(marker string) ([]VolumeProtection, string, error) {
		q.Marker = marker
		page, err := c.VolumeProtections(ctx, q)
		return page.Volumes, page.NextVolumes, err
	})
	if err != nil {
		return p, err
	}

	p.Servers, err = remaining(p.Servers, p.NextServers, func(marker string) ([]ServerProtection, string, error) {
		q.Marker = marker
		page, err := c.Protection(ctx, q, wait)
		if err == nil && page.NovaAnswered != p.NovaAnswered {
			err = errors.New("only some pages of the instances have Nova's answer: check Nova, and try again")
		}
		return page.Servers, page.NextServers, err
	})

	p.NextVolumes, p.NextServers = "", ""
	return p, err
}

// remaining adds the further pages of a list to its first one.
func remaining[T any](list []T, next string, read func(marker string) ([]T, string, error)) ([]T, error) {
	if next == "" {
		return list, nil
	}
	for item, err := range pages(func(marker string) ([]T, string, error) { return read(cmp.Or(marker, next)) }) {
		if err != nil {
			return nil, err
		}
		list = append(list, item)
	}
	return list, nil
}
