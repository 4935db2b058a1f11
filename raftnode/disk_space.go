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
	for receive(ctx, tick.C) {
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
	ctx, cancel := context.WithTimeout(ctx, lead.node.cfg.Timing.answerWithin())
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
