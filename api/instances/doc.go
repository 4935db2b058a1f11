// Package instances recovers Nova instances after their volumes have failed over to another site. The
// code says "server" for an instance, as Nova's API does.
//
// Nova keeps its own copy of each volume connection, and fetches a new one only when it replaces the
// attachment. An evacuation, a cold migration and an unshelve all do that. The package has four parts:
//
//	inventory*.go  keep a node's copy of Nova's list of servers current; see [Inventory]
//	survey*.go     read hosts, servers, capacity and networks through [Compute]
//	planner*.go    choose each server's method and destination, or name its blockers; see [Look]
//	mover*.go      carry that out as a step of a run; see [Mover]
//
// disks.go has what the recovery shares with the replication of Nova's own disks.
// planner_log.go compares Nova's view with the log, for a Nova that runs on an older copy of its database.
// requests.go decides what becomes of the requests that a lost host has not finished, and stray_requests.go
// refuses them once that host has returned.
// standby.go keeps Nova's scheduler at the active site, and release.go frees the volumes of disposable servers.
//
// To understand the mover, read the loop in mover_round.go and the state tables in mover_states.go.
package instances
