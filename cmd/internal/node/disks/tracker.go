package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// roundInterval is the pause between two rounds, and so the time for which a change by Nova goes unnoticed.
	roundInterval = 10 * time.Second
	// longestRetry bounds the pause before an unfinished instance is tracked again. The pause grows with the wait.
	longestRetry = 2 * time.Minute
	// stepTimeout bounds the lists of a round, and the work on one instance.
	stepTimeout = 10 * time.Minute
	// parallelInstances is how many instances are tracked at once.
	parallelInstances = 8
)

// Tracker keeps the disks of a cluster's selected instances replicated, and their records in the log. One
// member of the cluster runs it at a time. It keeps no state that a successor would need.
type Tracker struct {
	Cluster string
	Service string // the member that reports
	Log     instances.Log
	Nova    instances.Compute // a [instances.InventoryKeeper]
	Storage Storage
	Logger  hclog.Logger

	instances map[string]instances.Server // as last listed
	visits    map[string]visit            // by instance
	flattener flattener
	lastError string
}

// visit is the last time that an instance was tracked.
type visit struct {
	inputs  string    // see [round.inputsOf]
	since   time.Time // when the inputs last changed
	retryAt time.Time // zero if nothing was left to do

	isPostponed bool // the instance has not been tracked yet; see [round.postponeFinished]
}

// round is what one round has read. The instances of a round share it.
type round struct {
	*Tracker

	state   *fsm.State
	cluster fsm.Cluster
	storage driverhost.DiskReplicator
	siteOf  map[string]string                    // by compute host
	listed  map[string][]driverhost.InstanceDisk // by instance
	problem string                               // see [driverhost.DisksResult]
}

// Run tracks the disks until ctx ends.
func (t *Tracker) Run(ctx context.Context) {
	t.visits = map[string]visit{}
	t.flattener = newFlattener()
	defer t.flattener.wait()
	for ctx.Err() == nil {
		t.logOnce(t.runRound(ctx))
		t.flattener.pause(ctx, roundInterval)
	}
}

func (t *Tracker) logOnce(err error) {
	if err == nil {
		t.lastError = ""
		return
	}
	if err.Error() != t.lastError {
		t.lastError = err.Error()
		t.Logger.Warn("disks of instances not tracked", "error", err)
	}
}

// runRound tracks the instances for which anything has changed, and begins the next flattening.
func (t *Tracker) runRound(ctx context.Context) error {
	state := t.Log.Applied()
	cl, _ := state.Cluster(t.Cluster)

	// A run needs Nova to itself, and must not see its instances change their stage.
	run, _ := state.OpenRun(t.Cluster)
	isAdmitted := state.Admit(t.Service, cl.Epoch, fsm.CallLook) == nil
	if run.State == fsm.RunRunning || !isAdmitted {
		return nil
	}

	r := &round{Tracker: t, state: state, cluster: cl, storage: t.Storage(cl.Name, cl.Epoch)}
	if err := r.read(ctx); err != nil {
		return errors.Join(err, r.replicateRetained(ctx)) // which needs no answer of Nova
	}
	err := r.trackAll(ctx, r.dueInstances())
	t.flattener.beginNext(ctx, t.Log.Applied(), &cl, r.storage)
	return cmp.Or(err, r.replicateRetained(ctx), r.recordUnselected(ctx))
}

// read lists the hosts, the instances and the disks.
func (r *round) read(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	hosts, err := instances.AskHosts(ctx, r.Nova)
	if err != nil {
		return err
	}
	r.siteOf = hosts.SitesOfHosts(r.state, r.Cluster)

	if err := r.listInstances(ctx); err != nil {
		return fmt.Errorf("list instances: %w", err)
	}

	found, err := r.storage.ListDisks(ctx, driverhost.DisksRequest{})
	if err != nil {
		return fmt.Errorf("list disks: %w", err)
	}
	r.problem = found.Problem
	r.listed = map[string][]driverhost.InstanceDisk{}
	for _, d := range found.Disks {
		r.listed[d.Instance] = append(r.listed[d.Instance], d)
	}
	return nil
}

// listInstances updates r.instances.
func (r *round) listInstances(ctx context.Context) error {
	listed, err := instances.ListServers(ctx, r.Nova, instances.SelectingProperties(r.state)...)
	if err != nil && !errors.Is(err, instances.ErrIncomplete) {
		return err
	}
	r.instances = make(map[string]instances.Server, len(listed))
	for _, s := range listed {
		r.instances[s.ID] = s
	}
	return nil
}

// dueInstances returns the instances that have records, are selected, or are shelved and have a replica.
// It omits those for which nothing has changed. Those without records come first.
func (r *round) dueInstances() []string {
	relevant := map[string]bool{}
	for id := range r.listed {
		s, isListed := r.instances[id]
		isSelected := isListed && s.State != instances.Deleted && r.cluster.Disks.Selects(s.Project, s.Metadata)
		hasOldReplica := s.State == instances.Offloaded && slices.ContainsFunc(r.listed[id], func(d driverhost.InstanceDisk) bool { return d.Replicated })
		if isSelected || hasOldReplica {
			relevant[id] = true
		}
	}
	for v := range r.state.Disks() {
		if v.ClusterName() == r.Cluster {
			relevant[v.Disk.Owner.ID] = true
		} else {
			delete(relevant, v.Disk.Owner.ID)
		}
	}
	maps.DeleteFunc(r.visits, func(id string, _ visit) bool { return !relevant[id] })

	ids := slices.Sorted(maps.Keys(relevant))
	r.postponeFinished(ids)
	var unrecorded, changed, postponed []string
	for _, id := range ids {
		last := r.visits[id]
		isRetryDue := !last.retryAt.IsZero() && !time.Now().Before(last.retryAt)
		switch isDue := isRetryDue || last.inputs != r.inputsOf(id, r.state); {
		case isDue && len(r.state.DisksOf(id)) == 0:
			unrecorded = append(unrecorded, id)
		case isDue:
			changed = append(changed, id)
		case last.isPostponed && len(postponed) < postponedPerRound:
			postponed = append(postponed, id)
		}
	}
	return slices.Concat(unrecorded, changed, postponed)
}

// inputsOf returns a text that changes with anything on which the tracking of an instance depends. Nova's times
// have whole seconds, so only the revision tells that an instance has changed again.
func (r *round) inputsOf(id string, state *fsm.State) string {
	s := r.instances[id]
	inputs := []any{
		s.Revision, s.UpdatedAt, s.LaunchedAt, s.State, s.Task, s.Host, r.siteOf[s.Host], r.cluster.Disks.Selects(s.Project, s.Metadata),
		r.listed[id], r.problem, r.cluster.Epoch, r.cluster.Disks == nil, r.state.IsReprotected(r.Cluster), r.flattener.outcomeOf(id),
		recoveryOf(&s),
	}
	for _, v := range state.DisksOf(id) {
		inputs = append(inputs, v.ID, v.Replicated, v.BackendID, v.PendingAt, *v.Disk)
	}
	return fmt.Sprintln(inputs...)
}

// trackAll tracks several instances at once, and returns the first error.
func (r *round) trackAll(ctx context.Context, ids []string) error {
	finished := make([]bool, len(ids))
	errs := make([]error, len(ids))
	var calls sync.WaitGroup
	slots := make(chan struct{}, parallelInstances)
	for i, id := range ids {
		slots <- struct{}{}
		calls.Go(func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(ctx, stepTimeout)
			defer cancel()
			finished[i], errs[i] = r.track(ctx, id)
		})
	}
	calls.Wait()

	state := r.Log.Applied()
	var first error
	for i, id := range ids {
		next := r.visits[id].withInputs(r.inputsOf(id, state))
		if !finished[i] || errs[i] != nil {
			next.scheduleRetry()
		}
		r.visits[id] = next
		if first == nil && errs[i] != nil {
			first = fmt.Errorf("instance %s: %w", id, errs[i])
		}
	}
	return first
}

// withInputs returns the visit that follows v, without a retry.
func (v visit) withInputs(inputs string) visit {
	if v.inputs != inputs || v.isPostponed {
		return visit{inputs: inputs, since: time.Now()}
	}
	return visit{inputs: inputs, since: v.since}
}

func (v *visit) scheduleRetry() {
	const shareOfWait = 10
	v.retryAt = time.Now().Add(min(time.Since(v.since)/shareOfWait, longestRetry))
}
