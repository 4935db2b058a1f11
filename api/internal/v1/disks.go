package v1

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (h *Handlers) diskRoutes() []web.Route {
	const path = "/v1/clusters/:name/disks"
	reads := web.Needs("lockstep:clusters:get", "lockstep:servers:get")
	return []web.Route{
		{Method: http.MethodGet, Path: path, Access: reads, Handle: shown(showDisks)},
		{Method: http.MethodPut, Path: path, Access: web.Needs("lockstep:disks:set"), Handle: h.selectDisks},
		{Method: http.MethodGet, Path: path + "/plan", Access: reads, Waits: true, Handle: shown(h.planDisks)},
		{Method: http.MethodPost, Path: path + "/plan", Access: reads, Waits: true, Handle: shown(h.planDisks)},
	}
}

// showDisks answers GET /v1/clusters/{name}/disks.
func showDisks(x *web.Exchange) (any, error) {
	name, err := existingCluster(x)
	if err != nil {
		return nil, err
	}
	return cover.DiskReplication(x.State, name), nil
}

// selectDisks answers PUT /v1/clusters/{name}/disks.
func (h *Handlers) selectDisks(x *web.Exchange) error {
	var asked client.DiskSelection
	if err := x.Decode(h.schemas, "disks_select", &asked); err != nil {
		return err
	}
	cmd, err := selectionCommand(x, asked)
	if err != nil {
		return err
	}
	if asked.SelectsAny() && h.Compute == nil {
		return noNova()
	}
	if err := h.checkSelectedProjects(x, &cmd); err != nil {
		return err
	}
	if err := x.Commit(cmd.Cluster, cmd); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, cover.DiskReplication(x.State, cmd.Cluster))
}

// checkSelectedProjects refuses what the dry run refuses. It asks Nova only about a project that may be a name.
func (h *Handlers) checkSelectedProjects(x *web.Exchange, cmd *fsm.SelectDisks) error {
	p := &diskPlanner{selection: &cmd.Selection}
	p.cluster, _ = x.State.Cluster(cmd.Cluster)
	if cmd.Check(x.State) != nil || p.checkProjects() == nil {
		return nil //nolint:nilerr // the log refuses the former
	}
	if err := p.readNova(x.Context(), h.Compute, x.State); err != nil {
		return novaFault("list the instances", err)
	}
	return p.checkProjects()
}

// selectionCommand returns the command for the cluster in the path. Without a rate, it keeps the present one.
func selectionCommand(x *web.Exchange, asked client.DiskSelection) (fsm.SelectDisks, error) {
	name, err := existingCluster(x)
	if err != nil {
		return fsm.SelectDisks{}, err
	}
	selection := fsm.DiskSelection{All: asked.All, Projects: asked.Projects, Property: asked.Property, Rate: asked.Rate}
	if cl, _ := x.State.Cluster(name); cl.Disks != nil {
		selection.Rate = cmp.Or(asked.Rate, cl.Disks.Rate)
	}
	return fsm.SelectDisks{Cluster: name, Selection: selection}, nil
}

// The names that Nova gives to disks, after the ID of their instance.
const (
	rootDiskSuffix    = "_disk"
	configDriveSuffix = "_disk.config"
)

func isRootDisk(v *fsm.Volume) bool { return strings.HasSuffix(v.Name, rootDiskSuffix) }

func isConfigDrive(v *fsm.Volume) bool { return v.Name == v.Disk.Owner.ID+configDriveSuffix }
