package client

import (
	"context"
	"net/http"
	"time"
)

// Verification says how a cluster compares its replicas with their volumes, and what that has shown.
type Verification struct {
	Naming

	Cluster string `json:"cluster" see:"all"`
	State   string `json:"state" see:"all" enum:"on,off,unsupported"` // unsupported is by the driver
	Period  string `json:"period" see:"all" schema:"duration"`
	Rate    int64  `json:"rate" see:"all"` // bytes per second; unless an operator has set it, it grows with the cluster

	// These count the volumes by their worst replica.
	Verified   int `json:"verified" see:"all"`   // volumes whose replicas were all equal within the period
	Pending    int `json:"pending" see:"all"`    // their first period has not ended
	Unverified int `json:"unverified" see:"all"` // volumes without a verification, while the state is not on
	Overdue    int `json:"overdue" see:"all"`
	Differing  int `json:"differing" see:"all"`

	Disks        int `json:"disks,omitempty" see:"all"`         // how many of all these are disks of Nova
	OverdueDisks int `json:"overdue_disks,omitempty" see:"all"` // how many of the overdue ones are disks of Nova

	Requested        int       `json:"requested" see:"all"` // volumes for which a request is open
	OldestVerifiedAt time.Time `json:"oldest_verified_at,omitzero" see:"all"`

	AllocatedBytes int64  `json:"allocated_bytes" see:"all"`             // of all replicas, as far as they are measured
	PassTime       string `json:"pass_time" see:"all" schema:"duration"` // for those bytes at the rate
	TooLarge       bool   `json:"too_large" see:"all"`                   // that time exceeds the period

	Changes *ComparedChanges `json:"changes,omitempty" see:"all"` // nil without replicas, or if the driver cannot verify

	Repairs       uint64 `json:"repairs" see:"all"`
	RepairedBytes int64  `json:"repaired_bytes" see:"all"`

	Problems []VerifiedReplica `json:"problems,omitempty" see:"all"` // the first 100, the worst first
	Repaired []RepairedReplica `json:"repaired,omitempty" see:"all"` // the first 100 that were repaired after the last request for their volumes

	ChangedSnapshotCount int               `json:"changed_snapshot_count" see:"all"`
	ChangedSnapshots     []ChangedSnapshot `json:"changed_snapshots,omitempty" see:"all"` // the first 100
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
	State string `json:"state" see:"all" enum:"on,off"`

	// These count the volumes by their oldest pass.
	Compared int `json:"compared" see:"all"` // volumes whose changes were compared in time
	Pending  int `json:"pending" see:"all"`  // volumes that await their first pass, or all while the state is not on
	Late     int `json:"late" see:"all"`

	ComparedAt time.Time `json:"compared_at,omitzero" see:"all"`            // when the oldest known pass began
	Age        string    `json:"age,omitempty" see:"all" schema:"duration"` // the time since then, rounded up
	Interval   string    `json:"interval" see:"all" schema:"duration"`      // between the passes over a volume that is not at risk

	AtRisk         int    `json:"at_risk,omitempty" see:"all"` // volumes whose changes replication can damage
	AtRiskAge      string `json:"at_risk_age,omitempty" see:"all" schema:"duration"`
	AtRiskInterval string `json:"at_risk_interval,omitempty" see:"all" schema:"duration"`

	UncomparedSnapshots int `json:"uncompared_snapshots,omitempty" see:"all"` // a forced failover would put these snapshots into error
	LateSnapshots       int `json:"late_snapshots,omitempty" see:"all"`       // those of them that should have been compared by now

	LateReplicas []LateReplica `json:"late_replicas,omitempty" see:"all"` // the first 100; not in a [Coverage]
}

// LateReplica is a replica whose changes should have been compared by now.
type LateReplica struct {
	VolumeID   string    `json:"volume_id" see:"owner" owner:"record"`
	Site       string    `json:"site" see:"all"`
	ComparedAt time.Time `json:"compared_at,omitzero" see:"all"`
	Disk       string    `json:"disk,omitempty" see:"owner"` // as in [VerifiedReplica]
}

// VerifiedReplica is a replica that differs, is overdue, or could not be compared.
type VerifiedReplica struct {
	VolumeID   string    `json:"volume_id" see:"owner" owner:"record"`
	Site       string    `json:"site" see:"all"`
	Result     string    `json:"result" see:"all" schema:"verification_result"` // see [VolumeProtection].Verification
	VerifiedAt time.Time `json:"verified_at,omitzero" see:"all"`
	Detail     string    `json:"detail,omitempty" see:"owner"` // what differs, or why the replica could not be compared
	Disk       string    `json:"disk,omitempty" see:"owner"`   // its name, if it is a disk that Nova keeps itself
}

// RepairedReplica is a replica that was repaired after the last [VerificationRequest] for its volume.
type RepairedReplica struct {
	VolumeID string `json:"volume_id" see:"owner" owner:"record"`
	Site     string `json:"site" see:"all"`
	Bytes    int64  `json:"bytes" see:"all"`            // 0 if the storage has repaired it by other means
	Disk     string `json:"disk,omitempty" see:"owner"` // as in [VerifiedReplica]
}

// ChangedSnapshot is a snapshot whose replica has other bytes, and cannot be repaired.
type ChangedSnapshot struct {
	ID       string `json:"id" see:"id"`
	VolumeID string `json:"volume_id" see:"owner" owner:"record"`
	Site     string `json:"site,omitempty" see:"all"`     // of the replica, unless it is promoted
	Promoted bool   `json:"promoted,omitempty" see:"all"` // by a failover, so the snapshot itself now has those bytes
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
