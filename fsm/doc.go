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
//
// # The failover
//
// Five files tell it, in this order:
//
//	failover_request.go    an operator asks, and all gates close
//	failover_plan.go       the leader decides each next step
//	failover_promotion.go  the members drain, and one claims the promotion
//	failover_switch.go     FailoverCompleted switches the site, and each member reports
//	failover_todo.go       what each member owes meanwhile
//
// A failover that does not reach its switch ends in failover_failure.go. All these files use these terms:
//
//   - A member is a service of a cluster. It runs a storage driver while it holds a lease from the leader.
//   - A member's gate admits its driver calls. To drain is to let the admitted calls end.
//   - The executor is the member that promotes the replicas. Each assignment to one is an attempt.
//   - A claim is the log entry that the executor commits before it calls its driver.
//   - The switch is the log entry that makes the target the active site. It increments the cluster's epoch.
//   - The executor stages the results of the volumes ([StageResults]). The switch makes them visible.
//   - A cluster is held if a failover has failed, but may have promoted something. Its gates stay closed.
//   - The storage is ahead if it has seen a fencing token that this log has not issued ([State.Ahead]).
//
// Comments and the names of tests cite the guarantees G1 to G27, and the defects of Cinder D1 to D8.
// docs/design.md defines both, in its section "Guarantees".
//
// # Runs
//
// A [Run] has the steps around a failover, such as hooks and the recovery of servers, or those of a drill:
//
//	run_open.go       a request opens a run, and chooses its steps
//	run_advance.go    each step becomes due in its turn, and the run ends
//	run_step_plan.go  the leader assigns a step, by a state table
//	run_step.go       a member claims the step, and reports its result
//	run_retry.go      when a step is retried
//	run_commands.go   an operator retries, skips or cancels
//
// # Conventions
//
// A stored record never changes. A command copies it, as in next := new(*f), and stores the copy.
// [State.has] tells whether the format of the log has a rule, so that an older log replays as it first did.
//
// # Layers
//
// The name of a file begins with its layer. From the lowest:
//
//	log_       what all records need: formats, tables, refusals, request ids
//	member_    nodes, services, clusters and their sites
//	volume_    Cinder's records, and the operations on them
//	failover_  the switch, and the sites that it leaves
//	run_       steps around a failover, servers, drills and promises
//	repair_    restores, recoveries, adoptions and removals
//	import_    the move from Cinder, and back
//	state_     what spans all layers: Apply, Plan, the commands, entries and snapshots
//
// A layer uses no function, field or constant of a higher one, although its records may carry a
// higher record. Every layer may use state.go, the calls upward in joints.go, and the files old_*.go,
// by which logs of earlier formats replay. layers_test.go enforces that, and DESIGN.md says why
// the layers are not packages.
//
// Below the layers are two packages that know nothing of the state: internal/tree has the copy-on-write
// map of all tables, and internal/dedup has the set of request ids.
package fsm
