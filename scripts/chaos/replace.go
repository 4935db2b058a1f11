package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/chaos/lab"
)

// rejoinWithin is how long a node may take to become ready on a replaced disk.
const rejoinWithin = 20 * time.Second

// emptyDisk restarts a node with an empty disk. A node that refuses to run like that gets
// its own disk back, as its error message asks. No other fault happens at the same time,
// because a voter that has lost its log does not count for the quorum.
func (w *world) emptyDisk(ctx context.Context, p planned) (undo, error) {
	return w.replaceDisks(ctx, p, func(ctx context.Context, n int) error {
		node := w.node(n)
		if err := node.Disk.Copy(ctx); err != nil {
			return err
		}
		return node.Disk.Empty()
	})
}

// oldDisk restarts a node with an old copy of its disk, like a machine restored from a
// snapshot.
func (w *world) oldDisk(ctx context.Context, p planned) (undo, error) {
	for _, n := range p.nodes {
		node := w.node(n)
		if err := await(ctx, rejoinWithin, node.Disk.Registered); err != nil {
			return nothing, err
		}
		node.Kill()
		if err := node.AwaitEnd(ctx); err != nil {
			return nothing, err
		}
		if err := node.Disk.Copy(ctx); err != nil {
			return nothing, err
		}
	}
	if err := w.start(ctx, p.nodes); err != nil {
		return nothing, err
	}
	wait(ctx, p.lasts)
	for _, n := range p.nodes { // only then can the others tell the copy from the directory
		if err := await(ctx, rejoinWithin, w.node(n).Disk.Registered); err != nil {
			return nothing, err
		}
	}
	return w.replaceDisks(ctx, p, func(_ context.Context, n int) error { return w.node(n).Disk.Exchange() })
}

// replaceDisks kills nodes, changes their disks and restarts them.
func (w *world) replaceDisks(ctx context.Context, p planned, with func(context.Context, int) error) (undo, error) {
	ctx = context.WithoutCancel(ctx)
	for _, n := range p.nodes {
		w.node(n).Kill()
		if err := w.node(n).AwaitEnd(ctx); err != nil {
			return nothing, err
		}
		if err := with(ctx, n); err != nil {
			return nothing, err
		}
	}
	if err := w.start(ctx, p.nodes); err != nil {
		return nothing, err
	}
	return func(ctx context.Context) error { return w.rejoined(ctx, p.nodes) }, nil
}

// rejoined waits until nodes are ready. A node that does not become ready gets its own
// disk back.
func (w *world) rejoined(ctx context.Context, nodes []int) error {
	for _, n := range nodes {
		err := await(ctx, rejoinWithin, w.nodes[n-1].Ready)
		if err == nil {
			continue
		}
		node := w.node(n)
		node.Kill()
		if err := node.AwaitEnd(ctx); err != nil {
			return err
		}
		if err := node.Disk.Restore(); err != nil {
			return err
		}
		if err := w.start(ctx, nodes); err != nil {
			return err
		}
		return fmt.Errorf("%s was not ready on the replacement disk and has its own disk again: %w", node.Name, err)
	}
	return nil
}

// losePower simulates a power loss of several nodes at the same moment: they restart with
// the data that had reached their disks. It stops all of them first. Otherwise one node
// could see another return without data that it had acknowledged.
func (w *world) losePower(ctx context.Context, p planned) (undo, error) {
	for _, n := range p.nodes {
		if !w.node(n).Disk.Breakable() {
			return nothing, errDisk
		}
	}
	back := func(ctx context.Context) error { return w.start(ctx, p.nodes) }
	for _, n := range p.nodes {
		w.node(n).Signal(syscall.SIGSTOP, lab.Agent|lab.Drivers)
	}
	for _, step := range []func(*lab.Node) error{
		func(n *lab.Node) error { return n.AwaitStopped(ctx) },
		func(n *lab.Node) error { return n.Disk.Capture(ctx) },
		func(n *lab.Node) error {
			// A driver that was stopped right after its start cannot notice that its agent has died.
			n.Signal(syscall.SIGKILL, lab.Drivers)
			n.Kill()
			return n.AwaitEnd(ctx)
		},
		func(n *lab.Node) error { return n.Disk.Revert(ctx) },
	} {
		for _, n := range p.nodes {
			if err := step(w.node(n)); err != nil {
				return w.resume(p, back), err
			}
		}
	}
	return back, nil
}

// resume extends the undo function for a power loss that failed halfway: it also continues
// the stopped processes.
func (w *world) resume(p planned, back undo) undo {
	return func(ctx context.Context) error {
		for _, n := range p.nodes {
			w.node(n).Signal(syscall.SIGCONT, lab.Agent|lab.Drivers)
		}
		return back(ctx)
	}
}
