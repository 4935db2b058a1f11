package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// PointsTime is how long a node may take for a request about recovery points that needs Nova.
const PointsTime = 90 * time.Second

// PointClockSkew is how far in the future a time may be that selects recovery points.
const PointClockSkew = time.Minute

// Which data the disks of an instance have after a forced failover.
//
//openapi:enum recovery_choice
const (
	RecoverConsistent = "consistent" // their recovery point
	RecoverPoint      = "point"      // the same
	RecoverNewest     = "newest"     // the newest replicated writes of each
)

// Words that stand for a duration in a [PointPolicy].
const (
	PointIntervalAuto = "auto" // half of the RPO target, or five minutes without one
	PointHistoryOff   = "off"
)

// PointPolicy has the settings of a cluster's recovery points. In a change, an empty field keeps its value.
//
//openapi:request points_set
type PointPolicy struct {
	Recovery string `json:"recovery,omitempty" see:"all" schema:"recovery_choice,required"`               // for instances whose owners have not chosen
	Interval string `json:"interval,omitempty" see:"all" schema:"required" request:"minLength=1"`         // from 5s to 1h, or [PointIntervalAuto]
	History  string `json:"history,omitempty" see:"all" schema:"required" request:"minLength=1"`          // from 1m to 720h, or [PointHistoryOff]
	Rate     int    `json:"rate,omitempty" see:"all" schema:"required" request:"minimum=1,maximum=10000"` // the most snapshots per second
	Hold     *bool  `json:"hold,omitempty" see:"all" schema:"required"`                                   // true: no present point expires, until a change has false

	Saved *int `json:"saved,omitempty" see:"all" request:"minimum=0,maximum=32"` // how many saved points a disk may have
}

// PointStatus tells how well recovery points cover the instances and the consistent groups of a cluster.
type PointStatus struct {
	Naming

	Cluster    string      `json:"cluster" see:"all"`
	Policy     PointPolicy `json:"policy" see:"all"`
	Interval   string      `json:"interval" see:"all" schema:"duration"`                                         // that follows from the policy
	NoPoints   string      `json:"no_points,omitempty" see:"censored"`                                           // why the cluster takes none
	Slowed     string      `json:"slowed_to,omitempty" see:"all" schema:"duration"`                              // the interval that is achieved, if that is longer
	SlowedBy   string      `json:"slowed_by,omitempty" see:"all" enum:"rate,slow_storage,trim_backlog,failures"` // why
	NeededRate int         `json:"needed_rate,omitempty" see:"all"`                                              // with which the interval could be kept, if the rate is too low
	Misses     string      `json:"misses_rpo,omitempty" see:"all"`                                               // the RPO target, if the achieved interval is too long for it
	LowSpace   bool        `json:"low_space,omitempty" see:"all"`                                                // no point joins the history
	Sites      []SiteCover `json:"sites" see:"all"`                                                              // to which a failover can go
	Kept       KeptWrites  `json:"kept_writes,omitzero" see:"all"`                                               // the points that hold the data from before rollbacks
	Saved      int         `json:"saved_points,omitempty" see:"all"`                                             // how many exist
	Open       []Rollback  `json:"rollbacks,omitempty" see:"all"`                                                // the first 50 that have not ended

	HistoryGap *PointGap `json:"history_gap,omitempty" see:"all"` // the sets whose history has stopped

	// Names has the known names of the sets above. A cluster's coverage omits it.
	Names []SetName `json:"names,omitempty" see:"all"`
}

// SetName is the name of the instance or the group whose ID a set has.
type SetName struct {
	Set  string `json:"set" see:"id" owner:"record"`
	Name string `json:"name" see:"owner"`
}

// NameOf returns the name of a set, or "" if that is unknown or hidden.
func (s PointStatus) NameOf(set string) string {
	at := slices.IndexFunc(s.Names, func(n SetName) bool { return n.Set == set })
	if at < 0 {
		return ""
	}
	return s.Names[at].Name
}

// SiteCover counts the sets of disks by what a forced failover to one site would do with them. A set is
// an instance or a consistent group, together with all others that share a volume with it.
type SiteCover struct {
	BackendID string `json:"backend_id" see:"all"`
	Covered   int    `json:"covered" see:"all"`   // they have a usable point of all their disks
	Waiting   int    `json:"waiting" see:"all"`   // they have just changed, and their point is on its way
	Uncovered int    `json:"uncovered" see:"all"` // their disks can recover to different moments
	Newest    int    `json:"newest" see:"all"`    // the newest writes were chosen
	Needless  int    `json:"needless" see:"all"`  // they have one disk, or their storage replicates them as one

	Awaited int `json:"awaited,omitempty" see:"all"` // kept writes and points of the history for which a planned failover waits

	// AwaitedSet and AwaitedPoint name one of them.
	AwaitedSet   string `json:"awaited_set,omitempty" see:"reference"` // the instance or group of one of them
	AwaitedPoint string `json:"awaited_point,omitempty" see:"all"`

	OldestAt time.Time  `json:"oldest_at,omitzero" see:"all"` // of the points that the failover would use
	Gaps     []PointGap `json:"gaps,omitempty" see:"all"`     // why sets are uncovered, or their points are overdue
}

// PointGap is a cause that some sets of disks share.
type PointGap struct {
	Code    string   `json:"code" see:"all" enum:"driver,split,too_many_disks,no_point,partial,overdue,history"`
	Count   int      `json:"count" see:"all"`
	Sets    []string `json:"sets" see:"reference"` // the first 50
	Message string   `json:"message" see:"censored"`
	Detail  string   `json:"detail,omitempty" see:"operator"` // the driver's words about one of them
}

// KeptWrites are the points that hold the data from before rollbacks.
type KeptWrites struct {
	Count  int         `json:"count" see:"all"`
	Owners int         `json:"of_owners,omitempty" see:"all"` // further ones, which the restores of owners have kept
	Points []KeptPoint `json:"points" see:"all"`              // a cluster's coverage has only the first 50
}

// KeptPoint is one of [KeptWrites].
type KeptPoint struct {
	Set string    `json:"set" see:"reference"`
	ID  string    `json:"id" see:"all"`
	At  time.Time `json:"at" see:"all"` // it has all writes from before this time
}

// PointHistories are the recovery points of an instance, a group or a volume.
type PointHistories struct {
	Subject   string         `json:"subject" see:"reference"` // its full ID
	Histories []PointHistory `json:"histories" see:"all"`     // several if its disks are in several clusters, or a volume has changed its instance
}

// PointHistory has the recovery points of one set of disks.
type PointHistory struct {
	Naming

	Cluster   string    `json:"cluster" see:"all"`
	Set       string    `json:"set" see:"reference"`                                   // the ID of one of its instances or groups
	Instances []string  `json:"instances" see:"reference"`                             // that have its disks now
	Site      string    `json:"site" see:"all"`                                        // where the disks are
	Recovery  string    `json:"recovery,omitempty" see:"all" schema:"recovery_choice"` // as chosen; empty if the set no longer exists
	Problem   string    `json:"problem,omitempty" see:"owner"`                         // why the last point has failed
	Points    []Point   `json:"points" see:"all"`                                      // oldest first
	Rollback  *Rollback `json:"rollback,omitempty" see:"all"`                          // the last one

	Disks []PointDisk  `json:"disks,omitempty" see:"all"` // that its instances write to now, also unreplicated ones and those of other clusters
	Gaps  []HistoryGap `json:"gaps,omitempty" see:"all"`  // oldest first

	Unsaved []PointSave `json:"unsaved,omitempty" see:"all"` // oldest first

	// Selected is the point that stands for the time in the query. One history of each cluster may have one.
	Selected string `json:"selected,omitempty" see:"all"`

	InGap bool `json:"in_gap,omitempty" see:"all"` // that point is much older than the time
}

// PointSave is a request for a saved point that is still open, or has failed.
type PointSave struct {
	ID      string    `json:"id" see:"all"`
	Name    string    `json:"name" see:"owner"`
	Project string    `json:"project_id" see:"owner" owner:"project"`
	At      time.Time `json:"at" see:"all"`
	Failure string    `json:"failure,omitempty" see:"all" enum:"late,storage,no_space,disks_changed,interrupted,lost"` // empty while it is open
	Problem string    `json:"problem,omitempty" see:"owner"`                                                           // the driver's words about the last attempt
}

// HistoryGap is a span for which a history has only much older data.
type HistoryGap struct {
	From time.Time `json:"from" see:"all"`
	To   time.Time `json:"to,omitzero" see:"all"` // zero while it lasts
}

// ReturnedInstance is the outcome of a forced failover for disks that go back to a recovery point.
type ReturnedInstance struct {
	Set       string    `json:"set" see:"owner"` // as in [PointHistory]
	Name      string    `json:"name,omitempty" see:"owner"`
	ProjectID string    `json:"project_id" see:"owner" owner:"project"`
	AsOf      time.Time `json:"as_of" see:"all"`
	KeptAs    string    `json:"kept_as" see:"owner"` // the point with the later writes that had arrived
}

// Point is a recovery point: hidden snapshots of several disks from one moment.
type Point struct {
	ID    string      `json:"id" see:"all"`
	At    time.Time   `json:"at" see:"all"`             // when it was taken, or its disks were last found unchanged
	Sites []string    `json:"sites" see:"all"`          // that have all its data
	Kept  bool        `json:"kept,omitempty" see:"all"` // it has the data from before a rollback, and stays until it is discarded
	Disks []PointDisk `json:"disks" see:"all"`          // that are still on the storage

	// Name is set for a saved point, which stays until it is discarded.
	Name    string `json:"name,omitempty" see:"owner"`
	Project string `json:"project_id,omitempty" see:"owner" owner:"project"` // of a saved point

	// TakenAt is set if the point is older than At. The disks had its data from then until At.
	TakenAt time.Time `json:"taken_at,omitzero" see:"all"`
	// Abandoned says that the disks have changed, but that their guest has crashed. The point lacks its last writes.
	Abandoned bool `json:"abandoned,omitempty" see:"all"`

	// Restores has the volumes that a restore would change. It lacks those that were detached, transferred
	// or given another key since.
	Restores []string `json:"restores" see:"censored"`
	// Lacks has the present disks of the instances that a restore would leave as they are.
	Lacks []string `json:"lacks,omitempty" see:"censored"`
}

// Since returns the first moment at which the disks are known to have had the data of the point.
func (p Point) Since() time.Time {
	if p.TakenAt.IsZero() {
		return p.At
	}
	return p.TakenAt
}

// PointDisk is a volume, or a disk of Nova, in a [Point].
type PointDisk struct {
	VolumeID  string `json:"volume_id" see:"owner"`
	Name      string `json:"name" see:"owner"`
	ProjectID string `json:"project_id" see:"owner" owner:"project"` // at that time
	Size      int64  `json:"size" see:"all"`                         // GiB
	Retained  bool   `json:"retained,omitempty" see:"all"`           // it has been deleted, and stays for its points
}

// Rollback is the return of volumes to a recovery point.
type Rollback struct {
	Set       string   `json:"set" see:"reference"`
	Point     string   `json:"point" see:"all"`
	KeptAs    string   `json:"kept_as" see:"all"`             // the point that has the data from before
	Remaining []string `json:"remaining" see:"reference"`     // volumes that have yet to return; empty once it has ended
	Problem   string   `json:"problem,omitempty" see:"owner"` // of the last try; after the end, why it was given up
	Failover  string   `json:"failover,omitempty" see:"all"`  // that has begun it

	AsOf time.Time `json:"as_of,omitzero" see:"all"` // the moment to which the volumes return
}

// Returning counts the sets whose volumes a failover has left blocked until they have returned to their points.
type Returning struct {
	Count      uint64     `json:"count" see:"all"`
	Stuck      uint64     `json:"stuck" see:"all"`                // of those, the ones whose tries keep failing
	Unattended bool       `json:"unattended,omitempty" see:"all"` // no member works on them now
	Rollbacks  []Rollback `json:"rollbacks" see:"all"`            // the first 50, the stuck ones before the others
}

// FailoverPoints counts what a forced failover has done with the sets of disks that belong together.
type FailoverPoints struct {
	Returned uint64    `json:"returned,omitempty" see:"all"` // to a recovery point; their later writes are kept
	OldestAt time.Time `json:"oldest_at,omitzero" see:"all"` // of those points

	Complete   uint64 `json:"complete,omitempty" see:"all"`    // all their writes had arrived
	OneChanged uint64 `json:"one_changed,omitempty" see:"all"` // no disk had changed since the point
	Newest     uint64 `json:"newest,omitempty" see:"all"`      // the newest writes were chosen
	Uncovered  uint64 `json:"uncovered,omitempty" see:"all"`   // they had no point, or it lacked a disk
	Unfinished uint64 `json:"unfinished,omitempty" see:"all"`  // they are still returning, or their end is not recorded

	// Abandoned counts those that are in use without having returned: a disk lacked the point at the storage, or an
	// operator has accepted one. NamedAbandoned has the first of these sets.
	Abandoned      uint64   `json:"abandoned,omitempty" see:"all"`
	NamedAbandoned []string `json:"named_abandoned,omitempty" see:"reference"` // the first of those sets

	Before     time.Time `json:"before,omitzero" see:"all"`       // as requested in [FailoverRequest].Point
	NotEarlier uint64    `json:"not_earlier,omitempty" see:"all"` // they had no point from before that time, and count above too
}

// MissedTime counts the sets that have not gone back with all their disks, although the request named a time.
func (p FailoverPoints) MissedTime() uint64 {
	if p.Before.IsZero() {
		return 0
	}
	return max(p.NotEarlier, p.Uncovered)
}

// ParseMoment reads a time such as "2027-01-05 11:40:05Z", which is in UTC unless it names a zone, or
// a duration before now, such as 90m or 2d.
func ParseMoment(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	written := strings.Replace(strings.TrimSuffix(text, " UTC"), "T", " ", 1)
	for _, layout := range []string{"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04Z07:00", time.DateTime, "2006-01-02 15:04"} {
		at, err := time.Parse(layout, written)
		if err != nil {
			continue
		}

		// Lists show whole seconds, and the time of a listed point must select that point.
		if at.Nanosecond() == 0 {
			at = at.Add(time.Second - time.Millisecond)
		}
		return at.UTC(), nil
	}

	ago, err := ParseSpan(strings.TrimSuffix(text, " ago"))
	if err != nil || ago <= 0 {
		return time.Time{}, errors.New(`must be a time in UTC such as "2027-01-31 14:05", or a duration ago such as 90m`)
	}
	return now.Add(-ago).UTC(), nil
}

// ParseSpan is like [time.ParseDuration], and also reads whole days such as 7d.
func ParseSpan(text string) (time.Duration, error) {
	number, inDays := strings.CutSuffix(text, "d")
	if days, err := strconv.ParseInt(number, 10, 16); err == nil && inDays {
		return time.Duration(days) * 24 * time.Hour, nil
	}
	return time.ParseDuration(text)
}

func pointsPath(cluster string) string { return "/v1/clusters/" + segment(cluster) + "/points" }

func (h PointHistory) path() string { return pointsPath(h.Cluster) + "/" + segment(h.Set) }

// PointStatus returns the policy of a cluster's recovery points, and what they cover.
func (c *Client) PointStatus(ctx context.Context, cluster string) (PointStatus, error) {
	return ask[PointStatus](ctx, c, request{method: http.MethodGet, path: pointsPath(cluster)})
}

// SetPointPolicy changes some settings, and returns the status. A change that lets points expire earlier
// waits for the retention lock.
func (c *Client) SetPointPolicy(ctx context.Context, cluster string, change PointPolicy) (PointStatus, error) {
	return ask[PointStatus](ctx, c, request{method: http.MethodPut, path: pointsPath(cluster), body: change})
}

// Points returns the recovery points of an instance, a group or a volume, given its ID, the start of that, or its name.
func (c *Client) Points(ctx context.Context, subject string) (PointHistories, error) {
	return ask[PointHistories](ctx, c, request{method: http.MethodGet, path: "/v1/points", query: given("subject", subject), needs: PointsTime})
}

// PointsAt is like [Client.Points], and also selects the points that stand for a time.
func (c *Client) PointsAt(ctx context.Context, subject string, at time.Time) (PointHistories, error) {
	query := given("subject", subject)
	query.Set("at", at.UTC().Format(time.RFC3339Nano))
	return ask[PointHistories](ctx, c, request{method: http.MethodGet, path: "/v1/points", query: query, needs: PointsTime})
}

// DiscardHistory destroys the history of a set, and lets no point join it for an hour. Kept writes stay.
func (c *Client) DiscardHistory(ctx context.Context, h PointHistory) error {
	return c.do(ctx, request{method: http.MethodDelete, path: h.path() + "/history"}, nil)
}

// PointRestore asks that volumes return to a recovery point.
//
//openapi:request points_restore
type PointRestore struct {
	Point   string   `json:"point" request:"required,minLength=1"`
	Volumes []string `json:"volumes" request:"required,maxItems=64,minLength=1"` // must repeat [Point].Restores
}

// RestorePoint locks the stopped instances of a set in Nova, and begins to return their volumes to a point.
// The nodes unlock them some seconds after the rollback has ended, and [Client.UnlockRestored] does so at once.
// Until then, a repeat only returns that rollback.
func (c *Client) RestorePoint(ctx context.Context, h PointHistory, p Point) (Rollback, error) {
	body := PointRestore{Point: p.ID, Volumes: append([]string{}, p.Restores...)}
	return ask[Rollback](ctx, c, request{method: http.MethodPost, path: h.path() + "/rollback", body: body, needs: PointsTime})
}

// Rollback returns the last rollback of a set.
func (c *Client) Rollback(ctx context.Context, h PointHistory) (Rollback, error) {
	return ask[Rollback](ctx, c, request{method: http.MethodGet, path: h.path() + "/rollback"})
}

// UnlockRestored removes the locks of [Client.RestorePoint], and no others. It is refused during a rollback.
func (c *Client) UnlockRestored(ctx context.Context, h PointHistory) error {
	return c.do(ctx, request{method: http.MethodPost, path: h.path() + "/unlock", needs: PointsTime}, nil)
}

// PointCopy asks for a new volume with the data that a volume had at a recovery point.
//
//openapi:request points_copy
type PointCopy struct {
	Point    string `json:"point" request:"required,minLength=1"`
	VolumeID string `json:"volume_id" request:"required,minLength=1"`
}

// CopyPoint begins to create a volume with the data that a volume had at a point, and returns its ID.
func (c *Client) CopyPoint(ctx context.Context, h PointHistory, point, volume string) (string, error) {
	body := PointCopy{Point: point, VolumeID: volume}
	created, err := ask[NewVolume](ctx, c, request{method: http.MethodPost, path: h.path() + "/copies", body: body})
	return created.VolumeID, err
}

// DiscardKeptWrites destroys the data from before a rollback, or a saved point.
func (c *Client) DiscardKeptWrites(ctx context.Context, h PointHistory, point string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: h.path() + "/kept/" + segment(point)}, nil)
}
