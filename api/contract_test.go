package api_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// recordings are the exchanges with a running Cinder. make contract replays all of them
// against real nodes.
const recordings = "../scripts/test/cinder/contract/recorded"

// step is one line of testdata/contract/sequence.json.
type step struct {
	Case   string            `json:"case"`
	Binds  map[string]string `json:"binds"` // ids in the answer that later requests repeat
	Work   bool              `json:"work"`  // let the services do what they owe
	Reset  bool              `json:"reset"`
	Settle bool              `json:"settle"` // let the failover finish
	Call   json.RawMessage   `json:"call"`   // the body of a failover whose answer was not recorded
}

// TestContract replays requests that were recorded with Cinder and compares the
// responses.
func TestContract(t *testing.T) {
	t.Parallel()
	var steps []step
	apitest.Load(t, "testdata/contract/sequence.json", &steps)
	var n *apitest.Node
	var h http.Handler
	ids := map[string]string{}
	for _, st := range steps {
		switch {
		case st.Reset:
			n = apitest.NewNode(t)
			n.Do(t, fsm.DeleteService{Host: "solo@bb", Term: 1, Lost: true}) // Cinder had no such service
			h = apitest.Checked(t, apitest.NewServer(t, n).Handler())
		case st.Settle:
			n.Finish(t, "")
		case st.Work:
			n.Work(t)
		case st.Call != nil:
			c := &apitest.Client{T: t, Handler: h, Headers: map[string]string{"X-Auth-Token": "admin:" + apitest.Project, "OpenStack-API-Version": "volume 3.26"}}
			apitest.WantStatus(t, c.Do(http.MethodPut, "/v3/os-services/failover", string(st.Call)), http.StatusAccepted)
		case st.Case != "":
			x := recorded(t, filepath.Join(recordings, st.Case))
			t.Run(strings.TrimSuffix(st.Case, ".json"), func(t *testing.T) {
				given := replay(t, h, x, ids)
				for _, id := range st.Binds {
					ids[id] = given
				}
			})
		}
	}
}

// recorded returns an exchange as if Cinder had our newest microversion. The recorded one ends at 3.70.
func recorded(t *testing.T, file string) (x apitest.Recording) {
	t.Helper()
	apitest.Load(t, file, &x)
	x.Response.Body = strings.NewReplacer(`"version": "3.70"`, `"version": "3.71"`, "maximum is 3.70", "maximum is 3.71").Replace(x.Response.Body)
	for i, kv := range x.Response.Headers {
		if kv[1] == "volume 3.70" && strings.Contains(file, "latest") {
			x.Response.Headers[i][1] = "volume 3.71"
		}
	}
	return x
}

// replay sends a request with the recorded IDs replaced by ours and compares the
// response. It returns the ID of the record in the response.
func replay(t *testing.T, h http.Handler, x apitest.Recording, ids map[string]string) string {
	t.Helper()
	for theirs, ours := range ids {
		x.Request.Path = strings.ReplaceAll(x.Request.Path, theirs, ours)
		x.Request.Body = strings.ReplaceAll(x.Request.Body, theirs, ours)
	}
	r := httptest.NewRequestWithContext(t.Context(), x.Request.Method, "http://127.0.0.1:8776"+x.Request.Path, strings.NewReader(x.Request.Body))
	for _, kv := range x.Request.Headers {
		if kv[0] != "Host" && kv[0] != "Content-Length" {
			r.Header[http.CanonicalHeaderKey(kv[0])] = []string{kv[1]}
		}
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	if w.Code != x.Response.Status {
		t.Fatalf("%s %s %s\ngot status %d, want %d; body %s", x.Request.Method, x.Request.Path, x.Request.Body, w.Code, x.Response.Status, w.Body)
	}
	want := http.Header{}
	for _, kv := range x.Response.Headers {
		want.Set(kv[0], kv[1])
	}
	for _, name := range []string{"Content-Type", "OpenStack-API-Version", "Vary", "Location", "X-Auth-Token", "X-Server-Management-Url"} {
		got := w.Header().Get(name)
		if strings.HasPrefix(got, "/v1/failovers/") { // which Cinder does not have
			continue
		}
		if got != want.Get(name) {
			t.Errorf("header %s: got %q, want %q", name, got, want.Get(name))
		}
	}
	if got, want := normal(w.Body.String()), normal(x.Response.Body); !reflect.DeepEqual(got, want) {
		t.Errorf("%s %s %s\ngot  %v\nwant %v", x.Request.Method, x.Request.Path, x.Request.Body, got, want)
	}
	var created map[string]struct {
		ID string `json:"id"`
	}
	_ = json.Unmarshal(w.Body.Bytes(), &created) // most answers are about no record
	for _, record := range created {
		return record.ID
	}
	return ""
}

// normal returns a body without the values that change from run to run.
func normal(body string) any {
	stamps := regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}`)
	body = stamps.ReplaceAllString(body, "TIME")
	body = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`).ReplaceAllString(body, "UUID")
	body = regexp.MustCompile(`"service_uuid": ?("UUID"|null)`).ReplaceAllString(body, `"service_uuid":null`) // these services have no UUIDs
	body = regexp.MustCompile(`vol\d@aa#aa`).ReplaceAllString(body, "vol2@aa")                                // any service may be chosen
	body = strings.ReplaceAll(body, apitest.ClusterAA+"#aa", apitest.ClusterAA)                               // there are no pools here
	var v any
	if json.Unmarshal([]byte(body), &v) != nil {
		return body
	}
	if m, ok := v.(map[string]any); ok {
		if services, ok := m["services"].([]any); ok {
			kept := []any{}
			for _, row := range services {
				if r, ok := row.(map[string]any); !ok || r["binary"] != "cinder-scheduler" {
					kept = append(kept, row)
				}
			}
			m["services"] = kept
		}
	}
	return v
}

// TestRecordedExchangesAreAsDescribed checks the OpenAPI document against recorded
// exchanges with Cinder. No code of this package answers here.
//
//race:slow It builds the API's whole description.
func TestRecordedExchangesAreAsDescribed(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(recordings, "*", "*.json"))
	if err != nil || len(files) < 500 {
		t.Fatalf("got %d recorded exchanges, %v", len(files), err)
	}
	c := apitest.Described(t)
	for _, file := range files {
		x := recorded(t, file)
		at, err := url.Parse("http://127.0.0.1:8776" + x.Request.Path)
		if err != nil {
			t.Fatal(err)
		}
		s := apitest.Exchange{Method: x.Request.Method, URL: at, Body: []byte(x.Request.Body), Status: x.Response.Status, Header: http.Header{}, Answer: normalised(x.Response.Body)}
		for _, kv := range x.Response.Headers {
			s.Header.Add(kv[0], kv[1])
		}
		if strings.Contains(x.Request.Path, "/failover") { // ours beside what Cinder sends
			s.Header.Set("Location", "/v1/failovers/x")
			s.Header.Set("X-Lockstep-Failover-Id", "x")
		}
		name := strings.TrimSuffix(strings.TrimPrefix(file, recordings+"/"), ".json")
		for _, problem := range c.Violations(s) {
			t.Errorf("%s: %s %s %.200s\nis not as described: %s", name, s.Method, x.Request.Path, s.Body, problem)
		}
	}
}

// normalised removes Cinder's scheduler, which Lockstep lacks, and the configuration of
// the recorded sites.
func normalised(body string) []byte {
	var answer map[string][]obj
	if json.Unmarshal([]byte(body), &answer) != nil || answer["services"] == nil && answer["replication_targets"] == nil {
		return []byte(body)
	}
	for noun, rows := range answer {
		answer[noun] = slices.DeleteFunc(rows, func(row obj) bool { return row["binary"] == "cinder-scheduler" })
		for _, row := range answer[noun] {
			delete(row, "region")
		}
	}
	raw, err := json.Marshal(answer)
	if err != nil {
		return []byte(body)
	}
	return raw
}
