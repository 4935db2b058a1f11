package main

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

// stallLeader makes the leader's disk hang. Another node must take over, and the
// deployment must accept writes while the disk still hangs.
func stallLeader(ctx context.Context, w *world) error {
	victim, err := leader(ctx, w)
	if err != nil {
		return err
	}
	if !w.node(victim).Disk.Breakable() {
		return fmt.Errorf("disks cannot be stalled: %w", errNotHere)
	}
	mend := w.breakIt(ctx, planned{kind: DiskStall, nodes: []int{victim}}, "disk-stall-of-leader")
	defer mend()
	const takeOver = 40 * time.Second // the watchdog alone waits for 10 s
	err = await(ctx, takeOver, func(ctx context.Context) error {
		status, err := w.nodes[victim%len(w.nodes)].Status(ctx)
		if err != nil {
			return err
		}
		if status.Leader == "" || status.Leader == w.node(victim).Name {
			return fmt.Errorf("leader: got %q while its disk hangs, want another", status.Leader)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return await(ctx, takeOver, func(ctx context.Context) error {
		return w.nodes[victim%len(w.nodes)].EnableCluster(ctx, lab.Cluster)
	})
}

// fillDisks fills a majority of the disks completely. No acknowledged write may be lost,
// and the deployment must recover when there is space again.
func fillDisks(ctx context.Context, w *world) error {
	var nodes []int
	for _, n := range w.lab.Nodes[:len(w.lab.Nodes)/2+1] {
		if !n.Disk.Breakable() {
			return fmt.Errorf("disks cannot be filled: %w", errNotHere)
		}
		nodes = append(nodes, n.ID)
	}
	const full = 8 * time.Second
	mend := w.breakIt(ctx, planned{kind: DiskFull, nodes: nodes, lasts: full}, "disk-full")
	wait(ctx, full)
	mend()
	return await(ctx, convergeWithin, w.settled)
}

// replaceDisk restarts a node on another disk, while all other nodes are up.
func replaceDisk(kind Kind) func(context.Context, *world) error {
	return func(ctx context.Context, w *world) error {
		victim, err := member(ctx, w)
		if err != nil {
			return err
		}
		const lasts = 3 * time.Second
		mend := w.breakIt(ctx, planned{kind: kind, nodes: []int{victim}, lasts: lasts}, string(kind))
		mend()
		return await(ctx, convergeWithin, w.settled)
	}
}

// losePowerOfAll cuts the power of all nodes at once, during the promotion of a failover.
// The failover must still end, without the loss of an acknowledged write (G5, G13).
func losePowerOfAll(ctx context.Context, w *world) error {
	var nodes []int
	for _, n := range w.lab.Nodes {
		if !n.Disk.Breakable() {
			return fmt.Errorf("power cannot be lost: %w", errNotHere)
		}
		nodes = append(nodes, n.ID)
	}
	f, mend, err := w.breakPromotion(ctx, PowerLoss, func(int) []int { return nodes })
	if err != nil {
		return err
	}
	mend()
	f, err = w.awaitFailover(ctx, f.ID, w.doneWithin())
	if err != nil {
		return err
	}
	if f.Phase != client.PhaseDone {
		return fmt.Errorf("failover %s has %s: %s", f.ID, f.Phase, f.Error)
	}
	return await(ctx, convergeWithin, w.settled)
}

// slack allows for delays on a busy machine, such as a late timer or journal entry.
const slack = 500 * time.Millisecond

// loseQuorum kills a majority of the nodes. No member may serve after its lease (G15), and
// the deployment must recover when the majority is back.
func loseQuorum(ctx context.Context, w *world) error {
	var nodes []int
	for _, n := range w.lab.Nodes[:len(w.lab.Nodes)/2+1] {
		nodes = append(nodes, n.ID)
	}
	gone := w.seen.Run.Wind + 4*time.Second
	mend := w.breakIt(ctx, planned{kind: Kill, nodes: nodes, lasts: gone}, "quorum-lost")
	from := evidence.Now() + int64(w.seen.Run.Wind+slack)
	wait(ctx, gone)
	to := evidence.Now()
	mend()
	e := evidence.Evidence{}
	if err := e.LoadJournals(w.options.Dir); err != nil {
		return err
	}
	for site, entries := range e.Journals {
		for i, entry := range entries {
			if !entry.Torn && entry.MonoNS > from && entry.MonoNS < to {
				return fmt.Errorf("%s by %s without a quorum, past its lease: sites/%s/journal:%d", entry.Call, entry.Host, site, i+1)
			}
		}
	}
	return await(ctx, convergeWithin, w.settled)
}
