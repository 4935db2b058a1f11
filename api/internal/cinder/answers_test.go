package cinder_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

type obj = map[string]any

// Each row is an answer that Cinder 21.3.1 gave in the same state. The recordings in
// scripts/test/cinder/contract do not have it.
func TestAnswersOfCinder(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	admin := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin)).With("X-Auth-Token", "admin:p")
	bob := admin.With("X-Auth-Token", "bob:p")
	typeID := func(name string, specs obj) string {
		made := admin.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": name, "extra_specs": specs}})
		apitest.WantStatus(t, made, http.StatusOK)
		return fmt.Sprint(made.At(t, "volume_type", "id"))
	}
	used, plain := typeID("used", obj{"a": "b", "replication_enabled": "<is> False"}), typeID("plain", obj{})
	volume := apitest.CreateVolume(t, admin, obj{"size": 1, "volume_type": "used", "name": "Vol"})
	n.Work(t)
	snapshot := fmt.Sprint(admin.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": volume, "name": "s"}}).At(t, "snapshot", "id"))
	n.Work(t)
	const inUse = "Volume Type is currently in use."
	var (
		specs = "/v3/types/" + used + "/extra_specs"
		pairs = "/v3/snapshots/" + snapshot + "/metadata"
		act   = "/v3/volumes/" + volume + "/action"
		post  = http.MethodPost
		put   = http.MethodPut
		get   = http.MethodGet
	)
	for _, tt := range []struct {
		c            *apitest.Client
		method, path string
		body         any
		status       int
		says         string // the message, or a part of the body
	}{
		{admin, post, "/v3/volumes", obj{"volume": obj{"source_volid": volume, "volume_type": "plain"}}, 400, "Invalid input received: Invalid volume_type provided: " + plain +
			" (requested type is not compatible; either match source volume, or omit type argument)."},
		{admin, post, "/v3/volumes", obj{"volume": obj{"snapshot_id": snapshot, "volume_type": plain}}, 400, "Invalid input received: Invalid volume_type provided: " + plain +
			" (requested type is not compatible; recommend omitting the type argument)."},
		{
			admin, post, "/v3/volumes",
			obj{"volume": obj{"snapshot_id": snapshot, "source_volid": volume}},
			400,
			"Invalid input received: May specify only one of backup, imageRef, snapshot, source volume",
		},
		{admin, post, "/v3/volumes", obj{"volume": obj{"size": 1, "multiattach": nil}}, 400, "Value 'None' for 'multiattach' is not a boolean."},
		{admin, post, "/v3/volumes", obj{"volume": obj{"size": 1, "imageRef": ""}}, 400, "Invalid image identifier or unable to access requested image."},
		{
			admin, post, "/v3/volumes",
			obj{"volume": obj{"metadata": obj{"": "x"}, "size": 1, "name": "n", "description": "d", "volume_type": "used"}},
			400,
			"Invalid input for field/attribute metadata. Value: {'': 'x'}. '' does not match any of the regexes: '^[a-zA-Z0-9-_:. /]{1,255}$'",
		},
		{admin, put, "/v3/volumes/" + volume, obj{"volume": obj{"description": strings.Repeat("x", 256)}}, 400, "Invalid input received: description has 256 characters, more than 255."},
		{admin, put, "/v3/volumes/" + volume, obj{"volume": obj{"description": " ", "name": "a", "display_name": "b"}}, 200, `"description":"",`},
		{admin, get, "/v3/volumes/" + volume, nil, 200, `"name":"a",`},
		{admin, put, "/v3/volumes/" + volume, obj{"volume": obj{"description": nil}}, 200, `"description":null,`},

		{admin, post, specs, obj{"extra_specs": obj{"a": "c"}}, 400, inUse},
		{admin, put, specs + "/a", obj{"a": "c"}, 400, inUse},
		{admin, http.MethodDelete, specs + "/a", nil, 400, inUse},
		{admin, get, specs, nil, 200, `"a":"b"`},
		{bob, get, specs, nil, 200, `{"extra_specs":{"replication_enabled":"<is> False"}}`},
		{bob, get, specs + "/a", nil, 404, "Volume Type " + used + " has no extra specs with key a."},
		{bob, get, "/v3/types?with_count=true", nil, 400, "Invalid filters with_count are found in query options."},
		{admin, get, "/v3/types?sort_key=name,id", nil, 400, "Invalid input received: Invalid sort key"},
		{bob, get, "/v3/volumes?project_id=p", nil, 400, "Invalid filters project_id are found in query options."},
		{admin, get, "/v3/volumes?multiattach=x", nil, 400, "Invalid input received: 'multiattach = x'"},

		{admin, post, pairs, obj{"metadata": nil}, 400, "Missing required element 'metadata' in request body."},
		{admin, post, pairs, obj{"metadata": obj{"a": 1}}, 400, "Invalid metadata: Invalid input received: Value for metadata key: a is not a string or unicode"},
		{admin, post, pairs, obj{"metadata": obj{"": "x"}}, 400, "Invalid metadata: Invalid input received: Metadata key:  has 0 characters, less than 1."},
		{admin, post, pairs, obj{"metadata": obj{"a": strings.Repeat("x", 256)}}, 413, "Invalid metadata size: Metadata property key a value greater than 255 characters."},
		{admin, post, pairs, obj{"metadata": obj{strings.Repeat("x", 256): "a"}}, 413, "greater than 255 characters."},
		{admin, put, pairs, obj{"metadata": obj{"a": "b"}}, 200, `{"metadata":{"a":"b"}}`},
		{admin, put, pairs + "/a", obj{"meta": obj{"a": "b", "c": "d"}}, 400, "Request body contains too many items"},
		{admin, put, pairs + "/a", obj{"meta": obj{}}, 400, "Request body and URI mismatch"},
		{admin, post, "/v3/snapshots", obj{"snapshot": obj{"volume_id": nil}}, 404, "Volume None could not be found."},

		{admin, put, "/v3/os-services/enable", obj{"host": "h", "more": 1}, 400, "{'host': 'h', 'more': 1} is not valid under any of the given schemas"},
		{admin, put, "/v3/os-services/enable", obj{"host": "h", "binary": "b", "more": 1}, 400, "Additional properties are not allowed ('more' was unexpected)"},
		{admin, get, "/v3/os-quota-sets", nil, 404, "The resource could not be found."},
		{admin, get, "/v3/limits/x", nil, 404, "The resource could not be found."},

		{
			admin, post, "/v3/attachments",
			obj{"attachment": obj{"volume_uuid": volume, "instance_uuid": nil}},
			400,
			"Invalid input for field/attribute instance_uuid. Value: None. None is not of type 'string'",
		},
		{admin, post, act, obj{"os-attach": obj{"host_name": "h1", "mountpoint": "/dev/vdb"}}, 202, ""},
		{admin, get, "/v3/volumes/" + volume, nil, 200, `"host_name":"h1"`},
		{bob, get, "/v3/volumes/" + volume, nil, 200, `"host_name":null`},
		{admin, get, "/v3/attachments?attached_host=h1", nil, 200, volume},
		{admin, post, act, obj{"os-detach": obj{}}, 202, ""},

		{admin, post, act, obj{"os-reset_status": obj{"status": "deleting"}}, 400, "Cannot reset-state to deleting"},
		{admin, post, act, obj{"os-reset_status": obj{"status": "in-use"}}, 400, "Cannot reset-state to in-use because volume does not have any attachments."},
		{admin, post, act, obj{"os-force_delete": obj{}}, 400, "Invalid volume: Volume  must not be migrating, attached, belong to a group, have snapshots, awaiting a transfer," +
			" or be disassociated from snapshots after volume transfer."},
		{admin, post, act, obj{"os-reset_status": obj{"status": "error_managing"}}, 202, ""},
		{admin, get, "/v3/volumes/" + volume, nil, 200, `"status":"error",`},
		{admin, post, "/v3/snapshots/" + snapshot + "/action", obj{"os-force_delete": obj{}}, 202, ""},
	} {
		got := tt.c.Do(tt.method, tt.path, tt.body)
		said := string(got.Body)
		if tt.status >= 400 {
			said = got.Message(t)
		}
		if got.Status != tt.status || !strings.Contains(said, tt.says) {
			t.Errorf("%s %s %v:\ngot  %d %s\nwant %d %s", tt.method, tt.path, tt.body, got.Status, got.Body, tt.status, tt.says)
		}
	}
}
