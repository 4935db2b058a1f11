package raftnode

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// spaceEvery is how often a leader asks the voters for their free space.
	spaceEvery = time.Second
	// handOverEvery is how often a leader without space tries to hand over its
	// leadership.
	handOverEvery = 10 * time.Second
)

// spaceAnswer is the answer to methodSpace.
type spaceAnswer struct {
	Dir  string `cbor:"1,keyasint,omitempty"`
	Free uint64 `cbor:"2,keyasint"`
	Need uint64 `cbor:"3,keyasint"`
}

func (a spaceAnswer) short() bool { return a.Free < a.Need }

func (a spaceAnswer) String() string {
	return fmt.Sprintf("%d MiB free in %s, and keeps %d MiB for failovers: free space there, or enlarge it", a.Free>>20, a.Dir, a.Need>>20)
}

func (n *Node) space() spaceAnswer {
	s := n.cfg.watch.Status()
	return spaceAnswer{Dir: s.Dir, Free: s.Free, Need: s.Reserve}
}

// shortages records which voters are short of space, according to their last answers.
type shortages struct {
	mu    sync.Mutex
	short map[string]spaceAnswer
	roomy int // number of other voters with enough space
	of    int // number of all voters
}

// room returns an error if the deployment has no space for commands that grow the log and
// the state. That is the case if this leader is short of space. It is also the case if
// another voter is, and the voters with enough space are not a majority. Failovers,
// reports, deletions and votes continue.
func (lead *leadership) room() error {
	n := lead.node
	if own := n.space(); own.short() {
		return refuseSpace(n.cfg.ID, own)
	}
	lead.space.mu.Lock()
	defer lead.space.mu.Unlock()
	if len(lead.space.short) == 0 || 2*(lead.space.roomy+1) > lead.space.of { //mutant:half-the-voters-have-space,silent-voter-has-space
		return nil
	}
	for id, a := range lead.space.short {
		return refuseSpace(id, a)
	}
	return nil
}

func refuseSpace(node string, a spaceAnswer) error {
	return &fsm.Refusal{
		Code: fsm.ErrNoSpace, Field: "node", Value: node,
		Message: fmt.Sprintf("node %s has %s; nothing has changed", node, a),
	}
}

// watchSpace regularly asks the voters for their free space. If this leader is short of
// space, it hands over to a voter that has enough.
func (lead *leadership) watchSpace(ctx context.Context) {
	tick := time.NewTicker(spaceEvery)
	defer tick.Stop()
	var tried time.Time
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		roomy, err := lead.askForSpace(ctx)
		if err != nil || !lead.node.space().short() || len(roomy) == 0 || time.Since(tried) < handOverEvery {
			continue
		}
		tried = time.Now()
		lead.logger.Warn("no space left, handing over leadership", "free", lead.node.space().Free, "to", roomy[0].ID)
		_, err = await(ctx, lead.node, func(time.Duration) raft.Future {
			return lead.node.transport.HandOver(lead.node.raft, &roomy[0])
		})
		if err != nil {
			lead.logger.Warn("not handed over", "to", roomy[0].ID, "error", err)
		}
	}
}

// askForSpace asks all other voters in parallel, and returns those that have enough
// space.
func (lead *leadership) askForSpace(ctx context.Context) (roomy []raft.Server, err error) {
	servers, err := lead.node.servers()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()
	short := map[string]spaceAnswer{} // without this node, which checks its own space directly
	voters := 0
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, server := range servers {
		if server.Suffrage != raft.Voter {
			continue
		}
		voters++
		if string(server.ID) == lead.node.cfg.ID {
			continue
		}
		wg.Go(func() {
			a, err := ask[spaceAnswer](ctx, lead.node, string(server.ID), methodSpace, struct{}{})
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil: // a voter that does not answer counts as neither
			case a.short():
				short[string(server.ID)] = a
			default:
				roomy = append(roomy, server)
			}
		})
	}
	wg.Wait()
	lead.space.mu.Lock()
	defer lead.space.mu.Unlock()
	lead.space.short, lead.space.roomy, lead.space.of = short, len(roomy), voters
	return roomy, nil
}

// snapshotBytes is how many bytes of applied log make a snapshot due. About as many stay
// in the log behind it. Raft only counts entries, and 16,384 of the largest take 16 GiB.
const snapshotBytes = 64 << 20

// scarceBytes is the same while the disk is short of space. With it, the log gives up a
// segment before it needs the next one.
const scarceBytes = snapshotBytes / 8

// Raft refuses snapshots while the configuration changes, which is soon over. On a full
// disk they fail for longer, and each attempt writes and logs something.
const (
	retrySnapshot     = time.Second
	retrySnapshotMost = time.Minute
)

// snapshotByBytes takes a snapshot whenever the size of the log requires one, until ctx
// ends. After a failure it waits longer before each attempt.
func (n *Node) snapshotByBytes(ctx context.Context) {
	pause := retrySnapshot
	for {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		since := n.replica.Unsaved()
		if n.cfg.watch != nil {
			n.cfg.watch.Logged.Store(uint64(since.Bytes)) //nolint:gosec // a size is not negative
		}
		if since.Bytes < n.cfg.snapshotBytes && (since.Bytes < scarceBytes || !n.space().short()) { //mutant:snapshots-by-entries-only
			pause = retrySnapshot
			continue
		}
		if err := n.snapshotKeeping(ctx, since.Entries); err != nil && ctx.Err() == nil {
			pause = min(2*pause, retrySnapshotMost) //mutant:failed-snapshots-retried-at-once
			n.logger.Warn("snapshot failed", "log_bytes", since.Bytes, "next_attempt", pause, "error", err)
		}
	}
}

// snapshotKeeping takes a snapshot and keeps at most the given number of entries behind
// it.
func (n *Node) snapshotKeeping(ctx context.Context, entries uint64) error {
	usual := n.raft.ReloadableConfig()
	brief := usual
	brief.TrailingLogs = min(usual.TrailingLogs, entries) //mutant:large-log-kept
	if err := n.raft.ReloadConfig(brief); err != nil {
		return err
	}
	_, err := await(ctx, n, func(time.Duration) raft.Future { return n.raft.Snapshot() })
	if again := n.raft.ReloadConfig(usual); err == nil {
		err = again
	}
	return err
}

// Snapshot writes a snapshot of the state now. Raft refuses right after a membership
// change and during a leadership transfer.
func (n *Node) Snapshot() error { return n.raft.Snapshot().Error() }
