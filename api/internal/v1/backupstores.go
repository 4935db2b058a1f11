package v1

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func (h *Handlers) backupStoreRoutes() []web.Route {
	const (
		get   = http.MethodGet
		post  = http.MethodPost
		store = "/v1/backup-stores/:name"
	)
	mayList := web.Needs("lockstep:jobs:get", "volume:get_all")
	mayManage := web.Needs("lockstep:backup_stores:manage")
	return []web.Route{
		{Method: get, Path: "/v1/volume-backups", Access: mayList, Handle: shown(listBackupPlacements)},
		{Method: get, Path: "/v1/backup-stores", Access: web.Needs("lockstep:jobs:get"), Handle: shown(listBackupStores)},
		{Method: post, Path: store + "/adopt", Access: mayManage, Handle: h.adoptBackupStore},
		{Method: post, Path: store + "/reset", Access: mayManage, Handle: h.resetBackupStore},
		{Method: get, Path: store + "/catalog", Access: mayManage, Waits: true, Handle: shown(h.listCatalog)},
		{Method: get, Path: store + "/catalog/:id/check", Access: mayManage, Waits: true, Handle: shown(h.checkCatalogEntry)},
		{Method: post, Path: store + "/catalog/:id/import", Access: mayManage, Handle: h.importCatalogEntry},
		{Method: post, Path: store + "/catalog/:id/restore", Access: mayManage, Handle: h.restoreCatalogEntry},
	}
}

// listBackupStores answers GET /v1/backup-stores.
func listBackupStores(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}

	stores := x.State.BackupStores()
	views := []client.BackupStore{}
	for _, store := range stores {
		views = append(views, client.BackupStore{
			Naming: sharedNaming(x.State),
			Name:   store.Name, Site: store.Site, For: append([]string{}, store.For...), Location: store.Location,
			Owner:   x.State.StoreStatus(store.Name).Marker.Deployment,
			Foreign: x.State.IsForeignStore(store.Name),
			Outages: cover.CurrentOutages(x.State, store.Name),
		})
	}

	// Count the usable backups of each store. Those with a known fault are left out of the total.
	for b := range x.State.StoredBackups() {
		store, isConfigured := b.StoreAmong(stores)
		if !isConfigured || !b.Usable() {
			continue
		}
		view := &views[slices.IndexFunc(views, func(v client.BackupStore) bool { return v.Name == store.Name })]
		if fault := x.State.BackupFault(b.ID); fault != nil {
			if fault.Reason == fsm.BackupUnchecked {
				view.UncheckedBackups++
			}
			continue
		}
		view.Backups++
		if isAtVolumeSite(x.State, b, store) {
			view.SameSiteBackups++
		}
	}

	return client.BackupStoreList{Stores: views}, nil
}

// isAtVolumeSite reports whether the loss of one site would take both a backup and its volume.
func isAtVolumeSite(state *fsm.State, b *fsm.VolumeBackup, store fsm.BackupStore) bool {
	v, exists := state.Volume(b.VolumeID)
	return exists && state.VolumeLocation(&v).MayBe(store.Site)
}

// describeStore names a store with its location, which only operators may see.
func describeStore(store fsm.BackupStore) string {
	if store.Location == "" {
		return "backup store " + store.Name
	}
	return "backup store " + store.Name + " at " + store.Location
}

// adoptBackupStore answers POST /v1/backup-stores/{name}/adopt.
func (h *Handlers) adoptBackupStore(x *web.Exchange) error {
	return h.changeBackupStore(x, fsm.AdoptBackupStore{Store: x.Param("name")}, "backup store adopted")
}

// resetBackupStore answers POST /v1/backup-stores/{name}/reset.
func (h *Handlers) resetBackupStore(x *web.Exchange) error {
	return h.changeBackupStore(x, fsm.ResetBackupStore{Store: x.Param("name")}, "backup store reset")
}

func (h *Handlers) changeBackupStore(x *web.Exchange, cmd fsm.Command, logMessage string) error {
	if err := x.Commit(x.Param("name"), cmd); err != nil {
		return err
	}
	h.Log.Warn(logMessage, "store", x.Param("name"), "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}

const placementsPerPage = 5000

// backupMarker returns the place in the list of backups before which a page begins, or 0.
func backupMarker(x *web.Exchange) (uint64, error) {
	marker := x.Request.URL.Query().Get("marker")
	before, err := strconv.ParseUint(cmp.Or(marker, "0"), 10, 64)
	if err != nil {
		return 0, web.FieldFault("marker", web.Cut(marker), "marker must be the value of next in the previous page")
	}
	return before, nil
}

// listBackupPlacements answers GET /v1/volume-backups.
func listBackupPlacements(x *web.Exchange) (any, error) {
	before, err := backupMarker(x)
	if err := cmp.Or(err, x.EnsureFresh()); err != nil {
		return nil, err
	}
	stores := x.State.BackupStores()
	page := []client.BackupPlacement{}
	next := ""
	for b := range x.State.VolumeBackups(before) {
		store, _ := b.StoreAmong(stores)
		v, _ := x.State.Volume(b.VolumeID)
		page = append(page, client.BackupPlacement{
			ID: b.ID, Store: cmp.Or(store.Name, b.Store), Site: store.Site, VolumeName: explain.VolumeName(&v), Naming: web.NamingOf(x.State, v.ClusterName()),
		})
		if len(page) == placementsPerPage {
			next = strconv.FormatUint(b.Index, 10)
			break
		}
	}
	return client.BackupPlacementPage{Backups: page, Next: next}, nil
}
