// Package fsm is the replicated state machine of a Lockstep deployment. It holds the
// records, the commands that change them, and the rules for both. It reads no clock, does
// no I/O, starts no goroutine and never ranges over a map. Every replica therefore
// reaches the same state, and plain values can test every rule about a failover.
//
// The [State] is the only memory of a failover. Three methods drive one, and each depends
// only on the state and its arguments:
//
//	Apply  commits one [Command]       (every node, in log order)
//	Plan   says what to commit next    (the leader)
//	Todo   says which call is owed now (each node, for each of its services)
//
// [State.Admit] decides whether the state allows a driver call. [State.Owed] lists the
// volume operations that a service owes.
package fsm
