package worker

import (
	"context"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// failoverSummary is the part of a cluster's failover and freeze that the node logs.
type failoverSummary struct {
	failover, mode, from, target, group string
	phase                               fsm.Phase
	executor, problem                   string
	attempt, epoch                      uint64
	frozen, held                        bool
}

// failoverLogger writes the course of the cluster's failovers to the node's log.
type failoverLogger struct {
	*member
}

// run logs each step of a failover of this service's cluster, and each freeze, until
// ctx ends. Operators look at the log first. Steps that follow each other quickly may be
// logged as one.
func (fl *failoverLogger) run(ctx context.Context) {
	var last failoverSummary
	first := true
	for ctx.Err() == nil {
		var now failoverSummary
		changed := fl.state.View(func(s *fsm.State) { now = summarizeFailover(s, fl.clusterName(s)) })
		endedBeforeStart := first && now.phase.Terminal() && !now.held
		if now != last && !endedBeforeStart { //mutant:course-not-told
			fl.logChange(last, now)
		}
		last = now
		first = false
		receive(ctx, changed)
	}
}

func summarizeFailover(s *fsm.State, cluster string) failoverSummary {
	cl, _ := s.Cluster(cluster)
	f, _ := s.Failover(cl.Failover)
	return failoverSummary{
		failover: f.ID, mode: string(f.Mode), from: f.From, target: f.Target, group: f.Group, phase: f.Phase,
		executor: f.Executor, problem: explain.Refusal(f.Error), attempt: f.Attempt,
		epoch: cl.Epoch, frozen: cl.Frozen, held: cl.Held,
	}
}

func (fl *failoverLogger) logChange(last, now failoverSummary) {
	if now.frozen != last.frozen {
		fl.logger.Info("cluster frozen or thawed", "frozen", now.frozen)
	}

	// A freeze or a new epoch alone is not a step of the failover.
	last.frozen = now.frozen
	last.epoch = now.epoch
	if now == last || now.failover == "" {
		return // no change, or the cluster is gone
	}

	args := []any{
		"failover", now.failover, "phase", now.phase, "mode", now.mode,
		"from", now.from, "to", now.target, "epoch", now.epoch,
	}
	if now.group != "" {
		args = append(args, "group", now.group)
	}
	if now.executor != "" {
		args = append(args, "executor", now.executor, "attempt", now.attempt)
	}
	if now.problem != "" {
		args = append(args, "error", now.problem)
	}

	if now.held {
		fl.logger.Error("failover outcome unknown: no site serves until another failover succeeds", args...)
		return
	}
	fl.logger.Info("failover", args...)
}
