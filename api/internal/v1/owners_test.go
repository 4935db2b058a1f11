package v1_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

func TestAPolicyThatIsOpenToMembersOpensOnlyTheirOwnRecords(t *testing.T) {
	t.Parallel()
	var file strings.Builder
	for _, name := range auth.PolicyNames() {
		if strings.HasPrefix(name, "lockstep:") {
			fmt.Fprintf(&file, "%q: role:member and project_id:%%(project_id)s\n", name)
		}
	}
	policies := must(auth.ParsePolicies("policy.yaml", []byte(file.String())))

	n := apitest.NewNode(t)
	n.AddTwoDisks(t)
	n.TakePoint(t, "p1", time.Now())
	data, _ := n.Known().Volume("data")
	h := apitest.NewServer(t, n, func(c *api.Config) {
		c.Policies = func() *auth.Policies { return policies }
		c.Authenticator = apitest.People{
			"owner":    {User: "owner", Project: data.ProjectID, Roles: []string{auth.RoleMember}},
			"stranger": {User: "stranger", Project: "another", Roles: []string{auth.RoleMember}},
		}
	}).Handler()
	ask := func(user, request, body string) (int, string) {
		method, path, _ := strings.Cut(request, " ")
		r := httptest.NewRequestWithContext(t.Context(), method, path, strings.NewReader(body))
		r.Header.Set("X-Auth-Token", user)
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w.Code, w.Body.String()
	}

	history := "/v1/clusters/" + apitest.ClusterAA + "/points/" + apitest.PointInstance
	const copyData = `{"point": "p1", "volume_id": "data"}`
	before := n.Known().Index()
	for request, body := range map[string]string{
		"GET /v1/points?subject=" + apitest.PointInstance: "",
		"GET " + history + "/rollback":                    "",
		"POST " + history + "/rollback":                   `{"point": "p1"}`,
		"POST " + history + "/unlock":                     "",
		"POST " + history + "/copies":                     copyData,
		"DELETE " + history + "/kept/p1":                  "",
		"DELETE " + history + "/history":                  "",
		"GET /v1/volumes/data/block":                      "",
		"POST /v1/volumes/data/accept":                    `{"causes": ["damage"], "project_id": "another"}`,
		"PUT /v1/volumes/data/key":                        "{}",
		"DELETE /v1/volumes/data/sites/site-b":            "",
		"DELETE /v1/deleted-volumes/data":                 "",
		"PUT /v1/jobs/1":                                  `{"cancel": true}`,
		"DELETE /v1/volume-backups/b":                     "",
	} {
		if status, answer := ask("stranger", request, body); status != http.StatusNotFound || n.Known().Index() != before {
			t.Errorf("%s by another project: %d %s", request, status, answer)
		}
	}

	if status, answer := ask("owner", "POST "+history+"/copies", copyData); status != http.StatusAccepted {
		t.Errorf("the owner cannot copy her point: %d %s", status, answer)
	}
}
