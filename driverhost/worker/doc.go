// Package worker runs the storage drivers of this node, and makes the driver calls that follow
// from the replicated state. A [Host] has one worker for each service of the node. Package
// driverhost has the contract that the drivers fulfil.
//
// In a failover, the worker of every member closes its gate and waits for running calls to
// end (drain). The worker of the executor claims the attempt and makes its driver promote
// the target. After the switch is committed, every worker tells its driver the new site
// and reports. Workers receive no messages about a failover: they watch the state.
//
// # The parts of a worker
//
// A worker opens and replaces the driver of one service. Each of its other jobs has its own type, and
// newWorker in worker.go shows which one uses which. All of them embed member, which has the
// service's configuration, the state and the gate.
//
// To follow a failover, begin at taskRunner in worker_tasks.go. It calls drainer, then promoter with
// outcomeReporter, and then switcher. They are in failover_drain.go, failover_promote.go,
// failover_outcome.go and failover_switch.go. docs/design.md defines the guarantees that comments
// cite, such as G16.
//
// # Subjects
//
// The name of a file begins with its subject:
//
//	host          the services of this node
//	worker        one service: its driver's life, its tasks, its gate and its reports
//	failover_     preflight, drain, promotion, switch, and drills
//	site_         the storage behind each site, and the sites that a failover has left
//	volume_       operations on volumes, snapshots and groups, and connections
//	job           long data transfers: volume backups, restores, image copies and migrations
//	store_        backup stores: their availability, identity and catalog
//	health_       measurements, replication lag, and the driver's condition
//	verification  the background comparison of replicas with their volumes
//	replica_      the confirmation that replicas have a transfer, a restore or a similar change
//	point_        recovery points: taking, confirming and pruning them, and rollbacks
//	import_       the move from Cinder
package worker
