package unsupported_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Horizon's lists must also work before an upgrade is finalized.
func TestListsAreEmptyAndCreationsSayWhy(t *testing.T) {
	t.Parallel()
	const get, post = http.MethodGet, http.MethodPost
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	volume, kind := "/v3/volumes/"+apitest.CreateVolume(t, c, map[string]any{"size": 1}), "/v3/types/"+fsm.DefaultTypeID
	apitest.WantAnswers(t, []apitest.Answered{
		{"transfers", c.Do(get, "/v3/os-volume-transfer/detail", nil), 200, `{"transfers":[]}`},
		{"QoS specs", c.Do(get, "/v3/qos-specs", nil), 200, `{"qos_specs":[]}`},
		{"cgsnapshots", c.Do(get, "/v3/cgsnapshots/detail?with_count=true", nil), 200, `{"cgsnapshots":[],"count":0}`},
		{"encryption", c.Do(get, kind+"/encryption", nil), 200, "{}"},
		{"of no type", c.Do(get, "/v3/types/none/encryption", nil), 404, "Volume type none"},
		{"encrypt", c.Do(post, kind+"/encryption", "{}"), 400, "does not support encrypted"},
		{"encrypt no type", c.Do(post, "/v3/types/none/encryption", "{}"), 404, "Volume type none"},
		{"an old group", c.Do(post, "/v3/consistencygroups", "{}"), 400, "Use groups"},
		{"migrate", c.Do(post, volume+"/action", `{"os-migrate_volume": {}}`), 400, "does not support migration"},
		{"the extension", c.Do(get, "/v3/extensions/cgsnapshots", nil), 404, ""},
	})
}
