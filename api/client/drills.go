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
	Asked     DrillOptions `json:"asked"`
	From      string       `json:"from"`                       // the site that was in use
	Scheduled bool         `json:"scheduled"`                  // the promise has started it
	MaxLoss   string       `json:"max_loss" schema:"duration"` // as promised at its request; empty if nothing was
	Passed    bool         `json:"passed"`                     // all its tests have succeeded; its copies may still exist

	Chosen int `json:"chosen"` // volumes to copy
	Tested int `json:"tested"`
	Failed int `json:"failed"`

	// Drillable is how many volumes a drill of the whole cluster would have tested at that time, or 0 if that is
	// unknown. DrillableDisks of them are disks that Nova keeps itself.
	Drillable      int `json:"drillable,omitempty"`
	DrillableDisks int `json:"drillable_disks,omitempty"` // those of Drillable that Nova keeps itself

	KeptUntil    time.Time `json:"kept_until,omitzero"`      // only while its copies wait for a manual test
	CleanUpError string    `json:"clean_up_error,omitempty"` // only while its clean-up fails

	Volumes        []DrilledVolume `json:"volumes,omitempty"` // those that have failed first; lists and events leave them out
	StayingVolumes Stragglers      `json:"staying_volumes"`
	StayingServers Stragglers      `json:"staying_servers"`
	UnknownServers Stragglers      `json:"unknown_servers"` // they may follow or not

	// Warnings name what else could spoil a failover, and what the forecast could not find out.
	Warnings []string `json:"warnings,omitempty"`

	Boot  *DrillBoot `json:"boot,omitempty"` // as asked, with the servers' ids
	Twins []Twin     `json:"twins,omitempty"`

	Operator string `json:"operator,omitempty"`                 // the name of [Run.RequestedBy], if that is an id
	Oldest   string `json:"oldest,omitempty" schema:"duration"` // the greatest age of its volumes; empty if unknown

	// An old report is abridged: it lacks the volumes that have passed, and its other lists end after five
	// entries. It may stand for more drills of its day, site and result, whose reports are gone.
	Abridged bool `json:"abridged,omitempty"`
	Alike    int  `json:"alike,omitempty"` // further drills of its day, site and result, whose reports are gone
}

// DrillBoot asks a drill to start twins of servers at its target, from the copies of their volumes.
type DrillBoot struct {
	Servers []string `json:"servers" request:"required,minItems=1,maxItems=32,minLength=1"` // up to 32 ids, or names that only one server has
	Network string   `json:"network,omitempty"`                                             // id of an isolated network; empty: no network
	Expect  string   `json:"expect,omitempty"`                                              // regular expression that each console must match
	Timeout string   `json:"timeout,omitempty" schema:"duration"`                           // empty: 10m
}

// Twin is a server that a drill boots. Its times count from when Nova took the request.
type Twin struct {
	Server       string `json:"server"` // id of the original
	Name         string `json:"name"`   // of the original
	ID           string `json:"id"`     // in Nova; empty until Nova takes the request
	Host         string `json:"host"`
	State        string `json:"state" schema:"twin_state"`       // only `ready` says something about the guest
	StartedAfter string `json:"started_after" schema:"duration"` // empty unless Nova has shown it as active
	ReadyAfter   string `json:"ready_after" schema:"duration"`   // empty unless its console has matched
	Problem      string `json:"problem"`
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
	Project string `json:"project,omitempty"`                                  // id
	Group   string `json:"group,omitempty"`                                    // id
	Sample  int    `json:"sample,omitempty" request:"minimum=0,maximum=10000"` // at most so many volumes, others each time; 0: all
	Keep    string `json:"keep,omitempty" schema:"duration"`                   // how long the copies stay after the tests, such as 2h

	// Point copies the last recovery points up to this time. Such a drill does not count for the drill schedule.
	Point time.Time `json:"point,omitzero"`
}

// DrilledVolume is what a drill has found out about one volume.
type DrilledVolume struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Location string `json:"location"` // of its copy, in the storage's terms
	Follows  bool   `json:"follows"`  // a forced failover would promote its replica, whatever that holds
	Copied   bool   `json:"copied"`
	Writable bool   `json:"writable"`
	Equal    bool   `json:"equal"`
	Compared int64  `json:"compared_bytes"`
	Age      string `json:"age" schema:"duration"` // how far its replica was behind, at most; empty if unknown
	Problem  string `json:"problem"`               // empty exactly if it has passed

	PointAt time.Time `json:"point_at,omitzero"` // of the recovery point that was copied; zero for the replica
}

// Stragglers are the volumes or the servers that a forced failover would leave behind.
type Stragglers struct {
	Count int         `json:"count"`
	Named []Straggler `json:"named,omitempty"` // the first 1,000; lists and events leave them out
}

// Straggler is one of [Stragglers].
type Straggler struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	Why  string `json:"why"`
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
	Drills []Run  `json:"drills"`
	Next   string `json:"next,omitempty"` // marker of the next page
}

// AbandonDrill ends a drill whose clean-up fails, and leaves its copies on the storage.
func (c *Client) AbandonDrill(ctx context.Context, id string) (Run, error) {
	return ask[Run](ctx, c, request{method: http.MethodPost, path: "/v1/drills/" + segment(id) + "/abandon"})
}

// Terms are what a promise says. The zero value promises nothing.
//
//openapi:request promise_set nullable
type Terms struct {
	MaxLoss    string `json:"max_loss,omitempty" schema:"duration"`               // the longest span of writes that a forced failover may lose, such as 5m
	DrillEvery string `json:"drill_every,omitempty" schema:"duration"`            // how often a drill of each target must pass, such as 24h
	Sample     int    `json:"sample,omitempty" request:"minimum=0,maximum=10000"` // volumes in those drills; 0: all
}

// Promise is what the operators of a cluster vouch for, and whether its sites keep that.
type Promise struct {
	Terms

	SetBy string     `json:"set_by,omitempty"`
	SetAt time.Time  `json:"set_at,omitzero"`
	Sites []Standing `json:"sites"` // those that are not in use
}

// Standing is what drills and measurements have shown of a site.
type Standing struct {
	BackendID string    `json:"backend_id"`
	Passed    string    `json:"passed"` // id of the last drill that has passed with as many volumes as promised
	PassedAt  time.Time `json:"passed_at,omitzero"`
	Caveat    string    `json:"caveat,omitempty"` // why a failover may not bring everything back, by that drill
	Failed    string    `json:"failed"`           // id of the last drill that has failed, unless later ones have passed what failed in it
	NextAt    time.Time `json:"next_at,omitzero"` // when a drill starts by itself
	Breaches  []Breach  `json:"breaches,omitempty"`
}

// Breach is a way in which a site fails its cluster.
type Breach struct {
	Kind    string `json:"kind" schema:"breach_kind"`
	Message string `json:"message"`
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
