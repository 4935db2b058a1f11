package driverhost

import (
	"context"
	"time"
)

// Verifier is a driver with the capability Verify. The agent uses it to compare every replica with
// its volume in the background, because a forced failover has no time for that.
type Verifier interface {
	// VerifyReplica compares a part of a volume with its replica, while servers write to the volume.
	// It compares at a point in time that both sites have, so a replica that is only behind does not
	// differ. It never changes the volume, and must end soon after its context.
	//
	// A pass over a volume is a series of calls. Any member may continue a pass, also days later, and
	// a pass over the changes may run between two calls of a full pass. Calls about different volumes
	// run at the same time.
	//
	// An error means that the driver cannot compare now, for example because the replica is syncing
	// or a site is unreachable. The agent repeats the call later. It counts an error neither as a
	// difference nor as a verification.
	VerifyReplica(ctx context.Context, req VerifyRequest) (VerifyResult, error)
}

// VerifyRequest are the parameters for comparing a part of a volume with its replica.
type VerifyRequest struct {
	Token     Token
	Volume    Volume     // its Site has the source
	Target    string     // the site that has the replica
	Snapshots []Snapshot // the volume's snapshots that the log knows

	// Full asks for a comparison of every allocated byte. Otherwise the driver compares only what has
	// changed since it last found the replica equal. The driver remembers that point itself.
	Full bool
	// Quick marks the frequent passes over the changes, whose cost should follow the changes. The driver may rely
	// on the storage's own record of writes, and may leave the snapshots out. Any other pass must also find a
	// write that has bypassed that record.
	Quick bool
	// SkipBefore is set in a quick pass while the first full pass is outstanding. The driver may leave data
	// to that pass if they were written before this time, and were never compared.
	SkipBefore time.Time

	Offset   int64 // where this call continues the pass: the last [VerifyResult].Next, or 0 to begin
	MaxBytes int64 // the call returns after about this much [VerifyResult].Work

	// Repair allows the driver to overwrite the parts of the replica that differ. The replica must
	// stay usable for a forced failover at all times.
	Repair bool
	// TrustVolume is an operator's word that the volume has the right data. The driver then also repairs
	// a former primary that it would otherwise keep, because that may be the intact copy.
	TrustVolume bool
}

// VerifyResult is the outcome of one call of a pass.
type VerifyResult struct {
	Next int64 // the Offset of the next call; only the driver interprets it
	Done bool  // the pass has ended

	// Work counts against the verification rate: the bytes read at each site, plus a charge for
	// metadata requests. Comparing 1 MiB is 1 MiB of work.
	Work int64

	Allocated int64  // allocated bytes of the volume, from which the agent estimates the time for a full pass
	Repaired  int64  // bytes of the replica that differed, and that this call has repaired
	Problem   string // set if the replica still differs: what is wrong, and how to fix it

	// Incomplete says that some of the range could not be compared now, for example because it is
	// written too often. The pass then does not count as a verification.
	Incomplete bool

	// ChangedSnapshots are the ids of snapshots whose replicas have other bytes, and cannot be repaired.
	// Each full pass must name them again: one that does not ends the finding, as after a resync.
	ChangedSnapshots []string
	// UncomparedSnapshots are the ids of the requested snapshots that a pass ends without, for example because they
	// have not reached the replica. A pass that is not Quick has found all others equal, or changed.
	UncomparedSnapshots []string

	// AtRisk says that replication can damage this volume's changed data, as Ceph's snapshot mirroring
	// can. The agent then compares its changes first, and more often. A forced failover warns of the risk.
	AtRisk bool
}
