// Package unsupported answers for the features of Cinder that Lockstep lacks. Clients such as
// Horizon fail unless they can list them, so the lists are empty. Creating is refused with the reason.
package unsupported

import (
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

const withCleanup kit.Microversion = 24

const noGroups = "Lockstep does not support the old consistency groups. Use groups and group snapshots."

//go:embed openapi
var files embed.FS

// Empty returns the routes that answer with nothing.
func Empty() kit.Resource {
	const get = http.MethodGet
	routes := []kit.Route{
		{Method: http.MethodPost, Path: "/v3/workers/cleanup", Since: withCleanup, Access: web.Needs("workers:cleanup"), Handle: cleanup},
	}
	for _, noun := range []string{"cgsnapshots", "consistencygroups"} {
		for _, form := range []string{"", "/detail"} {
			routes = append(routes, kit.Route{Method: get, Path: "/v3/" + noun + form, Access: web.Needs(auth.PolicyAny), Handle: emptyList(noun)})
		}
	}
	return kit.Resource{Files: files, Routes: routes}
}

// Refused returns the routes that refuse every request. [Empty] brings their description.
func Refused() kit.Resource {
	post := func(path string) kit.Route {
		return kit.Route{
			Method: http.MethodPost, Path: path, Access: web.Needs(auth.PolicyAny),
			Handle: func(*kit.Exchange) error { return web.BadRequest(noGroups) },
		}
	}
	return kit.Resource{Files: embed.FS{}, Routes: []kit.Route{
		post("/v3/cgsnapshots"),
		post("/v3/consistencygroups"),
		post("/v3/consistencygroups/create_from_src"),
	}}
}

func emptyList(noun string) func(*kit.Exchange) error {
	return func(x *kit.Exchange) error {
		p, err := x.Page()
		if err != nil {
			return err
		}
		answer := map[string]any{noun: []any{}}
		if p.Count {
			answer["count"] = 0
		}
		return x.JSON(http.StatusOK, answer)
	}
}

// cleanup names no service, because the leader itself moves the operations of a dead one.
func cleanup(x *kit.Exchange) error {
	if _, err := x.Body(); err != nil {
		return err
	}
	return x.JSON(http.StatusAccepted, map[string]any{"cleaning": []any{}, "unavailable": []any{}})
}
