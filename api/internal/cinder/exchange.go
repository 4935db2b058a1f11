package cinder

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

const headerComputeID = "X-Compute-Request-Id"

// exchange is a request of Cinder's API and its response.
type exchange struct {
	*web.Exchange

	h       *Handlers
	version microversion
}

// exchange returns x as an exchange of Cinder's API, before a microversion is agreed.
func (h *Handlers) exchange(x *web.Exchange) *exchange {
	return &exchange{Exchange: x, h: h}
}

// serve checks the token, the microversion and the project before it calls the handler.
func (x *exchange) serve(rt route) error {
	if ok, err := x.identify(); err != nil || !ok {
		return err
	}
	x.Header().Set(headerComputeID, "req-"+x.ID)
	if err := x.negotiate(); err != nil {
		return err
	}
	if x.PathProject != "" && x.PathProject != x.Project {
		return web.BadRequest("Malformed request url")
	}
	if x.version < rt.since {
		return web.NewFault(http.StatusNotFound, web.MsgNoResource)
	}
	return x.Serve(web.Route{Access: rt.access, Acts: rt.acts, Done: rt.done, Handle: func(*web.Exchange) error { return rt.handle(x) }})
}

// identify authenticates the caller. If ok is false and err is nil, it has already
// answered the request.
func (x *exchange) identify() (ok bool, err error) {
	if x.TrustsClients() && !x.identified() {
		return false, nil
	}
	x.Header().Set(web.HeaderRequestID, "req-"+x.ID)
	err = x.Authenticate()
	return err == nil, err
}

// identified applies Cinder's noauth. It trusts any token and answers a request without
// one with the token to use.
func (x *exchange) identified() bool {
	x.Header().Set(web.HeaderRequestID, "req-"+x.ID)
	if token, ok := x.Request.Header["X-Auth-Token"]; ok {
		if !strings.Contains(token[0], ":") {
			x.Project = x.User
		}
		return true
	}
	user, project := x.Request.Header.Get("X-Auth-User"), x.Request.Header.Get("X-Auth-Project-Id")
	if user == "" {
		user = "admin"
	}
	if project == "" {
		project = "admin"
	}
	x.Header().Set("X-Auth-Token", user+":"+project)
	x.Header().Set("X-Server-Management-Url", strings.TrimRight(x.base()+x.Path, "/"))
	x.Header().Set("Content-Type", web.TypeText)
	x.WriteHeader(http.StatusNoContent)
	return false
}

// base returns the server's URL as the client addressed it.
func (x *exchange) base() string {
	scheme := "http"
	if x.Request.TLS != nil {
		scheme = "https"
	}
	return scheme + "://" + x.Request.Host
}

// presence returns the services that are up. It first makes sure that State is fresh.
func (x *exchange) presence() (map[string]web.Presence, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	up, _, err := x.Presence()
	return up, err
}

// find returns a record with an ID if the caller may see it, or else the error of missing.
func find[V any](x *exchange, id string, get func(*fsm.State, string) (V, bool), project func(V) string, missing func(id string) error) (V, error) {
	var v V
	if err := x.EnsureFresh(); err != nil {
		return v, err
	}
	v, ok := get(x.State, id)
	if !ok || !x.Sees(project(v)) {
		return v, missing(id)
	}
	return v, nil
}

// create commits a command that creates a record of the caller's project.
func (x *exchange) create(id string, cmd fsm.Command) error {
	if x.Project == "" {
		return web.BadRequest("The token belongs to no project, so it cannot create anything. Use the token of a project.")
	}
	return x.Commit(id, cmd)
}

// valid returns the JSON object in the request's body after checking it against a schema.
// From the microversion newer on, if there is one, a newer schema applies, whose name ends
// in the version: schema_353 applies from 3.53 on.
func (x *exchange) valid(schema string, newer ...microversion) (web.Object, error) {
	for _, v := range newer {
		if x.version >= v {
			schema = fmt.Sprintf("%s_3%d", schema, v)
		}
	}
	body, err := x.Body()
	if err != nil {
		return nil, err
	}
	return body, x.Check(x.h.schemas, schema)
}

// check checks a body that was read before against a schema.
func (x *exchange) check(schema string) error { return x.Check(x.h.schemas, schema) }

// empty answers without a body. Like Cinder, it omits one of the two request ID headers
// unless the content type is JSON.
func (x *exchange) empty(status int, contentType string) {
	if contentType != web.TypeJSON {
		x.Header().Del(headerComputeID)
	}
	x.Bytes(status, contentType, nil)
}
