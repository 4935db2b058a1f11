package client

import (
	"context"
	"iter"
	"net/http"
	"time"
)

// Drill is the part of a [Run] that only a drill has. The calls that show, follow and cancel a run
// work on drills, too.
type Drill struct {
	Asked     DrillOptions `json:"asked" see:"all"`
	From      string       `json:"from" see:"all"`                       // the site that was in use
	Scheduled bool         `json:"scheduled" see:"all"`                  // the promise has started it
	MaxLoss   string       `json:"max_loss" see:"all" schema:"duration"` // as promised at its request; empty if nothing was
	Passed    bool         `json:"passed" see:"all"`                     // all its tests have succeeded; its copies may still exist

	Chosen int `json:"chosen" see:"all"` // volumes to copy
	Tested int `json:"tested" see:"all"`
	Failed int `json:"failed" see:"all"`

	// Drillable is how many volumes a drill of the whole cluster would have tested at that time, or 0 if that is
	// unknown. DrillableDisks of them are disks that Nova keeps itself.
	Drillable      int `json:"drillable,omitempty" see:"all"`
	DrillableDisks int `json:"drillable_disks,omitempty" see:"all"` // those of Drillable that Nova keeps itself

	KeptUntil    time.Time `json:"kept_until,omitzero" see:"all"`           // only while its copies wait for a manual test
	CleanUpError string    `json:"clean_up_error,omitempty" see:"operator"` // only while its clean-up fails

	Volumes        []DrilledVolume `json:"volumes,omitempty" see:"all"` // those that have failed first; lists and events leave them out
	StayingVolumes Stragglers      `json:"staying_volumes" see:"all"`
	StayingServers Stragglers      `json:"staying_servers" see:"all"`
	UnknownServers Stragglers      `json:"unknown_servers" see:"all"` // they may follow or not

	// Warnings name what else could spoil a failover, and what the forecast could not find out.
	Warnings []string `json:"warnings,omitempty" see:"operator"`

	Boot  *DrillBoot `json:"boot,omitempty" see:"all"` // as asked, with the servers' ids
	Twins []Twin     `json:"twins,omitempty" see:"all"`

	Operator string `json:"operator,omitempty" see:"all"`                 // the name of [Run.RequestedBy], if that is an id
	Oldest   string `json:"oldest,omitempty" see:"all" schema:"duration"` // the greatest age of its volumes; empty if unknown

	// An old report is abridged: it lacks the volumes that have passed, and its other lists end after five
	// entries. It may stand for more drills of its day, site and result, whose reports are gone.
	Abridged bool `json:"abridged,omitempty" see:"all"`
	Alike    int  `json:"alike,omitempty" see:"all"` // further drills of its day, site and result, whose reports are gone
}

// DrillBoot asks a drill to start twins of servers at its target, from the copies of their volumes.
type DrillBoot struct {
	Servers []string `json:"servers" see:"reference" request:"required,minItems=1,maxItems=32,minLength=1"` // up to 32 ids, or names that only one server has
	Network string   `json:"network,omitempty" see:"all"`                                                   // id of an isolated network; empty: no network
	Expect  string   `json:"expect,omitempty" see:"censored"`                                               // regular expression that each console must match
	Timeout string   `json:"timeout,omitempty" see:"all" schema:"duration"`                                 // empty: 10m
}

// Twin is a server that a drill boots. Its times count from when Nova took the request.
type Twin struct {
	Server       string `json:"server" see:"owner" owner:"record"` // id of the original
	Name         string `json:"name" see:"owner"`                  // of the original
	ID           string `json:"id" see:"id"`                       // in Nova; empty until Nova takes the request
	Host         string `json:"host" see:"all"`
	State        string `json:"state" see:"all" schema:"twin_state"`       // only `ready` says something about the guest
	StartedAfter string `json:"started_after" see:"all" schema:"duration"` // empty unless Nova has shown it as active
	ReadyAfter   string `json:"ready_after" see:"all" schema:"duration"`   // empty unless its console has matched
	Problem      string `json:"problem" see:"owner"`
}

// States of a [Twin]. It keeps the last one after the clean-up.
//
//openapi:enum twin_state
const (
	TwinUnstarted = "unstarted"
	TwinStarted   = "started" // says nothing about its guest
	TwinReady     = "ready"   // its console has matched
	TwinFailed    = "failed"
)

// DrillOptions says which volumes a drill copies, and for how long.
type DrillOptions struct {
	Project string `json:"project,omitempty" see:"owner" owner:"project"`                // id
	Group   string `json:"group,omitempty" see:"reference"`                              // id
	Sample  int    `json:"sample,omitempty" see:"all" request:"minimum=0,maximum=10000"` // at most so many volumes, others each time; 0: all
	Keep    string `json:"keep,omitempty" see:"all" schema:"duration"`                   // how long the copies stay after the tests, such as 2h

	// Point copies the last recovery points up to this time. Such a drill does not count for the drill schedule.
	Point time.Time `json:"point,omitzero" see:"all"`
}

// DrilledVolume is what a drill has found out about one volume.
type DrilledVolume struct {
	ID       string `json:"id" see:"id" owner:"record"`
	Name     string `json:"name" see:"owner"`
	Location string `json:"location" see:"owner"` // of its copy, in the storage's terms
	Follows  bool   `json:"follows" see:"all"`    // a forced failover would promote its replica, whatever that holds
	Copied   bool   `json:"copied" see:"all"`
	Writable bool   `json:"writable" see:"all"`
	Equal    bool   `json:"equal" see:"all"`
	Compared int64  `json:"compared_bytes" see:"all"`
	Age      string `json:"age" see:"all" schema:"duration"` // how far its replica was behind, at most; empty if unknown
	Problem  string `json:"problem" see:"owner"`             // empty exactly if it has passed

	PointAt time.Time `json:"point_at,omitzero" see:"all"` // of the recovery point that was copied; zero for the replica
}

// Stragglers are the volumes or the servers that a forced failover would leave behind.
type Stragglers struct {
	Count int         `json:"count" see:"all"`
	Named []Straggler `json:"named,omitempty" see:"all"` // the first 1,000; lists and events leave them out
}

// Straggler is one of [Stragglers].
type Straggler struct {
	ID   string `json:"id" see:"id" owner:"record"`
	Name string `json:"name" see:"owner"`
	Why  string `json:"why" see:"owner"`
}

// DrillRequest asks for a drill.
//
//openapi:request drill_request nullable
type DrillRequest struct {
	DrillOptions

	Cluster   string `json:"cluster" request:"required"` // or the host of a standalone service
	BackendID string `json:"backend_id,omitempty"`       // empty selects the only site that is not in use
	Reason    string `json:"reason,omitempty"`

	Boot    *DrillBoot `json:"boot,omitempty"`
	Backups int        `json:"backups,omitempty" request:"minimum=0,maximum=10000"` // of so many volumes, to read and check
}

// RequestDrill starts a drill. The key works as in [Client.RequestFailover].
func (c *Client) RequestDrill(ctx context.Context, r DrillRequest, key string) (Run, error) {
	start := request{method: http.MethodPost, path: "/v1/drills", body: r, key: key}
	if r.Boot != nil {
		start.needs = DrillBootTime
	}
	return ask[Run](ctx, c, start)
}

// DrillBootTime is how long a node waits for Nova to describe the instances that a drill is to boot.
const DrillBootTime = 2 * time.Minute

// Drills yields the drills of a cluster, like [Client.Runs].
func (c *Client) Drills(ctx context.Context, cluster string) iter.Seq2[Run, error] {
	return c.FindDrills(ctx, DrillQuery{Cluster: cluster})
}

// DrillQuery selects drills. The zero value selects all.
type DrillQuery struct {
	Cluster string    `json:"cluster,omitempty"`
	Since   time.Time `json:"since,omitzero"` // requested then or later
	Before  time.Time `json:"before,omitzero"`

	// Reports asks for the abridged report of each drill, with its [Run.Record].
	Reports bool `json:"-"`
}

// Selects reports whether the query is for a drill of a cluster that was requested at some time.
func (q DrillQuery) Selects(cluster string, at time.Time) bool {
	return (q.Cluster == "" || cluster == q.Cluster) && !at.Before(q.Since) && (q.Before.IsZero() || at.Before(q.Before))
}

// FindDrills yields the drills that a query selects, newest first. It reads a page when that is needed.
func (c *Client) FindDrills(ctx context.Context, q DrillQuery) iter.Seq2[Run, error] {
	return pages(func(marker string) ([]Run, string, error) {
		query := given("cluster", q.Cluster, "marker", marker, "limit", "200")
		for name, at := range map[string]time.Time{"since": q.Since, "before": q.Before} {
			if !at.IsZero() {
				query.Set(name, at.Format(time.RFC3339Nano))
			}
		}
		if q.Reports {
			query.Set("reports", "true")
		}
		page, err := ask[DrillPage](ctx, c, request{method: http.MethodGet, path: "/v1/drills", query: query})
		return page.Drills, page.Next, err
	})
}

// DrillPage is one answer to GET /v1/drills.
type DrillPage struct {
	Drills []Run  `json:"drills" see:"all"`
	Next   string `json:"next,omitempty" see:"all"` // marker of the next page
}

// AbandonDrill ends a drill whose clean-up fails, and leaves its copies on the storage.
func (c *Client) AbandonDrill(ctx context.Context, id string) (Run, error) {
	return ask[Run](ctx, c, request{method: http.MethodPost, path: "/v1/drills/" + segment(id) + "/abandon"})
}

// Terms are what a promise says. The zero value promises nothing.
//
//openapi:request promise_set nullable
type Terms struct {
	MaxLoss    string `json:"max_loss,omitempty" see:"all" schema:"duration"`               // the longest span of writes that a forced failover may lose, such as 5m
	DrillEvery string `json:"drill_every,omitempty" see:"all" schema:"duration"`            // how often a drill of each target must pass, such as 24h
	Sample     int    `json:"sample,omitempty" see:"all" request:"minimum=0,maximum=10000"` // volumes in those drills; 0: all
}

// Promise is what the operators of a cluster vouch for, and whether its sites keep that.
type Promise struct {
	Terms

	SetBy string     `json:"set_by,omitempty" see:"all"`
	SetAt time.Time  `json:"set_at,omitzero" see:"all"`
	Sites []Standing `json:"sites" see:"all"` // those that are not in use
}

// Standing is what drills and measurements have shown of a site.
type Standing struct {
	BackendID string    `json:"backend_id" see:"all"`
	Passed    string    `json:"passed" see:"all"` // id of the last drill that has passed with as many volumes as promised
	PassedAt  time.Time `json:"passed_at,omitzero" see:"all"`
	Caveat    string    `json:"caveat,omitempty" see:"operator"` // why a failover may not bring everything back, by that drill
	Failed    string    `json:"failed" see:"all"`                // id of the last drill that has failed, unless later ones have passed what failed in it
	NextAt    time.Time `json:"next_at,omitzero" see:"all"`      // when a drill starts by itself
	Breaches  []Breach  `json:"breaches,omitempty" see:"all"`
}

// Breach is a way in which a site fails its cluster.
type Breach struct {
	Kind    string `json:"kind" see:"all" schema:"breach_kind"`
	Message string `json:"message" see:"censored"`
}

// Kinds of a [Breach].
//
//openapi:enum breach_kind
const (
	BreachLoss    = "loss"
	BreachFailed  = "drill_failed"
	BreachOverdue = "drill_overdue"
)

// SetPromise replaces the promise of a cluster.
func (c *Client) SetPromise(ctx context.Context, cluster string, t Terms) (Cluster, error) {
	return ask[Cluster](ctx, c, request{method: http.MethodPut, path: "/v1/clusters/" + segment(cluster) + "/promise", body: t})
}
