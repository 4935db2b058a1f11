package driverhost

import (
	"slices"
	"time"
)

// Replicated reports whether a target has all writes to a volume from before a time.
func (s Stats) Replicated(storageID, backendID string, before time.Time) bool {
	if len(s.Replicas) == 0 {
		return slices.ContainsFunc(s.Targets, func(t TargetStats) bool { return t.BackendID == backendID && t.LastSync.After(before) })
	}
	return slices.ContainsFunc(s.Replicas, func(r ReplicaStats) bool {
		return r.StorageID == storageID && r.BackendID == backendID && r.State == ReplicaReplicating && r.RecoveryPoint.After(before)
	})
}

// Stats is a measurement of a backend.
type Stats struct {
	At               time.Time     // time of the measurement
	TotalCapacityGiB float64       // less than 0 if unknown
	FreeCapacityGiB  float64       // less than 0 if unknown
	ProvisionedGiB   float64       // sum of the sizes of all volumes; 0 if unknown
	Thin             bool          // volumes take up only the space that was written
	Targets          []TargetStats // one for each replication target, about all volumes at the active site
	Groups           []TargetStats // for each replication group that is at another site, one for each site that must follow it
	Strays           []Stray       // with the capability Settle

	// Offers are what extra specs are matched against: Cinder's capabilities, such as
	// volume_backend_name or QoS_support. A spec must match one of the values of its key. Booleans
	// are "True" or "False", and a colon joins nested keys. Each change is a log entry, so
	// leave out measurements.
	Offers map[string][]string

	// Pools are the parts of the backend that volumes are placed in. Without any, the backend is one
	// pool whose space limits nothing until its configuration says so.
	Pools []Pool

	// Replicas has one entry for each replicated volume and each of its targets, including the volumes
	// of Groups. It is empty if the driver does not measure single volumes.
	Replicas []ReplicaStats

	// SetupFaults are the mistakes in the replication setup of all sites that the driver reaches.
	SetupFaults []SetupFault

	// Journals has one entry for each site whose volumes keep unreplicated writes in journals.
	Journals []JournalStats

	// Unreadable has the storage IDs of volumes that cannot be read at the active site, as far as the
	// driver has noticed. A policy does not try to complete their failover.
	Unreadable []string

	// AtRisk says that some volumes have, or will have, [VerifyResult].AtRisk. A forced failover then warns
	// of the risk even if no replica has been compared yet.
	AtRisk bool
	// FirstCopyAtRisk says that the first copy of a volume with snapshots can be damaged. A forced failover
	// then names such a volume, unless its replica has been verified.
	FirstCopyAtRisk bool

	// NoPoints says why a [PointKeeper] can take no recovery points, and what to do. It is usually empty.
	NoPoints string
	// PointSnapshots is how many snapshots the storage takes for one volume of a recovery point. 0 means 1.
	// Each counts towards the cluster's snapshot rate.
	PointSnapshots uint32
	// TrimBacklog is the number of removed snapshots whose space the storage has yet to reclaim, at the site that
	// has the most. The agent takes recovery points more slowly while it is high.
	TrimBacklog uint64
}

// TargetStats describes how closely a replication target follows the active site.
//
// If the driver reports [Stats].Replicas, then Lag and LastSync cover only the replicating ones,
// Unhealthy counts the broken ones, and Healthy is false only if the link as a whole fails.
type TargetStats struct {
	BackendID string
	Group     string        // only in [Stats].Groups
	Healthy   bool          // the target follows the active site
	Unknown   bool          // the driver could not find out whether the target is healthy
	LastSync  time.Time     // last time at which the target had all data; zero if never
	Lag       time.Duration // age of the oldest write that the target may lack; negative if unknown
	Error     string        // why the target is not healthy

	// ObservedAt is when the storage last reported the health. Zero means at the time of
	// the measurement.
	ObservedAt time.Time
	Volumes    uint64 // number of replicated volumes; 0 if not counted
	Unhealthy  uint64 // number of those that do not follow
}

// Pool is a part of a backend that volumes are placed in, with what Cinder's scheduler reads.
type Pool struct {
	PoolSettings

	Name             string  // empty if the backend has no other
	TotalCapacityGiB float64 // less than 0 if unknown, like the next two; may be infinite, like the next one
	FreeCapacityGiB  float64
	ProvisionedGiB   float64
	Thin             bool
	Offers           map[string][]string // of a pool with a name, in place of those of [Stats]
	Figures          map[string]string   // further measurements, which functions read as capabilities.NAME
}

// PoolSettings are the options of Cinder that limit and rank a pool.
type PoolSettings struct {
	Reserved int64  // reserved_percentage
	Ratio    string // max_over_subscription_ratio: a number or "auto"; empty means 20
	Filter   string // filter_function
	Goodness string // goodness_function
}
