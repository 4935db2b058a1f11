package driverhost

import "time"

// OfferConsistentReplication is a key of [Stats].Offers and [Pool].Offers. With the value "True", a driver
// declares that all volumes of a replication group recover to the same moment. Without the key, a group
// that demands this is accepted with a warning. With "False", such a group is refused.
const OfferConsistentReplication = "consistent_group_replication_enabled"

// ReplicaStats describes the replica of one volume at one replication target.
type ReplicaStats struct {
	StorageID string // as in [Volume.StorageID]
	BackendID string // the site that holds the replica
	State     ReplicaState

	// RecoveryPoint is a time such that the replica has every write that was acknowledged before
	// it. It is on the clock of [Stats].At, and zero if unknown.
	RecoveryPoint time.Time

	Error string // why the replica is broken, for people
}

// ReplicaState is the condition of one replica. The agent treats an unknown value as [ReplicaSyncing].
type ReplicaState string

// Values of ReplicaState.
const (
	ReplicaReplicating ReplicaState = "replicating" // the replica is complete, and receives new writes
	ReplicaSyncing     ReplicaState = "syncing"     // the first copy is incomplete, or the replica is not measured yet
	ReplicaBroken      ReplicaState = "broken"      // the replica receives no writes until it is repaired
)

// SetupFault is a problem of the storage's configuration or capacity that prevents replication to a site,
// or soon will. A driver also reports faults of the active site, which must receive writes after a failover.
type SetupFault struct {
	Code      SetupFaultCode
	BackendID string // the site that cannot receive, or whose setting is wrong
	Message   string // what is wrong, as a phrase without a final period
	Remedy    string // what the operator should do, such as a command
}

// SetupFaultCode is the kind of a [SetupFault]. A driver may define further codes.
type SetupFaultCode string

// Values of SetupFaultCode.
const (
	SetupPoolMode     SetupFaultCode = "pool_mode"     // the pool's mirroring is disabled, or has an unsupported mode
	SetupPeer         SetupFaultCode = "peer"          // the site has no peer from which it can receive
	SetupMirrorDaemon SetupFaultCode = "mirror_daemon" // no mirror daemon runs at the site
	SetupSchedule     SetupFaultCode = "schedule"      // mirror snapshots are missing, or too rare for the RPO target

	SetupMirrorStalled  SetupFaultCode = "mirror_stalled"   // the site's mirror daemon runs, but makes no progress
	SetupPoolFull       SetupFaultCode = "pool_full"        // the site accepts no writes, so no failover can lead there
	SetupPoolNearlyFull SetupFaultCode = "pool_nearly_full" // only a warning
	SetupUnreadable     SetupFaultCode = "unreadable"       // the site cannot read some replicas, and [Stats].Replicas cannot say so
	SetupRights         SetupFaultCode = "rights"           // the driver lacks a permission that a promotion at the site needs

	SetupEmptySite SetupFaultCode = "empty_site" // the storage answers, but holds no site: it is unmounted, or was replaced
	SetupNovaPool  SetupFaultCode = "nova_pool"  // the disks of instances cannot be replicated, or not safely
)

// JournalStats is the space that replication journals take at one site. A journal keeps each write
// until the replica has it. The agent estimates from these figures when a link outage fills the pool.
type JournalStats struct {
	BackendID string
	Bytes     uint64 // of all journals; may be an estimate
	FreeBytes uint64 // that the pool of the journals can still store
}
