package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"time"
)

// Run is the ordered steps around a failover, those that make servers follow an earlier one, or
// those of a drill.
type Run struct {
	Naming

	ID       string `json:"id" see:"all" schema:"uuid"` // a run around a failover has the ID of that failover
	Cluster  string `json:"cluster" see:"all"`          // or the host of a standalone service
	Kind     string `json:"kind" see:"all" schema:"run_kind"`
	State    string `json:"state" see:"all" schema:"run_state"` // a stopped run waits for retry, skip or cancel; the last four are final
	Error    string `json:"error" see:"operator"`               // why it has stopped or failed
	Failover string `json:"failover" see:"all"`                 // ID of its failover once that has begun, or of the one that its servers follow
	Target   string `json:"target" see:"all"`
	Mode     string `json:"mode" see:"all" schema:"mode"`

	Asked       RunOptions `json:"asked" see:"all"`
	Reason      string     `json:"reason" see:"censored"`
	RequestedBy string     `json:"requested_by" see:"all"`
	CancelledBy string     `json:"cancelled_by" see:"all"`
	RequestedAt time.Time  `json:"requested_at,omitzero" see:"all" schema:"required"`
	FinishedAt  time.Time  `json:"finished_at,omitzero" see:"all"`
	LostAt      time.Time  `json:"lost_at,omitzero" see:"all"` // when the lost site was last seen to work
	Index       uint64     `json:"index" see:"all"`            // log index of its last change

	Steps       []RunStep      `json:"steps" see:"all"`
	FencedHosts []string       `json:"fenced_hosts,omitempty" see:"all"` // compute hosts that a fence step has powered off
	Counts      map[string]int `json:"server_counts" see:"all"`          // the number of servers in each state
	Servers     []RunServer    `json:"servers,omitempty" see:"all"`      // the highest priority first; lists and events leave them out

	Progress *RunProgress `json:"progress,omitempty" see:"all"`    // nil until it has listed a server
	Causes   []RunCause   `json:"causes,omitempty" see:"operator"` // of its servers: the most urgent 20; only for a caller that sees all projects

	Drill *Drill `json:"drill,omitempty" see:"all"` // exactly with KindDrill

	// Record holds the facts of a run that has ended, as [Failover.Record] does.
	Record json.RawMessage `json:"record,omitempty" see:"operator"`

	// Only an automatic failover has these.
	Policy   string      `json:"policy,omitempty" see:"all"` // the policy that has opened it
	Evidence []AutoCheck `json:"evidence,omitempty" see:"all"`
}

// RunCause is a problem that servers of a run share.
type RunCause struct {
	State    string   `json:"state" see:"all"`        // a final state of a server, or ServerWaiting for all others
	Problem  string   `json:"problem" see:"operator"` // with "ID" for the IDs in which their problems differ
	Count    int      `json:"count" see:"all"`
	Examples []string `json:"examples" see:"operator"` // the names of the first few
}

// RunProgress says how far the recovery of a run's servers is.
type RunProgress struct {
	Back  int `json:"back" see:"all"`  // need nothing more, and are not unreachable
	Total int `json:"total" see:"all"` // all but those that are left

	AwaitingTier int `json:"awaiting_tier,omitempty" see:"all"` // servers that wait for others of their project; TimeLeft omits those waits

	// TimeLeft is nil in lists, unless the run is running, and while nothing is measured.
	TimeLeft *Estimate `json:"time_left,omitempty" see:"all"`
}

// Estimate is how long a recovery will take, derived from a run or a drill.
type Estimate struct {
	Seconds      float64 `json:"seconds" see:"all"`
	WithFailover bool    `json:"with_failover" see:"all"` // it includes the fence and the promotion

	// The run or drill that was measured:
	Run         string    `json:"run" see:"all"`
	Kind        string    `json:"kind" see:"all" schema:"run_kind"`
	Mode        string    `json:"mode" see:"all" enum:",forced,planned"` // empty for a drill
	RequestedAt time.Time `json:"requested_at" see:"all"`
	Servers     int       `json:"servers" see:"all"` // how many it has started
}

// Kinds of a run.
//
//openapi:enum run_kind
const (
	KindFailover = "failover"
	KindFollow   = "follow"
	KindDrill    = "drill"
)

// States of a run. All but the first two are final.
//
//openapi:enum run_state
const (
	RunRunning    = "running"
	RunStopped    = "stopped" // a step has failed: retry it, skip it, or cancel the run
	RunDone       = "done"
	RunFailed     = "failed" // its failover has failed or was refused
	RunCancelled  = "cancelled"
	RunSuperseded = "superseded" // by a later request
)

// Finished reports whether the run has ended, with or without success.
func (r Run) Finished() bool { return r.State != RunRunning && r.State != RunStopped }

// RunStep is one step of a run.
type RunStep struct {
	Name       string        `json:"name" see:"all"`
	Stage      string        `json:"stage" see:"all" schema:"step_stage"` // the first three and `drill` run programs from the configuration of the nodes
	State      string        `json:"state" see:"all" schema:"step_state"`
	Executor   string        `json:"executor" see:"all"` // member of the last attempt
	Attempt    uint64        `json:"attempt" see:"all"`
	Message    string        `json:"message" see:"operator"` // what the program said, or why the step failed
	RetriedBy  string        `json:"retried_by" see:"all"`
	SkippedBy  string        `json:"skipped_by" see:"all"`
	StartedAt  time.Time     `json:"started_at,omitzero" see:"all"`
	FinishedAt time.Time     `json:"finished_at,omitzero" see:"all"`
	Attempts   []StepAttempt `json:"attempts,omitempty" see:"all"` // the last ones

	Retries  uint64 `json:"retries,omitempty" see:"all"`        // automatic ones, including one that is scheduled
	WaitsFor string `json:"waits_for,omitempty" see:"operator"` // the fault after whose end the step continues by itself
}

// StepAttempt is one assignment of a step to a member.
type StepAttempt struct {
	Number     uint64    `json:"number" see:"all"`
	Executor   string    `json:"executor" see:"all"`
	AssignedAt time.Time `json:"assigned_at,omitzero" see:"all" schema:"required"`
	ClaimedAt  time.Time `json:"claimed_at,omitzero" see:"all"`
	EndedAt    time.Time `json:"ended_at,omitzero" see:"all"`
	End        string    `json:"end" see:"all" enum:",done,failed,lost"` // empty while it is under way
	Error      string    `json:"error" see:"operator"`
}

// Stages of a step. The first three run programs of the operator.
//
//openapi:enum step_stage
const (
	StageBefore   = "before"
	StageFence    = "fence"
	StageAfter    = "after"
	StageList     = "list"
	StageStop     = "stop"
	StageFailover = "failover"
	StageMove     = "move"
	StageStart    = "start" // starts the stopped servers where they were
	StageEnable   = "enable"

	// Those of a drill. StageDrill runs a program of the operator.
	StageCopy     = "copy"
	StageForecast = "forecast"
	StageBoot     = "boot"
	StageRestore  = "restore"
	StageDrill    = "drill"
	StageKeep     = "keep"
	StageClean    = "clean"
)

// States of a step.
//
//openapi:enum step_state
const (
	StepWaiting   = "waiting"
	StepRunning   = "running"
	StepDone      = "done"
	StepFailed    = "failed"
	StepSkipped   = "skipped"
	StepCancelled = "cancelled" // its run has ended without it
)

// RunOptions says what a run does besides the failover and the operator's programs.
type RunOptions struct {
	Servers   bool     `json:"servers,omitempty" see:"all"`                                         // Nova's servers follow
	Enable    bool     `json:"enable,omitempty" see:"all"`                                          // the cluster is enabled at the target
	LostHosts []string `json:"lost_hosts,omitempty" see:"all" request:"maxItems=1000,minLength=1"`  // compute hosts that are surely powered off; their servers are evacuated
	Leave     []string `json:"leave,omitempty" see:"reference" request:"maxItems=1000,minLength=1"` // IDs or names of servers that are not touched
	HostsOff  bool     `json:"hosts_off,omitempty" see:"all"`                                       // all compute hosts of the former primary are surely powered off
	With      []string `json:"with,omitempty" see:"all" request:"maxItems=1000,minLength=1"`        // the other clusters that leave the site now, each by a request of its own

	// OldDisksRemoved confirms that no site still has disks that Nova left there in earlier runs.
	OldDisksRemoved bool `json:"old_disks_removed,omitempty" see:"all"`
}

// RunRequest is a failover with the options of its run.
//
//openapi:request failover_request nullable
type RunRequest struct {
	FailoverRequest
	RunOptions
}

func (r RunRequest) planned() bool {
	return r.Mode == Planned || r.Mode == "" && r.BackendID == "default"
}

// preflightTime covers the 15 s for which a node waits for a stalled site before it refuses a planned failover.
func (r RunRequest) preflightTime() time.Duration {
	if r.planned() {
		return 18 * time.Second
	}
	return 0
}

// PlanRun is [Client.PlanFailover] with the options of a run.
func (c *Client) PlanRun(ctx context.Context, r RunRequest) (Plan, error) {
	dry := request{method: http.MethodPost, path: "/v1/failovers", query: given("dry_run", "true"), body: r, needs: r.preflightTime()}
	if r.Servers {
		dry.wait = novaWait
	}
	return ask[Plan](ctx, c, dry)
}

// RequestRun is [Client.RequestFailover] with the options of a run. [Failover.Run] names the run.
func (c *Client) RequestRun(ctx context.Context, r RunRequest, key string) (Failover, error) {
	start := request{method: http.MethodPost, path: "/v1/failovers", body: r, key: key, needs: r.preflightTime()}
	start.header = situationHeader(r.Situation)
	if r.Servers && r.planned() {
		start.wait = novaWait
	}
	return ask[Failover](ctx, c, start)
}

// Run returns one run, with its servers.
func (c *Client) Run(ctx context.Context, id string) (Run, error) {
	return ask[Run](ctx, c, blockingRead("/v1/runs/"+segment(id), 0, 0))
}

// RunList has the runs that are not drills, newest first.
type RunList struct {
	Runs []Run `json:"runs" see:"all"`
}

// Runs yields the runs of a cluster, like [Client.Failovers]. It leaves out drills.
func (c *Client) Runs(ctx context.Context, cluster string) iter.Seq2[Run, error] {
	return pages(func(string) ([]Run, string, error) {
		list, err := ask[RunList](ctx, c, request{method: http.MethodGet, path: "/v1/runs", query: given("cluster", cluster)})
		return list.Runs, "", err
	})
}

// FollowRun yields a run now and after each change, until it ends or stops at a failed step. It may skip
// changes of a large run, and treats errors as [Client.FollowFailover] does.
func (c *Client) FollowRun(ctx context.Context, id string) iter.Seq2[Run, error] {
	versions := follow(ctx, c, "/v1/runs/"+segment(id), func(r Run) (uint64, bool) { return r.Index, r.State != RunRunning })
	return func(yield func(Run, error) bool) {
		for r, err := range versions {
			if !yield(r, err) {
				return
			}
			if err == nil && r.State == RunRunning {
				_ = pause(ctx, time.Duration(len(r.Servers))*pausePerServer) // the next read reports a cancellation
			}
		}
	}
}

// pausePerServer spaces the reads of a large run, because each has all its servers.
const pausePerServer = 100 * time.Microsecond

// RetryRun repeats the failed steps of a run.
func (c *Client) RetryRun(ctx context.Context, id string) (Run, error) {
	return c.steerRun(ctx, id, "retry")
}

// SkipStep lets a run continue without its failed step.
func (c *Client) SkipStep(ctx context.Context, id string) (Run, error) {
	return c.steerRun(ctx, id, "skip")
}

// CancelRun gives up the remaining steps of a run.
func (c *Client) CancelRun(ctx context.Context, id string) (Run, error) {
	return c.steerRun(ctx, id, "cancel")
}

func (c *Client) steerRun(ctx context.Context, id, action string) (Run, error) {
	return ask[Run](ctx, c, request{method: http.MethodPost, path: "/v1/runs/" + segment(id) + "/" + action})
}
