package api_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

// audited is a server that keeps its decisions and its log.
type audited struct {
	t         *testing.T
	h         http.Handler
	decisions []api.Decision
	log       bytes.Buffer
}

func newAudited(t *testing.T) *audited {
	t.Helper()
	a := &audited{t: t}
	a.h, _ = handler(t, apitest.EveryRole(), func(c *api.Config) {
		c.Audit = func(d api.Decision) { a.decisions = append(a.decisions, d) }
		c.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Info, Output: &a.log})
	})
	return a
}

// ask sends a request, and returns the decision if there is one.
func (a *audited) ask(token, method, path, body string) *api.Decision {
	a.t.Helper()
	before := len(a.decisions)
	r := httptest.NewRequestWithContext(a.t.Context(), method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("OpenStack-API-Version", "volume 3.70")
	r.Header.Set("X-Auth-Token", token)
	w := httptest.NewRecorder()
	a.h.ServeHTTP(w, r)
	switch len(a.decisions) - before {
	case 0:
		return nil
	case 1:
		d := a.decisions[before]
		if d.Status != w.Code {
			a.t.Errorf("%s %s was answered with %d, and the decision says %d", method, path, w.Code, d.Status)
		}
		return &d
	}
	a.t.Fatalf("%s %s has %d decisions", method, path, len(a.decisions)-before)
	return nil
}

func TestADecisionSaysWhoAskedForWhat(t *testing.T) {
	t.Parallel()
	a := newAudited(t)
	d := a.ask(auth.RoleOperator, http.MethodPost, "/v1/failovers", `{"cluster": "`+apitest.ClusterAA+`", "backend_id": "site-b", "reason": "fire"}`)
	if d == nil {
		t.Fatal("a failover has no decision")
	}
	if d.User == "" || !slices.Equal(d.Roles, []string{auth.RoleOperator}) || d.From != "192.0.2.1" || d.Reason != "fire" ||
		d.Asked["cluster"] != apitest.ClusterAA || d.Asked["backend_id"] != "site-b" || d.Failover == "" || d.Status != http.StatusAccepted {
		t.Errorf("got %+v", d)
	}
	for _, says := range []string{"[INFO]  api: audited request", "roles=[\"operator\"]", "reason=fire", "backend_id=site-b", "failover=" + d.Failover} {
		if strings.Count(a.log.String(), says) != 1 {
			t.Errorf("the log does not say %q once:\n%s", says, a.log.String())
		}
	}
	if d := a.ask(auth.RoleOperator, http.MethodPost, "/v1/failovers", `{"cluster": "`+apitest.ClusterAA+`", "backend_id": "site-c"}`); d == nil || d.Code != "failing_over" {
		t.Errorf("a refused failover: %+v", d)
	}
	if says := `code="failing over"`; !strings.Contains(a.log.String(), says) {
		t.Errorf("the log does not say %s:\n%s", says, a.log.String())
	}
	if d := a.ask(auth.RoleAdmin, http.MethodPost, "/v3/volumes/"+ourVolume+"/action", `{"os-extend": {"new_size": 3}}`); d == nil || d.Asked["action"] != "os-extend" || d.Asked["new_size"] != "3" {
		t.Errorf("an action: %+v", d)
	}
	d = a.ask(auth.RoleAdmin, http.MethodPut, "/v1/autopilot", `{"voters": 3, "remove_node_after": "48h", "unset": ["replace_voter_after"], "reason": "two sites"}`)
	if d == nil || d.Reason != "two sites" || d.Asked.String() != "remove_node_after=48h unset=replace_voter_after voters=3" {
		t.Errorf("rules for votes and members: %+v", d)
	}
	d = a.ask(auth.RoleOperator, http.MethodPut, "/v1/retention", `{"scope": "none", "period": "1h", "limit": "quota", "lock": "off"}`)
	if d == nil || d.Asked.String() != "limit=quota lock=off period=1h scope=none" {
		t.Errorf("the retention policy: %+v", d)
	}
}

func TestADecisionTakesFromTheQueryWhatTheBodyLacks(t *testing.T) {
	t.Parallel()
	d := newAudited(t).ask(auth.RoleReader, http.MethodPost, "/v1/failovers?cluster=a&mode=forced&force=&password=p", `{"cluster": "b", "mode": ""}`)
	if d == nil || d.Asked.String() != "cluster=b mode=forced" {
		t.Errorf("got %+v", d)
	}
}

func TestADecisionSaysWhatARefusedUserWanted(t *testing.T) {
	t.Parallel()
	d := newAudited(t).ask(auth.RoleReader, http.MethodPost, "/v1/failovers", `{"cluster": "`+apitest.ClusterAA+`", "backend_id": "site-b"}`)
	if d == nil || d.Status != http.StatusForbidden || d.User != auth.RoleReader || d.Asked["cluster"] != apitest.ClusterAA {
		t.Errorf("got %+v", d)
	}
}

func TestReadsHaveNoDecisionUnlessTheCallerIsRefused(t *testing.T) {
	t.Parallel()
	a := newAudited(t)
	for _, path := range []string{"/v1/status", "/v3/volumes", "/v1/failovers/none", "/livez"} {
		if d := a.ask(auth.RoleAdmin, http.MethodGet, path, ""); d != nil {
			t.Errorf("GET %s: %+v", path, d)
		}
	}
	for token, want := range map[string]int{"stranger": http.StatusUnauthorized, auth.RoleMember: http.StatusForbidden} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			if d := a.ask(token, method, "/v1/failovers", `{}`); d == nil || d.Status != want || d.Code == "" {
				t.Errorf("%s by %s: %+v", method, token, d)
			}
		}
	}
}

// A decision and its log line may leave the machine. Neither may hold anything that opens
// a door.
func TestADecisionHoldsNoSecret(t *testing.T) {
	t.Parallel()
	const secret = "s3cr3t"
	a := newAudited(t)
	for path, body := range map[string]string{
		"POST /v3/volumes/" + ourVolume + "/action":     `{"os-initialize_connection": {"connector": {"host": "s3cr3t", "chap_password": "s3cr3t"}}}`,
		"POST /v3/volumes/" + ourVolume + "/metadata":   `{"metadata": {"reason": "s3cr3t", "name": "s3cr3t"}}`,
		"PUT /v3/volumes/" + ourVolume + "/metadata/id": `{"meta": {"id": "s3cr3t"}}`,
		"POST /v3/attachments":                          `{"attachment": {"volume_uuid": "` + ourVolume + `", "connector": {"host": "s3cr3t"}}}`,
		"POST /v3/volumes":                              `{"volume": {"size": 1, "metadata": {"name": "s3cr3t"}, "password": "s3cr3t"}}`,
		"POST /v1/failovers":                            `{"cluster": {"host": "s3cr3t"}, "password": "s3cr3t"}`,
		"POST /v1/unknown?token=s3cr3t":                 `s3cr3t`,
	} {
		method, target, _ := strings.Cut(path, " ")
		for _, token := range []string{auth.RoleAdmin, secret} {
			if d := a.ask(token, method, target, body); d == nil {
				t.Errorf("%s has no decision", path)
			}
		}
	}
	text, err := json.Marshal(a.decisions)
	if err != nil || bytes.Contains(text, []byte(secret)) || strings.Contains(a.log.String(), secret) {
		t.Errorf("%v, a secret is in\n%s\n%s", err, text, a.log.String())
	}
}

// A client that is set up for Keystone sends its token also to a node without
// authentication, which takes it for a name.
func TestATokenIsNoName(t *testing.T) {
	t.Parallel()
	var users []string
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) {
		c.Audit = func(d api.Decision) { users = append(users, d.User) }
	}))
	for _, name := range []string{"alice", strings.Repeat("gAAAAAB", 20)} {
		c.With("X-Auth-Token", name).Do(http.MethodPut, "/v3/os-services/freeze", obj{"cluster": apitest.ClusterAA})
	}
	if !slices.Equal(users, []string{"alice", "(a token)"}) {
		t.Errorf("got %q", users)
	}
}

// Somebody who guesses tokens must not fill the disk, and must not hide what others do.
func TestRefusalsAreRecordedUpToALimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := newAudited(t)
		for range 1000 {
			a.ask("guess", http.MethodPost, "/v1/failovers", `{}`)
		}
		recorded := len(a.decisions)
		if recorded == 0 || recorded > 20 || strings.Count(a.log.String(), "\n") > 20 {
			t.Errorf("%d of 1000 refusals were recorded", recorded)
		}
		d := a.ask(auth.RoleOperator, http.MethodPost, "/v1/failovers", `{"cluster": "`+apitest.ClusterAA+`", "backend_id": "site-b"}`)
		if d == nil || d.Suppressed != uint64(1000-recorded) {
			t.Errorf("after %d records: %+v", recorded, d)
		}
	})
}

// A reason in the query reaches the record on every route that changes something, those of
// Cinder's API too, and changes no answer.
func TestEveryChangeRecordsItsReason(t *testing.T) {
	t.Parallel()
	plain, reasoned := newAudited(t), newAudited(t)
	_, server := handler(t, nil)
	reason := strings.Repeat("ü", 255)
	for _, u := range server.Uses() {
		reads := u.Method == http.MethodGet || u.Method == http.MethodHead || u.Action == "os-show_image_metadata"
		if reads || strings.HasPrefix(u.Path, "/ui") || strings.HasPrefix(u.Path, "/internal") {
			continue
		}
		name, path := useName(u).String(), u.Path
		without := use(t, plain.h, u, auth.RoleAdmin)
		u.Path = path + "?reason=" + url.QueryEscape(reason)
		if with := use(t, reasoned.h, u, auth.RoleAdmin); with.Code != without.Code {
			t.Errorf("%s: %d with a reason, %d without: %s", name, with.Code, without.Code, with.Body)
		}
		if d := reasoned.decisions; len(d) == 0 || d[len(d)-1].Reason != reason {
			t.Errorf("%s does not record its reason", name)
		}
		reasoned.decisions = nil
		u.Path = path + "?reason=" + url.QueryEscape(reason+"!")
		if long := use(t, plain.h, u, auth.RoleAdmin); long.Code != http.StatusBadRequest || !strings.Contains(long.Body.String(), "reason has 256 characters, more than 255.") {
			t.Errorf("%s with 256 characters: %d %s", name, long.Code, long.Body)
		}
	}
}

// Cinder's API changes the associations of QoS specs by GET.
func TestGetThatWritesIsRecorded(t *testing.T) {
	t.Parallel()
	n, paths := apitest.NewNode(t), ""
	n.Upgraded(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(c *api.Config) { c.Audit = func(d api.Decision) { paths += d.Path } }))
	id, _ := c.Do(http.MethodPost, "/v3/qos-specs", obj{"qos_specs": obj{"name": "q"}}).At(t, "qos_specs", "id").(string)
	paths = ""
	want := "/v3/qos-specs/" + id + "/disassociate_all"
	c.Do(http.MethodGet, "/v3/qos-specs/"+id, nil)
	if c.Do(http.MethodGet, want, nil); paths != want {
		t.Errorf("the audit has %q, want %q", paths, want)
	}
}
