package roster

import (
	"fmt"
	"net/netip"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/replica"
)

// Directories tells which data directory each node has. It combines the replicated state
// with log entries that this node has not applied yet. Without those entries, this node
// might still accept a voter that has lost its directory. The two could then elect a
// leader that lacks acknowledged entries.
type Directories struct {
	logged map[string][]registrationEntry  // by node, in log order; constant after ReadLog
	state  atomic.Pointer[replica.Replica] // nil until the node has one
}

// registrationEntry is a log entry that registers a node's directory or removes the node.
type registrationEntry struct {
	index uint64
	cmd   fsm.Command
}

// SetReplica supplies the node's replicated state. Until then, [Directories.Check] rejects all nodes.
func (d *Directories) SetReplica(state *replica.Replica) { d.state.Store(state) }

// applyTo returns the node's registration after this entry, given the one before it. An entry
// never replaces a later start of the same directory with an earlier one.
func (l registrationEntry) applyTo(known fsm.Node) fsm.Node {
	switch c := l.cmd.(type) {
	case fsm.RegisterNode:
		if c.Admitted(known.Directory) {
			return c.Node
		}
	case fsm.RemoveNode:
		if c.Removes(known) {
			return fsm.Node{} // the node may return with any directory
		}
	}
	return known
}

// lookup returns the directory that a node has. It starts from the state, which may come
// from a snapshot, and adds only log entries that the state does not contain yet.
func (d *Directories) lookup(state *replica.Replica, id string) fsm.Directory {
	var known fsm.Node
	var applied uint64
	state.View(func(s *fsm.State) {
		known, _ = s.Node(id)
		applied = s.Index()
	})
	for _, entry := range d.logged[id] {
		if entry.index > applied { //mutant:log-hides-the-state,snapshot-hides-the-log
			known = entry.applyTo(known)
		}
	}
	return known.Directory
}

// Registered returns the directory that a node has, or zero if the node has registered none.
// Every directory is accepted in that case.
func (d *Directories) Registered(id string) fsm.Directory {
	if state := d.state.Load(); state != nil {
		return d.lookup(state, id)
	}
	return fsm.Directory{}
}

// Registration returns what a node has last registered, or has asked to in an entry that is not
// applied yet. It is a hint, and zero for an unknown node.
func (d *Directories) Registration(id string) (node fsm.Node) {
	var applied uint64
	if state := d.state.Load(); state != nil {
		state.View(func(s *fsm.State) {
			node, _ = s.Node(id)
			applied = s.Index()
		})
	}
	for _, entry := range d.logged[id] {
		if c, ok := entry.cmd.(fsm.RegisterNode); ok && entry.index > applied {
			node = c.Node
		}
	}
	return node
}

// Check returns an error unless a node presents its registered data directory, in the registered
// start or a later one. It accepts any directory from a node that has registered none.
func (d *Directories) Check(id string, presented fsm.Directory) error {
	state := d.state.Load()
	if state == nil {
		return fmt.Errorf("this node is starting, and does not know yet which data directory node %q has", id)
	}
	known := d.lookup(state, id)
	if presented.Follows(known) { //mutant:emptied-disk-votes,older-copy-votes
		return nil
	}
	return directoryError(id, presented, known)
}

// directoryError returns the error for a node with an unexpected data directory.
func directoryError(id string, presented, known fsm.Directory) error {
	if known.Left() && presented.ID == known.ID {
		return fmt.Errorf("the deployment was recovered without node %q, whose data directory is from before", id)
	}
	if presented.ID == known.ID {
		return fmt.Errorf("the data directory of node %q is an older copy (start %d, start %d is known): "+
			"it has forgotten votes and "+
			"acknowledged changes; empty it and start the node again: it is taken back as a new one",
			id, presented.Start, known.Start)
	}
	return fmt.Errorf("the data directory of node %q is not the one that is known (%s, not %s): "+
		"it was emptied or replaced, and its votes are lost; "+
		"the leader takes the node back as a new one while a majority of the others is up", id, presented.ID, known.ID)
}

// ReadLog reads the directories in the log. The function each calls its argument with
// every entry.
func (d *Directories) ReadLog(each func(func(*raft.Log) error) error) error {
	d.logged = map[string][]registrationEntry{}
	return each(func(entry *raft.Log) error {
		if entry.Type != raft.LogCommand {
			return nil
		}
		_, cmd, err := fsm.Decode(entry.Data)
		if err != nil {
			return fmt.Errorf("entry %d: %w", entry.Index, err)
		}
		switch c := cmd.(type) {
		case fsm.RegisterNode:
			d.logged[c.Node.ID] = append(d.logged[c.Node.ID], registrationEntry{entry.Index, c})
		case fsm.RemoveNode:
			d.logged[c.ID] = append(d.logged[c.ID], registrationEntry{entry.Index, c})
		}
		return nil
	})
}

// HasAddress reports whether a node has registered the IP address. It ignores registered
// host names, because a lookup could take long.
func (d *Directories) HasAddress(addr netip.Addr) (has bool) {
	state := d.state.Load()
	if state == nil {
		return false
	}
	state.View(func(s *fsm.State) {
		for node := range s.Nodes() {
			for _, registered := range []string{node.Raft, node.Gossip, identity.APIAddress(node.API)} {
				at, err := netip.ParseAddrPort(registered)
				has = has || (err == nil && at.Addr().Unmap() == addr)
			}
		}
	})
	return has
}
