package api_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A caller must not learn which IDs exist in other projects. Wherever a request contains
// an ID, another project's record gets the same answer as a missing one.
func TestAnotherProjectsIdsLookUnknown(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	admin := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Admin = func(user string) bool { return user == "admin" } }))
	foreign := admin.With("X-Auth-Token", "bob:theirs")
	caller := admin.With("X-Auth-Token", "alice:"+apitest.Project).With("Content-Type", "application/json")
	created := func(c *apitest.Client, noun, path string, fields obj) string {
		t.Helper()
		got := c.Do(http.MethodPost, path, obj{noun: fields})
		id, ok := got.At(t, noun, "id").(string)
		if !ok || got.Status/100 != 2 {
			t.Fatalf("create %s: %d %s", noun, got.Status, got.Body)
		}
		n.Work(t)
		return id
	}
	kind := created(admin, "group_type", "/v3/group_types", obj{"name": "g"})
	volumeType := created(admin, "volume_type", "/v3/types", obj{"name": "t"})
	secretKind := created(admin, "group_type", "/v3/group_types", obj{"name": "secret", "is_public": false})
	secretType := created(admin, "volume_type", "/v3/types", obj{"name": "secret", "os-volume-type-access:is_public": false})
	group := func(c *apitest.Client) string {
		return created(c, "group", "/v3/groups", obj{"group_type": kind, "volume_types": []string{volumeType}})
	}
	ourGroup, theirGroup := group(caller), group(foreign)
	ours := created(caller, "volume", "/v3/volumes", obj{"size": 1, "volume_type": "t"})
	theirs := created(foreign, "volume", "/v3/volumes", obj{"size": 1, "volume_type": "t"})
	snapshot := created(foreign, "snapshot", "/v3/snapshots", obj{"volume_id": theirs})
	attachment := created(foreign, "attachment", "/v3/attachments", obj{"volume_uuid": theirs, "instance_uuid": ours})

	apitest.CreateVolume(t, foreign, obj{"size": 1})
	n.End(t, fsm.EndOperation{Error: "no space"})
	message := fmt.Sprint(foreign.Do(http.MethodGet, "/v3/messages", nil).At(t, "messages", 0, "id"))

	const unknown = "0e0a1b2c-3d4e-4f50-8a9b-0c1d2e3f4a5b"
	var asked int
	hidden := func(id, method, path, body string) {
		t.Helper()
		asked++
		ask := func(id string) string {
			got := caller.Bare(method, strings.ReplaceAll(path, "ID", id), strings.ReplaceAll(body, "ID", id))
			return strings.ReplaceAll(fmt.Sprint(got.Status, " ", string(got.Body)), id, "ID")
		}
		if got, want := ask(id), ask(unknown); got != want {
			t.Errorf("%s %s %s:\nanother project's id: %s\nan unknown id:        %s", method, path, body, got, want)
		} else if strings.Contains(want, "nvalid input") || strings.Contains(want, "malformed") || strings.HasPrefix(want, "403") {
			t.Errorf("%s %s %s does not come to the id: %s", method, path, body, want)
		}
	}
	for noun, id := range map[string]string{
		"volumes": theirs, "snapshots": snapshot, "attachments": attachment, "groups": theirGroup, "types": secretType, "group_types": secretKind,
		"messages": message,
	} {
		for _, list := range []string{"", "/detail"} {
			if (strings.HasSuffix(noun, "types") || noun == "messages") && list != "" {
				continue
			}
			hidden(id, "GET", "/v3/"+noun+list+"?marker=ID", "")
			hidden(id, "GET", "/v3/"+noun+list+"?marker=ID&limit=1&sort=id:asc", "")
			hidden(id, "GET", "/v3/"+noun+list+"?marker=ID&all_tenants=1", "")
		}
		hidden(id, "GET", "/v3/"+noun+"/ID", "")
	}
	for _, noun := range []string{"volumes", "snapshots"} {
		id := map[string]string{"volumes": theirs, "snapshots": snapshot}[noun]
		hidden(id, "GET", "/v3/"+noun+"/ID/metadata", "")
		hidden(id, "PUT", "/v3/"+noun+"/ID/metadata", `{"metadata":{"k":"v"}}`)
		hidden(id, "DELETE", "/v3/"+noun+"/ID/metadata/k", "")
		hidden(id, "DELETE", "/v3/"+noun+"/ID", "")
	}
	hidden(theirs, "PUT", "/v3/volumes/ID", `{"volume":{"name":"x"}}`)
	hidden(theirs, "POST", "/v3/volumes/ID/action", `{"os-extend":{"new_size":2}}`)
	hidden(theirs, "POST", "/v3/snapshots", `{"snapshot":{"volume_id":"ID"}}`)
	hidden(theirs, "POST", "/v3/attachments", `{"attachment":{"volume_uuid":"ID","instance_uuid":"`+ours+`"}}`)
	hidden(theirs, "POST", "/v3/volumes", `{"volume":{"size":1,"source_volid":"ID"}}`)
	hidden(theirs, "PUT", "/v3/groups/"+ourGroup, `{"group":{"add_volumes":"ID"}}`)
	hidden(theirs, "PUT", "/v3/groups/"+ourGroup, `{"group":{"remove_volumes":"ID"}}`)
	hidden(theirs, "GET", "/v3/snapshots?volume_id=ID", "")
	hidden(theirs, "GET", "/v3/messages?resource_uuid=ID", "")
	hidden(theirs, "GET", "/v1/volumes/ID", "")
	hidden(theirs, "GET", "/v3/attachments?volume_id=ID", "")
	hidden(snapshot, "POST", "/v3/volumes", `{"volume":{"size":1,"snapshot_id":"ID"}}`)
	hidden(snapshot, "PUT", "/v3/snapshots/ID", `{"snapshot":{"name":"x"}}`)
	hidden(snapshot, "POST", "/v3/volumes/"+ours+"/action", `{"revert":{"snapshot_id":"ID"}}`)
	hidden(attachment, "DELETE", "/v3/attachments/ID", "")
	hidden(attachment, "PUT", "/v3/attachments/ID", `{"attachment":{"connector":{"host":"h"}}}`)
	hidden(attachment, "POST", "/v3/attachments/ID/action", `{"os-complete":{}}`)
	hidden(attachment, "POST", "/v3/volumes/"+ours+"/action", `{"os-detach":{"attachment_id":"ID"}}`)
	hidden(theirGroup, "PUT", "/v3/groups/ID", `{"group":{"name":"x"}}`)
	hidden(theirGroup, "POST", "/v3/groups/ID/action", `{"delete":{"delete-volumes":true}}`)
	hidden(theirGroup, "POST", "/v3/volumes", `{"volume":{"size":1,"volume_type":"t","group_id":"ID"}}`)
	hidden(theirGroup, "GET", "/v3/volumes/detail?group_id=ID", "")
	hidden(secretType, "POST", "/v3/volumes", `{"volume":{"size":1,"volume_type":"ID"}}`)
	hidden(secretType, "POST", "/v3/volumes/"+ours+"/action", `{"os-retype":{"new_type":"ID"}}`)
	hidden(secretType, "POST", "/v3/groups", `{"group":{"group_type":"`+kind+`","volume_types":["ID"]}}`)
	hidden(secretType, "GET", "/v3/types/ID/extra_specs", "")
	hidden(secretKind, "POST", "/v3/groups", `{"group":{"group_type":"ID","volume_types":["`+volumeType+`"]}}`)
	if admin.Do(http.MethodGet, "/v3/volumes?all_tenants=1&marker="+theirs, nil).Status != http.StatusOK {
		t.Error("an administrator sees every project's volume, and may page after it")
	}
	t.Logf("%d places for an id", asked)
}

// Two users without a project have nothing in common.
func TestCallersWithoutAProject(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: theirVolume, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa"}})
	s := apitest.NewServer(t, n, func(c *api.Config) {
		c.Authenticator = apitest.People{
			"reader": {User: "r", Roles: []string{auth.RoleReader}}, "operator": {User: "o", Roles: []string{auth.RoleOperator}},
		}
	})
	reader, operator := apitest.NewClient(t, s).With("X-Auth-Token", "reader"), apitest.NewClient(t, s).With("X-Auth-Token", "operator")
	if got := reader.Do(http.MethodGet, "/v3/volumes/"+theirVolume, nil); got.Status != http.StatusNotFound {
		t.Errorf("a reader sees a volume of another project: %d %s", got.Status, got.Body)
	}
	if got := reader.Do(http.MethodGet, "/v3/volumes", nil); got.Status != http.StatusOK || strings.Contains(string(got.Body), theirVolume) {
		t.Errorf("a reader lists volumes of other projects: %d %s", got.Status, got.Body)
	}
	if got := operator.Do(http.MethodGet, "/v3/volumes?all_tenants=1", nil); !strings.Contains(string(got.Body), theirVolume) {
		t.Errorf("an operator: %d %s", got.Status, got.Body)
	}
	if got := operator.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}); got.Status != http.StatusBadRequest || !strings.Contains(string(got.Body), "no project") {
		t.Errorf("an operator creates a volume without a project: %d %s", got.Status, got.Body)
	}
}

// If a request carries two tokens, a proxy may have checked the other one.
func TestOfSeveralTokensNoneIsTaken(t *testing.T) {
	t.Parallel()
	open := apitest.NewServer(t, apitest.NewNode(t))
	known := apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) { c.Authenticator = apitest.EveryRole() })
	for name, tt := range map[string]struct {
		headers http.Header
		refused bool
	}{
		"one token":                          {headers: http.Header{"X-Auth-Token": {"admin"}}},
		"a bearer":                           {headers: http.Header{"Authorization": {"Bearer admin"}}},
		"the same as token and bearer":       {headers: http.Header{"X-Auth-Token": {"admin"}, "Authorization": {"Bearer admin"}}},
		"a token and another scheme":         {headers: http.Header{"X-Auth-Token": {"admin"}, "Authorization": {"Basic eDp5"}}},
		"a service's token, too":             {headers: http.Header{"X-Auth-Token": {"admin"}, "X-Service-Token": {"admin"}}},
		"two tokens":                         {headers: http.Header{"X-Auth-Token": {"admin", "member"}}, refused: true},
		"the same twice":                     {headers: http.Header{"X-Auth-Token": {"admin", "admin"}}, refused: true},
		"an empty one first":                 {headers: http.Header{"X-Auth-Token": {"", "admin"}}, refused: true},
		"two bearers":                        {headers: http.Header{"Authorization": {"Bearer admin", "Bearer member"}}, refused: true},
		"a bearer and another scheme":        {headers: http.Header{"Authorization": {"Basic eDp5", "Bearer admin"}}, refused: true},
		"two services":                       {headers: http.Header{"X-Auth-Token": {"admin"}, "X-Service-Token": {"a", "b"}}, refused: true},
		"a token and another bearer":         {headers: http.Header{"X-Auth-Token": {"admin"}, "Authorization": {"Bearer member"}}, refused: true},
		"a token and a bearer in lower case": {headers: http.Header{"X-Auth-Token": {"admin"}, "Authorization": {"bearer  member"}}, refused: true},
	} {
		for _, path := range []string{"/v1/status", "/v3/volumes", "/v3/" + apitest.Project + "/types", "/metrics", "/v3/none"} {
			for mode, s := range map[string]*api.Server{"noauth": open, "tokens": known} {
				r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil)
				r.Header = tt.headers.Clone()
				w := httptest.NewRecorder()
				s.Handler().ServeHTTP(w, r)
				if tt.refused && w.Code != http.StatusUnauthorized || !tt.refused && mode == "tokens" && w.Code == http.StatusUnauthorized {
					t.Errorf("%s: %s with %s: %d %s", mode, path, name, w.Code, w.Body)
				}
			}
		}
	}
}

// The link to the next page leads there, whatever the project is called.
func TestNextLinksOfAnyProject(t *testing.T) {
	t.Parallel()
	for _, name := range []string{apitest.Project, "admin", "team-a", "Team B", "ümlaut", "a%2Fb"} {
		// The description knows only Cinder's own project ids.
		admin := &apitest.Client{T: t, Handler: apitest.NewServer(t, apitest.NewNode(t)).Handler(), Headers: map[string]string{"X-Auth-Token": "someone:" + name}}
		for range 3 {
			apitest.CreateVolume(t, admin, obj{"size": 1})
		}
		next, _ := admin.Do(http.MethodGet, "/v3/volumes?limit=2", nil).At(t, "volumes_links", 0, "href").(string)
		if got := admin.Do(http.MethodGet, strings.TrimPrefix(next, "http://example.com"), nil); got.Status != http.StatusOK || got.At(t, "volumes", 0) == nil || got.At(t, "volumes", 1) != nil {
			t.Errorf("%s: %s answers %d %s", name, next, got.Status, got.Body)
		}
		if got := admin.Do(http.MethodGet, "/v3/nobody-"+apitest.Project+"x/volumes", nil); got.Status != http.StatusNotFound {
			t.Errorf("%s: another project's path answers %d %s", name, got.Status, got.Body)
		}
	}
}
