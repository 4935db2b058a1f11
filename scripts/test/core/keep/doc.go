// Package keep checks the guarantee G17 of docs/design.md against the bytes on the storage.
// Random histories write numbered data to volumes, copy, revert and transfer them, lose sites,
// damage replicas, write to old sites, fail over, drill and restore backups.
// After each step, the newest data must still exist, and a volume must be as it is shown.
//
// TestSimulated runs the state machine, the workers and the file driver in one process and in
// simulated time. TestReal runs the same histories on an agent, with the file driver and with
// example.py, but without images. It needs the build tag keep. TestSimulatedBackups adds store outages,
// lost objects, keys and expiry. TestSimulatedCloud drives the real API and commands for weeks, on two
// clusters, and holds Lockstep to what it has told its users (G28). TestSimulatedLag lets a
// replica lag by some operations before each failover, and checks G26: an available volume holds only bytes
// that its present owner could have seen after a power cut.
package keep
