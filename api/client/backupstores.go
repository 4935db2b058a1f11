package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// BackupStore is a place for volume backups.
type BackupStore struct {
	Naming

	Name     string        `json:"name" see:"all"`
	Site     string        `json:"site" see:"all"`
	For      []string      `json:"for" see:"all"`           // the sites whose volumes use it
	Location string        `json:"location" see:"operator"` // its path or URL; empty until a member has reported it
	Owner    string        `json:"owner" see:"all"`         // the deployment in its marker; empty without a marker
	Foreign  bool          `json:"foreign" see:"all"`       // another deployment owns it, so imported backups cannot be deleted
	Outages  []StoreOutage `json:"outages" see:"all"`

	Backups         int `json:"backups" see:"all"`           // that are restorable
	SameSiteBackups int `json:"same_site_backups" see:"all"` // those of them whose volume is at the store's site

	UncheckedBackups int `json:"unchecked_backups" see:"all"` // that await a check, as after a reset; not among Backups
}

// StoreOutage says that a member cannot use a backup store.
type StoreOutage struct {
	Member string    `json:"member" see:"all"`
	Error  string    `json:"error" see:"operator"`
	Since  time.Time `json:"since" see:"all"`
}

// BackupStoreList has the stores that the members are configured with.
type BackupStoreList struct {
	Stores []BackupStore `json:"stores" see:"all"`
}

// BackupStores returns the stores that the members are configured with.
func (c *Client) BackupStores(ctx context.Context) ([]BackupStore, error) {
	list, err := ask[BackupStoreList](ctx, c, request{method: http.MethodGet, path: "/v1/backup-stores"})
	return list.Stores, err
}

func backupStorePath(store string) string { return "/v1/backup-stores/" + segment(store) }

// AdoptBackupStore allows the deletion of imported backups in the store of another deployment.
func (c *Client) AdoptBackupStore(ctx context.Context, store string) error {
	return c.do(ctx, request{method: http.MethodPost, path: backupStorePath(store) + "/adopt"}, nil)
}

// ResetBackupStore accepts a store that has been replaced, and so lacks its marker.
func (c *Client) ResetBackupStore(ctx context.Context, store string) error {
	return c.do(ctx, request{method: http.MethodPost, path: backupStorePath(store) + "/reset"}, nil)
}

// CatalogEntry is a backup as its store describes it, and what this deployment knows of it.
type CatalogEntry struct {
	ID         string    `json:"id" see:"id"`
	Error      string    `json:"error" see:"owner"` // why the entry cannot be read; the other fields are then empty
	Name       string    `json:"name" see:"owner"`
	ParentID   string    `json:"parent_id" see:"owner"`
	Size       int64     `json:"size" see:"all"` // GiB
	DataAt     time.Time `json:"data_at,omitzero" see:"all"`
	VolumeID   string    `json:"volume_id" see:"owner"`
	VolumeName string    `json:"volume_name" see:"owner"`
	VolumeType string    `json:"volume_type" see:"owner"`
	ProjectID  string    `json:"project_id" see:"owner" owner:"project"` // the owner of the data

	Position LogPosition `json:"position,omitzero" see:"all"` // zero if the entry is from before 0.6.0

	Status       string `json:"status" see:"all"`        // of the backup's record; empty without one
	NeedsImport  bool   `json:"needs_import" see:"all"`  // there is no record, or that of a failed import
	VolumeExists bool   `json:"volume_exists" see:"all"` // this deployment has the original volume
	RestoredID   string `json:"restored_id" see:"owner"` // the volume that was restored from this entry, if any
}

// LogPosition orders the backups of one volume without a clock, first by Incarnation.
type LogPosition struct {
	Incarnation uint64 `json:"incarnation" see:"all"`
	Index       uint64 `json:"index" see:"all"`
}

// CatalogTime is how long a request waits for a store's catalog.
const CatalogTime = 5 * time.Minute

// CatalogPage is a page of the catalog of a store, by ID.
type CatalogPage = BackupPage[CatalogEntry]

// Catalog returns all entries in the catalog of a store, by id.
func (c *Client) Catalog(ctx context.Context, store string) ([]CatalogEntry, error) {
	r := request{method: http.MethodGet, path: backupStorePath(store) + "/catalog", wait: CatalogTime}
	return collectBackupPages[CatalogEntry](ctx, c, r)
}

// ImportedBackup names the backup whose import has begun.
type ImportedBackup struct {
	BackupID string `json:"backup_id" see:"all"`
}

// ImportCatalogEntry starts to import a backup for its original owner. Its parent must have a record.
func (c *Client) ImportCatalogEntry(ctx context.Context, store, backup string) error {
	path := backupStorePath(store) + "/catalog/" + segment(backup) + "/import"
	return c.do(ctx, request{method: http.MethodPost, path: path, wait: CatalogTime}, nil)
}

// CatalogCheck says whether an imported backup can be restored.
type CatalogCheck struct {
	Fault       string `json:"fault" see:"operator"`  // empty if the backup has passed
	Unconfirmed bool   `json:"unconfirmed" see:"all"` // the fault is an earlier finding, and may have been repaired
}

// CheckCatalogEntry checks the chain and the key of an imported backup, without reading its data. An obstacle
// outside the backup, such as a missing volume type, is an error.
func (c *Client) CheckCatalogEntry(ctx context.Context, store, backup, cluster string) (CatalogCheck, error) {
	path := backupStorePath(store) + "/catalog/" + segment(backup) + "/check"
	return ask[CatalogCheck](ctx, c, request{method: http.MethodGet, path: path, query: given("into", cluster), wait: CatalogTime})
}

// CatalogRestore says where an imported backup is restored.
//
//openapi:request catalog_restore
type CatalogRestore struct {
	Cluster string `json:"cluster" request:"required,minLength=1"`
}

// RestoreCatalogEntry starts to restore an available backup into a new volume with the project and the type
// that the catalog names. It returns the id of that volume.
func (c *Client) RestoreCatalogEntry(ctx context.Context, store, backup, cluster string) (volume string, err error) {
	path := backupStorePath(store) + "/catalog/" + segment(backup) + "/restore"
	created, err := ask[NewVolume](ctx, c, request{
		method: http.MethodPost, path: path, body: CatalogRestore{Cluster: cluster}, wait: CatalogTime,
	})
	return created.VolumeID, err
}

// BackupPlacement has what Cinder's list of backups omits.
type BackupPlacement struct {
	Naming

	ID         string `json:"id" see:"censored"`
	Store      string `json:"store" see:"all"`
	Site       string `json:"site" see:"all"`             // of the store; empty if no member is configured with it
	VolumeName string `json:"volume_name" see:"operator"` // empty if the volume is gone
}

// BackupPlacementPage is a page of the backups of all projects, newest first.
type BackupPlacementPage = BackupPage[BackupPlacement]

// BackupPlacements returns those of the backups of all projects, newest first.
func (c *Client) BackupPlacements(ctx context.Context) ([]BackupPlacement, error) {
	return collectBackupPages[BackupPlacement](ctx, c, request{method: http.MethodGet, path: "/v1/volume-backups"})
}

// BackupPage is a page of one of the lists of backups.
type BackupPage[T any] struct {
	Backups []T    `json:"backups" see:"all"`
	Next    string `json:"next" see:"all"` // marker of the next page; empty on the last one
}

func collectBackupPages[T any](ctx context.Context, c *Client, r request) ([]T, error) {
	all := []T{}
	for marker := ""; ; {
		r.query = url.Values{"marker": {marker}}
		page, err := ask[BackupPage[T]](ctx, c, r)
		all = append(all, page.Backups...)
		if err != nil || page.Next == "" || page.Next == marker {
			return all, err
		}
		marker = page.Next
	}
}
