package kit

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// HeaderComputeID is the second of Cinder's two headers with the request's ID.
const HeaderComputeID = "X-Compute-Request-Id"

// Exchange is a request of Cinder's API and its response.
type Exchange struct {
	*web.Exchange
	*Config

	Schemas *web.Schemas // of the request bodies of all resources
	Version Microversion

	verdicts []verdict // see Shows
}

// Answer checks the token, the microversion and the project before it calls the handler.
func (x *Exchange) Answer(rt Route) error {
	if ok, err := x.Identify(); err != nil || !ok {
		return err
	}
	x.Header().Set(HeaderComputeID, "req-"+x.ID)
	if err := x.Negotiate(); err != nil {
		return err
	}
	if x.PathProject != "" && x.PathProject != x.Project {
		return web.BadRequest("Malformed request url")
	}
	if x.Version < rt.Since {
		return web.NewFault(http.StatusNotFound, web.MsgNoResource)
	}
	rt.Access.Judges = true
	return x.Serve(web.Route{Access: rt.Access, Acts: rt.Acts, Done: rt.Done, Handle: func(*web.Exchange) error { return x.handle(rt) }})
}

// Identify authenticates the caller. If ok is false and err is nil, it has already
// answered the request.
func (x *Exchange) Identify() (ok bool, err error) {
	if x.TrustsClients() && !x.identified() {
		return false, nil
	}
	x.Header().Set(web.HeaderRequestID, "req-"+x.ID)
	err = x.Authenticate()
	return err == nil, err
}

// identified applies Cinder's noauth. It trusts any token and answers a request without
// one with the token to use.
func (x *Exchange) identified() bool {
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
	x.Header().Set("X-Server-Management-Url", strings.TrimRight(x.Base()+x.Path, "/"))
	x.Header().Set("Content-Type", web.TypeText)
	x.WriteHeader(http.StatusNoContent)
	return false
}

// FreshPresence returns the services that are up. It first makes sure that State is fresh.
func (x *Exchange) FreshPresence() (map[string]web.Presence, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	up, _, err := x.Presence()
	return up, err
}

// Create commits a command that creates a record of the caller's project.
func (x *Exchange) Create(id string, cmd fsm.Command) error {
	if x.Project == "" {
		return web.BadRequest("The token belongs to no project, so it cannot create anything. Use the token of a project.")
	}
	return x.Commit(id, cmd)
}

// Valid returns the JSON object in the request's body after checking it against a schema.
// From the microversion newer on, if there is one, a newer schema applies, whose name ends
// in the version: schema_353 applies from 3.53 on.
func (x *Exchange) Valid(schema string, newer ...Microversion) (web.Object, error) {
	for _, v := range newer {
		if x.Version >= v {
			schema = fmt.Sprintf("%s_3%d", schema, v)
		}
	}
	body, err := x.Body()
	if err != nil {
		return nil, err
	}
	return body, x.Check(x.Schemas, schema)
}

// Empty answers without a body. Like Cinder, it omits one of the two request ID headers
// unless the content type is JSON.
func (x *Exchange) Empty(status int, contentType string) {
	if contentType != web.TypeJSON {
		x.Header().Del(HeaderComputeID)
	}
	x.Bytes(status, contentType, nil)
}

// ActOnVolume commits the command of an action and answers the request.
func (x *Exchange) ActOnVolume(v *fsm.Volume, cmd fsm.Command) error {
	if err := x.Commit(v.ID, cmd); err != nil {
		return fmt.Errorf("volume %s: %w", v.ID, err)
	}
	x.Empty(http.StatusAccepted, web.TypeJSON)
	return nil
}

// Unchanged answers a request that succeeds without a change of the state.
func (x *Exchange) Unchanged(status int) error {
	if err := x.Record(); err != nil {
		return err
	}
	x.Empty(status, web.TypeJSON)
	return nil
}
