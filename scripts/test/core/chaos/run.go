package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/raftnode"
	"github.com/lockstep-storage/lockstep/scripts/internal/slowdisk"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

// Options configures a run.
type Options struct {
	Dir       string        // directory for all files; must be empty
	Binary    string        // path of lockstep
	Nodes     int           // 3 to 9
	Duration  time.Duration // duration of the random faults; 0: run only the scenarios
	Slow      int           // rounds with the default timing, in which slowness may fail nothing
	Seed      int64
	Kinds     []Kind     // kinds of the random faults
	Scenarios []Scenario // to run first
	Far       bool       // the nodes stand at far sites, and have the default timing
	Verbose   bool       // print every fault
}

// Validate returns an error for the first invalid option.
func (o Options) Validate() error {
	switch {
	case o.Nodes < 3 || o.Nodes > 9:
		return fmt.Errorf("nodes: %d: 3 to 9 are allowed", o.Nodes)
	case o.Duration < 0:
		return fmt.Errorf("duration: %v is less than zero", o.Duration)
	case o.Slow < 0:
		return fmt.Errorf("slow: %d is less than zero", o.Slow)
	}
	return nil
}

// patient reports whether the nodes have the default timing from the start.
func (o Options) patient() bool { return o.Far || o.Duration == 0 && len(o.Scenarios) == 0 }

// lease returns a shorter lease than the default, so that more failovers fit into a run.
func (o Options) lease() raftnode.LeaseTiming {
	if o.patient() {
		return raftnode.DefaultLeaseTiming()
	}
	return raftnode.LeaseTiming{
		Duration: 1500 * time.Millisecond, Kill: 500 * time.Millisecond, Grace: 2500 * time.Millisecond, ClockError: 0.001,
	}
}

// quick returns the timing of the scenarios and the random faults, or nil for the default.
func (o Options) quick() *lab.Quick {
	if o.patient() {
		return nil
	}
	return &lab.Quick{Raft: raftnode.QuickTiming(), Lease: o.lease()}
}

// promoteDelay delays every promotion, so that random faults hit some. No check depends on it:
// a scenario holds the promotion that it breaks.
const promoteDelay = 300 * time.Millisecond

// Run breaks a deployment and judges the evidence. It returns a report even if it found
// violations, and an error only if there is nothing to report.
func Run(ctx context.Context, o Options, out io.Writer) (*Report, error) {
	if err := os.MkdirAll(filepath.Join(o.Dir, "sites"), 0o750); err != nil {
		return nil, err
	}
	_, _ = slowdisk.Watch() // before any agent starts; the faults that need it report its error
	l, err := lab.New(ctx, lab.Options{
		Dir: o.Dir, Binary: o.Binary, Nodes: o.Nodes, Quick: o.quick(), PromoteDelay: promoteDelay,
	})
	if err != nil {
		return nil, err
	}
	w, err := newWorld(l, o, out)
	if err == nil {
		w.begin()
		err = w.run(ctx)
	}
	err = errors.Join(err, l.Close(ctx))
	if w == nil {
		return nil, err
	}
	if err != nil {
		w.say("%v", err)
	}
	return w.report(err)
}

// begin records the parameters of the run.
func (w *world) begin() {
	kinds := make([]string, len(w.options.Kinds))
	for i, k := range w.options.Kinds {
		kinds[i] = string(k)
	}
	t := w.options.lease()
	w.seen.Run = evidence.Run{
		Seed: w.options.Seed, Duration: w.options.Duration, Slow: w.options.Slow, Nodes: w.options.Nodes, Kinds: kinds,
		Cluster: lab.Cluster, Start: evidence.Now(), Wall: time.Now(),
		Grace: t.Grace, Wind: t.Duration + t.Kill,
	}
}

// run does the whole run, from the start of the nodes to the final state.
func (w *world) run(ctx context.Context) (err error) {
	w.say("%d nodes in %s, seed %d", w.options.Nodes, w.options.Dir, w.options.Seed)
	if w.options.Far {
		w.moveApart()
	}
	if err := w.startAll(ctx); err != nil {
		return err
	}
	var hostsOf []*host
	if hostsOf, err = w.makeHosts(ctx); err != nil {
		return err
	}
	w.say("all nodes are ready, and %d hosts use %d volumes", len(hostsOf), len(hostsOf)*volumesPerHost)
	quiet := w.work(ctx, hostsOf)
	if w.options.Far {
		w.runScenario(ctx, Scenario{"far-sites-stay-calm", stayCalm})
	}
	w.scenarios(ctx)
	w.random(ctx)
	w.slowRounds(ctx)
	quiet()
	if ctx.Err() != nil {
		return fmt.Errorf("interrupted: %w", context.Cause(ctx))
	}
	w.say("all faults are repaired")
	w.finish(ctx, hostsOf)
	w.seen.Run.Ended = true
	return nil
}

// readyWithin is how long the nodes may take to form a deployment.
const readyWithin = 60 * time.Second

func (w *world) startAll(ctx context.Context) error {
	for _, n := range w.lab.Nodes {
		if err := n.Start(ctx); err != nil {
			return err
		}
	}
	for i, c := range w.nodes {
		if err := await(ctx, readyWithin, c.Ready); err != nil {
			return fmt.Errorf("%s is not ready: %w", w.lab.Nodes[i].Name, err)
		}
	}
	// mostVolumes bounds the clients' volumes, so Cinder's default quotas must not.
	if err := w.all.SetDefaultQuota(ctx, map[string]int64{"volumes": -1, "snapshots": -1, "gigabytes": -1}); err != nil {
		return err
	}
	// Deletions must meet the faults in the driver too.
	if _, err := w.all.SetRetention(ctx, client.Retention{Scope: "none"}); err != nil {
		return err
	}
	if err := w.all.EnsureVolumeType(ctx, scratchType, map[string]string{client.SpecUnprotected: client.SpecYes}); err != nil {
		return err
	}
	return w.all.EnsureVolumeType(ctx, replicatedType, map[string]string{"replication_enabled": "<is> True"})
}

// makeHosts creates the hosts and their volumes, and waits until every site has a copy of
// each volume.
func (w *world) makeHosts(ctx context.Context) (all []*host, err error) {
	for id := range hosts {
		h := &host{w: w, id: id}
		for range volumesPerHost {
			v, err := w.all.CreateVolume(ctx, client.VolumeRequest{
				Name: fmt.Sprintf("data-%d-%d", id, len(h.volumes)), Size: 1, VolumeType: replicatedType,
			})
			if err != nil {
				return nil, err
			}
			h.volumes = append(h.volumes, v.ID)
		}
		all = append(all, h)
	}
	for _, h := range all {
		for _, v := range h.volumes {
			if err := w.awaitCopies(ctx, v); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// awaitCopies waits until every site has a copy of a volume.
func (w *world) awaitCopies(ctx context.Context, volume string) error {
	for _, site := range lab.Sites()[1:] {
		copied := filepath.Join(w.lab.SiteDir(site), "replicas", "volume-"+volume)
		err := await(ctx, readyWithin, func(context.Context) error {
			_, err := os.Stat(copied)
			return err
		})
		if err != nil {
			return fmt.Errorf("first copy: %w", err)
		}
	}
	return nil
}

// work runs clients and hosts until the caller calls quiet, which waits for them.
func (w *world) work(ctx context.Context, all []*host) (quiet func()) {
	ctx, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for id := range clientsPerNode * len(w.nodes) {
		wg.Go(func() { w.newUser(id).run(ctx) })
	}
	for _, h := range all {
		wg.Go(func() { h.run(ctx) })
	}
	wg.Go(func() { w.watchRounds(ctx) })
	wg.Go(func() { w.tell(ctx) })
	return func() {
		stop()
		wg.Wait()
	}
}

func (w *world) scenarios(ctx context.Context) {
	for _, s := range w.options.Scenarios {
		if ctx.Err() != nil {
			return
		}
		w.runScenario(ctx, s)
	}
}

// random injects the scheduled faults while the operator requests failovers.
func (w *world) random(ctx context.Context) {
	if w.options.Duration == 0 || ctx.Err() != nil {
		return
	}
	faults := schedule(newRand(w.options.Seed, 1), w.options.Kinds, w.options.Nodes, w.options.Duration)
	w.say("%d random faults in %v", len(faults), w.options.Duration)
	ctx, stop := context.WithTimeout(ctx, w.options.Duration)
	defer stop()
	var wg sync.WaitGroup
	wg.Go(func() { w.newOperator().run(ctx) })
	perform(ctx, faults, func(p planned) func() { return w.breakIt(ctx, p, "") })
	wait(ctx, w.options.Duration)
	wg.Wait()
}

// tellEvery is the interval between the lines that count what has happened.
const tellEvery = 5 * time.Second

func (w *world) tell(ctx context.Context) {
	for wait(ctx, tellEvery) {
		w.mu.Lock()
		operations, accesses, faults, active := len(w.seen.Operations), len(w.seen.Data), len(w.seen.Faults), w.active
		found := len(w.seen.Asserted)
		w.mu.Unlock()
		w.say("%5d operations, %5d reads and writes of data, %3d faults, %d now, %d violations so far",
			operations, accesses, faults+active, active, found)
	}
}
