package client

import (
	"context"
	"net/http"
	"time"
)

// DeletedBackup is a scheduled backup that a user has deleted. It stays in its store until it expires.
type DeletedBackup struct {
	ID         string    `json:"id" see:"id"`
	VolumeID   string    `json:"volume_id" see:"owner"`
	VolumeName string    `json:"volume_name" see:"owner"` // empty if the volume is gone
	Project    string    `json:"project_id" see:"owner" owner:"project"`
	Schedule   string    `json:"schedule" see:"owner"`
	Store      string    `json:"store" see:"owner"`
	Size       int64     `json:"size" see:"all"` // GiB
	Status     string    `json:"status" see:"all"`
	Problem    string    `json:"problem,omitempty" see:"owner"` // why it is not restorable
	DataAt     time.Time `json:"data_at" see:"all"`
	DeletedAt  time.Time `json:"deleted_at" see:"all"`
}

const deletedBackupsPath = "/v1/deleted-backups"

// DeletedBackupPage is a page of deleted backups, newest first.
type DeletedBackupPage = BackupPage[DeletedBackup]

// DeletedBackups returns those of all projects, newest first.
func (c *Client) DeletedBackups(ctx context.Context) ([]DeletedBackup, error) {
	return collectBackupPages[DeletedBackup](ctx, c, request{method: http.MethodGet, path: deletedBackupsPath})
}

// RestoreDeletedBackup gives a deleted backup back to its project, under the same id.
func (c *Client) RestoreDeletedBackup(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodPost, path: deletedBackupsPath + "/" + segment(id) + "/restore"}, nil)
}

// PurgeDeletedBackup begins to remove a deleted backup from its store, or waits for the retention lock.
func (c *Client) PurgeDeletedBackup(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: deletedBackupsPath + "/" + segment(id)}, nil)
}
