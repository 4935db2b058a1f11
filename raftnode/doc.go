// Package raftnode replicates the state through Raft. No other package uses Raft or
// gossip. It covers the stores, the transport, membership, leadership, the path of a
// command into the log, consistent reads, and leases.
//
// In a failover, this package commits the request. The coordinator of the leader then
// reads the state, asks [fsm.State.Plan] for the next commands, and commits them. The
// leader also grants the leases under which members serve, and knows when a lease must
// have expired.
//
// What needs no [Node] is in the packages below internal.
//
// The package contains no failover rules and keeps no failover progress outside the
// state. A new leader resumes every failover from the state alone.
package raftnode
