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
	// transferRetryInterval is how often a leader without space tries to hand over its
	// leadership.
	transferRetryInterval = 10 * time.Second
)

// spaceResponse is the answer to methodSpace.
type spaceResponse struct {
	Dir  string `cbor:"1,keyasint,omitempty"`
	Free uint64 `cbor:"2,keyasint"`
	Need uint64 `cbor:"3,keyasint"`
}

func (a spaceResponse) isLow() bool { return a.Free < a.Need }

func (a spaceResponse) String() string {
	return fmt.Sprintf("%d MiB free in %s, and keeps %d MiB for failovers: free space there, or enlarge it",
		a.Free>>20, a.Dir, a.Need>>20)
}

func (n *Node) diskSpace() spaceResponse {
	s := n.cfg.watch.Status()
	return spaceResponse{Dir: s.Dir, Free: s.Free, Need: s.Reserve}
}

// voterSpace records which voters are short of space, according to their last answers.
type voterSpace struct {
	mu        sync.Mutex
	short     map[string]spaceResponse
	withSpace int // number of other voters with enough space
	voters    int // number of all voters
}

// checkSpace returns an error if the deployment has no space for commands that grow the log and
// the state. That is the case if this leader is short of space. It is also the case if
// another voter is, and the voters with enough space are not a majority. Failovers,
// reports, deletions and votes continue.
func (lead *leadership) checkSpace() error {
	n := lead.node
	if own := n.diskSpace(); own.isLow() {
		return refuseSpace(n.cfg.ID, own)
	}
	lead.space.mu.Lock()
	defer lead.space.mu.Unlock()
	if len(lead.space.short) == 0 || 2*(lead.space.withSpace+1) > lead.space.voters { //mutant:half-the-voters-have-space,silent-voter-has-space
		return nil
	}
	for id, a := range lead.space.short {
		return refuseSpace(id, a)
	}
	return nil
}

func refuseSpace(node string, a spaceResponse) error {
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

	var lastTransfer time.Time
	for receive(ctx, tick.C) {
		withSpace, err := lead.askForSpace(ctx)
		if err != nil || !lead.node.diskSpace().isLow() {
			continue
		}
		if len(withSpace) == 0 || time.Since(lastTransfer) < transferRetryInterval {
			continue
		}

		lastTransfer = time.Now()
		lead.logger.Warn("no space left, handing over leadership",
			"free", lead.node.diskSpace().Free, "to", withSpace[0].ID)
		_, err = await(ctx, lead.node, func(time.Duration) raft.Future {
			return lead.node.transport.TransferLeadership(lead.node.raft, &withSpace[0])
		})
		if err != nil {
			lead.logger.Warn("not handed over", "to", withSpace[0].ID, "error", err)
		}
	}
}

// askForSpace asks all other voters in parallel, and returns those that have enough
// space.
func (lead *leadership) askForSpace(ctx context.Context) (withSpace []raft.Server, err error) {
	servers, err := lead.node.servers()
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, lead.node.cfg.Timing.rpcTimeout())
	defer cancel()

	short := map[string]spaceResponse{} // without this node, which checks its own space directly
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
			a, err := ask[spaceResponse](ctx, lead.node, string(server.ID), methodSpace, struct{}{})
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil: // a voter that does not answer counts as neither
			case a.isLow():
				short[string(server.ID)] = a
			default:
				withSpace = append(withSpace, server)
			}
		})
	}
	wg.Wait()

	lead.space.mu.Lock()
	defer lead.space.mu.Unlock()
	lead.space.short = short
	lead.space.withSpace = len(withSpace)
	lead.space.voters = voters
	return withSpace, nil
}
