package types

import (
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

func defaultRow(d fsm.ProjectDefault) map[string]any {
	return map[string]any{"project_id": d.ProjectID, "volume_type_id": d.TypeID}
}

// projectInPath returns the project whose default type is meant. If a policy file opens these
// routes to members, they reach only their own project.
func projectInPath(x *kit.Exchange) (string, error) {
	project := x.Param("project")
	if !x.Sees(project) {
		return "", web.NewFault(http.StatusForbidden, "You are not authorized to perform this operation.")
	}
	return project, x.EnsureFresh()
}

// listDefaults answers GET default-types.
func listDefaults(x *kit.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	rows := []any{}
	for d := range x.State.ProjectDefaults() {
		if x.Sees(d.ProjectID) {
			rows = append(rows, defaultRow(d))
		}
	}
	return x.JSON(http.StatusOK, map[string]any{"default_types": rows})
}

// showDefault answers GET default-types/{project}.
func showDefault(x *kit.Exchange) error {
	project, err := projectInPath(x)
	if err != nil {
		return err
	}
	d, ok := x.State.ProjectDefault(project)
	if !ok {
		return web.NewFault(http.StatusNotFound, "Default type for project %s not found.", project)
	}
	return x.JSON(http.StatusOK, map[string]any{"default_type": defaultRow(d)})
}

// setDefault answers PUT default-types/{project}.
func setDefault(x *kit.Exchange) error {
	body, err := x.Valid("default_type_set")
	if err != nil {
		return err
	}
	project, err := projectInPath(x)
	if err != nil {
		return err
	}
	t, err := x.WantedType(body.Sub("default_type").Text("volume_type"))
	if err != nil {
		return web.BadRequest("%s", web.FaultOf(err).Message)
	}
	d := fsm.ProjectDefault{ProjectID: project, TypeID: t.ID}
	if err := x.Commit(project, fsm.SetDefaultType(d)); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"default_type": defaultRow(d)})
}

// unsetDefault answers DELETE default-types/{project}.
func unsetDefault(x *kit.Exchange) error {
	project, err := projectInPath(x)
	if err != nil {
		return err
	}
	if err := x.Commit(project, fsm.SetDefaultType{ProjectID: project}); err != nil {
		return err
	}
	x.Empty(http.StatusNoContent, web.TypeJSON)
	return nil
}
