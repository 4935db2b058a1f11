package client

import (
	"context"
	"net/http"
	"time"
)

// The scopes of a [BackupRescue].
//
//openapi:enum rescue_scope
const (
	RescueStranded = "stranded" // the volumes that a failover has left behind, or torn in a restore
	RescueAll      = "all"      // every volume of the cluster
)

// BackupCheckTime is the longest that a node checks the backups of one volume.
const BackupCheckTime = time.Minute

// BackupRescue says which volumes a rescue restores from their backups, and where.
//
//openapi:request fallback_rescue
type BackupRescue struct {
	Scope    string `json:"scope,omitempty" schema:"rescue_scope"` // default: [RescueStranded]
	VolumeID string `json:"volume_id" request:"required,minLength=1"`
	BackupID string `json:"backup_id,omitempty"`   // default: the newest restorable one
	Into     string `json:"into,omitempty"`        // the cluster of the new volume; default: the same
	Type     string `json:"volume_type,omitempty"` // of the new volume; default: that of the original

	BlockOriginal bool `json:"block_original,omitempty"` // the consent that [Fallback].NeedsConsent asks for
}

// SkippedBackups describes the backups that are newer than the one that a rescue uses.
type SkippedBackups struct {
	Count  int       `json:"count" see:"all"`
	ID     string    `json:"id" see:"id"` // the newest of them, which the other fields describe
	DataAt time.Time `json:"data_at" see:"all"`
	Reason string    `json:"reason" see:"owner"`
}

// PlanBackupRescue returns the fallbacks in a scope, as the records have them. With a VolumeID, it returns
// only that one, after a member has checked its backups and their keys.
func (c *Client) PlanBackupRescue(ctx context.Context, cluster string, r BackupRescue) ([]Fallback, error) {
	list, err := ask[FallbackList](ctx, c, request{
		method: http.MethodGet, path: "/v1/clusters/" + segment(cluster) + "/fallbacks", wait: BackupCheckTime,
		query: given("scope", r.Scope, "volume_id", r.VolumeID, "backup_id", r.BackupID, "into", r.Into),
	})
	return list.Fallbacks, err
}

// NewVolume names the volume that a request has begun to create.
type NewVolume struct {
	VolumeID string `json:"volume_id" see:"reference" schema:"uuid"`
}

// StartBackupRescue starts to restore one volume for its owner, and returns the id of the new volume.
func (c *Client) StartBackupRescue(ctx context.Context, cluster string, r BackupRescue) (volume string, err error) {
	created, err := ask[NewVolume](ctx, c, request{
		method: http.MethodPost, path: "/v1/clusters/" + segment(cluster) + "/fallbacks", body: r,
	})
	return created.VolumeID, err
}

// VolumeKey names the key of an encrypted volume.
//
//openapi:request volume_key
type VolumeKey struct {
	KeyID string `json:"encryption_key_id" request:"required,pattern=^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$,unbounded"` // in Barbican
}

// SetVolumeKey corrects the id of an encrypted volume's key in Barbican. It changes no data.
func (c *Client) SetVolumeKey(ctx context.Context, volume, key string) error {
	body := VolumeKey{KeyID: key}
	return c.do(ctx, request{method: http.MethodPut, path: "/v1/volumes/" + segment(volume) + "/key", body: body}, nil)
}
