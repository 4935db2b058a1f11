package fsm

// FailoverRecovery tells how old the data are that a forced failover has promoted. The executor
// reports it, because only the executor knows which volumes the driver has promoted.
type FailoverRecovery struct {
	// Every promoted volume, apart from the exceptions, has all writes from before RecoveryPoint. Both
	// times are zero if the driver does not measure single volumes; [Failover].Contact applies then.
	MeasuredAt    Time `cbor:"1,keyasint,omitempty" json:"measured_at,omitempty"`
	RecoveryPoint Time `cbor:"2,keyasint,omitempty" json:"recovery_point,omitempty"`

	ExceptionCount uint64              `cbor:"3,keyasint,omitempty" json:"exception_count,omitempty"`
	Exceptions     []RecoveryException `cbor:"4,keyasint,omitempty" json:"exceptions,omitempty" items:"200"` // the first [MaxRecoveryExceptions]

	// Unmeasured says that the executor had no measurement of the former primary, so the exceptions
	// may be incomplete.
	Unmeasured bool `cbor:"5,keyasint,omitempty" json:"unmeasured,omitempty"`

	// These count the instances and the consistent groups whose disks may be from different moments.
	InconsistentServers uint64 `cbor:"6,keyasint,omitempty" json:"inconsistent_servers,omitempty"`
	InconsistentGroups  uint64 `cbor:"7,keyasint,omitempty" json:"inconsistent_groups,omitempty"`

	// Points tells which sets have returned to a recovery point. RecoveryPoint covers those too.
	Points FailoverPoints `cbor:"8,keyasint,omitzero" json:"points,omitzero" since:"7"`

	// ReplicatedAt is like RecoveryPoint for the volumes that return to no point. It is zero if that is the same.
	ReplicatedAt Time `cbor:"9,keyasint,omitempty" json:"replicated_at,omitempty" since:"8"`
}

// MaxRecoveryExceptions is how many exceptions the record of a failover names.
const MaxRecoveryExceptions = 200

// RecoveryException is a promoted volume that may have lost more writes than the others.
type RecoveryException struct {
	VolumeID      string        `cbor:"1,keyasint" json:"id"`
	Cause         RecoveryCause `cbor:"2,keyasint" json:"cause"`
	RecoveryPoint Time          `cbor:"3,keyasint,omitempty" json:"recovery_point,omitempty"` // zero if unknown
}

// RecoveryCause is why a volume is a [RecoveryException].
type RecoveryCause string

// Values of RecoveryCause.
const (
	RecoveryBroken     RecoveryCause = "broken"      // its replica received no writes
	RecoverySyncing    RecoveryCause = "syncing"     // its replica was incomplete, or not measured yet
	RecoveryRolledBack RecoveryCause = "rolled_back" // the driver promoted older data than it had reported
	RecoveryUnmeasured RecoveryCause = "unmeasured"  // the measurement does not cover the volume
	RecoveryFaulty     RecoveryCause = "faulty"      // a drill or the verification had found its replica faulty
	RecoveryLate       RecoveryCause = "late"        // its replica was beyond the RPO target unlike others, or its guest had crashed
)
