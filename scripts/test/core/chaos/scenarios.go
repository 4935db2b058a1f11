package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

// Scenario injects a fault at the worst moment, and checks the outcome.
type Scenario struct {
	Name string
	run  func(context.Context, *world) error
}

// Scenarios returns all scenarios.
func Scenarios() []Scenario {
	return []Scenario{
		{"sigstop-member-through-failover", through(Stop, member)},
		{"pause-member-through-failover", through(Pause, member)},
		{"partition-member-through-failover", through(Partition, member)},
		{"deaf-member-through-failover", through(Deaf, member)},
		{"sigstop-leader-through-failover", through(Stop, leader)},
		{"partition-leader-through-failover", through(Partition, leader)},
		{"kill-leader-through-failover", through(Kill, leader)},
		{"sigstop-executor-in-promotion", within(Stop)},
		{"pause-executor-in-promotion", within(Pause)},
		{"partition-executor-in-promotion", within(Partition)},
		{"kill-executor-in-promotion", within(Kill)},
		{"disk-stall-of-leader", stallLeader},
		{"disk-full", fillDisks},
		{"empty-disk", replaceDisk(EmptyDisk)},
		{"old-disk", replaceDisk(OldDisk)},
		{"power-loss", losePowerOfAll},
		{"quorum-lost", loseQuorum},
	}
}

// ParseScenarios parses a comma-separated list of names, "all" or "none".
func ParseScenarios(list string) ([]Scenario, error) {
	switch list {
	case "all":
		return Scenarios(), nil
	case "none", "":
		return nil, nil
	}
	var chosen []Scenario
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(Scenarios(), func(s Scenario) bool { return s.Name == strings.TrimSpace(name) })
		if i < 0 {
			return nil, fmt.Errorf("scenario %q: must be all, none, or one of %s", name, names())
		}
		chosen = append(chosen, Scenarios()[i])
	}
	return chosen, nil
}

// errNotHere is the error of a scenario that this machine does not support.
var errNotHere = errors.New("not supported on this machine")

// runScenario runs a scenario. It waits for the deployment to settle before and after it.
func (w *world) runScenario(ctx context.Context, s Scenario) {
	began := time.Now()
	err := await(ctx, convergeWithin, w.settled)
	if err == nil {
		err = s.run(ctx, w)
	}
	if err == nil {
		err = await(ctx, convergeWithin, w.settled)
	}
	took := time.Since(began).Round(10 * time.Millisecond)
	switch {
	case ctx.Err() != nil:
	case errors.Is(err, errNotHere):
		w.say("scenario %s: %v", s.Name, err)
	case err != nil:
		w.assert("scenario "+s.Name, "faults.json, scenario "+s.Name, "%v", err)
	default:
		w.say("scenario %s: holds (%v)", s.Name, took)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.scenariosDone = append(w.scenariosDone, ScenarioResult{Name: s.Name, Took: took, Error: errorText(err)})
	_ = w.all.EnableCluster(ctx, lab.Cluster) // the next failover enables it otherwise
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// leader returns the number of the leader.
func leader(ctx context.Context, w *world) (int, error) {
	status, err := w.all.Status(ctx)
	if err != nil {
		return 0, err
	}
	return w.number(status.Leader)
}

func (w *world) number(name string) (int, error) {
	for _, n := range w.lab.Nodes {
		if n.Name == name || n.Name+"@"+lab.Backend == name {
			return n.ID, nil
		}
	}
	return 0, fmt.Errorf("node %q is unknown", name)
}

// member returns the number of a follower.
func member(ctx context.Context, w *world) (int, error) {
	leads, err := leader(ctx, w)
	return leads%len(w.lab.Nodes) + 1, err
}

// target returns a site that is not active.
func (w *world) target(ctx context.Context) (string, error) {
	cl, err := w.all.Cluster(ctx, lab.Cluster)
	if err != nil {
		return "", err
	}
	if cl.ActiveBackendID == lab.Sites()[0] {
		return lab.Sites()[1], nil
	}
	return lab.Sites()[0], nil
}

// doneWithin returns how long a failover may take when one node is lost: an election, the wait
// of a new leader, and a promotion.
func (w *world) doneWithin() time.Duration { return 40*time.Second + w.seen.Run.Grace }

// through returns a scenario that breaks a node before a failover and repairs it
// afterwards. Once the promotion has started, the node must make no driver call from the
// old epoch. That includes calls that were waiting for the old site when the node broke.
// The old site may be impossible to fence, and would then execute them when it answers
// again.
func through(kind Kind, pick func(context.Context, *world) (int, error)) func(context.Context, *world) error {
	return func(ctx context.Context, w *world) error {
		victim, err := pick(ctx, w)
		if err != nil {
			return err
		}
		site, err := w.target(ctx)
		if err != nil {
			return err
		}
		answer := w.breakIt(ctx, planned{kind: SiteStall}, string(kind))
		w.ownWork(ctx, victim)
		mend := w.breakIt(ctx, planned{kind: kind, nodes: []int{victim}}, string(kind))
		f, err := w.settle(ctx, site, client.Forced, w.doneWithin())
		answer()
		mend()
		if err != nil {
			return err
		}
		return w.switched(ctx, f, victim)
	}
}

// ownWork makes a node's service create volumes, and waits until it has begun.
func (w *world) ownWork(ctx context.Context, node int) {
	const volumes = 4
	u := w.newUser(node - 1)
	for range volumes {
		u.createVolume(ctx)
	}
	wait(ctx, 200*time.Millisecond)
}

// within returns a scenario that breaks the executor of a failover during its promotion.
func within(kind Kind) func(context.Context, *world) error {
	return func(ctx context.Context, w *world) error {
		f, mend, err := w.breakPromotion(ctx, kind, func(executor int) []int { return []int{executor} })
		if err != nil {
			return err
		}
		victim, err := w.number(f.Executor)
		if err == nil {
			f, err = w.awaitFailover(ctx, f.ID, w.doneWithin())
		}
		mend()
		if err != nil {
			return err
		}
		return w.switched(ctx, f, victim)
	}
}

// breakPromotion requests a forced failover, and injects a fault while it holds the promotion.
// The function victims chooses the nodes, given the executor. The failover that it returns names
// that executor. Unless it fails, the caller must call mend.
func (w *world) breakPromotion(ctx context.Context, kind Kind, victims func(executor int) []int) (f client.Failover, mend func(), err error) {
	site, err := w.target(ctx)
	if err != nil {
		return f, nil, err
	}
	hold, err := devcluster.HoldPromotions(w.lab.SiteDir(site))
	if err != nil {
		return f, nil, err
	}
	defer func() {
		if err := hold.Release(); err != nil {
			w.assert("lab", hold.File(), "%v", err)
		}
	}()
	f, err = w.requestFailover(ctx, client.FailoverRequest{
		Cluster: lab.Cluster, BackendID: site, Mode: client.Forced, Reason: fmt.Sprintf("chaos %s %d", kind, evidence.Now()),
	})
	if err != nil {
		return f, nil, err
	}
	start, err := hold.Reached(ctx)
	if err != nil {
		return f, nil, err
	}
	f.Executor = start.Host
	executor, err := w.number(f.Executor)
	if err != nil {
		return f, nil, err
	}
	return f, w.breakIt(ctx, planned{kind: kind, nodes: victims(executor)}, string(kind)), nil
}

// switched returns nil if a failover is done, the deployment has settled, and the journals
// show no call from an older epoch by the node after the promotion began.
func (w *world) switched(ctx context.Context, f client.Failover, victim int) error {
	if f.Phase != client.PhaseDone {
		return fmt.Errorf("failover %s has %s: %s", f.ID, f.Phase, f.Error)
	}
	if err := await(ctx, convergeWithin, w.settled); err != nil {
		return err
	}
	return w.noCallOfOld(f, w.node(victim).Name+"@"+lab.Backend)
}

func (w *world) noCallOfOld(f client.Failover, host string) error {
	e := evidence.Evidence{}
	if err := e.LoadJournals(w.options.Dir); err != nil {
		return err
	}
	var began int64
	for _, entry := range e.Journals[f.Target] {
		if entry.Failover == f.ID && entry.Phase == file.PhaseStart && entry.Outcome == file.OutcomeOK && began == 0 {
			began = entry.MonoNS
		}
	}
	if began == 0 {
		return fmt.Errorf("failover %s is done without a promotion in the journal of %s", f.ID, f.Target)
	}
	for site, entries := range e.Journals {
		for i, entry := range entries {
			if !entry.Torn && entry.MonoNS > began && entry.Epoch < f.Epoch && entry.Host == host {
				return fmt.Errorf("%s of epoch %d by %s after the promotion to epoch %d began: sites/%s/journal:%d",
					entry.Call, entry.Epoch, host, f.Epoch, site, i+1)
			}
		}
	}
	return nil
}
