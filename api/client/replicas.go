package client

import (
	"context"
	"iter"
	"net/http"
	"time"
)

// ReplicaCounts counts the replicas at one site by their state.
type ReplicaCounts struct {
	Replicating int `json:"replicating" see:"all"`
	Syncing     int `json:"syncing" see:"all"` // being copied, or not measured yet
	Broken      int `json:"broken" see:"all"`

	FirstBroken     string `json:"first_broken,omitempty" see:"owner" owner:"record"` // the ID of a volume with a broken replica
	Error           string `json:"error,omitempty" see:"owner"`                       // the driver's words about that replica
	FirstBrokenDisk string `json:"first_broken_disk,omitempty" see:"owner"`           // its name, if it is a disk that Nova keeps itself
}

// SetupFault is a problem of the storage's configuration or capacity that prevents replication to a site, or soon will.
type SetupFault struct {
	// Code is a word such as pool_mode, peer, mirror_daemon, mirror_stalled, schedule, pool_full, pool_nearly_full,
	// unreadable, rights, empty_site or journal_growth.
	Code string `json:"code" see:"all"`

	BackendID string `json:"backend_id" see:"all"`
	Message   string `json:"message" see:"censored"`
	Remedy    string `json:"remedy" see:"censored"`
}

// Journals is the space that replication journals take at one site. They grow while replication is behind.
type Journals struct {
	BackendID string `json:"backend_id" see:"all"`
	Bytes     uint64 `json:"bytes" see:"all"`
	FreeBytes uint64 `json:"free_bytes" see:"all"` // that the pool of the journals can still store

	// SecondsUntilFull estimates when that pool is full. It is 0 unless replication is behind and the journals grow.
	SecondsUntilFull uint64 `json:"seconds_until_full,omitempty" see:"all"`
}

// FailoverRecovery tells how old the data are that a forced failover has promoted.
type FailoverRecovery struct {
	// Every promoted volume, apart from the exceptions, has all writes from before RecoveryPoint. Lag is
	// the time from then to MeasuredAt. All three are zero if that is unknown.
	MeasuredAt    time.Time `json:"measured_at,omitzero" see:"all"`
	RecoveryPoint time.Time `json:"recovery_point,omitzero" see:"all"` // every promoted volume, apart from the exceptions, has all earlier writes
	Lag           string    `json:"lag" see:"all"`                     // the time between those two; empty if unknown

	ExceptionCount uint64              `json:"exception_count" see:"all"`      // promoted volumes that may have lost more
	Exceptions     []RecoveryException `json:"exceptions,omitempty" see:"all"` // the first 200; events leave them out
	Unmeasured     bool                `json:"unmeasured,omitempty" see:"all"` // the executor had no measurement, so exceptions may be missing

	InconsistentServers uint64 `json:"inconsistent_servers" see:"all"` // servers whose volumes replicate separately, and could be Lag apart at the measurement
	InconsistentGroups  uint64 `json:"inconsistent_groups" see:"all"`  // only those whose type demands consistent replication

	Points FailoverPoints `json:"points,omitzero" see:"all"` // RecoveryPoint covers them too

	// These two are like RecoveryPoint and Lag for the volumes that return to no point. They are zero if that is the same.
	ReplicatedAt   time.Time `json:"replicated_at,omitzero" see:"all"`                      // like RecoveryPoint, for the volumes that return to no point
	ReplicationLag string    `json:"replication_lag,omitempty" see:"all" schema:"duration"` // like Lag, for those volumes
}

// RecoveryException is a promoted volume that may have lost more writes than the others.
type RecoveryException struct {
	ID            string    `json:"id" see:"id" owner:"record"`
	Cause         string    `json:"cause" see:"all" enum:"broken,syncing,rolled_back,unmeasured,faulty,late"`
	RecoveryPoint time.Time `json:"recovery_point,omitzero" see:"all"` // zero if unknown
}

// DamageRisk describes the volumes that a forced failover has promoted, although replication can have damaged
// their replicas since the last verification. The former primary may have the only intact copies.
// The zero value means that no such risk is known.
type DamageRisk struct {
	Volumes    uint64    `json:"volumes" see:"all"`              // an upper bound
	VerifiedAt time.Time `json:"verified_at,omitzero" see:"all"` // the oldest complete verification; zero if a replica has had none
}

// UnverifiedVolume is a volume, or a disk of an instance, that [DamageRisk] counts. Ranges that were zeroed
// or discarded after ComparedAt may have their earlier data again. Without ComparedAt, data may also be missing.
type UnverifiedVolume struct {
	ID         string    `json:"id" see:"id"`
	Name       string    `json:"name" see:"owner"`
	ProjectID  string    `json:"project_id" see:"owner" owner:"project"`
	Instance   string    `json:"instance,omitempty" see:"owner"` // of a disk
	ComparedAt time.Time `json:"compared_at,omitzero" see:"all"` // zero if the replica was never verified
}

// UnverifiedVolumePage is a page of volumes with unverified changes, by ID.
type UnverifiedVolumePage struct {
	Volumes []UnverifiedVolume `json:"volumes" see:"all"`
	Next    string             `json:"next" see:"all"` // marker of the next page; empty on the last one
}

// UnverifiedVolumes yields the volumes that a failover has promoted with unverified changes, by ID. An error
// is the last value that it yields.
func (c *Client) UnverifiedVolumes(ctx context.Context, failover string) iter.Seq2[UnverifiedVolume, error] {
	return pages(func(marker string) ([]UnverifiedVolume, string, error) {
		path := "/v1/failovers/" + segment(failover) + "/unverified-volumes"
		page, err := ask[UnverifiedVolumePage](ctx, c, request{method: http.MethodGet, path: path, query: given("marker", marker)})
		return page.Volumes, page.Next, err
	})
}

// LostWrites returns how far the target of a forced failover was behind, and when that was measured.
// The lag is empty if it is unknown. It does not cover the exceptions of [Failover].Recovery.
func (f Failover) LostWrites() (lag string, measuredAt time.Time) {
	if f.Recovery != nil {
		return f.Recovery.Lag, f.Recovery.MeasuredAt
	}
	return f.Contact.Lag, f.Contact.At
}

// UnreplicatedWrites is like [Failover.LostWrites], without the writes that a return to a recovery point has undone and kept.
func (f Failover) UnreplicatedWrites() (lag string, measuredAt time.Time) {
	if f.Recovery != nil && f.Recovery.ReplicationLag != "" {
		return f.Recovery.ReplicationLag, f.Recovery.MeasuredAt
	}
	return f.LostWrites()
}

// RecoveryPointOf returns a time before which a forced failover has lost no write to a volume that it
// has promoted. It reports false if the record does not know such a time.
func (f Failover) RecoveryPointOf(volumeID string) (point time.Time, known bool) {
	if f.Recovery == nil {
		const rounding = 50 * time.Millisecond // of a lag that is shown
		lag, err := time.ParseDuration(f.Contact.Lag)
		if err != nil {
			return time.Time{}, false
		}
		return f.Contact.At.Add(-lag - rounding), true
	}
	for _, exception := range f.Recovery.Exceptions {
		if exception.ID == volumeID {
			return exception.RecoveryPoint, !exception.RecoveryPoint.IsZero()
		}
	}
	if f.Recovery.Unmeasured || f.Recovery.ExceptionCount > uint64(len(f.Recovery.Exceptions)) {
		return time.Time{}, false
	}
	return f.Recovery.RecoveryPoint, !f.Recovery.RecoveryPoint.IsZero()
}
