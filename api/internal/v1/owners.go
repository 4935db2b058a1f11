package v1

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// subjectKind is a kind of record that belongs to projects, and that the path of a route can name.
type subjectKind struct {
	prefixes []string // of the routes

	// projects returns all that own a part of the record. It may be empty for a record that does not exist.
	projects func(*web.Exchange) []string

	missing func(*web.Exchange) error
}

func subjectKinds() []subjectKind {
	return []subjectKind{
		{
			prefixes: []string{"/v1/volumes/:id", "/v1/deleted-volumes/:id"},
			projects: func(x *web.Exchange) []string {
				v, _ := x.State.Volume(x.Param("id"))
				return []string{v.ProjectID}
			},
			missing: func(x *web.Exchange) error { return noVolume(x.Param("id")) },
		},
		{
			prefixes: []string{"/v1/volume-backups/:id", "/v1/deleted-backups/:id"},
			projects: func(x *web.Exchange) []string {
				b, _ := x.State.VolumeBackup(x.Param("id"))
				return []string{b.ProjectID}
			},
			missing: func(x *web.Exchange) error { return noBackup(x.Param("id")) },
		},
		{
			prefixes: []string{"/v1/jobs/:id"},
			projects: func(x *web.Exchange) []string {
				number, _ := strconv.ParseUint(x.Param("id"), 10, 64) // no job has the number 0
				op, _ := x.State.Operation(number)
				v, _ := x.State.Volume(op.VolumeID)
				return []string{v.ProjectID}
			},
			missing: func(x *web.Exchange) error {
				return notFound("job", x.Param("id"), fmt.Sprintf("job %q could not be found", web.Cut(x.Param("id"))))
			},
		},
		{
			prefixes: []string{"/v1/clusters/:name/points/:set"},
			projects: func(x *web.Exchange) []string {
				return projectsOfHistory(x.State, x.State.PointHistory(x.Param("name"), x.Param("set")))
			},
			missing: func(x *web.Exchange) error {
				return notFound("set", x.Param("set"), fmt.Sprintf("%q has no recovery points that belong to your project alone", web.Cut(x.Param("set"))))
			},
		},
	}
}

// projectsOfHistory returns the projects that have had its disks at any point, and those that have its disks now.
func projectsOfHistory(state *fsm.State, h fsm.PointHistory) (projects []string) {
	for _, p := range h.Points {
		for _, d := range p.Disks {
			projects = append(projects, d.ProjectID)
		}
	}

	volumes := h.Volumes()
	for _, set := range state.PointSetsAround(h.Cluster, volumes) {
		if set.ID == h.Set {
			volumes = append(volumes, set.Volumes...)
		}
	}
	for _, id := range volumes {
		if v, exists := state.Volume(id); exists {
			projects = append(projects, v.OwningProject())
		}
	}
	return projects
}

// owns reports whether the caller may act on a record of some projects.
func owns(x *web.Exchange, projects []string) bool {
	isForeign := func(project string) bool { return !x.Sees(project) }
	return x.Admin || (len(projects) > 0 && !slices.ContainsFunc(projects, isForeign))
}

// forOwners makes a route answer for another project's record as for one that does not exist. So a policy that
// opens it to members gives each only what is hers.
func (h *Handlers) forOwners(rt web.Route) web.Route {
	for _, kind := range subjectKinds() {
		if !slices.ContainsFunc(kind.prefixes, func(prefix string) bool { return strings.HasPrefix(rt.Path, prefix) }) {
			continue
		}
		handle := rt.Handle
		rt.Handle = func(x *web.Exchange) error {
			if x.Admin {
				return handle(x)
			}

			// Only a read may rest on an owner that has changed since.
			read := x.Refresh
			if rt.Method == http.MethodGet {
				read = x.EnsureFresh
			}
			if err := x.Within(h.Timeout, read); err != nil {
				return err
			}
			if !owns(x, kind.projects(x)) {
				return kind.missing(x)
			}
			return handle(x)
		}
	}
	return rt
}
