package client

import (
	"context"
	"net/http"
	"time"
)

// Verification says how a cluster compares its replicas with their volumes, and what that has shown.
type Verification struct {
	Naming

	Cluster string `json:"cluster"`
	State   string `json:"state" enum:"on,off,unsupported,unrecorded"` // unsupported is by the driver; unrecorded lasts until the upgrade is finalized
	Period  string `json:"period" schema:"duration"`
	Rate    int64  `json:"rate"` // bytes per second; unless an operator has set it, it grows with the cluster

	// These count the volumes by their worst replica.
	Verified   int `json:"verified"`   // volumes whose replicas were all equal within the period
	Pending    int `json:"pending"`    // their first period has not ended
	Unverified int `json:"unverified"` // volumes without a verification, while the state is not on
	Overdue    int `json:"overdue"`
	Differing  int `json:"differing"`

	Disks        int `json:"disks,omitempty"`         // how many of all these are disks of Nova
	OverdueDisks int `json:"overdue_disks,omitempty"` // how many of the overdue ones are disks of Nova

	Requested        int       `json:"requested"` // volumes for which a request is open
	OldestVerifiedAt time.Time `json:"oldest_verified_at,omitzero"`

	AllocatedBytes int64  `json:"allocated_bytes"`             // of all replicas, as far as they are measured
	PassTime       string `json:"pass_time" schema:"duration"` // for those bytes at the rate
	TooLarge       bool   `json:"too_large"`                   // that time exceeds the period

	Changes *ComparedChanges `json:"changes,omitempty"` // nil without replicas, or if the driver cannot verify

	Repairs       uint64 `json:"repairs"`
	RepairedBytes int64  `json:"repaired_bytes"`

	Problems []VerifiedReplica `json:"problems,omitempty"` // the first 100, the worst first
	Repaired []RepairedReplica `json:"repaired,omitempty"` // the first 100 that were repaired after the last request for their volumes

	ChangedSnapshotCount int               `json:"changed_snapshot_count"`
	ChangedSnapshots     []ChangedSnapshot `json:"changed_snapshots,omitempty"` // the first 100
}

// Results of the verification of a replica.
//
//openapi:enum verification_result
const (
	ReplicaVerified   = "verified"   // every allocated byte was equal within the period
	ReplicaPending    = "pending"    // its first period has not ended, or a drill has found it faulty
	ReplicaUnverified = "unverified" // and the cluster does not verify
	ReplicaOverdue    = "overdue"
	ReplicaDiffers    = "differs"
)

// ComparedChanges says how old the last passes over the changed data of a cluster's volumes are.
type ComparedChanges struct {
	State string `json:"state" enum:"on,off,unrecorded"` // unrecorded lasts until the upgrade is finalized

	// These count the volumes by their oldest pass.
	Compared int `json:"compared"` // volumes whose changes were compared in time
	Pending  int `json:"pending"`  // volumes that await their first pass, or all while the state is not on
	Late     int `json:"late"`

	ComparedAt time.Time `json:"compared_at,omitzero"`            // when the oldest known pass began
	Age        string    `json:"age,omitempty" schema:"duration"` // the time since then, rounded up
	Interval   string    `json:"interval" schema:"duration"`      // between the passes over a volume that is not at risk

	AtRisk         int    `json:"at_risk,omitempty"` // volumes whose changes replication can damage
	AtRiskAge      string `json:"at_risk_age,omitempty" schema:"duration"`
	AtRiskInterval string `json:"at_risk_interval,omitempty" schema:"duration"`

	UncomparedSnapshots int `json:"uncompared_snapshots,omitempty"` // a forced failover would put these snapshots into error
	LateSnapshots       int `json:"late_snapshots,omitempty"`       // those of them that should have been compared by now

	LateReplicas []LateReplica `json:"late_replicas,omitempty"` // the first 100; not in a [Coverage]
}

// LateReplica is a replica whose changes should have been compared by now.
type LateReplica struct {
	VolumeID   string    `json:"volume_id"`
	Site       string    `json:"site"`
	ComparedAt time.Time `json:"compared_at,omitzero"`
	Disk       string    `json:"disk,omitempty"` // as in [VerifiedReplica]
}

// VerifiedReplica is a replica that differs, is overdue, or could not be compared.
type VerifiedReplica struct {
	VolumeID   string    `json:"volume_id"`
	Site       string    `json:"site"`
	Result     string    `json:"result" schema:"verification_result"` // see [VolumeProtection].Verification
	VerifiedAt time.Time `json:"verified_at,omitzero"`
	Detail     string    `json:"detail,omitempty"` // what differs, or why the replica could not be compared
	Disk       string    `json:"disk,omitempty"`   // its name, if it is a disk that Nova keeps itself
}

// RepairedReplica is a replica that was repaired after the last [VerificationRequest] for its volume.
type RepairedReplica struct {
	VolumeID string `json:"volume_id"`
	Site     string `json:"site"`
	Bytes    int64  `json:"bytes"`          // 0 if the storage has repaired it by other means
	Disk     string `json:"disk,omitempty"` // as in [VerifiedReplica]
}

// ChangedSnapshot is a snapshot whose replica has other bytes, and cannot be repaired.
type ChangedSnapshot struct {
	ID       string `json:"id"`
	VolumeID string `json:"volume_id"`
	Site     string `json:"site,omitempty"`     // of the replica, unless it is promoted
	Promoted bool   `json:"promoted,omitempty"` // by a failover, so the snapshot itself now has those bytes
}

// VerificationSettings is a change of a cluster's verification. A zero field keeps its value.
//
//openapi:request verification_set
type VerificationSettings struct {
	Enabled *bool  `json:"enabled,omitempty"`
	Period  string `json:"period,omitempty" request:"minLength=1"`                         // such as 7d or 36h
	Rate    int64  `json:"rate,omitempty" request:"minimum=1048576,maximum=1099511627776"` // bytes per second
}

// VerificationRequest asks for a full comparison of some volumes, or of all if it names none.
//
//openapi:request verification_start
type VerificationRequest struct {
	Volumes []string `json:"volumes,omitempty" request:"minItems=1,maxItems=1000"`

	// TrustVolumes allows the repair of their replicas, although a forced failover has promoted the named
	// volumes from faulty replicas.
	TrustVolumes bool `json:"trust_volumes,omitempty"`
}

func verificationPath(cluster string) string {
	return "/v1/clusters/" + segment(cluster) + "/verification"
}

// Verification returns that of a cluster. With the id of a volume, it counts and lists only that volume.
func (c *Client) Verification(ctx context.Context, cluster, volume string) (Verification, error) {
	return ask[Verification](ctx, c, request{method: http.MethodGet, path: verificationPath(cluster), query: given("volume_id", volume)})
}

// SetVerification changes the settings of a cluster's verification, and returns the result.
func (c *Client) SetVerification(ctx context.Context, cluster string, change VerificationSettings) (Verification, error) {
	return ask[Verification](ctx, c, request{method: http.MethodPut, path: verificationPath(cluster), body: change})
}

// StartVerification requests comparisons. They are done when [Verification].Requested is 0.
func (c *Client) StartVerification(ctx context.Context, cluster string, r VerificationRequest) error {
	return c.do(ctx, request{method: http.MethodPost, path: verificationPath(cluster), body: r}, nil)
}
