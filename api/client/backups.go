package client

import (
	"context"
	"iter"
	"net/http"
	"time"
)

// VolumeBackup is a backup of a volume, in Cinder's format.
type VolumeBackup struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	VolumeID    string `json:"volume_id"`
	SnapshotID  string `json:"snapshot_id"`
	Size        int64  `json:"size"` // GiB
	Status      string `json:"status"`
	FailReason  string `json:"fail_reason"`
	Incremental bool   `json:"is_incremental"`
	Needed      bool   `json:"has_dependent_backups"`
	Container   string `json:"container"`
	Project     string `json:"os-backup-project-attr:project_id,omitempty"` // empty unless the caller may see it
	DataAt      string `json:"data_timestamp"`
	CreatedAt   string `json:"created_at"`
}

// VolumeBackupRequest describes a new backup.
type VolumeBackupRequest struct {
	VolumeID    string `json:"volume_id"`
	SnapshotID  string `json:"snapshot_id,omitempty"`
	Name        string `json:"name,omitempty"`
	Incremental bool   `json:"incremental,omitempty"`
	Force       bool   `json:"force,omitempty"` // allow it while the volume is in use
}

// CreateVolumeBackup starts a backup, and returns its id.
func (c *Client) CreateVolumeBackup(ctx context.Context, r VolumeBackupRequest) (id string, err error) {
	b, err := askField[VolumeBackup](ctx, c, "backup", request{method: http.MethodPost, path: "/v3/backups", body: map[string]any{"backup": r}})
	return b.ID, err
}

// VolumeBackup returns one backup.
func (c *Client) VolumeBackup(ctx context.Context, id string) (VolumeBackup, error) {
	return askField[VolumeBackup](ctx, c, "backup", request{method: http.MethodGet, path: "/v3/backups/" + segment(id)})
}

// VolumeBackupFilter selects backups. The zero value selects those of the caller's project.
type VolumeBackupFilter struct {
	VolumeID    string
	AllProjects bool // only for administrators
}

// VolumeBackups yields backups, newest first. An error is the last value that it yields.
func (c *Client) VolumeBackups(ctx context.Context, f VolumeBackupFilter) iter.Seq2[VolumeBackup, error] {
	filters := []string{"volume_id", f.VolumeID}
	if f.AllProjects {
		filters = append(filters, "all_tenants", "true")
	}
	return cinderList(ctx, c, "/v3/backups/detail", "backups", "backups_links", func(b VolumeBackup) string { return b.ID }, filters...)
}

// VolumeRestore names the volume that a backup overwrites, or else the name of a new one.
type VolumeRestore struct {
	VolumeID string `json:"volume_id,omitempty"`
	Name     string `json:"name,omitempty"` // default: that of the original
}

// RestoreVolume starts the restore of a backup, and returns the id of its volume.
func (c *Client) RestoreVolume(ctx context.Context, backup string, into VolumeRestore) (volume string, err error) {
	into, err = askField[VolumeRestore](ctx, c, "restore", request{
		method: http.MethodPost, path: "/v3/backups/" + segment(backup) + "/restore", body: map[string]any{"restore": into},
	})
	return into.VolumeID, err
}

// DeleteVolumeBackup starts the deletion of a backup.
func (c *Client) DeleteVolumeBackup(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v3/backups/" + segment(id)}, nil)
}

// BackupChain says what a restore of a backup needs.
type BackupChain struct {
	Naming

	Store   string   `json:"store" see:"all"`        // empty if no member is configured with it
	Site    string   `json:"site" see:"all"`         // of the store
	Parents []string `json:"parents" see:"censored"` // the newest first

	Location string `json:"location,omitempty" see:"operator"` // the path or URL of the store
	SameSite bool   `json:"same_site,omitempty" see:"all"`     // the volume is at the store's site
}

// BackupChainDetail has what Cinder's answer about a backup omits.
type BackupChainDetail struct {
	Chain BackupChain `json:"chain" see:"all"`
}

// BackupChain returns the chain of a backup of any project.
func (c *Client) BackupChain(ctx context.Context, id string) (BackupChain, error) {
	detail, err := ask[BackupChainDetail](ctx, c, request{method: http.MethodGet, path: "/v1/volume-backups/" + segment(id)})
	return detail.Chain, err
}

// ForgetVolumeBackup removes the record of a backup, and leaves its store alone.
func (c *Client) ForgetVolumeBackup(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/volume-backups/" + segment(id)}, nil)
}

// Job is work on a backup, an image or a migration that has not ended.
type Job struct {
	ID        string    `json:"id" see:"id"`
	Kind      string    `json:"kind" see:"all" enum:"backup,restore,import,delete,download,upload,format,migrate,clean-up"`
	State     string    `json:"state" see:"all" enum:"waiting,running,ending"`
	BackupID  string    `json:"backup_id" see:"owner"`
	VolumeID  string    `json:"volume_id" see:"owner" owner:"record"`
	ImageID   string    `json:"image_id" see:"owner"`
	Member    string    `json:"member" see:"censored"`
	Done      int64     `json:"done" see:"all"`          // bytes of work
	Total     int64     `json:"total" see:"all"`         // 0 while unknown
	Bandwidth int64     `json:"bandwidth_mib" see:"all"` // a second; 0: as the node is configured
	Store     string    `json:"store" see:"censored"`
	Waits     string    `json:"waits" see:"owner"` // what is in its way, if anything
	BeganAt   time.Time `json:"began_at,omitzero" see:"all"`
	Phase     string    `json:"phase,omitempty" see:"censored" enum:"creating,queued,lending,copying,comparing,swapping,replicating,verifying"` // of a migration, or "verifying" before an overwrite
	Cluster   string    `json:"cluster,omitempty" see:"all"`                                                                                    // its destination, or the place of a clean-up
}

// JobList has the jobs of all projects.
type JobList struct {
	Jobs []Job `json:"jobs" see:"all"`
}

// Jobs returns the jobs of all projects, oldest first.
func (c *Client) Jobs(ctx context.Context) ([]Job, error) {
	list, err := ask[JobList](ctx, c, request{method: http.MethodGet, path: "/v1/jobs"})
	return list.Jobs, err
}

// JobChange cancels a job, or sets its bandwidth.
//
//openapi:request job_change
type JobChange struct {
	Cancel    bool   `json:"cancel,omitempty"`
	Bandwidth *int64 `json:"bandwidth_mib,omitempty" request:"minimum=0,maximum=1048576"` // see [Job]
}

// SteerJob changes a job.
func (c *Client) SteerJob(ctx context.Context, id string, change JobChange) error {
	return c.do(ctx, request{method: http.MethodPut, path: "/v1/jobs/" + segment(id), body: change}, nil)
}

// Fallback names the backup that can replace a volume which a failover has left behind or torn.
type Fallback struct {
	VolumeID   string    `json:"volume_id" see:"owner"`
	VolumeName string    `json:"volume_name" see:"owner"`
	Torn       bool      `json:"torn" see:"all"`        // it has followed, but perhaps with half of a restore
	BackupID   string    `json:"backup_id" see:"owner"` // empty if none is within reach
	DataAt     time.Time `json:"data_at,omitzero" see:"all"`
	RescuedID  string    `json:"rescued_id" see:"owner"` // the volume that is made of this backup already, if any

	ProjectID string         `json:"project_id" see:"owner" owner:"project"`
	Scope     string         `json:"scope" see:"owner"`          // as in [BackupRescue]
	Skipped   SkippedBackups `json:"skipped,omitzero" see:"all"` // how many newer backups were passed over, and the newest of them

	// NeedsConsent says that the rescue would block the volume, although its cluster still works.
	NeedsConsent bool `json:"needs_consent,omitempty" see:"all"`
}

// FallbackList has the fallbacks of a cluster.
type FallbackList struct {
	Fallbacks []Fallback `json:"fallbacks" see:"all"`
}

// Fallbacks returns those of a cluster. The list is empty in a deployment without backups.
func (c *Client) Fallbacks(ctx context.Context, cluster string) ([]Fallback, error) {
	list, err := ask[FallbackList](ctx, c, request{method: http.MethodGet, path: "/v1/clusters/" + segment(cluster) + "/fallbacks"})
	return list.Fallbacks, err
}

// RescueFallback starts to restore a fallback into a new volume like its original, and returns the id of that.
func (c *Client) RescueFallback(ctx context.Context, cluster string, f Fallback) (volume string, err error) {
	return c.StartBackupRescue(ctx, cluster, BackupRescue{VolumeID: f.VolumeID})
}
