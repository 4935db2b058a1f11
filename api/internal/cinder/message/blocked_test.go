package message_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The test follows a transferred volume through both APIs: to its block, its message, and its return.
func TestG26_ATransferredVolumeIsBlockedUntilItReturns(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	unused := uuidOf(1)
	used := uuidOf(2)
	intact := uuidOf(3)
	n.Do(t, volumeOf(unused, "ours"), volumeOf(used, "ours"), volumeOf(intact, "theirs"))
	n.Locate(t)
	for _, id := range []string{unused, used} {
		n.Do(t, fsm.CreateTransfer{Transfer: fsm.Transfer{ID: id, VolumeID: id, ProjectID: "ours"}}, fsm.AcceptTransfer{ID: id, ProjectID: "theirs"})
	}
	admin := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin))
	alice := admin.With("X-Auth-Token", "alice:ours")
	bob := admin.With("X-Auth-Token", "bob:theirs")
	answers := func(c *apitest.Client, method, path string, body any, status int, text string) {
		t.Helper()
		if got := c.Do(method, path, body); got.Status != status || !strings.Contains(string(got.Body), text) {
			t.Errorf("%s %s: got %d %s, want %d with %q", method, path, got.Status, got.Body, status, text)
		}
	}
	connect := map[string]any{"os-initialize_connection": map[string]any{"connector": map[string]any{"host": "compute1"}}}
	answers(bob, http.MethodPost, "/v3/volumes/"+used+"/action", connect, http.StatusOK, "connection_info")

	switchTo(t, n, "site-b", fsm.Forced)
	wantTexts(t, bob, "", map[string]string{unused: "is blocked", used: "is blocked", intact: "was recovered"})
	for _, c := range []*apitest.Client{bob, admin} {
		answers(c, http.MethodPost, "/v3/volumes/"+unused+"/action", connect, http.StatusBadRequest, "is blocked")
	}
	reset := map[string]any{"os-reset_status": map[string]any{"status": "available"}}
	answers(admin, http.MethodPost, "/v3/volumes/"+unused+"/action", reset, http.StatusBadRequest, "lockstep volume accept")
	answers(bob, http.MethodGet, "/v1/volumes/"+unused, nil, http.StatusOK, "before its transfer")
	answers(admin, http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil, http.StatusOK, `"blocked":{"count":2`)
	answers(admin, http.MethodGet, "/v1/volumes/"+unused+"/block", nil, http.StatusOK, `"acceptable":true,"recipient":"ours"`)
	answers(admin, http.MethodGet, "/v1/volumes/"+used+"/block", nil, http.StatusOK, `"acceptable":false`)
	answers(admin, http.MethodGet, "/v1/volumes/"+intact+"/block", nil, http.StatusNotFound, "is not blocked")

	consent := func(project string) any { return map[string]any{"causes": []string{"transfer"}, "project_id": project} }
	answers(alice, http.MethodPost, "/v1/volumes/"+unused+"/accept", consent("ours"), http.StatusForbidden, "")
	answers(admin, http.MethodPost, "/v1/volumes/"+unused+"/accept", consent("theirs"), http.StatusConflict, "must name what it accepts")
	answers(admin, http.MethodPost, "/v1/volumes/"+used+"/accept", consent("ours"), http.StatusConflict, "neither can get it")
	answers(admin, http.MethodPost, "/v1/volumes/"+unused+"/accept", consent("ours"), http.StatusNoContent, "")
	answers(alice, http.MethodGet, "/v3/volumes/"+unused, nil, http.StatusOK, `"available"`)
	answers(bob, http.MethodGet, "/v3/volumes/"+unused, nil, http.StatusNotFound, "")
}
