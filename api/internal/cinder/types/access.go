package types

import (
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listAccess answers GET types/{id}/os-volume-type-access.
func listAccess(x *kit.Exchange) error {
	t, err := typeByID(x)
	if err != nil {
		return err
	}
	if !t.Private {
		return web.NewFault(http.StatusNotFound, "Access list not available for public volume types.")
	}
	rows := []any{}
	for _, project := range x.State.TypeProjects(t.ID) {
		rows = append(rows, map[string]any{"volume_type_id": t.ID, "project_id": project})
	}
	return x.JSON(http.StatusOK, map[string]any{"volume_type_access": rows})
}

// setAccess returns the handler of addProjectAccess or removeProjectAccess.
func setAccess(granted bool) kit.ActionHandler {
	return func(x *kit.Exchange, args web.Object) error {
		cmd := fsm.SetTypeAccess{TypeID: x.Param("id"), ProjectID: args.Text("project"), Granted: granted}
		if err := x.Commit(cmd.TypeID, cmd); err != nil {
			return kit.Prefixed(err, map[fsm.Reason]string{fsm.VolumeTypePublic: "Invalid volume type: "})
		}
		x.Empty(http.StatusAccepted, web.TypeHTML)
		return nil
	}
}
