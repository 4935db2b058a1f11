package message_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

// driverSaid is an error with something that only operators may know.
const driverSaid = "no space on array-7.internal"

// problems returns clients of an administrator, of a user, and of a user of another project.
func problems(t *testing.T) (n *apitest.Node, admin, alice, bob *apitest.Client) {
	t.Helper()
	n = apitest.NewNode(t)
	admin = apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin))
	return n, admin, admin.With("X-Auth-Token", "alice:ours"), admin.With("X-Auth-Token", "bob:theirs")
}

func TestVolumeSaysWhyItIsInError(t *testing.T) {
	t.Parallel()
	n, admin, alice, bob := problems(t)
	id := apitest.CreateVolume(t, alice, obj{"size": 1})
	n.Work(t)
	path := "/v1/volumes/" + id
	if got := alice.Do(http.MethodGet, path, nil); got.At(t, "reason") != "" || got.At(t, "status") != "available" {
		t.Errorf("a good volume: %s", got.Body)
	}
	apitest.WantStatus(t, alice.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": id, "name": "daily"}}), http.StatusAccepted)
	n.End(t, fsm.EndOperation{Error: driverSaid})
	apitest.WantStatus(t, alice.Do(http.MethodPost, "/v3/volumes/"+id+"/action", obj{"os-extend": obj{"new_size": 2}}), http.StatusAccepted)
	n.End(t, fsm.EndOperation{Error: driverSaid})

	got := admin.Do(http.MethodGet, path, nil)
	if got.At(t, "status") != "error_extending" || got.At(t, "reason") != "its extension failed: "+driverSaid {
		t.Errorf("to an administrator: %s", got.Body)
	}
	if got.At(t, "snapshots", 0, "name") != "daily" || got.At(t, "snapshots", 0, "reason") != "its creation failed: "+driverSaid {
		t.Errorf("its snapshot: %s", got.Body)
	}
	got = alice.Do(http.MethodGet, path, nil)
	if text := string(got.Body); strings.Contains(text, "array-7") || !strings.Contains(text, "its extension failed: an operator can see") {
		t.Errorf("to its user: %s", text)
	}
	apitest.WantStatus(t, bob.Do(http.MethodGet, path, nil), http.StatusNotFound)
}

// A user without rights for the deployment learns what failed, but not what the driver said.
func TestMessagesAboutFailedOperations(t *testing.T) {
	t.Parallel()
	n, admin, alice, bob := problems(t)
	good := apitest.CreateVolume(t, alice, obj{"size": 1})
	n.Work(t)
	bad := apitest.CreateVolume(t, alice, obj{"size": 1})
	n.End(t, fsm.EndOperation{Error: driverSaid})
	apitest.WantStatus(t, alice.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": good}}), http.StatusAccepted)
	n.End(t, fsm.EndOperation{Error: driverSaid})
	for _, tt := range []struct {
		who     string
		c       *apitest.Client
		version string
		query   string
		want    string // the events, newest first
	}{
		{"their user", alice, "3.70", "", "VOLUME_VOLUME_SNAPSHOT_009_013 VOLUME_VOLUME_008_012"},
		{"their user", alice, "3.70", "?limit=1", "VOLUME_VOLUME_SNAPSHOT_009_013"},
		{"their user", alice, "3.70", "?sort=created_at:asc&limit=1", "VOLUME_VOLUME_008_012"},
		{"their user", alice, "3.70", "?resource_uuid=" + bad, "VOLUME_VOLUME_008_012"},
		{"their user", alice, "3.70", "?resource_type=VOLUME_SNAPSHOT", "VOLUME_VOLUME_SNAPSHOT_009_013"},
		{"before lists had pages", alice, "3.3", "?limit=1&resource_uuid=" + bad, "VOLUME_VOLUME_SNAPSHOT_009_013 VOLUME_VOLUME_008_012"},
		{"another project", bob, "3.70", "?all_tenants=1", ""},
		{"an administrator", admin, "3.70", "", ""},
		{"an administrator", admin, "3.70", "?all_tenants=1&limit=1", "VOLUME_VOLUME_SNAPSHOT_009_013"},
	} {
		got := tt.c.With("OpenStack-API-Version", "volume "+tt.version).Do(http.MethodGet, "/v3/messages"+tt.query, nil)
		var events []string
		list, _ := got.At(t, "messages").([]any)
		for _, m := range list {
			events = append(events, fmt.Sprint(apitest.AsObj(m)["event_id"]))
		}
		if strings.Join(events, " ") != tt.want || strings.Contains(string(got.Body), "array-7") {
			t.Errorf("%s%s: want %q, got %s", tt.who, tt.query, tt.want, got.Body)
		}
	}
	apitest.WantStatus(t, alice.With("OpenStack-API-Version", "volume 3.2").Do(http.MethodGet, "/v3/messages", nil), http.StatusNotFound)

	id := fmt.Sprint(alice.Do(http.MethodGet, "/v3/messages?resource_uuid="+bad, nil).At(t, "messages", 0, "id"))
	shown := alice.Do(http.MethodGet, "/v3/messages/"+id, nil)
	if shown.At(t, "message", "user_message") != "create volume from backend storage:Driver failed to create the volume." || shown.At(t, "message", "resource_uuid") != bad {
		t.Errorf("message %s", shown.Body)
	}
	apitest.WantStatus(t, alice.Do(http.MethodDelete, "/v3/volumes/"+bad, nil), http.StatusAccepted)
	n.Work(t)
	apitest.WantStatus(t, alice.Do(http.MethodGet, "/v3/messages/"+id, nil), http.StatusNotFound)
}

func TestEachFailedOperationHasItsMessage(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		action string // on a volume
		want   string // event
	}{
		"extend":  {`{"os-extend": {"new_size": 2}}`, "VOLUME_VOLUME_007_010"},
		"release": {`{"os-unmanage": {}}`, "VOLUME_VOLUME_006_001"},
		"retype":  {`{"os-retype": {"new_type": "replicated", "migration_policy": "never"}}`, "VOLUME_VOLUME_RETYPE_FAILED"},
		"delete":  {`{"os-force_delete": {}}`, "VOLUME_VOLUME_DELETE_FAILED"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, admin, _, _ := problems(t)
			apitest.CreateReplicatedType(t, admin)
			id := apitest.CreateVolume(t, admin, obj{"size": 1})
			n.Work(t)
			apitest.WantStatus(t, admin.With("Content-Type", "application/json").Do(http.MethodPost, "/v3/volumes/"+id+"/action", tt.action), http.StatusAccepted)
			n.End(t, fsm.EndOperation{Error: driverSaid})
			if got := admin.Do(http.MethodGet, "/v3/messages", nil); got.At(t, "messages", 0, "event_id") != tt.want {
				t.Errorf("want %s, got %s", tt.want, got.Body)
			}
		})
	}
}

func TestADeletedMessageLeavesTheReasonForOperators(t *testing.T) {
	t.Parallel()
	n, admin, alice, bob := problems(t)
	id := apitest.CreateVolume(t, alice, obj{"size": 1})
	n.End(t, fsm.EndOperation{Error: driverSaid})
	path := fmt.Sprint("/v3/messages/", alice.Do(http.MethodGet, "/v3/messages", nil).At(t, "messages", 0, "id"))
	apitest.WantAnswers(t, []apitest.Answered{
		{"another project", bob.Do(http.MethodDelete, path, nil), 404, ""},
		{"the owner", alice.Do(http.MethodDelete, path, nil), 204, ""},
		{"the message", alice.Do(http.MethodGet, path, nil), 404, ""},
		{"the list", alice.Do(http.MethodGet, "/v3/messages", nil), 200, `"messages":[]`},
		{"the reason", admin.Do(http.MethodGet, "/v1/volumes/"+id, nil), 200, driverSaid},
	})
}
