package client

import (
	"context"
	"iter"
	"net/http"
)

// Volume is a volume in Cinder's format.
type Volume struct {
	ID                string            `json:"id"`
	Name              string            `json:"name"`
	Size              int64             `json:"size"` // GiB
	Status            string            `json:"status"`
	VolumeType        string            `json:"volume_type,omitempty"`
	ReplicationStatus string            `json:"replication_status,omitempty"`
	ClusterName       string            `json:"cluster_name,omitempty"`
	Host              string            `json:"os-vol-host-attr:host,omitempty"`
	Project           string            `json:"os-vol-tenant-attr:tenant_id,omitempty"` // empty unless the caller may see it
	Metadata          map[string]string `json:"metadata,omitempty"`
	CreatedAt         string            `json:"created_at,omitempty"`
	UpdatedAt         string            `json:"updated_at,omitempty"`

	MigrationStatus string `json:"migration_status,omitempty"`               // only for administrators
	NameID          string `json:"os-vol-mig-status-attr:name_id,omitempty"` // likewise: its id at the storage, after a migration
	Encrypted       bool   `json:"encrypted,omitempty"`
}

// VolumeRequest describes a new volume.
type VolumeRequest struct {
	Name       string            `json:"name,omitempty"`
	Size       int64             `json:"size"` // GiB, at least 1
	VolumeType string            `json:"volume_type,omitempty"`
	Metadata   map[string]string `json:"metadata,omitempty"`
	Image      string            `json:"imageRef,omitempty"`    // id or name in Glance; empty: an empty volume
	BackupID   string            `json:"backup_id,omitempty"`   // in place of an image
	SnapshotID string            `json:"snapshot_id,omitempty"` // likewise
}

// CreateVolume starts the creation of a volume and returns before it is complete.
func (c *Client) CreateVolume(ctx context.Context, r VolumeRequest) (Volume, error) {
	return askField[Volume](ctx, c, "volume", request{
		method: http.MethodPost, path: "/v3/volumes",
		body: map[string]any{"volume": r},
	})
}

// Volume returns one volume.
func (c *Client) Volume(ctx context.Context, id string) (Volume, error) {
	return askField[Volume](ctx, c, "volume", request{method: http.MethodGet, path: "/v3/volumes/" + segment(id)})
}

// Volumes yields the volumes of the caller's project, newest first. An error is the last value that it yields.
func (c *Client) Volumes(ctx context.Context) iter.Seq2[Volume, error] {
	return c.VolumesWith(ctx, VolumeFilter{})
}

// VolumeFilter selects volumes, and ignores case. An empty field selects all.
type VolumeFilter struct{ Name, Status string }

// VolumesWith is like [Client.Volumes] for those that a filter selects.
func (c *Client) VolumesWith(ctx context.Context, f VolumeFilter) iter.Seq2[Volume, error] {
	return c.listVolumes(ctx, f)
}

// VolumesOfAllProjects is like [Client.VolumesWith], but an administrator gets those of every project.
func (c *Client) VolumesOfAllProjects(ctx context.Context, f VolumeFilter) iter.Seq2[Volume, error] {
	return c.listVolumes(ctx, f, "all_tenants", "true")
}

func (c *Client) listVolumes(ctx context.Context, f VolumeFilter, query ...string) iter.Seq2[Volume, error] {
	query = append(query, "name", f.Name, "status", f.Status)
	return cinderList(ctx, c, "/v3/volumes/detail", "volumes", "volumes_links", func(r Volume) string { return r.ID }, query...)
}

// RenameVolume changes the display name of a volume.
func (c *Client) RenameVolume(ctx context.Context, id, name string) error {
	return c.do(ctx, request{method: http.MethodPut, path: "/v3/volumes/" + segment(id), body: map[string]any{"volume": map[string]string{"name": name}}}, nil)
}

// VolumeProblem says why a volume, or a snapshot of it, is in error.
type VolumeProblem struct {
	ID        string            `json:"id" see:"id" owner:"record" schema:"uuid"`
	Status    string            `json:"status" see:"all"`
	Reason    string            `json:"reason" see:"owner"`           // empty if nothing is wrong; only operators see what the driver said
	Snapshots []SnapshotProblem `json:"snapshots" see:"all"`          // the first 1,000 that are in error; none while the volume is out of reach
	Doubts    []string          `json:"doubts,omitempty" see:"owner"` // what is wrong with its copies, whatever its status

	Conditions []Condition `json:"conditions,omitempty" see:"all"` // the gravest first
}

// SnapshotProblem says why a snapshot is in error.
type SnapshotProblem struct {
	ID     string `json:"id" see:"id" owner:"record" schema:"uuid"`
	Name   string `json:"name" see:"owner"`
	Status string `json:"status" see:"all"`
	Reason string `json:"reason" see:"owner"`
}

// VolumeProblem returns why a volume is in error, or why the last operation on it failed.
func (c *Client) VolumeProblem(ctx context.Context, id string) (VolumeProblem, error) {
	return ask[VolumeProblem](ctx, c, request{method: http.MethodGet, path: "/v1/volumes/" + segment(id)})
}

// ForgetVolume removes a volume that is unreachable at a site, and its snapshots, from
// the state. The data on the storage stays.
func (c *Client) ForgetVolume(ctx context.Context, id, site string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/volumes/" + segment(id) + "/sites/" + segment(site)}, nil)
}

// DeleteVolume starts the deletion of a volume and returns before it is complete.
func (c *Client) DeleteVolume(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v3/volumes/" + segment(id)}, nil)
}

// ExtendVolume starts to grow a volume to size GiB.
func (c *Client) ExtendVolume(ctx context.Context, id string, size int64) error {
	return c.volumeAction(ctx, id, "os-extend", map[string]int64{"new_size": size})
}

func (c *Client) volumeAction(ctx context.Context, id, action string, arguments any) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/v3/volumes/" + segment(id) + "/action", body: map[string]any{action: arguments}}, nil)
}

// Retype asks for another volume type.
type Retype struct {
	Type    string // its id or name
	Migrate bool   // copy the volume if the type needs that
}

// RetypeVolume begins to change the type of a volume.
func (c *Client) RetypeVolume(ctx context.Context, id string, r Retype) error {
	asked := map[string]string{"new_type": r.Type, "migration_policy": "never"}
	if r.Migrate {
		asked["migration_policy"] = "on-demand"
	}
	return c.volumeAction(ctx, id, "os-retype", asked)
}

// MigrateVolume begins to move a volume to a cluster, whose name may end in # and a pool.
func (c *Client) MigrateVolume(ctx context.Context, id, cluster string) error {
	return c.volumeAction(ctx, id, "os-migrate_volume", map[string]string{"cluster": cluster})
}

// Snapshot is a snapshot in Cinder's format.
type Snapshot struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	VolumeID  string `json:"volume_id"`
	Size      int64  `json:"size"` // GiB
	Status    string `json:"status"`
	CreatedAt string `json:"created_at,omitempty"`
	UpdatedAt string `json:"updated_at,omitempty"`
}

// CreateSnapshot starts the creation of a snapshot of a volume.
func (c *Client) CreateSnapshot(ctx context.Context, volumeID, name string) (Snapshot, error) {
	return askField[Snapshot](ctx, c, "snapshot", request{
		method: http.MethodPost, path: "/v3/snapshots",
		body: map[string]any{"snapshot": map[string]string{"volume_id": volumeID, "name": name}},
	})
}

// Snapshot returns one snapshot.
func (c *Client) Snapshot(ctx context.Context, id string) (Snapshot, error) {
	return askField[Snapshot](ctx, c, "snapshot", request{method: http.MethodGet, path: "/v3/snapshots/" + segment(id)})
}

// Snapshots yields all snapshots, newest first. An error is the last value that it
// yields.
func (c *Client) Snapshots(ctx context.Context) iter.Seq2[Snapshot, error] {
	return cinderList(ctx, c, "/v3/snapshots/detail", "snapshots", "snapshots_links", func(r Snapshot) string { return r.ID })
}

// DeleteSnapshot starts the deletion of a snapshot.
func (c *Client) DeleteSnapshot(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v3/snapshots/" + segment(id)}, nil)
}
