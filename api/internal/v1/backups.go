package v1

import (
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// showChain answers GET /v1/volume-backups/{id}.
func showChain(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	id := x.Param("id")
	b, ok := x.State.VolumeBackup(id)
	if !ok {
		return nil, noBackup(id)
	}
	store, _ := x.State.StoreOf(&b)
	chain := client.BackupChain{
		Naming: sharedNaming(x.State),
		Store:  store.Name, Site: store.Site, Location: store.Location, SameSite: isAtVolumeSite(x.State, &b, store),
		Parents: []string{},
	}
	for _, parent := range x.State.BackupChain(b.ParentID) {
		chain.Parents = append(chain.Parents, parent.ID)
	}
	return client.BackupChainDetail{Chain: chain}, nil
}

func noBackup(id string) error {
	fault := notFound("backup_id", id, fmt.Sprintf("Backup %s could not be found.", web.Cut(id)))
	return web.WithCause(fault, web.Cause{Subject: client.SubjectBackup})
}

// forgetBackup answers DELETE /v1/volume-backups/{id}.
func (h *Handlers) forgetBackup(x *web.Exchange) error {
	id := x.Param("id")
	if err := x.Commit(id, fsm.DeleteVolumeBackup{ID: id, Forget: true, RequestedBy: x.Requester()}); err != nil {
		return err
	}
	h.Log.Warn("backup forgotten", "backup", id, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}
