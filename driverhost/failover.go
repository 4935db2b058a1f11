package driverhost

import (
	"cmp"
	"context"
)

// FailoverRequest are the parameters for promoting a site.
type FailoverRequest struct {
	Token   Token    // token of the epoch after the failover
	ID      string   // id of the failover
	From    string   // active site before the failover
	Target  string   // the site to promote; "default" is the primary
	Planned bool     // no data may be lost: refuse the failover if it would lose any
	Volumes []Volume // replicated volumes of the backend, or of Group; one that has missed a failover is at Target already

	// Others are the other volumes of the backend, or of Group: those without replication, and
	// those that have missed a failover and are not at Target. The site of each must keep its
	// data. A copy at another site is older: it must not be promoted, nor replicated to that site.
	Others []Volume

	// Group is the replication group that fails over alone: no other site may change. If
	// Group is empty, the whole backend fails over.
	Group string

	// Identity identifies the storage that Target is bound to; empty if it is not bound.
	// If the target has another identity, the driver returns [ErrInvalidReplicationTarget]
	// before it changes anything there.
	Identity string
	// Groups are the replication groups to move, each from its own site: only Group, or
	// all groups of the backend. The driver promotes all of them together with the
	// backend, or none.
	Groups []GroupMove

	// Completes says that the call completes an earlier failover, whose result had pending volumes. It
	// is forced, From equals Target, and Volumes has only those that are not open there yet. The
	// driver closes each at its Site if that answers, promotes it, and reports the state of that site
	// in [FailoverResult].OldSite. Servers use the other volumes meanwhile, and must not be disturbed.
	Completes bool
}

// GroupMove is the move of one replication group in a failover.
type GroupMove struct {
	ID     string
	From   string // active site of the group
	Target string // may equal From
	Group  *Group // nil unless the storage keeps it
}

// FailoverResult is the outcome of a failover.
type FailoverResult struct {
	Volumes []VolumeResult // may omit volumes that need no update
	OldSite OldSite

	// ChangedSnapshots are the ids of snapshots that have other bytes at the target than they had at
	// the old site. They are no field of [VolumeResult], because programs may compare that with ==.
	ChangedSnapshots []string
}

// OldSite is what a failover knows about the site that was active before.
type OldSite string

// The states of the old site. The empty string means that the driver does not know.
const (
	OldSiteFenced      OldSite = "fenced"      // it rejects writes
	OldSiteUnreachable OldSite = "unreachable" // it may accept writes when it returns
	OldSiteOpen        OldSite = "open"        // it accepts writes
)

// VolumeResult is the outcome of a failover for one volume.
type VolumeResult struct {
	VolumeID string
	Failed   bool   // the volume was not promoted
	Error    string // why it was not promoted
	VolumeUpdate

	// RolledBack says that the volume was promoted with complete data that are older than its last
	// [ReplicaStats].RecoveryPoint, by an unknown time.
	RolledBack bool

	// Pending says of a volume that has failed in a forced failover that its replica cannot be read now,
	// and that a later call may promote it. See [FailoverRequest].Completes.
	Pending bool

	// HasAllWrites says of a volume in a forced failover that the old site has stopped its writers, and that the
	// replica has every write which that site acknowledged. If all disks of an instance do, they need no recovery point.
	HasAllWrites bool
}

// FailoverCompletedRequest tells a driver the active site.
type FailoverCompletedRequest struct {
	Token           Token
	ActiveBackendID string // never empty: "default" after a failback
	Identity        string // identity of the storage that the site is bound to; the driver rejects any other. Empty if the site is not bound

	// Groups has the replication groups that are at other sites. The agent always sets it. See
	// [FailoverCompletedRequest.SiteOf].
	Groups *GroupSites

	// Inherited says that the sites come from an import, so no call of Failover has led there. A
	// driver that keeps its own record of the open site corrects it. It promotes nothing.
	Inherited bool
}

// SiteOf returns the committed site of a replication group. Replication must flow only from
// there, because another site may be open after a failover that has failed.
func (r FailoverCompletedRequest) SiteOf(group string) string {
	if r.Groups == nil {
		return r.ActiveBackendID
	}
	return cmp.Or((*r.Groups)[group], r.ActiveBackendID)
}

// DemoteRequest are the parameters for closing the active site for writes.
type DemoteRequest struct {
	Token   Token
	ID      string // id of the failover
	From    string // active site
	Target  string // site that becomes active next
	Volumes []Volume
	Group   string      // as in [FailoverRequest]
	Groups  []GroupMove // as in [FailoverRequest]
}

// Preparer is a driver with the capability Prepare.
type Preparer interface {
	// Prepare does what it can for a planned failover while the active site still serves, so that
	// Demote has less to do. It must demote nothing, and leave the token as it is: the request has
	// that of the present epoch. Its context ends after about two seconds, and the drain waits for
	// its return. An error is only logged. The failover may never begin, or another member may execute it.
	Prepare(ctx context.Context, req DemoteRequest) error
}
