package cinder

import (
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// maxBody is the size limit for request bodies in bytes, the default of Cinder's
// osapi_max_request_body_size.
const maxBody = 112 << 10

// Owns reports whether a path belongs to Cinder's API.
func Owns(path string) bool { return path == "/v3" || strings.HasPrefix(path, "/v3/") }

// Normalise reads the path of a request as Cinder does. Repeated slashes become one, and a
// .json suffix goes, since every answer is JSON anyway. A key of metadata or specs keeps
// its suffix. For Cinder's API it also sets what the body must be.
func Normalise(x *web.Exchange) {
	read := x.Request.URL.Path
	for strings.Contains(read, "//") {
		read = strings.ReplaceAll(read, "//", "/")
	}
	if read != "/" && !Owns(read) {
		return
	}
	if short := strings.TrimSuffix(read, ".json"); !strings.HasSuffix(short, "/") && !keyed(read) { //mutant:key-taken-for-another
		read = short
	}
	if Owns(read) {
		x.MaxBody = maxBody
		x.NeedsType = true
	}
	if read != x.Request.URL.Path {
		setPath(x, read)
	}
}

func setPath(x *web.Exchange, path string) {
	x.Request = new(*x.Request)
	x.Request.URL = new(*x.Request.URL)
	x.Request.URL.Path = path
	x.Request.URL.RawPath = ""
}

// keyed reports whether a path ends in a key that the client chose.
func keyed(path string) bool {
	steps := strings.Split(path, "/")
	return len(steps) > 1 && slices.Contains([]string{"metadata", "extra_specs", "group_specs"}, steps[len(steps)-2])
}

// TakeProject removes the project from the path of a request, because Cinder serves every
// route with and without one. Like Cinder, it treats a first segment of hex digits and
// dashes as a project. Unlike Cinder, it also accepts the caller's own project ID in any
// form, because next links contain it. That ID can be the name of a collection. The path
// then has another collection after it.
func TakeProject(x *web.Exchange) {
	rest, ok := strings.CutPrefix(x.Request.URL.Path, "/v3/")
	if !ok {
		return
	}
	project, rest, ok := strings.Cut(rest, "/")
	if !ok || project == "" || rest == "" {
		return
	}

	isHex := strings.Trim(project, "0123456789abcdef-") == ""
	if !isHex {
		if x.Authenticate() != nil || project != x.Project {
			return
		}

		// For a project named "volumes", /v3/volumes/detail has no project, but /v3/volumes/snapshots has.
		next, _, _ := strings.Cut(rest, "/")
		if collections()[project] && !collections()[next] {
			return
		}
	}

	x.PathProject = project
	setPath(x, "/v3/"+rest)
}

// Options answers OPTIONS with an empty success, once the caller has authenticated.
func (h *Handlers) Options(x *web.Exchange) error {
	x.Header().Del("Allow")
	x.Header().Set(web.HeaderRequestID, "req-"+x.ID)
	if Owns(x.Request.URL.Path) {
		if ok, err := h.exchange(x).Identify(); err != nil || !ok {
			return err
		}
	}
	x.WriteHeader(http.StatusOK)
	return nil
}

// MethodNotAllowed answers a request whose path exists only for other methods. Cinder
// answers those with 404.
func (h *Handlers) MethodNotAllowed(x *web.Exchange) error {
	x.Header().Del("Allow")
	if !routed(x) {
		return h.NotFound(x)
	}
	return h.exchange(x).Answer(kit.Route{Handle: func(*kit.Exchange) error { return web.NewFault(http.StatusNotFound, web.MsgNoResource) }})
}

// routed reports whether Cinder has a route for the path and method, even if this server
// has no handler. All of Cinder's collections and records share the same methods.
func routed(x *web.Exchange) bool {
	steps := strings.Split(strings.TrimPrefix(x.Request.URL.Path, "/v3/"), "/")
	switch {
	case len(steps)%2 == 0: // a record, such as volumes/ID
		return slices.Contains([]string{http.MethodGet, http.MethodPut, http.MethodDelete}, x.Request.Method)
	case len(steps) > 1 && steps[len(steps)-1] == "action":
		return x.Request.Method == http.MethodPost
	}
	return x.Request.Method == http.MethodGet || x.Request.Method == http.MethodPost
}

// unserved reports whether a request is for the list or a record of a collection, with a method that Cinder routes.
// Cinder has such routes for every collection, even where it has no handler.
func unserved(x *web.Exchange) bool {
	path, ok := strings.CutPrefix(x.Request.URL.Path, "/v3/")
	steps := strings.Split(path, "/")
	return ok && len(steps) <= 2 && collections()[steps[0]] && steps[len(steps)-1] != "" && routed(x)
}

// NotFound answers a request for an unknown path as Cinder does, within its API and
// beside it.
func (h *Handlers) NotFound(x *web.Exchange) error {
	if unserved(x) {
		return h.MethodNotAllowed(x)
	}
	x.Header().Set(web.HeaderRequestID, "req-"+x.ID)
	if Owns(x.Request.URL.Path) {
		if ok, err := h.exchange(x).Identify(); err != nil || !ok {
			return err
		}
	}
	if x.Request.Method == http.MethodHead { // Cinder writes no JSON for HEAD
		x.Bytes(http.StatusNotFound, web.TypeHTML, nil)
		return nil
	}
	return x.JSON(http.StatusNotFound, map[string]string{
		"message": "The resource could not be found.<br /><br />\n\n\n", "code": "404 Not Found", "title": "Not Found",
	})
}
