package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"time"
)

// Failover is one attempt to switch a cluster or a standalone service to another site.
type Failover struct {
	Naming

	ID          string           `json:"id" see:"all" schema:"uuid"`
	Cluster     string           `json:"cluster,omitempty" see:"all"`     // empty for a standalone service, which sets Host
	Host        string           `json:"host,omitempty" see:"all"`        // the service that fails over, if it is outside clusters
	Group       string           `json:"group,omitempty" see:"reference"` // set if only this replication group fails over
	Target      string           `json:"target" see:"all"`
	From        string           `json:"from" see:"all"`
	Mode        string           `json:"mode" see:"all" schema:"mode"`
	Phase       string           `json:"phase" see:"all" schema:"phase"`
	Attempt     uint64           `json:"attempt" see:"all"`
	Executor    string           `json:"executor" see:"all"`
	Reason      string           `json:"reason" see:"censored"`
	RequestedBy string           `json:"requested_by" see:"all"`
	Error       string           `json:"error" see:"operator"`
	RequestedAt time.Time        `json:"requested_at,omitzero" see:"all" schema:"nullable"`
	PromotingAt time.Time        `json:"promoting_at,omitzero" see:"all" schema:"nullable"` // start of the first attempt
	SwitchedAt  time.Time        `json:"switched_at,omitzero" see:"all" schema:"nullable"`
	FinishedAt  time.Time        `json:"finished_at,omitzero" see:"all" schema:"nullable"`
	Epoch       uint64           `json:"epoch" see:"all"` // epoch that the switch created; 0 before it
	Results     FailoverResults  `json:"results" see:"all"`
	Index       uint64           `json:"index" see:"all"` // log index of its last change
	Members     []FailoverMember `json:"members" see:"all"`
	Attempts    []Attempt        `json:"attempts" see:"all"` // the last 32

	// Unknown reports that the outcome of some attempt is unknown. After a failover that
	// failed so, no member serves until another one succeeds.
	Unknown bool `json:"unknown" see:"all"`

	// Expired reports that the leader aborted the failover because its request was committed late.
	Expired bool `json:"expired,omitempty" see:"all"`
	// Completes says that it promotes only [PendingVolumes], and switches no site.
	Completes bool `json:"completes,omitempty" see:"all"`

	// Contact is zero if no member knew one.
	Contact Contact `json:"last_contact,omitzero" see:"all"`

	// Recovery is set by the switch of a forced failover, unless Contact tells everything.
	Recovery *FailoverRecovery `json:"recovery,omitempty" see:"all"`

	ChangedSnapshotCount uint64   `json:"changed_snapshot_count,omitempty" see:"all"`  // snapshots that the switch has promoted with other bytes
	ChangedSnapshots     []string `json:"changed_snapshots,omitempty" see:"reference"` // the IDs of the first 20

	ClosedSnapshotCount uint64   `json:"closed_snapshot_count,omitempty" see:"all"`  // snapshots that the switch has put into error, because their replicas had not been compared
	ClosedSnapshots     []string `json:"closed_snapshots,omitempty" see:"reference"` // the first of them

	// Returned has the first 50 instances that go back to a recovery point, the one with the oldest point first.
	Returned []ReturnedInstance `json:"returned,omitempty" see:"all"`

	DamageRisk DamageRisk `json:"damage_risk,omitzero" see:"all"`

	// Unverified has the first of the volumes that DamageRisk counts. Lists leave it out.
	Unverified []UnverifiedVolume `json:"unverified_volumes,omitempty" see:"all"`

	// AttachedClients counts the clients that a planned failover has not stopped. What they wrote during
	// the switch, or afterwards, is not in the volumes.
	AttachedClients uint64 `json:"attached_clients,omitempty" see:"all"`

	// Blocked are the volumes that the switch has promoted, and that wait for an operator's consent.
	Blocked BlockedVolumes `json:"blocked,omitzero" see:"all"`

	// Returning has the rollbacks to recovery points that are still open after the switch. Lists leave it out.
	Returning Returning `json:"returning,omitzero" see:"all"`

	// Record holds the facts of a failover that has ended, as JSON. The audit files of the
	// nodes hold the SHA-256 of these bytes. Lists leave it out.
	Record json.RawMessage `json:"record,omitempty" see:"operator"`

	// Now is how an unfinished failover stood when the node answered. Lists leave it out.
	Now Moment `json:"now,omitzero" see:"all"`

	// Run is the ID of the run around the failover, if it has one.
	Run string `json:"run,omitempty" see:"all" schema:"uuid"`

	// Runs holds that run and the later ones in which servers followed, oldest first. Lists
	// leave it out.
	Runs []Run `json:"runs,omitempty" see:"all"`
}

// Contact is the last measurement before a failover in which the old site still worked.
type Contact struct {
	At   time.Time `json:"at" see:"all"`
	Lag  string    `json:"lag" see:"all"`  // how far the target was behind then; empty if unknown
	Down bool      `json:"down" see:"all"` // the cluster has not worked since
}

// Moment is how an unfinished failover stands.
type Moment struct {
	At       time.Time `json:"at" see:"all"` // by the clock of the node that answered
	WaitsFor []Awaited `json:"waits_for" see:"all"`
}

// Awaited is a member that a failover waits for.
type Awaited struct {
	Host      string `json:"host" see:"all"`
	GivenUpIn string `json:"given_up_in" see:"all" schema:"duration"` // after that time at the latest, the failover continues without it
}

// Left returns GivenUpIn as a duration, or 0 if it cannot be read.
func (a Awaited) Left() time.Duration {
	left, _ := time.ParseDuration(a.GivenUpIn) // 0 if absent
	return left
}

// Attempt is one assignment of a failover to a member, the executor.
//
//openapi:name failover_attempt
type Attempt struct {
	Number     uint64    `json:"number" see:"all"`
	Executor   string    `json:"executor" see:"all"`
	AssignedAt time.Time `json:"assigned_at,omitzero" see:"all" schema:"nullable"`
	ClaimedAt  time.Time `json:"claimed_at,omitzero" see:"all" schema:"nullable"`
	ClaimIndex uint64    `json:"claim_index" see:"all"` // second half of the fencing token
	EndedAt    time.Time `json:"ended_at,omitzero" see:"all" schema:"nullable"`
	End        string    `json:"end" see:"all" schema:"attempt_end"` // empty while it is under way
	Error      string    `json:"error" see:"censored"`
}

// Ends of an attempt.
//
//openapi:enum attempt_end ""
const (
	AttemptSwitched  = "switched"  // the target is promoted
	AttemptRefused   = "refused"   // the driver refused, and promoted nothing
	AttemptNotBegun  = "not-begun" // the driver changed nothing
	AttemptUnknown   = "unknown"   // the driver's call ended, and may have promoted something
	AttemptUnclaimed = "unclaimed" // the executor did not claim in time
	AttemptLost      = "lost"      // the executor claimed, and did not report
)

// Phases of a failover. The last three are final.
//
//openapi:enum phase
const (
	PhasePreparing = "preparing" // the steps of its run that come first have not ended; lists and events have only the run
	PhaseDraining  = "draining"
	PhasePromoting = "promoting"
	PhaseSwitching = "switching"
	PhaseDone      = "done"
	PhaseFailed    = "failed"
	PhaseAborted   = "aborted"
)

// Modes of a failover.
//
//openapi:enum mode
const (
	Forced  = "forced"  // presumes that the site in use is lost
	Planned = "planned" // loses no data of the clients that are stopped
)

// ClusterName returns the cluster, or the host of a standalone service.
func (f Failover) ClusterName() string { return cmp.Or(f.Cluster, f.Host) }

// Subject returns what is failing over: the cluster, the host or the group.
func (f Failover) Subject() string {
	if f.Group != "" {
		return "group " + f.Group + " of " + f.ClusterName()
	}
	return f.ClusterName()
}

// Finished reports whether the failover has ended, with or without success.
func (f Failover) Finished() bool {
	return f.Phase == PhaseDone || f.Phase == PhaseFailed || f.Phase == PhaseAborted
}

// Settled reports whether the failover has ended, and all its rollbacks have too, apart from those that are stuck.
func (f Failover) Settled() bool { return f.Finished() && f.Returning.Count == f.Returning.Stuck }

// Partial reports whether the failover is done but left behind or blocked a volume, could not return an instance to
// its recovery point, or left behind a member that is up. A member that is down follows when it returns.
func (f Failover) Partial() bool {
	missedPoints := f.Returning.Stuck > 0 || (f.Recovery != nil && f.Recovery.Points.Abandoned+f.Recovery.Points.MissedTime() > 0)
	volumesUnusable := f.Results.Failed > 0 || f.Blocked.Count > 0 || missedPoints
	return f.Phase == PhaseDone && (volumesUnusable || slices.ContainsFunc(f.Members, FailoverMember.Stayed))
}

// FailoverResults counts the volumes that reported a result of their own.
type FailoverResults struct {
	Staged  uint64         `json:"staged" see:"all"`
	Failed  uint64         `json:"failed" see:"all"`
	Volumes []FailedVolume `json:"volumes" see:"all"` // the first 50 that did not follow

	Unreplicated uint64 `json:"unreplicated" see:"all"` // volumes left at another site because they are not replicated

	Disks uint64 `json:"disks,omitempty" see:"all"` // how many of Volumes are disks of Nova that still exist
}

// NotFollowed returns how many volumes did not follow, for any reason.
func (r FailoverResults) NotFollowed() uint64 { return r.Failed + r.Unreplicated }

// FailedVolume is a volume that did not follow a failover.
type FailedVolume struct {
	ID     string `json:"id" see:"id" owner:"record"`
	Reason string `json:"reason" see:"owner"`         // the driver's message; may be empty
	Name   string `json:"name,omitempty" see:"owner"` // only of a pending disk that Nova keeps itself
}

// NameVolumes adds the present names to volumes that did not follow. A record omits them, because
// it never changes. A volume that was deleted, or that the caller may not see, keeps its ID alone.
func (c *Client) NameVolumes(ctx context.Context, volumes []FailedVolume) {
	for i, failed := range volumes {
		if IsHidden(failed.ID) {
			continue
		}
		if v, err := c.Volume(ctx, failed.ID); err == nil {
			volumes[i].Name = v.Name
		}
	}
}

// FailoverMember is the progress of one cluster member in a failover.
type FailoverMember struct {
	Host            string    `json:"host" see:"all"`
	State           string    `json:"state" see:"all" schema:"member_progress"`
	Epoch           uint64    `json:"epoch" see:"all"`
	ActiveBackendID string    `json:"active_backend_id" see:"all"`
	Error           string    `json:"error" see:"censored"`
	At              time.Time `json:"at,omitzero" see:"all" schema:"nullable"`
	Up              *bool     `json:"up" see:"all"` // nil if no leader answered

	// Reports holds the states of the member until the failover ended.
	Reports []MemberReport `json:"reports" see:"all"`
}

// MemberReport is one state of a member during a failover.
type MemberReport struct {
	State string    `json:"state" see:"all" schema:"member_progress"`
	At    time.Time `json:"at,omitzero" see:"all" schema:"nullable"`
	Error string    `json:"error" see:"censored"`
}

// Stayed reports whether the member did not follow although it could have.
func (m FailoverMember) Stayed() bool {
	return m.State == MemberError || m.State != MemberSwitched && m.Up != nil && *m.Up
}

// States of a member in a failover.
//
//openapi:enum member_progress
const (
	MemberWaiting  = "waiting"
	MemberDrained  = "drained"
	MemberSwitched = "switched"
	MemberError    = "error"
)

// FailoverRequest describes a failover of a cluster or a host, or of one replication
// group there. Set exactly one of Cluster and Host. Unless AllowAttached is set, Lockstep
// rejects the failover of a group with attached volumes, and a planned failover with attached
// clients that its run does not stop.
type FailoverRequest struct {
	Cluster       string `json:"cluster,omitempty"`
	Host          string `json:"host,omitempty"`
	Group         string `json:"group,omitempty"`                 // group ID
	AllowAttached bool   `json:"allow_attached_volume,omitempty"` // fail over even if volumes of the group are attached, or if a planned failover has attached clients that it does not stop
	BackendID     string `json:"backend_id,omitempty"`            // may be empty if there is only one target
	Mode          string `json:"mode,omitempty" schema:"mode" request:"unchecked"`
	Reason        string `json:"reason,omitempty"`
	PlanVersion   string `json:"plan_version,omitempty"` // refuse with CodeStale unless the plan still has this version

	Situation string `json:"-"` // see [HeaderSituation]

	Recovery string    `json:"recovery,omitempty"`  // only if forced: consistent, point or newest, in place of the choices of owners and of the cluster
	Point    time.Time `json:"point,omitzero"`      // only if forced: each instance returns to its last recovery point up to this time, in RFC 3339
	AllowGap bool      `json:"allow_gap,omitempty"` // even if Point is in a gap of an instance's history

	// AllowWorkingSite lets a forced failover leave a site that works. A Situation that shows the site working does too.
	AllowWorkingSite bool `json:"allow_working_site,omitempty"`
}

// Plan is what a failover would do.
type Plan struct {
	Naming

	Version  string    `json:"version" see:"all"` // changes with the request, the cluster's site, the result of any check, and what stays behind
	Cluster  string    `json:"cluster" see:"all"`
	Group    string    `json:"group" see:"reference"`
	From     string    `json:"from" see:"all"`
	Target   string    `json:"target" see:"all"`
	Mode     string    `json:"mode" see:"all" schema:"mode"`
	Possible bool      `json:"possible" see:"all"` // no check has failed
	Expected string    `json:"expected" see:"all"` // median duration of the last failovers like it; empty without one
	Checks   []Check   `json:"checks" see:"all"`
	MadeAt   time.Time `json:"made_at" see:"all"`

	// Situation is that of the cluster when the plan was begun, see [HeaderSituation].
	Situation string `json:"situation,omitempty" see:"all"`

	// Completes says that the failover would promote only [PendingVolumes].
	Completes bool `json:"completes,omitempty" see:"all"`

	// Servers is set if the request asks that servers follow, and Nova has answered. Version does not cover them.
	Servers *ServerPlan `json:"servers,omitempty" see:"all"`

	// AttachedClients counts the clients that a planned failover would not stop. They need
	// [FailoverRequest].AllowAttached.
	AttachedClients uint64 `json:"attached_clients,omitempty" see:"all"`
}

// Check is one thing that decides how a failover would go.
//
//openapi:name plan_check
type Check struct {
	Name       string    `json:"name" see:"all" enum:"request,quorum,reach,replication,points,copies,blocked,members,volumes,attachments,backups,migrations,keys,steps,servers,promise,replicas,setup,consistency,readiness,zone,capacity"`
	Result     string    `json:"result" see:"all" schema:"check_result"`
	Value      string    `json:"value" see:"censored"`                             // what was found, in a few words
	Threshold  string    `json:"threshold" see:"censored"`                         // the values that pass
	Message    string    `json:"message" see:"operator"`                           // what was found, and what to do about it
	MeasuredAt time.Time `json:"measured_at,omitzero" see:"all" schema:"nullable"` // zero if the replicated state says so
}

// Results of a [Check].
//
//openapi:enum check_result
const (
	CheckOK      = "ok"
	CheckWarning = "warning"
	CheckFailed  = "failed"
)

// Label returns the name of the check for people, in the words of the commands.
func (c Check) Label() string {
	switch c.Name {
	case "promise":
		return "rpo"
	case "servers":
		return "instances"
	}
	return c.Name
}

// Strands reports whether the check has found volumes that stay at the old site.
func (c Check) Strands() bool { return c.Name == "volumes" && c.Result == CheckWarning }

// PlanFailover returns what a failover would do, and starts none.
func (c *Client) PlanFailover(ctx context.Context, r FailoverRequest) (Plan, error) {
	return c.PlanRun(ctx, RunRequest{FailoverRequest: r})
}

// RequestFailover starts a failover and returns once the request is committed. If the
// key was used before, it returns the earlier failover. An empty key always starts a new
// one.
func (c *Client) RequestFailover(ctx context.Context, r FailoverRequest, key string) (Failover, error) {
	return c.RequestRun(ctx, RunRequest{FailoverRequest: r}, key)
}

// AbortFailover ends a failover that has not promoted anything yet.
func (c *Client) AbortFailover(ctx context.Context, id string) (Failover, error) {
	return ask[Failover](ctx, c, request{method: http.MethodPost, path: "/v1/failovers/" + segment(id) + "/abort"})
}

// Failover returns one failover.
func (c *Client) Failover(ctx context.Context, id string) (Failover, error) {
	return c.WaitFailover(ctx, id, 0, 0)
}

// WaitFailover returns a failover once it has changed after the given log index, has
// ended, or wait has passed.
func (c *Client) WaitFailover(ctx context.Context, id string, after uint64, wait time.Duration) (Failover, error) {
	return ask[Failover](ctx, c, blockingRead("/v1/failovers/"+segment(id), after, wait))
}

// FollowFailover yields a failover now, after each change and every two seconds, until it
// is [Failover.Settled]. If nodes that have answered before become unreachable, it retries until ctx ends.
// An error is the last value that it yields.
func (c *Client) FollowFailover(ctx context.Context, id string) iter.Seq2[Failover, error] {
	return follow(ctx, c, "/v1/failovers/"+segment(id), func(f Failover) (uint64, bool) { return f.Index, f.Settled() })
}

// FailoverPage is a page of failovers, newest first.
type FailoverPage struct {
	Failovers []Failover `json:"failovers" see:"all"`
	Next      string     `json:"next" see:"all"` // marker of the next page; empty on the last one
}

// Failovers yields the failovers of a cluster, newest first. An empty name selects all
// clusters. An error is the last value that it yields.
func (c *Client) Failovers(ctx context.Context, cluster string) iter.Seq2[Failover, error] {
	return pages(func(marker string) ([]Failover, string, error) {
		query := given("cluster", cluster, "marker", marker)
		page, err := ask[FailoverPage](ctx, c, request{method: http.MethodGet, path: "/v1/failovers", query: query})
		return page.Failovers, page.Next, err
	})
}

// pages yields the records of all pages. It starts with an empty marker and ends when
// read returns an empty one.
func pages[T any](read func(marker string) (page []T, next string, err error)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		marker := ""
		for {
			page, next, err := read(marker)
			if err != nil {
				var none T
				yield(none, err)
				return
			}

			for _, item := range page {
				if !yield(item, nil) {
					return
				}
			}

			switch next {
			case "":
				return
			case marker: // a repeated marker would loop forever
				var none T
				yield(none, fmt.Errorf("the page after %q ends where it begins", marker))
				return
			}
			marker = next
		}
	}
}

// PendingVolumes have missed a forced failover because the target could not promote their replicas. Another forced
// failover to that site completes them, and leaves the other volumes alone.
type PendingVolumes struct {
	Site    string         `json:"site" see:"all"`
	Group   string         `json:"group,omitempty" see:"reference"` // the request must name it, because it is at another site than its cluster
	Count   int            `json:"count" see:"all"`
	Volumes []FailedVolume `json:"volumes" see:"all"` // the first 50

	Disks int `json:"disks,omitempty" see:"all"` // those of Count that Nova keeps itself
}
