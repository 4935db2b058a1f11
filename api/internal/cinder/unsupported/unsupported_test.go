package unsupported_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

func TestListsAreEmptyAndCreationsSayWhy(t *testing.T) {
	t.Parallel()
	const get, post = http.MethodGet, http.MethodPost
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	apitest.WantAnswers(t, []apitest.Answered{
		{"transfers", c.Do(get, "/v3/os-volume-transfer/detail", nil), 200, `{"transfers":[]}`},
		{"QoS specs", c.Do(get, "/v3/qos-specs", nil), 200, `{"qos_specs":[]}`},
		{"cgsnapshots", c.Do(get, "/v3/cgsnapshots/detail?with_count=true", nil), 200, `{"cgsnapshots":[],"count":0}`},
		{"an old group", c.Do(post, "/v3/consistencygroups", "{}"), 400, "Use groups"},
		{"the extension", c.Do(get, "/v3/extensions/cgsnapshots", nil), 404, ""},
	})
}
