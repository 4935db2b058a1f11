package cinder

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Routes returns the routes of Cinder's API, and the versions at the root of the server.
func (h *Handlers) Routes() []web.Route {
	all := []web.Route{{Method: http.MethodGet, Path: "/", Access: web.Anyone(), Handle: h.rootVersions}}
	for _, rt := range h.routes {
		all = append(all, web.Route{
			Method: rt.Method, Path: rt.Path, Access: rt.Access, Since: int(rt.Since), Done: rt.Done,
			Serve: func(x *web.Exchange) error { return h.exchange(x).Answer(rt) },
		})
	}
	return all
}

// collections returns the first step of each route, such as "volumes".
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var collections = sync.OnceValue(func() map[string]bool {
	first := map[string]bool{}
	for _, r := range resources() {
		for _, rt := range r.Routes {
			if steps := strings.Split(rt.Path, "/"); len(steps) > 2 {
				first[steps[2]] = true
			}
		}
	}
	return first
})

// table returns the routes of resources, with each action bound to the route of its
// collection.
func table(all []kit.Resource) ([]kit.Route, error) {
	var routes []kit.Route
	byPath := map[string]actions{}
	for _, r := range all {
		routes = append(routes, r.Routes...)
		for _, a := range r.Actions {
			path := "/v3/" + a.Of + "/:id/action"
			if _, taken := byPath[path].named(a.Name); taken {
				return nil, fmt.Errorf("action %s of %s is declared twice", a.Name, a.Of)
			}
			byPath[path] = append(byPath[path], a)
		}
	}

	for path, offered := range byPath {
		i := slices.IndexFunc(routes, func(rt kit.Route) bool { return rt.Path == path })
		if i < 0 {
			return nil, fmt.Errorf("action %s needs a route %s", offered[0].Name, path)
		}
		routes[i].Access, routes[i].Handle = offered.access(), offered.handle
	}
	return routes, nil
}

// actions are those of one collection.
type actions []kit.Action

func (all actions) named(name string) (kit.Action, bool) {
	for _, a := range all {
		if a.Name == name {
			return a, true
		}
	}
	return kit.Action{}, false
}

func (all actions) access() web.Access {
	policies := map[string][]string{}
	for _, a := range all {
		policies[a.Name] = []string{a.Policy}
	}
	return web.Access{InBody: policies}
}

// handle answers the action that the body names. Its policy has allowed the caller.
func (all actions) handle(x *kit.Exchange) error {
	name, body, err := x.Action()
	if err != nil {
		return err
	}
	a, ok := all.named(name)
	if !ok || a.Handle == nil {
		return web.NoAction(name)
	}
	if x.Version < a.Since {
		return web.NewFault(http.StatusNotFound, web.MsgNoResource)
	}
	if a.Schema != "" {
		if err := x.Check(x.Schemas, a.Schema); err != nil {
			return err
		}
	}
	return a.Handle(x, body.Sub(name))
}
