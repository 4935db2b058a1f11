package v1

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// BackupCatalogs reads the catalogs of the node's backup stores.
type BackupCatalogs interface {
	// ListCatalog returns the sorted ids of the backups in a store.
	ListCatalog(ctx context.Context, store string) ([]string, error)
	ReadCatalog(ctx context.Context, store, id string) (fsm.CatalogEntry, error)
}

const (
	entriesPerPage = 500
	entriesAtOnce  = 8 // concurrent reads of one request
)

// storeInPath returns the store of a request, if this node can read catalogs.
func (h *Handlers) storeInPath(x *web.Exchange) (fsm.BackupStore, error) {
	if err := x.Within(h.Timeout, x.EnsureFresh); err != nil {
		return fsm.BackupStore{}, err
	}
	store, err := x.State.BackupStoreNamed(x.Param("name"))
	if err == nil && h.BackupCatalogs == nil {
		err = storeFault(store, errors.New("this node has no stores: ask another node"))
	}
	return store, err
}

func storeFault(store fsm.BackupStore, cause error) error {
	return &web.Fault{
		Status: http.StatusConflict, Code: fsm.ErrConflict, Field: "store", Value: store.Name,
		Message: describeStore(store) + ": " + cause.Error(),
	}
}

// listCatalog answers GET /v1/backup-stores/{name}/catalog.
func (h *Handlers) listCatalog(x *web.Exchange) (any, error) {
	store, err := h.storeInPath(x)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(x.Context(), client.CatalogTime)
	defer cancel()
	ids, err := h.BackupCatalogs.ListCatalog(ctx, store.Name)
	if err != nil {
		return nil, storeFault(store, err)
	}

	marker := x.Request.URL.Query().Get("marker")
	ids = slices.DeleteFunc(ids, func(id string) bool { return id <= marker })
	next := ""
	if len(ids) > entriesPerPage {
		ids = ids[:entriesPerPage]
		next = ids[len(ids)-1]
	}

	// One damaged entry must not hide the others.
	restored := indexCatalogRestores(x.State)
	page := make([]client.CatalogEntry, len(ids))
	var readers errgroup.Group
	readers.SetLimit(entriesAtOnce)
	for i, id := range ids {
		readers.Go(func() error {
			if entry, err := h.BackupCatalogs.ReadCatalog(ctx, store.Name, id); err != nil {
				page[i] = client.CatalogEntry{ID: id, Error: err.Error()}
			} else {
				page[i] = catalogEntryView(x.State, &entry)
				page[i].RestoredID = restored[fsm.CatalogSource(id)]
			}
			return ctx.Err()
		})
	}
	if err := readers.Wait(); err != nil {
		return nil, storeFault(store, err)
	}
	return client.CatalogPage{Backups: page, Next: next}, nil
}

func catalogEntryView(state *fsm.State, entry *fsm.CatalogEntry) client.CatalogEntry {
	b := &entry.Backup
	record, hasRecord := state.VolumeBackup(b.ID)
	_, hasVolume := state.Volume(b.VolumeID)
	project, _ := entry.Owner()
	return client.CatalogEntry{
		ID: b.ID, Name: b.Name, ParentID: b.ParentID, Size: b.Size, DataAt: b.DataAt.Time(), Position: client.LogPosition(b.Position),
		VolumeID: b.VolumeID, VolumeName: entry.VolumeName, VolumeType: entry.VolumeType, ProjectID: project,
		Status: string(record.Status), NeedsImport: !hasRecord || record.IsFailedImport(), VolumeExists: hasVolume,
	}
}

// indexCatalogRestores returns the ids of the rescued volumes that have not failed, by their source.
func indexCatalogRestores(state *fsm.State) map[string]string {
	bySource := map[string]string{}
	for v := range state.Volumes(0) {
		if v.RescuedFrom != "" && isViable(&v) {
			bySource[v.RescuedFrom] = v.ID
		}
	}
	return bySource
}

// commitForEntry reads the catalog entry of a request, and calls commit with it.
// The store may take longer than the request timeout.
func (h *Handlers) commitForEntry(x *web.Exchange, commit func(*fsm.CatalogEntry) error) error {
	if x.Repeated {
		return nil
	}
	store, err := h.storeInPath(x)
	if err != nil {
		return err
	}
	return x.Outlast(client.CatalogTime, func(clientLeft func() bool) error {
		entry, err := h.BackupCatalogs.ReadCatalog(x.Context(), store.Name, x.Param("id"))
		if err != nil {
			return storeFault(store, err)
		}
		entry.Backup.Store = store.Name
		if clientLeft() {
			return web.NewFault(http.StatusRequestTimeout, "The client has disconnected, so nothing was changed.")
		}
		return x.Within(h.Timeout, func() error { return commit(&entry) })
	})
}

// importCatalogEntry answers POST /v1/backup-stores/{name}/catalog/{id}/import.
func (h *Handlers) importCatalogEntry(x *web.Exchange) error {
	err := h.commitForEntry(x, func(entry *fsm.CatalogEntry) error {
		// An encrypted backup names its type by id, and a type that was created again has a new one.
		b := entry.Backup
		if _, isKnown := x.State.VolumeType(b.TypeID); b.KeyID != "" && !isKnown {
			recreated, _ := x.State.TypeNamed(entry.VolumeType)
			b.TypeID = cmp.Or(recreated.ID, b.TypeID)
		}
		return x.Commit(b.ID, fsm.ImportVolumeBackup{Backup: b, Others: true, FromCatalog: true})
	})
	if err != nil {
		return err
	}
	return x.JSON(http.StatusAccepted, client.ImportedBackup{BackupID: x.Param("id")})
}

// checkCatalogEntry answers GET /v1/backup-stores/{name}/catalog/{id}/check.
func (h *Handlers) checkCatalogEntry(x *web.Exchange) (any, error) {
	store, err := h.storeInPath(x)
	if err != nil {
		return nil, err
	}
	cluster := x.Query.Get("into")
	if err := x.Within(h.Timeout, func() error { return knownCluster(x, cluster) }); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(x.Context(), client.CatalogTime)
	defer cancel()
	entry, err := h.BackupCatalogs.ReadCatalog(ctx, store.Name, x.Param("id"))
	if err != nil {
		return nil, storeFault(store, err)
	}

	entry.Backup.Store = store.Name
	if _, err := volumeForEntry(x.State, &entry); err != nil {
		return nil, err
	}
	check, err := h.checkImportedBackup(ctx, x.State, cluster, entry.Backup.ID)
	if err != nil {
		return nil, storeFault(store, fmt.Errorf("the backup could not be checked: %s", explain.Error(err)))
	}
	return check, nil
}

// checkImportedBackup runs the quick check of a backup. Earlier findings decide if that check times out, and they add
// the corruption that it cannot detect.
func (h *Handlers) checkImportedBackup(ctx context.Context, state *fsm.State, cluster, id string) (client.CatalogCheck, error) {
	if b, _ := state.VolumeBackup(id); b.Status == fsm.StatusError {
		return client.CatalogCheck{Fault: "the backup is in status error: " + explain.Refusal(b.Problem)}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, backupCheckTimeout)
	defer cancel()
	fault, err := h.CheckBackup(ctx, cluster, id)
	if err != nil && ctx.Err() != nil { // a long chain is no fault, and the restore repeats the check
		earlier := state.BackupFault(id)
		return client.CatalogCheck{Fault: explain.Refusal(earlier), Unconfirmed: earlier != nil}, nil
	}
	if err != nil || fault != "" {
		return client.CatalogCheck{Fault: fault}, err
	}
	var check client.CatalogCheck
	if corruption := knownCorruption(state, id, "--backup "+id); corruption != nil {
		check = client.CatalogCheck{Fault: corruption.Error(), Unconfirmed: true}
	}
	return check, nil
}

// restoreCatalogEntry answers POST /v1/backup-stores/{name}/catalog/{id}/restore.
func (h *Handlers) restoreCatalogEntry(x *web.Exchange) error {
	var asked client.CatalogRestore
	if err := x.Decode(h.schemas, "catalog_restore", &asked); err != nil {
		return err
	}
	if err := knownCluster(x, asked.Cluster); err != nil {
		return err
	}

	// The volume gets a new id. Under the original one, the storage may still have newer data.
	id := x.NewID("volume")
	err := h.commitForEntry(x, func(entry *fsm.CatalogEntry) error {
		v, err := volumeForEntry(x.State, entry)
		if err != nil {
			return err
		}
		v.ID = id
		v.Cluster = asked.Cluster
		b, _ := x.State.VolumeBackup(entry.Backup.ID)
		return h.RestoreForOwner(x.Context(), &b, &v, func(key string) error {
			v.KeyID = key
			return x.Commit(b.ID, fsm.RescueVolume{Volume: v, BackupID: b.ID})
		})
	})
	if err != nil {
		return err
	}
	return x.JSON(http.StatusAccepted, client.NewVolume{VolumeID: id})
}

// volumeForEntry returns a new volume like the original. The restore adds its name and its metadata.
func volumeForEntry(state *fsm.State, entry *fsm.CatalogEntry) (fsm.Volume, error) {
	// An entry in one store must not give away a backup in another.
	b, _ := state.VolumeBackup(entry.Backup.ID)
	if store, _ := state.StoreOf(&b); b.ID == "" || store.Name != entry.Backup.Store {
		return fsm.Volume{}, notFound("backup_id", entry.Backup.ID, fmt.Sprintf(
			"backup %s is not imported; type: lockstep volume backup store import %s", entry.Backup.ID, entry.Backup.Store))
	}
	typeName := cmp.Or(entry.VolumeType, fsm.DefaultTypeName)
	t, exists := state.TypeNamed(typeName)
	if !exists && typeName != fsm.DefaultTypeName {
		return fsm.Volume{}, notFound("volume_type", web.Cut(typeName), fmt.Sprintf(
			"the volume had the type %q, which does not exist: create that type, and try again", web.Cut(typeName)))
	}
	project, user := entry.Owner()
	return fsm.Volume{
		Name: fsm.RestoredNamePrefix + b.ID, ProjectID: project, UserID: user, Size: b.Size,
		VolumeType: t.Name, Replicated: t.Replicated(), Multiattach: t.Multiattach(),
		RescuedFrom: fsm.CatalogSource(b.ID),
	}, nil
}
