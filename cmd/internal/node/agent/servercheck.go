package agent

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/metric"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	checkServersTick  = time.Second
	firstServerCheck  = 5 * time.Second  // after the start, so that the node has caught up
	checkServersEvery = 15 * time.Minute // such a check asks Neutron about every server
	checkServersLimit = 30 * time.Minute

	// The pause before an early check is a multiple of the last check's duration, so that Nova is idle most of the
	// time. It is shorter after a change that an operator may be waiting to see.
	urgentCheckPause, earlyCheckPause = 2, 20
	// minEarlyPause is the least pause after a check that has failed, or if only attachments have changed.
	minEarlyPause = 20 * time.Second
	// inputsPause times the duration of [serverCheckInputsOf] is the pause after it, in a large deployment.
	inputsPause = 100
)

// serverCheck regularly finds out which instances could not be recovered after a forced failover. It keeps the
// result, so that no scrape of the metrics waits for Nova.
type serverCheck struct {
	node   string
	nova   instances.Compute // nil without Nova
	state  func() *fsm.State
	logger hclog.Logger
	found  atomic.Pointer[serverFindings]
}

// serverFindings is the result of one check.
type serverFindings struct {
	metrics []prometheus.Metric
	plans   map[plannedFailover]instances.Plan

	unselected []string // see [unselectedServers]

	hasFailed bool   // the plans may be those of an earlier check
	distrusts uint64 // see [instances.Distrusts]; as of the start of the check
}

type plannedFailover struct {
	cluster, target string
	epoch           uint64
}

// current returns the last result, without what rests on an inventory that the node has distrusted since. It may be nil.
func (c *serverCheck) current() *serverFindings {
	found := c.found.Load()
	if found != nil && found.distrusts != instances.Distrusts(c.nova) {
		if found.hasFailed { // the alert must last
			return &serverFindings{metrics: found.metrics}
		}
		return nil
	}
	return found
}

// lastPlan implements [api.Config].LastServerPlan.
func (c *serverCheck) lastPlan(cl *fsm.Cluster, target string) instances.Plan {
	if found := c.current(); found != nil {
		return found.plans[plannedFailover{cl.Name, target, cl.Epoch}]
	}
	return instances.Plan{}
}

// lastUnselected implements [api.Config].LastUnselectedServers.
func (c *serverCheck) lastUnselected() []string {
	if found := c.current(); found != nil {
		return found.unselected
	}
	return nil
}

// Describe implements [prometheus.Collector]. It sends nothing, because clusters come and go.
func (*serverCheck) Describe(chan<- *prometheus.Desc) {}

// Collect implements [prometheus.Collector].
func (c *serverCheck) Collect(out chan<- prometheus.Metric) {
	if found := c.current(); found != nil {
		for _, m := range found.metrics {
			out <- m
		}
	}
}

// Run checks at intervals until ctx ends. It checks early once the last result is outdated.
func (c *serverCheck) Run(ctx context.Context) error {
	var checked serverCheckInputs
	var renewedAt, endedAt time.Time
	var took time.Duration
	for wait := firstServerCheck; ticks.Sleep(ctx, wait) == nil; {
		if c.nova == nil {
			wait = checkServersEvery
			continue
		}

		began := time.Now()
		state := c.state()
		inputs := serverCheckInputsOf(state, c.nova)
		last := c.found.Load()
		isUrgent := last != nil && !last.hasFailed && (inputs.urgent != checked.urgent || last.isOutdated(state))
		wait = max(checkServersTick, inputsPause*time.Since(began))

		// Decide whether a check is due.
		pause := checkServersEvery
		switch {
		case isUrgent:
			pause = urgentCheckPause * took
		case last != nil && last.hasFailed:
			pause = max(minEarlyPause, urgentCheckPause*took)
		case inputs != checked:
			pause = max(minEarlyPause, earlyCheckPause*took)
		}
		renews := time.Since(renewedAt) >= checkServersEvery
		if !renews && time.Since(endedAt) < pause {
			continue
		}

		ask := instances.AskPatiently
		if renews {
			ask = instances.AskAndRenew
		}
		c.found.Store(c.check(ctx, state, ask))
		checked = inputs
		endedAt = time.Now()
		took = endedAt.Sub(began)
		if renews {
			renewedAt = endedAt
		}
	}
	return nil
}

func (f *serverFindings) isOutdated(state *fsm.State) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(f.plans)), func(p instances.Plan) bool { return p.IsOutdated(state) })
}

// serverCheckInputs sums up what can change the result of a check.
type serverCheckInputs struct {
	urgent   string // a digest of the failovers, the runs, the protection of Nova's disks, and the trust in the inventory
	attached int    // the number of complete attachments
}

func serverCheckInputsOf(state *fsm.State, nova instances.Compute) (inputs serverCheckInputs) {
	digest := sha256.New()
	_, _ = fmt.Fprintln(digest, instances.Distrusts(nova))
	for cl := range state.Clusters() {
		run, _ := state.OpenRun(cl.Name)
		_, _ = fmt.Fprintln(digest, cl.Name, cl.Epoch, run.ID, run.State, state.IsReprotected(cl.Name), state.BackendIDs(cl.Name))
		for member := range state.Members(cl.Name) {
			_, _ = fmt.Fprintln(digest, member.Node)
		}
	}
	for v := range state.Disks() {
		_, _ = fmt.Fprintln(digest, v.ID, v.Disk.Owner.Stage, v.Disk.Owner.Generation)
	}
	inputs.urgent = string(digest.Sum(nil))

	for a := range state.EveryAttachment(0) {
		if a.Status == fsm.AttachAttached {
			inputs.attached++
		}
	}
	return inputs
}

// check makes a dry run of instance recovery for each target of this node's clusters. It skips a cluster whose run
// is in progress, so as not to compete with the run for Nova. Without a new plan, it keeps the last one.
func (c *serverCheck) check(ctx context.Context, state *fsm.State, askNova func(context.Context, instances.Compute) (*instances.Survey, error)) *serverFindings {
	found := &serverFindings{plans: map[plannedFailover]instances.Plan{}, distrusts: instances.Distrusts(c.nova), unselected: c.lastUnselected()}
	ctx, cancel := context.WithTimeout(ctx, checkServersLimit)
	defer cancel()

	// All clusters and targets share one survey of Nova, which is made when the first of them needs it.
	ask := sync.OnceValues(func() (*instances.Survey, error) {
		survey, err := askNova(ctx, c.nova)
		if err == nil {
			found.unselected = unselectedServers(survey, state)
		}
		return survey, err
	})

	for cl := range state.Clusters() {
		if !slices.ContainsFunc(slices.Collect(state.Members(cl.Name)), func(s fsm.Service) bool { return s.Node == c.node }) {
			continue
		}
		run, _ := state.OpenRun(cl.Name)
		for _, target := range state.BackendIDs(cl.Name) {
			if target == cl.ActiveBackendID {
				continue
			}
			key := plannedFailover{cl.Name, target, cl.Epoch}
			found.plans[key] = c.lastPlan(&cl, target).Updated(state) // an outdated one would make the next check urgent
			if run.State != fsm.RunRunning {
				c.judge(ctx, ask, state, key, found)
			}
		}
	}
	return found
}

// unselectedServers returns the ids of the servers that have only disks of Nova, and no records of them.
func unselectedServers(survey *instances.Survey, state *fsm.State) (ids []string) {
	for id, s := range survey.Servers() {
		if s.LocalDisk && len(s.Volumes) == 0 && len(state.DisksOf(id)) == 0 && !state.IsTwin(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// judge adds one plan and its metrics to the findings.
func (c *serverCheck) judge(ctx context.Context, ask func() (*instances.Survey, error), state *fsm.State, key plannedFailover, found *serverFindings) {
	labels := []string{"cluster", key.cluster, "backend_id", key.target}
	checkFailed := func(value float64) prometheus.Metric {
		return metric.Sample("lockstep_servers_check_failed", "1 if the last check got no answer from Nova.", value, labels...)
	}

	var plan instances.Plan
	survey, err := ask()
	if err == nil {
		plan, err = survey.Look(ctx, state, instances.Question{Cluster: key.cluster, Target: key.target, Forced: true, SiteLost: true})
	}
	if err != nil {
		c.logger.Warn("servers not checked", "cluster", key.cluster, "error", err)
		found.hasFailed = true
		found.metrics = append(found.metrics, checkFailed(1))
		return
	}

	found.plans[key] = plan
	found.metrics = append(found.metrics,
		checkFailed(0),
		metric.Sample("lockstep_servers_checked", "Instances that use volumes of the cluster.",
			float64(len(plan.Servers)), labels...),
		metric.Sample("lockstep_servers_blocked", "Instances that could not be recovered after a forced failover to the site.",
			float64(plan.Count(instances.Blocked)), labels...),
		metric.Sample("lockstep_servers_unknown", "Instances for which it is unknown whether they could be recovered.",
			float64(plan.Count(instances.Unknown)), labels...),
	)
}
