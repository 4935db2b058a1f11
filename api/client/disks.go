package client

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
)

// The stages of an instance's disks, in their order.
//
//openapi:enum disk_stage
const (
	DisksWaiting    = "waiting"    // a problem keeps the replication from starting
	DisksFlattening = "flattening" // a disk still shares data with its Glance image
	DisksCopying    = "copying"    // a replica is incomplete, or has not been checked
	DisksReplicated = "replicated"
)

// The stages into which a failover can put an instance's disks.
//
//openapi:enum disk_stage
const (
	DisksLeftBehind     = "left_behind"      // only another site has the current disks
	DisksPending        = "failover_pending" // a forced failover could not promote a replica
	DisksNotReprotected = "not_reprotected"  // the disks have failed over, and the former primary does not follow yet
)

// DiskSelection says for which instances a cluster replicates the disks that Nova keeps itself. An instance
// is selected if it meets any condition.
//
//openapi:request disks_select
type DiskSelection struct {
	All      bool     `json:"all" see:"all" request:"required"`
	Projects []string `json:"projects" see:"reference" request:"maxItems=1000,minLength=1"` // ids
	Property string   `json:"property" see:"censored" request:"maxLength=511"`              // KEY=VALUE, in the instance's metadata
	Rate     int64    `json:"rate" see:"all" request:"minimum=0,maximum=1099511627776"`     // of flattening, in bytes per second; 0 in a request keeps the present one
}

// SelectsAny reports whether any instance could be selected.
func (s DiskSelection) SelectsAny() bool { return s.All || len(s.Projects) > 0 || s.Property != "" }

// DiskReplication is the selection of a cluster, and the progress of the instances whose disks it has found.
type DiskReplication struct {
	Cluster   string          `json:"cluster" see:"all"`
	Selection DiskSelection   `json:"selection" see:"all"`
	Instances []InstanceDisks `json:"instances" see:"all"` // the first 1000: those with a problem, and then by stage

	// These count all instances.
	LeftBehind     int `json:"left_behind" see:"all"`      // only another site has their current disks
	Pending        int `json:"failover_pending" see:"all"` // a forced failover could not promote one of their replicas
	NotReprotected int `json:"not_reprotected" see:"all"`  // their disks have failed over, and the former primary does not follow yet
	Waiting        int `json:"waiting" see:"all"`
	Flattening     int `json:"flattening" see:"all"`
	Copying        int `json:"copying" see:"all"`
	Replicated     int `json:"replicated" see:"all"`
	Problems       int `json:"problems" see:"all"`  // in any stage
	Advancing      int `json:"advancing" see:"all"` // neither replicated nor with a problem

	SharedBytes int64 `json:"shared_bytes" see:"all"` // what is left to flatten
}

// Total returns the number of instances in all stages.
func (r DiskReplication) Total() int {
	return r.LeftBehind + r.Pending + r.NotReprotected + r.Waiting + r.Flattening + r.Copying + r.Replicated
}

// InstanceDisks is an instance with the disks that Nova keeps for it.
type InstanceDisks struct {
	ID      string         `json:"id" see:"id"`
	Name    string         `json:"name" see:"owner"`
	Project string         `json:"project" see:"owner" owner:"project"`
	Host    string         `json:"host" see:"all"` // empty if Nova no longer knows the instance
	Stage   string         `json:"stage" see:"all" schema:"disk_stage"`
	Problem string         `json:"problem" see:"owner"` // cause and remedy
	Disks   []InstanceDisk `json:"disks" see:"all"`
}

// InstanceDisk is a disk that Nova keeps itself.
type InstanceDisk struct {
	ID          string `json:"id" see:"id" owner:"record"`
	Name        string `json:"name" see:"owner"`         // on the storage
	DisplayName string `json:"display_name" see:"owner"` // with the name of the instance in place of its ID, as other reports show it
	Size        int64  `json:"size" see:"all"`           // GiB, rounded up
	Replicated  bool   `json:"replicated" see:"all"`     // its replication is enabled, but the replica may be incomplete
	SharedBytes int64  `json:"shared_bytes" see:"all"`   // what it still shares with its image
}

// What a selection means for an instance.
//
//openapi:enum disk_change
const (
	DisksStart = "start" // it is selected, and not replicated yet
	DisksKeep  = "keep"
	DisksStop  = "stop" // it is no longer selected
)

// DiskPlan is the dry run of a selection. It leaves out the instances for which Nova keeps no disk.
type DiskPlan struct {
	Cluster   string         `json:"cluster" see:"all"`
	Selection DiskSelection  `json:"selection" see:"all"`
	Instances []PlannedDisks `json:"instances" see:"all"` // the first 1000: those with a problem, and then stop, start and keep

	// These count all instances.
	Start    int `json:"start" see:"all"` // selected instances that are not replicated yet
	Keep     int `json:"keep" see:"all"`
	Stop     int `json:"stop" see:"all"`     // instances that are no longer selected
	Problems int `json:"problems" see:"all"` // instances whose start or stop needs an operator

	// Unmeasured counts the replicated instances with a disk whose protection is unknown, as it is
	// until the driver's next measurement.
	Unmeasured int `json:"unmeasured" see:"all"`

	Cost     *DiskCost `json:"cost,omitempty" see:"all"`         // only if it was asked for
	Problem  string    `json:"problem,omitempty" see:"censored"` // why the driver would replicate no further disk
	Warnings []string  `json:"warnings,omitempty" see:"operator"`
}

// DiskCost is what the disks cost whose replication has not begun.
type DiskCost struct {
	FlattenBytes int64  `json:"flatten_bytes" see:"all"`                  // additional space at the active site
	TargetBytes  int64  `json:"target_bytes" see:"all"`                   // of the replicas
	FlattenTime  string `json:"flatten_time" see:"all" schema:"duration"` // at the rate of the selection
}

// PlannedDisks is what a selection means for one instance.
type PlannedDisks struct {
	ID      string    `json:"id" see:"id"`
	Name    string    `json:"name" see:"owner"`
	Project string    `json:"project" see:"owner" owner:"project"`
	Host    string    `json:"host" see:"all"`
	Change  string    `json:"change" see:"all" schema:"disk_change"`
	Problem string    `json:"problem,omitempty" see:"owner"`
	Cost    *DiskCost `json:"cost,omitempty" see:"all"`
}

func disksPath(cluster string) string { return "/v1/clusters/" + segment(cluster) + "/disks" }

// DiskReplication returns that of a cluster. It does not ask Nova.
func (c *Client) DiskReplication(ctx context.Context, cluster string) (DiskReplication, error) {
	return ask[DiskReplication](ctx, c, request{method: http.MethodGet, path: disksPath(cluster)})
}

// SelectDisks replaces the selection of a cluster. The replication of all other instances' disks then ends.
func (c *Client) SelectDisks(ctx context.Context, cluster string, s DiskSelection) (DiskReplication, error) {
	if s.Projects == nil {
		s.Projects = []string{}
	}
	return ask[DiskReplication](ctx, c, request{method: http.MethodPut, path: disksPath(cluster), body: s})
}

// PlanDisks asks Nova and the storage what a selection would change. It may take [ServerListTime].
func (c *Client) PlanDisks(ctx context.Context, cluster string, s DiskSelection) (DiskPlan, error) {
	return c.planDisks(ctx, cluster, s, url.Values{})
}

// PlanDisksWithCost is like [Client.PlanDisks], and also has the storage measure each new disk.
func (c *Client) PlanDisksWithCost(ctx context.Context, cluster string, s DiskSelection) (DiskPlan, error) {
	return c.planDisks(ctx, cluster, s, url.Values{"cost": {"true"}})
}

// maxProjectsInURL keeps a request within the 8 KiB that proxies allow.
const maxProjectsInURL = 100

func (c *Client) planDisks(ctx context.Context, cluster string, s DiskSelection, query url.Values) (DiskPlan, error) {
	r := request{method: http.MethodGet, path: disksPath(cluster) + "/plan", query: query, wait: ServerListTime}
	if len(s.Projects) > maxProjectsInURL {
		r.method = http.MethodPost
		r.body = s
	} else {
		maps.Copy(query, s.values())
	}
	return ask[DiskPlan](ctx, c, r)
}

func (s DiskSelection) values() url.Values {
	query := given("all", strconv.FormatBool(s.All), "property", s.Property, "rate", strconv.FormatInt(s.Rate, 10))
	query["projects"] = s.Projects
	return query
}

// NameDisks completes [Client.NameVolumes] for the disks that Nova keeps itself, as far as [Client.DiskReplication] lists them.
func (c *Client) NameDisks(ctx context.Context, cluster string, volumes []FailedVolume) {
	if !slices.ContainsFunc(volumes, func(v FailedVolume) bool { return v.Name == "" }) {
		return
	}
	present, _ := c.DiskReplication(ctx, cluster) // after an error, the IDs must do
	names := map[string]string{}
	for _, in := range present.Instances {
		for _, d := range in.Disks {
			names[d.ID] = d.DisplayName
		}
	}
	for i, v := range volumes {
		volumes[i].Name = cmp.Or(v.Name, names[v.ID])
	}
}
