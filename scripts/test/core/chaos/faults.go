package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/scripts/internal/slowdisk"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

// perform injects the scheduled faults with breakIt, and returns when all of them are
// repaired. If ctx ends, it repairs them at once.
//
// An injection or a repair may take longer than planned. The rest of the schedule then moves,
// so that faults overlap only as planned. Otherwise one fault could start an agent on a disk
// that another is replacing.
func perform(ctx context.Context, faults []planned, breakIt func(planned) (mend func())) {
	var wg sync.WaitGroup
	defer wg.Wait()
	repaired := make([]chan struct{}, len(faults))
	began := time.Now()
	for i, p := range faults {
		wait(ctx, p.at-time.Since(began))
		for j, earlier := range faults[:i] {
			if !earlier.overlaps(p) {
				<-repaired[j]
			}
		}
		if ctx.Err() != nil {
			return
		}
		began = time.Now().Add(-p.at)
		repaired[i] = make(chan struct{})
		wg.Go(func() {
			defer close(repaired[i])
			mend := breakIt(p)
			wait(ctx, p.lasts)
			mend()
		})
	}
}

// breakIt injects a fault and records it. The caller must call mend exactly once, which
// repairs the fault even if ctx has ended.
func (w *world) breakIt(ctx context.Context, p planned, scenario string) (mend func()) {
	f := evidence.Fault{
		Kind: string(p.kind), Nodes: p.nodes, Begin: evidence.Now(), Planned: p.at, Duration: p.lasts, Scenario: scenario,
		Demand: p.kind.demand(),
	}
	w.mu.Lock()
	w.active++
	w.mu.Unlock()
	undo, err := w.inject(ctx, p)
	if err != nil {
		f.Note = err.Error()
	}
	w.verbose("%s of %v for %v", p.kind, p.nodes, p.lasts.Round(time.Millisecond))
	return func() {
		if err := undo(context.WithoutCancel(ctx)); err != nil {
			f.Note += " repair: " + err.Error()
		}
		f.End = evidence.Now()
		w.verbose("%s of %v is over %s", p.kind, p.nodes, f.Note)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.active--
		w.seen.Faults = append(w.seen.Faults, f)
	}
}

func (w *world) verbose(format string, args ...any) {
	if w.options.Verbose {
		w.say(format, args...)
	}
}

// undo repairs a fault.
type undo func(context.Context) error

func nothing(context.Context) error { return nil }

// inject injects a fault. The returned undo is never nil.
func (w *world) inject(ctx context.Context, p planned) (undo, error) {
	switch p.kind {
	case Kill:
		return w.kill(p), nil
	case Stop:
		return w.signal(p, lab.Agent)
	case Pause:
		return w.signal(p, lab.Agent|lab.Drivers)
	case StopDriver:
		return w.signal(p, lab.Drivers)
	case KillDriver:
		return nothing, w.killDrivers(p)
	case Partition, OneWay, Deaf, Delay, Loss:
		return w.network(p), nil
	case DiskFull:
		return w.eachDisk(p, (*lab.Disk).Fill, (*lab.Disk).Free)
	case DiskStall:
		return w.eachDisk(p, (*lab.Disk).Stall, (*lab.Disk).Go)
	case SlowDisk:
		return w.slowDisks(p)
	case EmptyDisk:
		return w.emptyDisk(ctx, p)
	case OldDisk:
		return w.oldDisk(ctx, p)
	case PowerLoss:
		return w.losePower(ctx, p)
	case SiteStall:
		return w.stallSites(ctx)
	}
	return nothing, fmt.Errorf("fault %q is unknown", p.kind)
}

func (w *world) node(number int) *lab.Node { return w.lab.Nodes[number-1] }

func (w *world) kill(p planned) undo {
	for _, n := range p.nodes {
		w.node(n).Kill()
	}
	return func(ctx context.Context) error { return w.start(ctx, p.nodes) }
}

func (w *world) start(ctx context.Context, nodes []int) error {
	for _, n := range nodes {
		if err := w.node(n).Start(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (w *world) signal(p planned, parts lab.Part) (undo, error) {
	sent := 0
	for _, n := range p.nodes {
		sent += w.node(n).Signal(syscall.SIGSTOP, parts)
	}
	back := func(context.Context) error {
		for _, n := range p.nodes {
			w.node(n).Signal(syscall.SIGCONT, parts)
		}
		return nil
	}
	if sent == 0 {
		return back, fmt.Errorf("no process to stop")
	}
	return back, nil
}

func (w *world) killDrivers(p planned) error {
	sent := 0
	for _, n := range p.nodes {
		sent += w.node(n).Signal(syscall.SIGKILL, lab.Drivers)
	}
	if sent == 0 {
		return fmt.Errorf("no driver process to kill")
	}
	return nil
}

// others returns the nodes that are not in the list.
func (w *world) others(nodes []int) (others []int) {
	for _, n := range w.lab.Nodes {
		if !slices.Contains(nodes, n.ID) {
			others = append(others, n.ID)
		}
	}
	return others
}

// delay returns the least time that a delayed packet takes. The most is twice that.
func (p planned) delay() time.Duration {
	const longest = 400 * time.Millisecond
	return 5*time.Millisecond + time.Duration(p.amount*p.amount*float64(longest))
}

func (w *world) network(p planned) undo {
	others := w.others(p.nodes)
	all := slices.Concat(p.nodes, others)
	out, in := lab.Rule{From: p.nodes, To: others, Cut: true}, lab.Rule{From: others, To: p.nodes, Cut: true}
	rules := []lab.Rule{out, in}
	switch p.kind { //nolint:exhaustive // the other kinds are not network faults
	case OneWay:
		rules = rules[:1]
	case Deaf:
		rules = rules[1:]
	case Delay:
		late := p.delay()
		rules = []lab.Rule{{From: p.nodes, To: all, Delay: late}, {From: all, To: p.nodes, Delay: late}}
	case Loss:
		const most = 0.4
		lost := 0.01 + most*p.amount*p.amount
		rules = []lab.Rule{{From: p.nodes, To: all, Loss: lost}, {From: all, To: p.nodes, Loss: lost}}
	}
	var mends []func()
	for _, r := range rules {
		mends = append(mends, w.lab.Network.Break(r))
	}
	return func(context.Context) error {
		for _, mend := range mends {
			mend()
		}
		return nil
	}
}

var errDisk = errors.New("this machine cannot inject disk faults")

func (w *world) eachDisk(p planned, begin, end func(*lab.Disk) error) (undo, error) {
	for _, n := range p.nodes {
		if !w.node(n).Disk.Breakable() {
			return nothing, errDisk
		}
	}
	back := func(context.Context) error {
		for _, n := range p.nodes {
			if err := end(w.node(n).Disk); err != nil {
				return err
			}
		}
		return nil
	}
	for _, n := range p.nodes {
		if err := begin(w.node(n).Disk); err != nil {
			return back, err
		}
	}
	return back, nil
}

// slowDisks delays the syncs of nodes. The repair fails if none was delayed.
func (w *world) slowDisks(p planned) (undo, error) {
	disks, err := slowdisk.Watch()
	if err != nil {
		return nothing, err
	}
	var ends []func() int
	back := func(context.Context) error {
		delayed := 0
		for _, end := range ends {
			delayed += end()
		}
		if delayed == 0 {
			return errors.New("no sync was delayed")
		}
		return nil
	}
	for _, n := range p.nodes {
		end, err := disks.Slow(w.node(n).Disk.Dir, time.Duration(p.amount*float64(slowestSync)))
		if err != nil {
			return back, err
		}
		ends = append(ends, end)
	}
	return back, nil
}

// stallSites holds the lock of every active site. All calls to it then wait, as with an
// array that does not answer.
func (w *world) stallSites(ctx context.Context) (undo, error) {
	var held []*os.File
	back := func(context.Context) error {
		var errs []error
		for _, f := range held {
			errs = append(errs, f.Close())
		}
		return errors.Join(errs...)
	}
	for _, site := range lab.Sites() {
		dir := w.lab.SiteDir(site)
		if t, err := readToken(dir); err != nil || t.Role != roleActive {
			continue
		}
		f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_RDWR, 0)
		if err != nil {
			return back, err
		}
		held = append(held, f)
		err = awaitEvery(ctx, time.Millisecond, lockPatience, func(context.Context) error {
			return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		})
		if err != nil {
			return back, err
		}
	}
	return back, nil
}
