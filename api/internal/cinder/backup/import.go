package backup

import (
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// importRecord answers POST backups/import_record. The router allows no fixed step beside an id.
func importRecord(x *kit.Exchange) error {
	if x.Param("id") != "import_record" {
		return web.NewFault(http.StatusNotFound, web.MsgNoResource)
	}
	body, err := x.Valid("backup_import")
	if err != nil {
		return err
	}
	asked := body.Sub("backup-record")
	r, err := decodeRecord(asked.Text("backup_url"))
	if err != nil {
		return err
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}

	// A record may name any key. Through a restored volume, it would lead to the spare of another project's key.
	if !x.Admin {
		if _, err := x.Keys().Read(r.EncryptionKey); err != nil {
			return err
		}
	}

	b := r.backup()
	b.ProjectID, b.UserID, b.Service = x.Project, x.User, driverClass(x.State, asked.Text("backup_service"))
	b.Store = r.Info.Store
	if _, known := x.State.StoreOf(&b); !known { // another deployment may have another name for it
		b.Store = ""
	}
	cmd := fsm.ImportVolumeBackup{Backup: b, Others: x.Admin} //mutant:user-imports-for-others
	if err := x.Create(b.ID, cmd); err != nil {
		return inCindersWords(err)
	}
	return x.JSON(http.StatusCreated, map[string]any{"backup": summary(x, &b)})
}

// driverClass completes the service of an old backup, which names only the module of its driver.
func driverClass(state *fsm.State, service string) string {
	for _, store := range state.BackupStores() {
		if class, ok := strings.CutPrefix(store.Service, service+"."); ok && !strings.Contains(class, ".") {
			return store.Service
		}
	}
	return service
}
