package types_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

type obj = map[string]any

func TestTypes(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	apitest.CreateReplicatedType(t, c)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "secret", "os-volume-type-access:is_public": false}}), http.StatusOK)
	for query, want := range map[string][]any{"": {"replicated", "__DEFAULT__"}, "?is_public=false": {"secret"}, "?is_public=None": {"secret", "replicated", "__DEFAULT__"}} {
		got := c.Do(http.MethodGet, "/v3/types"+query, nil)
		for i := range 4 {
			name := got.At(t, "volume_types", i, "name")
			if i < len(want) && name != want[i] || i >= len(want) && name != nil {
				t.Errorf("%q: row %d is %v, want %v", query, i, name, want)
			}
		}
	}
	all := c.Do(http.MethodGet, "/v3/types", nil)
	path := fmt.Sprint("/v3/types/", all.At(t, "volume_types", 0, "id"))
	if got := c.Do(http.MethodGet, path+"/extra_specs", nil); got.At(t, "extra_specs", "replication_enabled") != "<is> True" {
		t.Errorf("got %s", got.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodDelete, path, nil), http.StatusAccepted)
	apitest.WantStatus(t, c.Do(http.MethodGet, path, nil), http.StatusNotFound)
	if got := c.Do(http.MethodGet, "/v3/extensions", nil); got.At(t, "extensions", 0, "alias") != "os-vol-image-meta" {
		t.Errorf("got %s", got.Body)
	}
}

// A caller who cannot list a private type cannot use it either: each answer is the one
// about a type that does not exist.
func TestPrivateTypesCannotBeUsed(t *testing.T) {
	t.Parallel()
	policies, err := auth.ParsePolicies("f", []byte("volume_extension:volume_manage: [member]\nvolume_extension:quotas:update: [member]\n"))
	if err != nil {
		t.Fatal(err)
	}
	n := apitest.NewNode(t)
	admin := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin, func(cfg *api.Config) { cfg.Policies = func() *auth.Policies { return policies } }))
	alice := admin.With("X-Auth-Token", "alice:"+apitest.Project)
	made := admin.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "secret"}})
	apitest.WantStatus(t, made, http.StatusOK)
	apitest.WantStatus(t, admin.Do(http.MethodPost, "/v3/group_types", obj{"group_type": obj{"name": "secret", "is_public": false}}), http.StatusAccepted)
	apitest.WantStatus(t, admin.Do(http.MethodPost, "/v3/group_types", obj{"group_type": obj{"name": "open"}}), http.StatusAccepted)
	old := apitest.CreateVolume(t, alice, obj{"size": 1, "volume_type": "secret"})
	plain := apitest.CreateVolume(t, alice, obj{"size": 1})
	n.Work(t)
	snapshot := fmt.Sprint(alice.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": old}}).At(t, "snapshot", "id"))
	n.Work(t)
	id := fmt.Sprint(made.At(t, "volume_type", "id"))
	apitest.WantStatus(t, admin.Do(http.MethodPut, "/v3/types/"+id, obj{"volume_type": obj{"is_public": false}}), http.StatusOK)

	for _, tt := range []struct{ method, path, body string }{
		{"POST", "/v3/volumes", `{"volume": {"size": 1, "volume_type": "NAME"}}`},
		{"POST", "/v3/volumes/" + plain + "/action", `{"os-retype": {"new_type": "NAME"}}`},
		{"POST", "/v3/groups", `{"group": {"group_type": "open", "volume_types": ["NAME"]}}`},
		{"POST", "/v3/groups", `{"group": {"group_type": "NAME", "volume_types": ["__DEFAULT__"]}}`},
		{"POST", "/v3/manageable_volumes", `{"volume": {"host": "vol1@aa", "ref": {"source-name": "a"}, "volume_type": "NAME"}}`},
		{"PUT", "/v3/os-quota-sets/" + apitest.Project, `{"quota_set": {"volumes_NAME": 5}}`},
	} {
		ask := func(name string) string {
			got := alice.Do(tt.method, tt.path, strings.ReplaceAll(tt.body, "NAME", name))
			return strings.ReplaceAll(fmt.Sprint(got.Status, " ", string(got.Body)), name, "NAME")
		}
		if got, want := ask("secret"), ask("absent"); got != want || want[0] != '4' {
			t.Errorf("%s %s %s:\na private type:   %s\nan unknown type:  %s", tt.method, tt.path, tt.body, got, want)
		}
	}
	for _, source := range []obj{{"source_volid": old}, {"snapshot_id": snapshot}} { // a copy would have the type, too
		got := alice.Do(http.MethodPost, "/v3/volumes", obj{"volume": source})
		if want := "Volume type " + id + " could not be found."; got.Status != http.StatusNotFound || got.Message(t) != want {
			t.Errorf("%v: got %d %s, want %s", source, got.Status, got.Body, want)
		}
		apitest.WantStatus(t, admin.Do(http.MethodPost, "/v3/volumes", obj{"volume": source}), http.StatusAccepted)
	}
	for _, path := range []string{"", "/defaults", "?usage=true"} {
		if got := alice.Do(http.MethodGet, "/v3/os-quota-sets/"+apitest.Project+path, nil); got.Status != http.StatusOK || strings.Contains(string(got.Body), "secret") {
			t.Errorf("quotas%s: %d %s", path, got.Status, got.Body)
		}
	}
}

func TestGroupTypes(t *testing.T) {
	t.Parallel()
	c := apitest.NewGroupClient(t)
	bob := c.With("X-Auth-Token", "bob:"+apitest.Project)
	of := "/v3/group_types/" + c.Plain
	const all = "/v3/group_types"
	apitest.WantAnswers(t, []apitest.Answered{
		{"before 3.11", c.With("OpenStack-API-Version", "volume 3.10").Do(http.MethodGet, all, nil), 404, "The resource could not be found."},
		{"a name twice", c.Do(http.MethodPost, all, obj{"group_type": obj{"name": "plain"}}), 409, "Group Type plain already exists."},
		{"the reserved name", c.Do(http.MethodPost, all, obj{"group_type": obj{"name": "default_cgsnapshot_type"}}), 409, "already exists."},
		{"no name", c.Do(http.MethodPost, all, obj{"group_type": obj{}}), 400, "'name' is a required property"},
		{"an empty name", c.Do(http.MethodPost, all, obj{"group_type": obj{"name": ""}}), 400, "'' is too short"},
		{"a long name", c.Do(http.MethodPost, all, obj{"group_type": obj{"name": strings.Repeat("x", 256)}}), 400, "is too long"},
		{"a bad flag", c.Do(http.MethodPost, all, obj{"group_type": obj{"name": "x", "is_public": "maybe"}}), 400, "'maybe' is not one of"},
		{"too much", c.Do(http.MethodPost, all, obj{"group_type": obj{"name": "x", "colour": "red"}}), 400, "('colour' was unexpected)"},
		{"a bad key", c.Do(http.MethodPost, all, obj{"group_type": obj{"name": "x", "group_specs": obj{"a*": "b"}}}), 400, "'a*' does not match any of the regexes: '^[a-zA-Z0-9-_:. /]{1,255}$'"},
		{"no administrator", bob.Do(http.MethodPost, all, obj{"group_type": obj{"name": "x"}}), 403, "Policy doesn't allow group:group_types:create to be performed."},
		{"the default", c.Do(http.MethodGet, all+"/default", nil), 404, "Default group type can not be found."},
		{"none", c.Do(http.MethodGet, all+"/nope", nil), 404, "Group type nope could not be found."},
		{"show", c.Do(http.MethodGet, of, nil), 200, `"group_specs":{}`},
		{"the list", c.Do(http.MethodGet, all+"?sort=name:asc&limit=2", nil), 200, `"group_type_links":[{"href":`},
		{"a bad filter", c.Do(http.MethodGet, all+"?is_public=maybe", nil), 400, "Invalid is_public filter [maybe]"},
		{"private ones", c.Do(http.MethodGet, all+"?is_public=False", nil), 200, `{"group_types":[]}`},
		{"a bad key to sort by", c.Do(http.MethodGet, all+"?sort=colour", nil), 400, "Invalid sort key"},
		{"an unknown marker", c.Do(http.MethodGet, all+"?marker=nope", nil), 404, "Group type nope could not be found."},
		{"nothing to update", c.Do(http.MethodPut, of, obj{"group_type": obj{}}), 400, "Specify group type name, description or a combination thereof."},
		{"an update without name", c.Do(http.MethodPut, of, obj{"group_type": obj{"name": " "}}), 400, "Group type name can not be empty."},
		{"an update to a taken name", c.Do(http.MethodPut, of, obj{"group_type": obj{"name": "replicating"}}), 409, "Group Type replicating already exists."},
		{"an update", c.Do(http.MethodPut, of, obj{"group_type": obj{"name": "simple", "is_public": false}}), 200, `"name":"simple"`},
		{"private now", c.Do(http.MethodGet, all+"?is_public=False", nil), 200, `"name":"simple"`},
		{"add specs", c.Do(http.MethodPost, of+"/group_specs", obj{"group_specs": obj{"k": "v", "l": nil}}), 202, `{"group_specs":{"k":"v","l":null}}`},
		{"a spec with a space", c.Do(http.MethodPost, of+"/group_specs", obj{"group_specs": obj{"k k": "v"}}), 400, "'k k' does not match any of the regexes: '^[a-zA-Z0-9-_:.]{1,255}$'"},
		{"specs for others", bob.Do(http.MethodGet, of+"/group_specs", nil), 403, "group:group_types_specs:get_all"},
		{"all specs", c.Do(http.MethodGet, of+"/group_specs", nil), 200, `{"group_specs":{"k":"v","l":null}}`},
		{"one spec", c.Do(http.MethodGet, of+"/group_specs/k", nil), 200, `{"k":"v"}`},
		{"no such spec", c.Do(http.MethodGet, of+"/group_specs/m", nil), 404, "has no extra spec with key m."},
		{"change a spec", c.Do(http.MethodPut, of+"/group_specs/k", obj{"k": "w"}), 200, `{"k":"w"}`},
		{"change another spec", c.Do(http.MethodPut, of+"/group_specs/k", obj{"m": "w"}), 400, "Request body and URI mismatch"},
		{"change two", c.Do(http.MethodPut, of+"/group_specs/k", obj{"k": "w", "m": "x"}), 400, "has too many properties"},
		{"drop a spec", c.Do(http.MethodDelete, of+"/group_specs/k", nil), 202, ""},
		{"drop it again", c.Do(http.MethodDelete, of+"/group_specs/k", nil), 404, "has no specs with key k."},
		{"in use", func() apitest.Answer {
			c.Group("replicating")
			return c.Do(http.MethodDelete, all+"/"+c.Replicating, nil)
		}(), 400, "Target group type is still in use."},
		{"delete", c.Do(http.MethodDelete, of, nil), 202, ""},
		{"delete it again", c.Do(http.MethodDelete, of, nil), 404, "could not be found."},
	})
	if a := bob.Do(http.MethodGet, all+"/"+c.Replicating, nil); a.Status != 200 || strings.Contains(string(a.Body), "specs") {
		t.Errorf("specs are for administrators: %d %s", a.Status, a.Body)
	}
}
