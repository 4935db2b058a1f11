package v1_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	ownHistory = "/v1/clusters/" + apitest.ClusterAA + "/points/" + apitest.PointInstance
	copyData   = `{"point": "p1", "volume_id": "data"}`
)

// openCloud has one project with an instance and a point, and one rule for all of Lockstep's own policies.
type openCloud struct {
	*testing.T

	node    *apitest.Node
	nova    *novatest.Nova
	handler http.Handler
}

func newOpenCloud(t *testing.T, rule, furtherRules string) *openCloud {
	t.Helper()
	var file strings.Builder
	file.WriteString(furtherRules)
	for _, name := range auth.PolicyNames() {
		if strings.HasPrefix(name, "lockstep:") {
			fmt.Fprintf(&file, "%q: %q\n", name, rule)
		}
	}
	policies := must(auth.ParsePolicies("policy.yaml", []byte(file.String())))

	n := apitest.NewNode(t)
	n.AddTwoDisks(t)
	n.TakePoint(t, "p1", time.Now())
	nova := novatest.New(nil, "c1")
	server := apitest.NewServer(t, n, func(c *api.Config) {
		c.Compute = nova
		c.Policies = func() *auth.Policies { return policies }
		c.Authenticator = apitest.People{
			"owner":    {User: "owner", Project: apitest.Project, Roles: []string{auth.RoleMember}},
			"stranger": {User: "stranger", Project: "another", Roles: []string{auth.RoleMember}},
			"operator": {User: "operator", Project: "ops", Roles: []string{auth.RoleOperator}},
		}
	})
	return &openCloud{T: t, node: n, nova: nova, handler: server.Handler()}
}

func (c *openCloud) ask(user, request, body string) (status int, answer string) {
	ctx := c.Context()
	if request == "GET /v1/events" { // a stream ends only with its client
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, 50*time.Millisecond)
		defer cancel()
	}
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
	r.Header.Set("X-Auth-Token", user)
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	c.handler.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func TestG29_NoRouteGivesAMemberAnotherProjectsRecords(t *testing.T) {
	t.Parallel()
	c := newOpenCloud(t, "role:member and project_id:%(project_id)s", "")
	theirs := strings.NewReplacer("{name}", apitest.ClusterAA, "{set}", apitest.PointInstance, "{point}", "p1", "{site}", "site-b")
	otherParameter := regexp.MustCompile(`\{\w+\}`)
	before := c.node.Count()

	walked := 0
	for operation := range apitest.Described(t).Operations() {
		if !strings.Contains(operation, " /v1/") || operation == "GET /v1/openapi.json" {
			continue
		}
		walked++
		request := otherParameter.ReplaceAllString(theirs.Replace(operation), "data")
		isRead := strings.HasPrefix(request, "GET ")
		body := "{}"
		if isRead {
			body = ""
		}

		status, answer := c.ask("stranger", request, body)
		if !isRead && status != http.StatusForbidden && status != http.StatusNotFound {
			t.Errorf("%s: %d %.200s", request, status, answer)
		}
		for _, private := range []string{"db-data", "db-root", "of-data", `"root"`, apitest.PointInstance} {
			if strings.Contains(answer, private) && !strings.Contains(request, private) {
				t.Errorf("%s shows %s: %.300s", request, private, answer)
			}
		}
	}
	if walked < 100 || c.node.Count() != before {
		t.Errorf("%d routes have proposed %d commands", walked, c.node.Count()-before)
	}
	for _, request := range []string{"GET /v1/snapshot", "PUT /v1/volumes/data/key"} {
		if status, _ := c.ask("owner", request, ""); status != http.StatusForbidden {
			t.Errorf("%s reaches all projects, and has the status %d", request, status)
		}
	}
}

func TestG29_ARuleForAllMembersOpensOnlyTheirOwnRecords(t *testing.T) {
	t.Parallel()
	c := newOpenCloud(t, "role:member", "")
	before := c.node.Count()
	for request, body := range map[string]string{
		"GET /v1/points?subject=" + apitest.PointInstance: "",
		"GET " + ownHistory + "/rollback":                 "",
		"POST " + ownHistory + "/rollback":                `{"point": "p1"}`,
		"POST " + ownHistory + "/unlock":                  "",
		"POST " + ownHistory + "/copies":                  copyData,
		"DELETE " + ownHistory + "/kept/p1":               "",
		"DELETE " + ownHistory + "/history":               "",
		"GET /v1/volumes/data/block":                      "",
		"POST /v1/volumes/data/accept":                    `{"causes": ["damage"], "project_id": "another"}`,
		"PUT /v1/volumes/data/key":                        "{}",
		"DELETE /v1/volumes/data/sites/site-b":            "",
		"DELETE /v1/deleted-volumes/data":                 "",
		"PUT /v1/jobs/1":                                  `{"cancel": true}`,
		"DELETE /v1/volume-backups/b":                     "",
	} {
		if status, answer := c.ask("stranger", request, body); status != http.StatusNotFound || c.node.Count() != before {
			t.Errorf("%s by another project: %d %s", request, status, answer)
		}
	}

	if status, answer := c.ask("owner", "POST "+ownHistory+"/copies", copyData); status != http.StatusAccepted {
		t.Errorf("the owner cannot copy her point: %d %s", status, answer)
	}
	if status, answer := c.ask("stranger", "PUT /v1/autopilot", `{"voters": 3}`); status != http.StatusOK {
		t.Errorf("a rule that names only a role does not open the deployment: %d %s", status, answer)
	}
}

func TestG29_ATransferBetweenTheCheckAndTheCommitIsSeen(t *testing.T) {
	t.Parallel()
	c := newOpenCloud(t, "role:member", "")
	c.node.BeforePropose = func() {
		c.node.Do(t, fsm.DeleteAttachments{VolumeID: "root"},
			fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "root", ProjectID: apitest.Project}},
			fsm.AcceptTransfer{ID: "t", ProjectID: "another"})
	}
	if status, answer := c.ask("owner", "DELETE "+ownHistory+"/history", ""); status != http.StatusNotFound {
		t.Errorf("the former owner discards the history: %d %s", status, answer)
	}
}

func TestG29_AMemberUnlocksOnlyHerOwnInstances(t *testing.T) {
	t.Parallel()
	for project, isAllowed := range map[string]bool{apitest.Project: true, "another": false} {
		c := newOpenCloud(t, "role:member", "")
		if err := c.nova.Add(instances.Server{ID: apitest.PointInstance, Project: project, Host: "c1", State: instances.Stopped}); err != nil {
			t.Fatal(err)
		}
		if status, answer := c.ask("owner", "POST "+ownHistory+"/unlock", ""); (status < http.StatusBadRequest) != isAllowed {
			t.Errorf("her volumes at an instance of %s: %d %s", project, status, answer)
		}
	}
}

// Most clouds' files name context_is_admin, and know of no operator.
func TestAnOperatorActsForAllProjectsUnderACloudsOwnRules(t *testing.T) {
	t.Parallel()
	c := newOpenCloud(t, "role:lockstep_operator", "context_is_admin: role:admin\n")
	if status, answer := c.ask("operator", "POST "+ownHistory+"/copies", copyData); status != http.StatusAccepted {
		t.Errorf("got %d %s", status, answer)
	}
	for _, list := range []string{"points", "copies"} {
		if status, answer := c.ask("operator", "GET /v1/"+list+"?subject="+apitest.PointInstance, ""); !strings.Contains(answer, "db-data") {
			t.Errorf("her list of %s is %d %s", list, status, answer)
		}
	}
}
