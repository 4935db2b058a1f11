package v1

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// reportRoutes returns the routes that describe instances, and single volumes.
func (h *Handlers) reportRoutes() []web.Route {
	seesInstances := web.Needs("lockstep:clusters:get", "volume:get_all", "lockstep:servers:get")
	return []web.Route{
		{Method: http.MethodGet, Path: "/v1/protection/volumes/:id", Access: web.Needs("volume:get_all"), Handle: shown(h.showVolumeReport)},
		{Method: http.MethodGet, Path: "/v1/protection/instances", Access: seesInstances, Handle: shown(h.listInstances)},
		{Method: http.MethodGet, Path: "/v1/protection/instances/:id", Access: seesInstances, Handle: shown(h.showInstanceReport)},
	}
}

func (h *Handlers) cloud() cover.Cloud {
	return cover.Cloud{Nova: h.Compute, LastPlan: h.LastServerPlan}
}

// censusOfOne ignores the filter for a cluster, which would leave out disks, and tell an owner which clusters exist.
func (h *Handlers) censusOfOne(x *web.Exchange) (*cover.Census, error) {
	x.Query.Del("cluster")
	return h.census(x)
}

// listInstances answers GET /v1/protection/instances.
func (h *Handlers) listInstances(x *web.Exchange) (any, error) {
	text := cmp.Or(x.Query.Get("marker"), "0")
	offset, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return nil, web.FieldFault("marker", text, fmt.Sprintf("marker %q must be the number of rows before the page", web.Cut(text)))
	}
	c, err := h.census(x, client.SortByRisk, client.SortByName)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(x.Context(), novaGlance)
	defer cancel()
	return c.Instances(ctx, h.cloud(), offset), nil
}

// showInstanceReport answers GET /v1/protection/instances/{id}.
func (h *Handlers) showInstanceReport(x *web.Exchange) (any, error) {
	c, err := h.censusOfOne(x)
	if err != nil {
		return nil, err
	}

	id := strings.ToLower(x.Param("id"))
	missing := notFound("id", id, fmt.Sprintf("instance %q could not be found: search the list of instances", web.Cut(id)))
	if id == "detail" { // Nova would list servers
		return nil, missing
	}

	ctx, cancel := context.WithTimeout(x.Context(), novaGlance)
	defer cancel()
	report, volumes := c.Instance(ctx, h.cloud(), id)
	if report.ID == "" || !x.Sees(report.Project) {
		// The answer must not tell whether another project has the instance.
		if len(report.Unread) > 0 {
			return nil, notFound("id", id, fmt.Sprintf("Lockstep has no disk of instance %q that you may see, and %s: check Nova, and try again",
				web.Cut(id), report.Unread[0].Why))
		}
		return nil, missing
	}

	r := newReporter(x, c)
	report.Disks = []client.DiskReport{}
	for _, volume := range volumes {
		v, _ := x.State.Volume(volume)
		disk, visible := r.disk(&v)
		if !visible {
			r.omit(client.PartDisks, "your role may not see the volumes of other projects")
			continue
		}
		disk.Attachments = slices.DeleteFunc(disk.Attachments, func(a client.DiskAttachment) bool { return a.Instance != id })
		report.Disks = append(report.Disks, disk)
	}

	report.Points = r.points(volumes)
	report.TestInstances = r.testInstances(id)
	report.Unread = append(report.Unread, r.unread...)
	return report, nil
}

// showVolumeReport answers GET /v1/protection/volumes/{id}.
func (h *Handlers) showVolumeReport(x *web.Exchange) (any, error) {
	c, err := h.censusOfOne(x)
	if err != nil {
		return nil, err
	}

	id := x.Param("id")
	r := newReporter(x, c)
	v, exists := x.State.Volume(id)
	isOperator := x.Allowed("lockstep:clusters:get") == nil
	if !exists || !v.HasTenantData() || (v.Disk != nil && !isOperator) {
		return nil, noVolume(id)
	}

	disk, visible := r.disk(&v)
	if !visible {
		return nil, noVolume(id)
	}
	if !isOperator {
		hideDeployment(&disk)
	}

	r.nameInstances(h.Compute, disk.Attachments)
	points := r.points([]string{id})
	return client.VolumeReport{DiskReport: disk, Points: points, Unread: r.unread}, nil
}

// hideDeployment removes what [Handlers.listOwnProtection] leaves out, and the names of stores.
func hideDeployment(disk *client.DiskReport) {
	disk.Cluster = ""
	cover.HideDeployment(disk.ID, disk.Conditions)
	causes := []*client.Cause{&disk.Cause}
	for i := range disk.Replicas {
		causes = append(causes, &disk.Replicas[i].Cause)
	}
	for _, cause := range causes {
		cause.Cluster = ""
		cause.Detail = ""
	}
	for i := range disk.Backups {
		disk.Backups[i].Store = ""
	}
}

// nameInstances adds the names of the instances to some attachments. It asks Nova only what the inventory lacks.
func (r *reporter) nameInstances(nova instances.Compute, attachments []client.DiskAttachment) {
	ctx, cancel := context.WithTimeout(r.x.Context(), novaGlance)
	defer cancel()
	for i := range attachments {
		a := &attachments[i]
		if a.Instance == "" || !r.may(client.PartNova, "lockstep:servers:get") {
			continue
		}
		if nova == nil {
			r.omit(client.PartNova, "this node cannot ask Nova about servers")
			return
		}

		s, known := instances.RememberedServer(nova, a.Instance)
		if !known {
			var err error
			if s, err = nova.Server(ctx, a.Instance); err != nil {
				r.omit(client.PartNova, fmt.Sprintf("Nova did not name the instance: %.400v", err))
				continue
			}
		}

		if r.x.Sees(s.Project) {
			a.InstanceName = s.Name
			a.Host = cmp.Or(a.Host, s.Host)
		}
	}
}
