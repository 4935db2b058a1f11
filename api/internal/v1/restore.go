package v1

import (
	"encoding/base64"
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// takeBackupPart answers POST /v1/restores/{id}/parts. Only the restore itself needs a
// record, because a part changes nothing that anybody sees.
func (h *Handlers) takeBackupPart(x *web.Exchange) error {
	var asked client.RestorePart
	if err := x.Decode(h.schemas, "restore_part", &asked); err != nil {
		return err
	}
	part, err := base64.StdEncoding.DecodeString(asked.Part)
	if err != nil {
		return web.FieldFault("part", web.Cut(asked.Part), "part is not in Base64: "+err.Error())
	}
	id := x.Param("id")
	if err := x.Commit(id, fsm.BackupPart{Restore: id, Offset: asked.Offset, Part: part}); err != nil {
		return err
	}
	x.OnlyLooks()
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// restoreBackup answers POST /v1/restores/{id}.
func (h *Handlers) restoreBackup(x *web.Exchange) error {
	var asked client.StateRestore
	if err := x.Decode(h.schemas, "restore", &asked); err != nil {
		return err
	}
	if asked.Confirm != h.Deployment {
		return web.FieldFault("confirm", asked.Confirm, fmt.Sprintf("confirm %q must be the name of the deployment, %q", asked.Confirm, h.Deployment), h.Deployment)
	}

	id := x.Param("id")
	err := x.Commit(id, fsm.RestoreBackup{
		Restore: id, Size: asked.Size, Deployment: h.Deployment, Node: x.NodeStatus().Node, By: x.User, Reason: asked.Reason,
	})
	if err != nil {
		return err
	}

	h.Log.Warn("backup restored", "user", x.User, "reason", asked.Reason, "bytes", asked.Size)
	return h.showStatus(x)
}
