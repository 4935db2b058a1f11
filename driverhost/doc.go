// Package driverhost is the SDK for storage drivers in Go: the contract between a driver and the
// agent that hosts it.
//
// A driver implements [Driver], embeds [Defaults] for the calls that its storage lacks, and runs in
// its own process through Serve of package process. It declares its optional calls in
// [Capabilities], whose fields name the interfaces that it must then implement. docs/drivers.md is
// the guide, and docs/reference/driver-contract.md has the rules.
//
// Three rules apply to all calls. Any call may be repeated. The driver asks [Allowed] before each
// request that changes the storage. A long call shows with [ReportProgress] that it advances.
//
// # Files
//
// Begin with driver.go, and with errors.go for what a call may return. open.go describes how a
// driver starts, and deadline.go its lease. Each other file has the calls and requests of the subject
// that it is named for, such as volumes.go, failover.go and drills.go.
//
// # Folders
//
//	process      runs a driver in its own process, and defines the protocol
//	python       the SDK for Python
//	verify       checks a driver against this contract
//	file         the file driver, which is the reference
//	rbd          the Ceph driver
//	cinder       runs Cinder drivers
//	worker       the agent's side: it opens the drivers of a node, and calls them
//	backupstore  the contract of a store for volume backups
//
// Only worker imports the state machine, so a driver does not compile it.
package driverhost
