package openapi_test

import (
	"io/fs"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/lockstep-storage/lockstep/api/internal/cinder"
	v1 "github.com/lockstep-storage/lockstep/api/internal/v1"
	"github.com/lockstep-storage/lockstep/api/openapi"
)

// requests returns the schemas of request bodies. Others replace those of the same name.
func requests(others fstest.MapFS) []fs.FS { return append(cinder.Schemas(), v1.Schemas(), others) }

func TestBuildRefusesWhatDoesNotFit(t *testing.T) {
	t.Parallel()
	anything := func(string, string) (openapi.Facts, bool) { return openapi.Facts{}, true }
	text := func(content string) fstest.MapFS { return fstest.MapFS{"metadata.json": {Data: []byte(content)}} }
	for name, tt := range map[string]struct {
		src  openapi.Source
		says string
	}{
		"fits":          {openapi.Source{Requests: requests(nil), Route: anything}, ""},
		"no such route": {openapi.Source{Requests: requests(nil), Route: func(_, at string) (openapi.Facts, bool) { return openapi.Facts{}, at != "/v3/limits" }}, "get /v3/limits: unknown route"},
		"no schemas":    {openapi.Source{Requests: []fs.FS{fstest.MapFS{}}, Route: anything}, "there is no #/components/schemas/request.action_attach"},
		"not JSON":      {openapi.Source{Requests: requests(text("{")), Route: anything}, "metadata.json: "},
		"no such part":  {openapi.Source{Requests: requests(text(`{"$ref": "common.json#/$defs/none"}`)), Route: anything}, "there is no #/components/schemas/request.common.none"},
		"not from here": {openapi.Source{Requests: requests(text(`{"$ref": "#/$defs/x"}`)), Route: anything}, "there is no #/components/schemas/request.metadata.x"},
	} {
		_, err := openapi.Build(tt.src)
		if (err == nil) != (tt.says == "") || err != nil && !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%s: got %v, want %q", name, err, tt.says)
		}
	}
}

// What the router knows stands at the operation, in both forms of its path.
func TestBuildAddsWhatTheRouterKnows(t *testing.T) {
	t.Parallel()
	doc, err := openapi.Build(openapi.Source{Requests: requests(nil), Route: func(string, string) (openapi.Facts, bool) {
		return openapi.Facts{Since: "3.7", Policies: []string{"clusters:get_all"}, Roles: []string{"reader"}}, true
	}})
	if err != nil {
		t.Fatal(err)
	}
	paths, _ := doc["paths"].(map[string]any)
	for path, id := range map[string]string{"/v3/clusters": "get_v3_clusters", "/v3/{project_id}/clusters": "get_v3_clusters_in_project"} {
		item, _ := paths[path].(map[string]any)
		got, _ := item["get"].(map[string]any)
		want := map[string]any{
			"operationId": id, "x-openstack": map[string]any{"min-ver": "3.7"},
			"x-lockstep-policies": []any{"clusters:get_all"}, "x-lockstep-roles": []any{"reader"},
		}
		for key, value := range want {
			if !reflect.DeepEqual(got[key], value) {
				t.Errorf("%s: %s is %v, want %v", path, key, got[key], value)
			}
		}
	}
}

// Many generators of clients follow references only to components, and take an object
// without fields for an empty one.
func TestBuildSuitsGeneratorsOfClients(t *testing.T) {
	t.Parallel()
	doc, err := openapi.Build(openapi.Source{
		Requests: requests(nil), Route: func(string, string) (openapi.Facts, bool) { return openapi.Facts{}, true },
	})
	if err != nil {
		t.Fatal(err)
	}
	components, _ := doc["components"].(map[string]any)
	schemas, _ := components["schemas"].(map[string]any)
	var walk func(at string, v any)
	walk = func(at string, v any) {
		switch v := v.(type) {
		case []any:
			for _, each := range v {
				walk(at, each)
			}
		case map[string]any:
			if ref, ok := v["$ref"].(string); ok && strings.Count(ref, "/") != 3 {
				t.Errorf("%s refers to %s, which is not a component", at, ref)
			}
			if v["type"] == "object" && v["properties"] == nil && v["additionalProperties"] == nil {
				t.Errorf("%s has an object that does not say which fields it permits", at)
			}
			for key, value := range v {
				walk(at+"/"+key, value)
			}
		}
	}
	walk("", doc["paths"])
	walk("", schemas)
	if schemas["request.common.metadata"] == nil || schemas["request.common"] != nil || schemas["request.volume_create"] != nil {
		t.Error("a schema that is used is missing, or one that is not used is there")
	}
}
