package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

// rejoinWithin is how long a node on a replaced disk may take to become ready, or to end.
const rejoinWithin = time.Minute

// emptyDisk restarts a node with an empty disk. A node that does not become ready like that
// gets its own disk back. No other fault happens at the same time,
// because a voter that has lost its log does not count for the quorum.
func (w *world) emptyDisk(ctx context.Context, p planned) (undo, error) {
	err := w.replaceDisks(ctx, p, func(ctx context.Context, node *lab.Node) error {
		if err := node.Disk.Copy(ctx); err != nil {
			return err
		}
		return node.Disk.Empty()
	})
	if err != nil {
		return nothing, err
	}
	return func(ctx context.Context) error { return w.rejoined(ctx, p.nodes) }, nil
}

// oldDisk restarts a node with an old copy of its disk, like a machine restored from a
// snapshot. The others must refuse the node, and its agent must end. It then gets its own disk
// back.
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
	since := evidence.Now()
	if err := w.replaceDisks(ctx, p, func(_ context.Context, node *lab.Node) error { return node.Disk.Exchange() }); err != nil {
		return nothing, err
	}
	return func(ctx context.Context) error { return w.refused(ctx, p.nodes, since) }, nil
}

// replaceDisks kills nodes, changes their disks and restarts them.
func (w *world) replaceDisks(ctx context.Context, p planned, with func(context.Context, *lab.Node) error) error {
	ctx = context.WithoutCancel(ctx)
	for _, n := range p.nodes {
		if err := restartWith(ctx, w.node(n), with); err != nil {
			return err
		}
	}
	return nil
}

// restartWith kills a node, changes its disk and restarts it.
func restartWith(ctx context.Context, node *lab.Node, change func(context.Context, *lab.Node) error) error {
	node.Kill()
	if err := node.AwaitEnd(ctx); err != nil {
		return err
	}
	if err := change(ctx, node); err != nil {
		return err
	}
	return node.Start(ctx)
}

func ownDisk(_ context.Context, node *lab.Node) error { return node.Disk.Restore() }

// rejoined waits until nodes are ready. A node that does not become ready gets its own
// disk back.
func (w *world) rejoined(ctx context.Context, nodes []int) error {
	for _, n := range nodes {
		if err := await(ctx, rejoinWithin, w.nodes[n-1].Ready); err != nil {
			err = fmt.Errorf("%s was not ready on the empty disk and gets its own again: %w", w.node(n).Name, err)
			return errors.Join(err, restartWith(ctx, w.node(n), ownDisk))
		}
	}
	return nil
}

// refused waits until the agents of nodes have ended after a time, and gives them their own
// disks back. The evidence decides whether they have ended as the fault demands.
func (w *world) refused(ctx context.Context, nodes []int, since int64) error {
	for _, n := range nodes {
		node := w.node(n)
		err := await(ctx, rejoinWithin, func(context.Context) error {
			if !slices.ContainsFunc(node.Exits(), func(x evidence.Exit) bool { return x.At > since }) {
				return fmt.Errorf("%s still runs on an old copy of its disk after %v", node.Name, rejoinWithin)
			}
			return nil
		})
		if err != nil {
			w.assert("old disk", "nodes/"+node.Name+"/log", "%v", err)
		}
		if err := restartWith(ctx, node, ownDisk); err != nil {
			return err
		}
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
