package cinder

import (
	"embed"
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

//go:embed openapi schemas
var files embed.FS

// discovery returns the routes that tell a client what the API offers. Its files include
// the schemas that resources share.
func discovery() kit.Resource {
	const get = http.MethodGet
	return kit.Resource{Files: files, Routes: []kit.Route{
		{Method: get, Path: "/v3", Access: web.Needs(auth.PolicyAny), Handle: redirectToVersions},
		{Method: get, Path: "/v3/", Access: web.Needs(auth.PolicyAny), Handle: v3Versions},
		{Method: get, Path: "/v3/extensions", Access: web.Needs(auth.PolicyAny), Handle: listExtensions},
		{Method: get, Path: "/v3/extensions/:alias", Access: web.Needs(auth.PolicyAny), Handle: showExtension},
	}}
}

// versions returns the document that describes the only version of Cinder's API.
func versions(x *kit.Exchange) map[string]any {
	return map[string]any{"versions": []any{map[string]any{
		"id": "v3.0", "status": "CURRENT", "version": fmt.Sprintf("3.%d", kit.MaxMicroversion), "min_version": "3.0",
		"updated": "2022-08-31T00:00:00Z",
		"links": []any{
			map[string]string{"rel": "describedby", "type": "text/html", "href": "https://docs.openstack.org/"},
			map[string]string{"rel": "self", "href": x.Base() + "/v3/"},
		},
		"media-types": []any{map[string]string{"base": web.TypeJSON, "type": "application/vnd.openstack.volume+json;version=3"}},
	}}}
}

// rootVersions answers GET /.
func (h *Handlers) rootVersions(plain *web.Exchange) error {
	x := h.exchange(plain)
	x.Header().Set(kit.HeaderComputeID, "req-"+x.ID)
	x.Header().Set(web.HeaderRequestID, "req-"+x.ID)
	if err := x.Negotiate(); err != nil {
		return err
	}
	return x.JSON(http.StatusMultipleChoices, versions(x))
}

func redirectToVersions(x *kit.Exchange) error {
	x.Header().Del(kit.HeaderVersion)
	x.Header().Del("Vary")
	x.Header().Set("Location", x.Base()+"/v3/")
	x.Empty(http.StatusFound, "text/plain; charset=utf8")
	return nil
}

func v3Versions(x *kit.Exchange) error {
	return x.JSON(http.StatusOK, versions(x))
}
