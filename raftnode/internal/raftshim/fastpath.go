package raftshim

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// errBusy is the answer to a heartbeat that Raft's main loop has not taken in time.
var errBusy = errors.New("this node is waiting for its disk")

// SetHeartbeatHandler implements [raft.Transport].
//
// Raft handles heartbeats beside its main loop, even one that changes the term or the role and so
// waits for the disk. The main loop may begin an election meanwhile. The node is then a candidate
// with a leader, which refuses its vote for ever, and its term can fall. So only a follower's
// heartbeats of the current term take that path.
func (p *Transport) SetHeartbeatHandler(beside func(raft.RPC)) {
	p.Transport.SetHeartbeatHandler(func(rpc raft.RPC) {
		r := p.serving.Load()
		heartbeat, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if !ok || r == nil || r.State() != raft.Follower || heartbeat.Term > r.CurrentTerm() { //mutant:term-written-beside-the-main-loop
			p.enqueue(rpc)
			return
		}
		beside(rpc)
		if r.State() == raft.Candidate { // its timer fired at the same moment, as after a stall
			p.enqueue(raft.RPC{Command: heartbeat, RespChan: make(chan raft.RPCResponse, 1)})
		}
	})
}

// enqueue gives a heartbeat to Raft's main loop, which answers it.
func (p *Transport) enqueue(rpc raft.RPC) {
	select {
	case p.consumer <- rpc:
	case <-time.After(p.Heartbeat):
		rpc.Respond(nil, errBusy)
	case <-p.stopped:
		rpc.Respond(nil, raft.ErrTransportShutdown)
	}
}
