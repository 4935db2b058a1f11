package agent

import (
	"context"
	"crypto/sha256"
	"fmt"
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
	checkServersTick  = time.Minute      // also the wait after the start, so that the node has caught up
	checkServersEvery = 15 * time.Minute // a check asks Neutron about every server
	checkServersLimit = 10 * time.Minute

	// earlyCheckPause is the least pause before an early check, as a multiple of the last check's duration.
	earlyCheckPause = 20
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

	isAnswered bool   // Nova has listed its servers
	distrusts  uint64 // see [instances.Distrusts]; as of the start of the check
}

type plannedFailover struct {
	cluster, target string
	epoch           uint64
}

// current returns the last result, or nil if it rests on an inventory that the node has distrusted since.
func (c *serverCheck) current() *serverFindings {
	found := c.found.Load()
	if found != nil && found.isAnswered && found.distrusts != instances.Distrusts(c.nova) {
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
	var began, ended time.Time
	var checkedInputs string
	var checkedDistrusts uint64
	for ticks.Sleep(ctx, checkServersTick) == nil {
		if c.nova == nil {
			continue
		}

		// Changed inputs shorten the pause, but a slow check still leaves Nova idle most of the time.
		inputs := serverCheckInputs(c.state())
		distrusts := instances.Distrusts(c.nova)
		pause := checkServersEvery
		if inputs != checkedInputs || distrusts != checkedDistrusts {
			pause = min(pause, earlyCheckPause*ended.Sub(began))
		}
		if time.Since(ended) < pause {
			continue
		}

		began = time.Now()
		c.found.Store(c.check(ctx))
		ended = time.Now()
		checkedInputs = inputs
		checkedDistrusts = distrusts
	}
	return nil
}

// serverCheckInputs returns a digest that changes with a failover, a run, the protection of Nova's disks,
// or the number of complete attachments.
func serverCheckInputs(state *fsm.State) string {
	digest := sha256.New()
	for cl := range state.Clusters() {
		run, _ := state.OpenRun(cl.Name)
		_, _ = fmt.Fprintln(digest, cl.Name, cl.Epoch, run.ID, run.State, state.IsReprotected(cl.Name))
	}
	for v := range state.Disks() {
		_, _ = fmt.Fprintln(digest, v.ID, v.Disk.Owner.Stage, v.Disk.Owner.Generation)
	}
	attached := 0
	for a := range state.EveryAttachment(0) {
		if a.Status == fsm.AttachAttached {
			attached++
		}
	}
	_, _ = fmt.Fprintln(digest, attached)
	return string(digest.Sum(nil))
}

// check makes a dry run of instance recovery for each target of this node's clusters. It skips a cluster whose run
// is in progress, so as not to compete with the run for Nova.
func (c *serverCheck) check(ctx context.Context) *serverFindings {
	found := &serverFindings{plans: map[plannedFailover]instances.Plan{}, distrusts: instances.Distrusts(c.nova)}
	ctx, cancel := context.WithTimeout(ctx, checkServersLimit)
	defer cancel()

	// All clusters and targets share one survey of Nova, which is made when the first of them needs it.
	state := c.state()
	ask := sync.OnceValues(func() (*instances.Survey, error) {
		survey, err := instances.AskAndRenew(ctx, c.nova)
		if err == nil {
			found.isAnswered = true
			found.unselected = unselectedServers(survey, state)
		}
		return survey, err
	})

	for cl := range state.Clusters() {
		member := slices.ContainsFunc(slices.Collect(state.Members(cl.Name)), func(s fsm.Service) bool { return s.Node == c.node })
		if run, _ := state.OpenRun(cl.Name); !member || run.State == fsm.RunRunning {
			continue
		}
		for _, target := range state.BackendIDs(cl.Name) {
			if target != cl.ActiveBackendID {
				plan, metrics := c.judge(ctx, ask, state, instances.Question{Cluster: cl.Name, Target: target, Forced: true, SiteLost: true})
				found.plans[plannedFailover{cl.Name, target, cl.Epoch}] = plan
				found.metrics = append(found.metrics, metrics...)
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

func (c *serverCheck) judge(ctx context.Context, ask func() (*instances.Survey, error), state *fsm.State, q instances.Question) (instances.Plan, []prometheus.Metric) {
	labels := []string{"cluster", q.Cluster, "backend_id", q.Target}
	checkFailed := func(value float64) prometheus.Metric {
		return metric.Sample("lockstep_servers_check_failed", "1 if the last check got no answer from Nova.", value, labels...)
	}

	var plan instances.Plan
	survey, err := ask()
	if err == nil {
		plan, err = survey.Look(ctx, state, q)
	}
	if err != nil {
		c.logger.Warn("servers not checked", "cluster", q.Cluster, "error", err)
		return instances.Plan{}, []prometheus.Metric{checkFailed(1)}
	}

	return plan, []prometheus.Metric{
		checkFailed(0),
		metric.Sample("lockstep_servers_checked", "Instances that use volumes of the cluster.",
			float64(len(plan.Servers)), labels...),
		metric.Sample("lockstep_servers_blocked", "Instances that could not be recovered after a forced failover to the site.",
			float64(plan.Count(instances.Blocked)), labels...),
		metric.Sample("lockstep_servers_unknown", "Instances for which it is unknown whether they could be recovered.",
			float64(plan.Count(instances.Unknown)), labels...),
	}
}
