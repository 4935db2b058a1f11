package v1

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// subjectKind is a kind of record that belongs to a project, and that the path of a route can name.
type subjectKind struct {
	prefixes []string // of the routes
	isOwn    func(*web.Exchange) bool
	missing  func(*web.Exchange) error
}

func (h *Handlers) subjectKinds() []subjectKind {
	return []subjectKind{
		{
			prefixes: []string{"/v1/volumes/:id", "/v1/deleted-volumes/:id", ownDeletedPath + "/:id"},
			isOwn: func(x *web.Exchange) bool {
				v, _ := x.State.Volume(x.Param("id"))
				return x.Sees(v.OwningProject())
			},
			missing: func(x *web.Exchange) error { return noVolume(x.Param("id")) },
		},
		{
			prefixes: []string{"/v1/volume-backups/:id", "/v1/deleted-backups/:id"},
			isOwn: func(x *web.Exchange) bool {
				b, _ := x.State.VolumeBackup(x.Param("id"))
				return x.Sees(b.ProjectID)
			},
			missing: func(x *web.Exchange) error { return noBackup(x.Param("id")) },
		},
		{
			prefixes: []string{"/v1/jobs/:id"},
			isOwn: func(x *web.Exchange) bool {
				number, _ := strconv.ParseUint(x.Param("id"), 10, 64) // no job has the number 0
				op, _ := x.State.Operation(number)
				v, _ := x.State.Volume(op.VolumeID)
				return x.Sees(v.OwningProject())
			},
			missing: func(x *web.Exchange) error {
				return notFound("job", x.Param("id"), fmt.Sprintf("job %q could not be found", web.Cut(x.Param("id"))))
			},
		},
		{
			prefixes: []string{"/v1/clusters/:name/points/:set"},
			isOwn: func(x *web.Exchange) bool {
				return ownsHistory(x, x.Param("name"), x.Param("set"))
			},
			missing: noOwnHistory,
		},
		{
			prefixes: []string{ownInstancePath},
			isOwn: func(x *web.Exchange) bool {
				_, exists := h.subjectWithID(x, x.Param("id"))
				return exists
			},
			missing: noOwnSubject,
		},
	}
}

func ownsHistory(x *web.Exchange, cluster, set string) bool {
	return x.Operates() || (x.Project != "" && x.State.OwnsHistory(x.Project, cluster, set))
}

func noOwnHistory(x *web.Exchange) error {
	return notFound("set", x.Param("set"), fmt.Sprintf("%q has no recovery points that belong to your project alone", web.Cut(x.Param("set"))))
}

// refuseForeignInstances asks Nova for the owners, because a member can attach her volume under any instance's ID.
func (h *Handlers) refuseForeignInstances(x *web.Exchange, ids []string) error {
	if x.Operates() {
		return nil
	}
	for _, id := range ids {
		server, err := h.Compute.Server(x.Context(), id)
		if err != nil {
			return lockFault(err)
		}
		if server.State != instances.Deleted && !x.Sees(server.Project) { //mutant:member-locks-any-instance
			return notFound("set", "", "another project has an instance with these disks; ask an operator")
		}
	}
	return nil
}

// askingOwner returns the field Owner of a command. It is empty for an operator, and until the log format has it.
func askingOwner(x *web.Exchange) string {
	if x.Operates() || x.Known().Supports(fsm.UndeleteVolume{Owner: x.Project}) != nil {
		return ""
	}
	return x.Project
}

// forOwners applies the policies of a route to its subject, so that a rule which opens it to members gives each only
// what is hers (G29).
func (h *Handlers) forOwners(rt web.Route) web.Route {
	kind := h.subjectKindOf(rt.Path)
	var forAll []string
	if reachesAllProjects(rt, kind) {
		forAll = slices.DeleteFunc(slices.Clone(rt.Policies), func(policy string) bool { return !strings.HasPrefix(policy, "lockstep:") })
	}

	handle := rt.Handle
	rt.Handle = func(x *web.Exchange) error {
		if x.Operates() {
			x.Admin = true // an operator sees all projects here, also where a cloud's rules leave her only one in Cinder's API
			return handle(x)
		}

		// A rule such as "role:member and project_id:%(project_id)s" holds for every member if its target is the caller.
		if err := x.AllowedForAll(forAll...); err != nil { //mutant:own-project-opens-the-deployment
			return err
		}
		if err := h.checkOwner(x, kind); err != nil {
			return err
		}
		return handle(x)
	}
	return rt
}

// subjectKindOf returns nil for a route whose path names no record of a project.
func (h *Handlers) subjectKindOf(path string) *subjectKind {
	for _, kind := range h.subjectKinds() {
		if slices.ContainsFunc(kind.prefixes, func(prefix string) bool { return strings.HasPrefix(path, prefix) }) {
			return &kind
		}
	}
	return nil
}

// reachesAllProjects reports whether a route can change or show the records of any project. Other reads leave those out.
func reachesAllProjects(rt web.Route, kind *subjectKind) bool {
	wholePolicies := []string{"lockstep:snapshot", "lockstep:move", "lockstep:volumes:set_key"} // the key may be any project's
	isWhole := slices.ContainsFunc(rt.Policies, func(policy string) bool { return slices.Contains(wholePolicies, policy) })
	return isWhole || (kind == nil && rt.Method != http.MethodGet)
}

// checkOwner answers for another project's record as for one that does not exist.
func (h *Handlers) checkOwner(x *web.Exchange, kind *subjectKind) error {
	if kind == nil {
		return nil
	}

	// Only a read may rest on an owner that has changed since.
	read := x.Refresh
	if x.Request.Method == http.MethodGet {
		read = x.EnsureFresh
	}
	if err := x.Within(h.Timeout, read); err != nil {
		return err
	}
	if !kind.isOwn(x) {
		return kind.missing(x)
	}
	return nil
}
