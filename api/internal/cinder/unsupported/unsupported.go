// Package unsupported answers for the features of Cinder that Lockstep lacks. Clients such as
// Horizon fail unless they can list them, so the lists are empty. Creating is refused with the reason.
package unsupported

import (
	"cmp"
	"embed"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

const withCleanup kit.Microversion = 24

const (
	noGroups     = "Lockstep does not support the old consistency groups. Use groups and group snapshots."
	noEncryption = "Lockstep does not support encrypted volumes. Encrypt in the server or on the storage."
	noMigration  = "Lockstep does not support migration between backends. Upload the volume as an image, and create a new volume from that."
)

//go:embed openapi
var files embed.FS

// Empty returns the routes that answer with nothing.
func Empty() kit.Resource {
	const get = http.MethodGet
	routes := []kit.Route{
		{Method: get, Path: "/v3/types/:id/encryption", Access: web.Needs("volume_extension:type_get"), Handle: typeEncryption},
		{Method: get, Path: "/v3/volumes/:id/encryption", Access: web.Needs("volume:get"), Handle: volumeEncryption},
		{Method: http.MethodPost, Path: "/v3/workers/cleanup", Since: withCleanup, Access: web.Needs("workers:cleanup"), Handle: cleanup},
	}
	for _, noun := range []string{"cgsnapshots", "consistencygroups"} {
		for _, form := range []string{"", "/detail"} {
			routes = append(routes, kit.Route{Method: get, Path: "/v3/" + noun + form, Access: web.Needs(auth.PolicyAny), Handle: emptyList(noun)})
		}
	}
	return kit.Resource{Files: files, Routes: routes}
}

// Refused returns the routes and actions that refuse every request. [Empty] brings their description.
func Refused() kit.Resource {
	post := func(path, why string) kit.Route {
		return kit.Route{
			Method: http.MethodPost, Path: path, Access: web.Needs(auth.PolicyAny),
			Handle: func(*kit.Exchange) error { return web.BadRequest("%s", why) },
		}
	}
	migrate := func(*kit.Exchange, web.Object) error { return web.BadRequest(noMigration) }
	return kit.Resource{Files: embed.FS{}, Routes: []kit.Route{
		post("/v3/cgsnapshots", noGroups),
		post("/v3/consistencygroups", noGroups),
		post("/v3/consistencygroups/create_from_src", noGroups),
		{Method: http.MethodPost, Path: "/v3/types/:id/encryption", Access: web.Needs("volume_extension:type_get"), Handle: encryptType},
	}, Actions: []kit.Action{
		{Of: "volumes", Name: "os-migrate_volume", Policy: auth.PolicyAny, Handle: migrate},
		{Of: "volumes", Name: "os-migrate_volume_completion", Policy: auth.PolicyAny, Handle: migrate},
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

// checkType returns an error unless the caller sees the volume type in the path.
func checkType(x *kit.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	if _, ok := x.VolumeType(x.Param("id")); !ok {
		return kit.NoType(x.Param("id"))
	}
	return nil
}

func encryptType(x *kit.Exchange) error { return cmp.Or(checkType(x), web.BadRequest(noEncryption)) }

// typeEncryption answers as Cinder does for a type without encryption.
func typeEncryption(x *kit.Exchange) error {
	if err := checkType(x); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{})
}

// volumeEncryption answers as Cinder does for a volume without encryption.
func volumeEncryption(x *kit.Exchange) error {
	if _, err := x.Volume(x.Param("id")); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"encryption_key_id": nil})
}

// cleanup names no service, because the leader itself moves the operations of a dead one.
func cleanup(x *kit.Exchange) error {
	if _, err := x.Body(); err != nil {
		return err
	}
	return x.JSON(http.StatusAccepted, map[string]any{"cleaning": []any{}, "unavailable": []any{}})
}
