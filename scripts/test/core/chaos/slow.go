package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

// The worst that the default timing must bear without a failure.
const (
	longestStall = 10 * time.Second
	slowestSync  = 3 * time.Second
	// farthest is the amount of a delay whose round trips take up to 300 ms.
	farthest = 0.418
)

// slowScenario marks the faults of the slow rounds in the evidence.
const slowScenario = "slow"

// slowRounds judges progress. It gives the nodes the default timing, and then only slows them.
func (w *world) slowRounds(ctx context.Context) {
	if w.options.Slow == 0 || ctx.Err() != nil {
		return
	}
	w.say("%d slow rounds with the default timing", w.options.Slow)
	err := w.converge(ctx)
	if err == nil && !w.options.patient() {
		err = w.useDefaults(ctx)
	}
	for round := 1; err == nil && round <= w.options.Slow; round++ {
		err = w.slowRound(ctx, round)
	}
	if err != nil && ctx.Err() == nil {
		w.assert("progress", "faults.json, scenario "+slowScenario, "cannot begin a slow round: %v", err)
	}
}

// useDefaults restarts one node after the other, so that both timings meet as in an upgrade.
func (w *world) useDefaults(ctx context.Context) error {
	if err := w.lab.UseDefaults(); err != nil {
		return err
	}
	for i, n := range w.lab.Nodes {
		n.Kill()
		if err := n.Start(ctx); err != nil {
			return err
		}
		if err := await(ctx, readyWithin, w.nodes[i].Ready); err != nil {
			return fmt.Errorf("%s is not ready with the default timing: %w", n.Name, err)
		}
	}
	return nil
}

// slowRound does each kind of task while disks are slow, packets are late and nodes stall. An odd
// round has a planned failover. An even one kills the leader first, and forces the failover.
func (w *world) slowRound(ctx context.Context, round int) error {
	if err := await(ctx, convergeWithin, w.settled); err != nil {
		return err
	}
	if err := w.patient.EnableCluster(ctx, lab.Cluster); err != nil {
		return err
	}
	leads, err := leader(ctx, w)
	if err != nil {
		return err
	}
	site, err := w.target(ctx)
	if err != nil {
		return err
	}
	rnd := newRand(w.options.Seed, uint64(4000+round)) //nolint:gosec // round is positive
	nodes := len(w.nodes)
	// A majority is slow, so that no commit and no election can avoid it.
	for _, p := range []planned{{kind: SlowDisk, amount: min(1, 0.2+1.2*rnd.Float64())}, {kind: Delay, amount: farthest}} {
		p.choose(rnd, nodes, nodes/2+1+rnd.IntN((nodes+1)/2))
		defer w.breakIt(ctx, p, slowScenario)()
	}
	mode, alive := client.Planned, w.others(nil)
	if round%2 == 0 {
		mode, alive = client.Forced, w.others([]int{leads})
		defer w.breakIt(ctx, planned{kind: Kill, nodes: []int{leads}}, slowScenario)()
		leads = alive[0]
	}
	stalling, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { w.keepStalling(stalling, rnd, leads, alive) })

	w.do(ctx, round, evidence.FindLeader, func(ctx context.Context) error {
		_, err := w.patient.Cluster(ctx, lab.Cluster) // only a leader with a majority answers
		return err
	})
	var volume string
	w.do(ctx, round, evidence.CreateVolume, func(ctx context.Context) (err error) {
		volume, err = w.makeVolume(ctx)
		return err
	})
	w.do(ctx, round, evidence.CreateSnapshot, func(ctx context.Context) error { return w.makeSnapshot(ctx, volume) })
	w.do(ctx, round, evidence.FailOver, func(ctx context.Context) error { return w.failOver(ctx, site, mode) })
	return nil
}

// keepStalling stalls a first node for the longest time, and then random ones, until ctx ends.
func (w *world) keepStalling(ctx context.Context, rnd *rand.Rand, first int, nodes []int) {
	p := planned{kind: Stop, nodes: []int{first}, lasts: longestStall}
	for wait(ctx, p.at) {
		mend := w.breakIt(ctx, p, slowScenario)
		wait(ctx, p.lasts)
		mend()
		p = planned{
			kind: []Kind{Stop, Pause}[rnd.IntN(2)], nodes: []int{nodes[rnd.IntN(len(nodes))]},
			at: between(rnd, longestStall, 2*longestStall), lasts: between(rnd, time.Second, longestStall),
		}
	}
}

// do does a task, and records it.
func (w *world) do(ctx context.Context, round int, kind evidence.TaskKind, work func(context.Context) error) {
	ctx, cancel := context.WithTimeout(ctx, evidence.TaskWithin)
	defer cancel()
	t := evidence.Task{Round: round, Kind: kind, Begin: evidence.Now()}
	t.Error = errorText(work(ctx))
	t.End = evidence.Now()
	w.say("slow round %d: %s: %v %s", round, kind, t.Took().Round(100*time.Millisecond), t.Error)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.Tasks = append(w.seen.Tasks, t)
}

func (w *world) makeVolume(ctx context.Context) (id string, err error) {
	v, err := w.patient.CreateVolume(ctx, client.VolumeRequest{Name: "slow-" + uuid.NewString(), Size: 1, VolumeType: replicatedType})
	if err != nil {
		return "", err
	}
	return v.ID, awaitAvailable(ctx, "volume "+v.ID, func() (string, error) {
		now, err := w.patient.Volume(ctx, v.ID)
		return now.Status, err
	})
}

func (w *world) makeSnapshot(ctx context.Context, volume string) error {
	s, err := w.patient.CreateSnapshot(ctx, volume, "slow-"+uuid.NewString())
	if err != nil {
		return err
	}
	return awaitAvailable(ctx, "snapshot "+s.ID, func() (string, error) {
		now, err := w.patient.Snapshot(ctx, s.ID)
		return now.Status, err
	})
}

func (w *world) failOver(ctx context.Context, site, mode string) error {
	f, err := w.requestFailoverAt(ctx, w.patient, client.FailoverRequest{Cluster: lab.Cluster, BackendID: site, Mode: mode, Reason: "chaos " + uuid.NewString()})
	if err != nil {
		return err
	}
	for f, err = range w.patient.FollowFailover(ctx, f.ID) {
		if err != nil {
			return err
		}
	}
	if f.Phase != client.PhaseDone {
		return fmt.Errorf("%s failover %s has %s: %s", mode, f.ID, f.Phase, f.Error)
	}
	return nil
}

// awaitAvailable waits until a volume or a snapshot is no longer being created.
func awaitAvailable(ctx context.Context, what string, status func() (string, error)) error {
	return devcluster.Pace{Every: 200 * time.Millisecond, For: evidence.TaskWithin}.Await(ctx, what+" is available", func() error {
		switch now, err := status(); {
		case err != nil || now == "available":
			return err
		case now == "creating":
			return fmt.Errorf("%s is %s", what, now)
		default:
			return devcluster.Hopeless(fmt.Errorf("%s is in %s", what, now))
		}
	})
}
