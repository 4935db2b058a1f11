package v1_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

func TestG22_ArmingNamesEveryCause(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	set := func(name, field string, value any) apitest.Answer {
		terms := map[string]any{"clusters": []string{apitest.ClusterAA}, "target": "site-b"}
		terms[field] = value
		return c.Do(http.MethodPut, "/v1/auto/"+name, terms)
	}
	on := set("p", "mode", "on")
	apitest.WantAnswers(t, []apitest.Answered{
		{"fence", on, 409, "has no fence"},
		{"sites", on, 409, "three sites"},
		{"drill", on, 409, "no drill"},
		{"driver", on, 409, "capability testify"},
		{"promise", on, 409, "no limit of loss"},
		{"no patience", set("p", "after", "0"), 400, "30s"},
		{"no such site", set("p", "target", "typo"), 400, "site-b"},
		{"advice", set("p", "mode", "advise"), 204, ""},
		{"not judged yet", c.Do(http.MethodGet, "/v1/status", nil), 200, `"state":"unknown"`},
		{"a second policy", set("q", "mode", "off"), 409, "already"},
		{"an empty pause", c.Do(http.MethodPost, "/v1/auto/p/pause", `{"duration": "0"}`), 400, "such as 2h"},
		{"no such policy", c.Do(http.MethodPost, "/v1/auto/q/arm", nil), 404, "does not exist"},
	})
}
