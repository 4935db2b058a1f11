package raftnode

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Logged is what a node's log says, including entries that may never commit. If a majority of one
// set of voters all name that set, one of them has every committed entry. That holds without a leader.
type Logged struct {
	State     *fsm.State // readers share it
	Voters    []string   // of the latest Raft configuration, sorted
	Addresses []string   // host:port of their APIs, as far as they are known

	// Counts is false if the log does not know this node's data directory. The node may then have lost
	// entries that it has acknowledged, and must not be part of such a majority.
	Counts bool
}

// loggedState is the state after the log entry with an index and a term.
type loggedState struct {
	index, term uint64
	state       *fsm.State
}

// Logged returns what this node's log says now. It fails if Raft replaces entries meanwhile.
func (n *Node) Logged() (Logged, error) {
	servers, err := n.servers() // first, so that the state is not older than the configuration
	if err != nil {
		return Logged{}, err
	}
	state, err := n.stateOfWholeLog() //mutant:voter-ignores-unapplied-entries
	if err != nil {
		return Logged{}, fmt.Errorf("read the raft log: %w", err)
	}

	self, registered := state.Node(n.cfg.ID)
	logged := Logged{State: state}
	logged.Counts = registered && n.cfg.Directory.Follows(self.Directory) && n.Expelled() == nil

	for _, server := range servers {
		if server.Suffrage == raft.Voter {
			logged.Voters = append(logged.Voters, string(server.ID))
		}
	}
	slices.Sort(logged.Voters)
	for _, voter := range logged.Voters {
		if address, known := n.addressOf(voter); known {
			logged.Addresses = append(logged.Addresses, address)
		}
	}
	return logged, nil
}

// stateOfWholeLog keeps its result, because a node that restarts without a leader applies nothing
// after its last snapshot.
func (n *Node) stateOfWholeLog() (*fsm.State, error) {
	lastIndex := n.raft.LastIndex()
	snapshotIndex, err := strconv.ParseUint(n.raft.Stats()["last_snapshot_index"], 10, 64)
	if err != nil {
		return nil, err
	}
	if lastIndex <= max(snapshotIndex, n.replica.Index()) {
		n.logged.Store(nil)
		return n.Applied(), nil
	}

	var last, lastAgain raft.Log
	logs := n.cfg.Storage.Logs
	if err := logs.GetLog(lastIndex, &last); err != nil {
		return nil, err
	}
	if kept := n.logged.Load(); kept != nil && kept.index == last.Index && kept.term == last.Term {
		return kept.state, nil
	}
	state, err := n.replica.Preview(logs, snapshotIndex, lastIndex)
	if err := errors.Join(err, logs.GetLog(lastIndex, &lastAgain)); err != nil {
		return nil, err
	}
	if lastAgain.Term != last.Term {
		return nil, errors.New("a new leader has replaced entries")
	}
	n.logged.Store(&loggedState{index: last.Index, term: last.Term, state: state})
	return state, nil
}
