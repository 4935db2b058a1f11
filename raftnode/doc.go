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
//
// # Subjects
//
// The name of a file begins with its subject:
//
//	node       configuration, start, stop and status
//	log_       a command's path into the log
//	read_      consistent and stale reads
//	leader_    the coordinator of failovers, and the proof of leadership
//	lease_     the leases of services, at their holders and at the leader
//	election_  which nodes may lead, and when they campaign
//	member_    adding and removing nodes, and their votes
//	identity_  each peer's proof of its name and data directory
//	rpc_       the questions that nodes ask each other
//	disk_      snapshots and free space
//	upgrade_   log formats, and peers of outdated releases
//	recovery_  a new start after the majority is lost
package raftnode
