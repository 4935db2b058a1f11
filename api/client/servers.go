package client

import (
	"context"
	"net/http"
	"time"
)

// RunServer is the progress of one of Nova's servers in a run.
type RunServer struct {
	ID       string    `json:"id" see:"id"`
	Name     string    `json:"name" see:"owner"`
	Project  string    `json:"project_id" see:"owner" owner:"project"`
	Host     string    `json:"host" see:"all"`     // compute host when the server was listed
	NewHost  string    `json:"new_host" see:"all"` // compute host after the move
	Priority int64     `json:"priority" see:"all" schema:"signed"`
	Running  bool      `json:"running" see:"all"`                 // before any run touched it
	Way      string    `json:"way" see:"all" schema:"server_way"` // evacuate, shelve, migrate or delete; empty if it does not move
	State    string    `json:"state" see:"all" schema:"server_progress"`
	Problem  string    `json:"problem" see:"owner"` // cause and remedy
	EndedAt  time.Time `json:"ended_at,omitzero" see:"all"`

	// QueuedOn is the lost host whose queue may have a request that would harm the recovered server. See Problem.
	QueuedOn string `json:"queued_on,omitempty" see:"all"`

	Unreachable bool `json:"unreachable,omitempty" see:"all"` // it runs, but a port or the gateway of a router is down

	AwaitsTier bool `json:"awaits_tier,omitempty" see:"all"` // it waits for servers of its project with a higher priority; Problem names them
	StaysOff   bool `json:"stays_off,omitempty" see:"all"`   // it ran, but its owner wants it off after the move
}

// ServerEvent is the data of an [Event] of the type server.
type ServerEvent struct {
	RunServer

	Run     string `json:"run" see:"all" schema:"uuid"`
	Cluster string `json:"cluster" see:"all"`
}

// States of a server in a run. All but the first four are final.
//
//openapi:enum server_progress
const (
	ServerWaiting   = "waiting"
	ServerStopping  = "stopping"
	ServerStopped   = "stopped"
	ServerMoving    = "moving"
	ServerFollowed  = "followed"  // Nova has it on new attachments
	ServerCurrent   = "current"   // its attachments already lead to the right site
	ServerLeft      = "left"      // as the operator asked
	ServerBlocked   = "blocked"   // it cannot follow
	ServerFailed    = "failed"    // it was tried, and did not follow
	ServerRestarted = "restarted" // where it was, because the failover did not happen
)

// Ways in which a server moves.
//
//openapi:enum server_way ""
const (
	WayEvacuate = "evacuate"
	WayShelve   = "shelve"
	WayMigrate  = "migrate"
	WayDelete   = "delete"
)

// Outlooks of a server that are no states.
const (
	ServerFollows = "follows"
	ServerUnknown = "unknown" // a run would try it
)

// ServerPlan says which servers would follow their volumes, and how.
type ServerPlan struct {
	Naming

	Cluster string          `json:"cluster" see:"all"`
	Target  string          `json:"target" see:"all"` // empty for the site in use
	Mode    string          `json:"mode" see:"all" schema:"mode"`
	Servers []PlannedServer `json:"servers" see:"all"` // in the order in which they would move

	DownHosts    []string `json:"down_hosts,omitempty" see:"all"`          // down, but not named as lost
	UnknownHosts []string `json:"unknown_hosts,omitempty" see:"all"`       // named as lost, but unknown to Nova
	UnknownLeave []string `json:"unknown_leave,omitempty" see:"reference"` // named to be left, but matching no server, or several
	Others       []string `json:"others,omitempty" see:"reference"`        // consumers that Nova does not know

	From        string       `json:"from,omitempty" see:"all"`         // the site that the servers leave
	With        []string     `json:"with,omitempty" see:"all"`         // the other clusters that the plan takes along
	AssumedLost []string     `json:"assumed_lost,omitempty" see:"all"` // the hosts of that site, if none was named as lost
	Warnings    []ServerNote `json:"warnings,omitempty" see:"all"`

	// RecoveryTime is nil if no server would move, or if no run or drill of the cluster has started one.
	RecoveryTime *Estimate `json:"recovery_time,omitempty" see:"all"`

	// Age is that of the oldest data from the node's inventory that the plan may use. It is empty below 5 minutes.
	Age string `json:"age,omitempty" see:"all" schema:"duration"`
}

// PlannedServer is what would happen to one server.
type PlannedServer struct {
	ID        string       `json:"id" see:"id"`
	Name      string       `json:"name" see:"owner"`
	Project   string       `json:"project_id" see:"owner" owner:"project"`
	Host      string       `json:"host" see:"all"`
	Status    string       `json:"status" see:"all"` // in Nova
	Priority  int64        `json:"priority" see:"all" schema:"signed"`
	Running   bool         `json:"running" see:"all"`
	Volumes   []string     `json:"volumes,omitempty" see:"owner"`
	Disks     []string     `json:"disks,omitempty" see:"owner"`       // the names of the disks that Nova keeps itself, if they are replicated
	Way       string       `json:"way" see:"all" schema:"server_way"` // as in [RunServer]
	Outlook   string       `json:"outlook" see:"all" enum:"follows,unknown,current,left,blocked"`
	Obstacles []ServerNote `json:"obstacles,omitempty" see:"all"`
	Losses    []ServerNote `json:"losses,omitempty" see:"all"`
	Doubts    []ServerNote `json:"doubts,omitempty" see:"all"`   // why it is ServerUnknown
	NewHost   string       `json:"new_host,omitempty" see:"all"` // empty if Nova's scheduler would choose
}

// ServerNote is one reason why a server cannot follow, or one thing that it would lose.
type ServerNote struct {
	Code    string `json:"code" see:"all"`
	Message string `json:"message" see:"owner"`

	// Remedy repeats the end of Message, after its colon, for a warning of a [ServerPlan].
	Remedy string `json:"remedy,omitempty" see:"owner"`
}

// FollowRequest asks that the servers of a cluster follow their volumes.
//
//openapi:request run_request nullable
type FollowRequest struct {
	Cluster   string   `json:"cluster" request:"required"`
	LostHosts []string `json:"lost_hosts,omitempty" request:"maxItems=1000,minLength=1"` // compute hosts that are surely powered off
	Leave     []string `json:"leave,omitempty" request:"maxItems=1000,minLength=1"`      // servers that are not touched
	Reason    string   `json:"reason,omitempty"`
	HostsOff  bool     `json:"hosts_off,omitempty"`

	OldDisksRemoved bool `json:"old_disks_removed,omitempty"`

	Situation string `json:"-"` // see [HeaderSituation]
}

// PlanServers returns what would happen to the servers in a failover with that target and mode,
// which have the defaults of a [FailoverRequest]. If both are empty, it returns what
// [Client.FollowServers] would do.
func (c *Client) PlanServers(ctx context.Context, r FollowRequest, target, mode string) (ServerPlan, error) {
	query := given("cluster", r.Cluster, "backend_id", target, "mode", mode)
	query["lost_hosts"], query["leave"] = r.LostHosts, r.Leave
	if r.HostsOff {
		query.Set("hosts_off", "true")
	}
	if r.OldDisksRemoved {
		query.Set("old_disks_removed", "true")
	}
	return ask[ServerPlan](ctx, c, request{method: http.MethodGet, path: "/v1/servers/plan", query: query, wait: ServerListTime})
}

// ServerListTime is how long a node waits for Nova in [Client.PlanServers]. A large cloud needs minutes.
const ServerListTime = 4 * time.Minute

// novaWait is the extra time for another request that makes the node ask Nova.
const novaWait = 20 * time.Second

// FollowServers starts a run that moves servers to the site that their volumes are at. The key
// works as in [Client.RequestFailover]. If a run is still working on servers, a request that declares
// lost hosts adds them to that run, and returns it.
func (c *Client) FollowServers(ctx context.Context, r FollowRequest, key string) (Run, error) {
	return ask[Run](ctx, c, request{method: http.MethodPost, path: "/v1/runs", body: r, key: key, header: situationHeader(r.Situation)})
}
