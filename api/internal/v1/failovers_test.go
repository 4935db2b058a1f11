package v1_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

func TestRequestFailover(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name   string
		body   any
		status int
		code   string
		field  string
		says   string
		allows string
	}{
		{name: "cluster", body: obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": "planned", "reason": "drill"}, status: 202},
		{name: "member", body: obj{"host": "vol1@aa", "backend_id": "site-c"}, status: 202},
		{name: "service outside clusters", body: obj{"host": "solo@bb"}, status: 202},
		{name: "node with one backend", body: obj{"host": "solo"}, status: 202},
		{name: "site in use", body: obj{"cluster": apitest.ClusterAA, "backend_id": "default"}, status: 202},
		{name: "both", body: obj{"cluster": apitest.ClusterAA, "host": "vol1@aa"}, status: 400, code: "invalid", field: "cluster", allows: "host"},
		{name: "neither", body: obj{"backend_id": "site-b"}, status: 400, code: "invalid", field: "cluster", allows: "host"},
		{name: "unknown cluster", body: obj{"cluster": "nope@aa"}, status: 404, code: "not_found", field: "cluster", allows: apitest.ClusterAA},
		{name: "unknown host", body: obj{"host": "nope@aa"}, status: 404, code: "not_found", field: "host"},
		{name: "unknown target", body: obj{"cluster": apitest.ClusterAA, "backend_id": "nope"}, status: 400, code: "invalid", field: "backend_id", allows: "site-b"},
		{name: "target left open", body: obj{"cluster": apitest.ClusterAA}, status: 400, code: "invalid", field: "backend_id", allows: "site-c"},
		{name: "unknown mode", body: obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": "fast"}, status: 400, code: "invalid", field: "mode", allows: "planned"},
		{name: "number for a cluster", body: obj{"cluster": 7}, status: 400, code: "invalid", field: "cluster", says: "7 is not of type"},
		{name: "unknown field", body: obj{"cluster": apitest.ClusterAA, "force": true}, status: 400, code: "invalid", says: "'force' was unexpected", allows: "backend_id"},
		{name: "long reason", body: obj{"cluster": apitest.ClusterAA, "reason": strings.Repeat("x", 256)}, status: 400, code: "invalid", field: "reason"},
		{name: "no JSON", body: "cluster=x", status: 400, code: "invalid", says: "Malformed"},
		{name: "empty", body: "", status: 400, code: "invalid"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			before := n.Count()
			got := apitest.NewClient(t, apitest.NewServer(t, n)).Do(http.MethodPost, "/v1/failovers", tt.body)
			apitest.WantStatus(t, got, tt.status)
			if tt.status == http.StatusAccepted {
				id, _ := got.At(t, "id").(string)
				if got.Header.Get("Location") != "/v1/failovers/"+id || got.Header.Get("X-Lockstep-Failover-Id") != id || id == "" {
					t.Errorf("id %q, headers %v", id, got.Header)
				}
				return
			}
			if got.Header.Get("Content-Type") != "application/problem+json" || got.At(t, "code") != tt.code || got.At(t, "status") != float64(tt.status) {
				t.Errorf("got %s", got.Body)
			}
			if tt.field != "" && got.At(t, "field") != tt.field {
				t.Errorf("got field %v, want %q", got.At(t, "field"), tt.field)
			}
			if !strings.Contains(got.Message(t), tt.says) {
				t.Errorf("got %q, want something with %q", got.Message(t), tt.says)
			}
			if allowed, _ := got.At(t, "allowed").([]any); tt.allows != "" && !slices.Contains(allowed, any(tt.allows)) {
				t.Errorf("got allowed %v, want %q among them", allowed, tt.allows)
			}
			if _, ok := n.Failover(); ok || tt.says != "" && n.Count() != before {
				t.Error("something changed")
			}
		})
	}
}

func TestFailoverRecord(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	n.Awaits("vol2@aa", 4*time.Second)
	asked := c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "reason": "drill"})
	apitest.WantStatus(t, asked, http.StatusAccepted)
	if host, left := asked.At(t, "now", "waits_for", 0, "host"), asked.At(t, "now", "waits_for", 0, "given_up_in"); host != "vol2@aa" || left != "4s" {
		t.Errorf("it waits for %v, given up in %v", host, left)
	}
	for key, want := range map[string]any{
		"cluster": apitest.ClusterAA, "target": "site-b", "from": "default", "mode": "forced", "phase": "draining",
		"reason": "drill", "requested_by": "admin", "finished_at": nil, "epoch": 0.0, "host": nil,
	} {
		if got := asked.At(t, key); got != want {
			t.Errorf("%s: got %v, want %v", key, got, want)
		}
	}
	if got := asked.At(t, "members", 0, "up"); got != true {
		t.Errorf("member's up: got %v", got)
	}
	second := c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-c"})
	apitest.WantStatus(t, second, http.StatusConflict)
	id, _ := asked.At(t, "id").(string)
	if second.At(t, "code") != "failing_over" || second.Header.Get(client.HeaderErrorSubject) != id {
		t.Errorf("second failover: got %s", second.Body)
	}
	n.SetUp("vol3@aa", false)
	n.Finish(t, "")
	done := c.Do(http.MethodGet, "/v1/failovers/"+id, nil)
	apitest.WantStatus(t, done, http.StatusOK)
	for _, want := range []struct {
		path []any
		want any
	}{
		{[]any{"phase"}, "done"},
		{[]any{"epoch"}, 2.0},
		{[]any{"attempt"}, 1.0},
		{[]any{"executor"}, "vol1@aa"},
		{[]any{"members", 0, "state"}, "switched"},
		{[]any{"members", 0, "active_backend_id"}, "site-b"},
		{[]any{"members", 2, "up"}, false},
		{[]any{"results", "staged"}, 0.0},
	} {
		if got := done.At(t, want.path...); got != want.want {
			t.Errorf("%v: got %v, want %v", want.path, got, want.want)
		}
	}
	if done.Header.Get("X-Lockstep-Index") == "" || done.At(t, "finished_at") == nil {
		t.Errorf("headers %v, body %s", done.Header, done.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/failovers/"+id+"/abort", nil), http.StatusConflict)
	apitest.WantStatus(t, c.Do(http.MethodGet, "/v1/failovers/nope", nil), http.StatusNotFound)
}

func TestFailoverOutsideClusters(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	got := c.Do(http.MethodPost, "/v1/failovers", obj{"host": "solo@bb", "backend_id": "site-b"})
	apitest.WantStatus(t, got, http.StatusAccepted)
	if got.At(t, "host") != "solo@bb" || got.At(t, "cluster") != nil {
		t.Errorf("got %s", got.Body)
	}
}

func TestHostOfSeveralClusters(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.RegisterService{Host: "vol1@zz", Node: "vol1", Cluster: "other@zz", Targets: []string{"site-b"}})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	got := c.Do(http.MethodPost, "/v1/failovers", obj{"host": "vol1", "backend_id": "site-b"})
	apitest.WantStatus(t, got, http.StatusBadRequest)
	if got.At(t, "allowed", 1) != "other@zz" {
		t.Errorf("got %s", got.Body)
	}
}

func TestAbortFailover(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	id, _ := c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}).At(t, "id").(string)
	got := c.Do(http.MethodPost, "/v1/failovers/"+id+"/abort", nil)
	apitest.WantStatus(t, got, http.StatusAccepted)
	if got.At(t, "phase") != "aborted" {
		t.Errorf("got %s", got.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/failovers/nope/abort", nil), http.StatusNotFound)
	// From the claim on something may be promoted.
	id, _ = c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}).At(t, "id").(string)
	n.Claim(t)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/failovers/"+id+"/abort", nil), http.StatusConflict)
}

func TestListFailovers(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	var ids []string
	for _, site := range []string{"site-b", "site-c", "site-b"} {
		id, _ := c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": site}).At(t, "id").(string)
		ids = append(ids, id)
		n.Finish(t, "")
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/failovers", obj{"host": "solo@bb", "backend_id": "site-b"}), http.StatusAccepted)
	first := c.Do(http.MethodGet, "/v1/failovers?limit=2&cluster="+apitest.ClusterAA, nil)
	if first.At(t, "failovers", 0, "id") != ids[2] || first.At(t, "failovers", 1, "id") != ids[1] || first.At(t, "next") != ids[1] {
		t.Errorf("first page: %s", first.Body)
	}
	second := c.Do(http.MethodGet, "/v1/failovers?limit=2&cluster="+apitest.ClusterAA+"&marker="+ids[1], nil)
	if second.At(t, "failovers", 0, "id") != ids[0] || second.At(t, "failovers", 1) != nil || second.At(t, "next") != "" {
		t.Errorf("second page: %s", second.Body)
	}
	for _, query := range []string{"limit=x", "limit=-1", "marker=nope"} {
		if got := c.Do(http.MethodGet, "/v1/failovers?"+query, nil); got.Status < 400 || got.Status > 404 {
			t.Errorf("%s: got status %d", query, got.Status)
		}
	}
	if got := c.Do(http.MethodGet, "/v1/failovers?limit=0", nil); got.At(t, "failovers", 0) != nil {
		t.Errorf("limit=0: got %s", got.Body)
	}
}

func TestBlockingRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		c := apitest.NewClient(t, apitest.NewServer(t, n))
		asked := c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
		id, _ := asked.At(t, "id").(string)
		path := "/v1/failovers/" + id + "?wait=1m&index=" + asked.Header.Get("X-Lockstep-Index")

		answers := make(chan apitest.Answer, 1)
		go func() { answers <- c.Do(http.MethodGet, path, nil) }()
		synctest.Wait()
		n.Do(t, fsm.SetServiceDisabled{Host: "solo@bb", Disabled: true}) // nothing to do with it
		synctest.Wait()
		select {
		case got := <-answers:
			t.Fatalf("answered without a change: %s", got.Body)
		default:
		}
		n.Do(t, fsm.MemberDrained{Failover: id, Host: "vol1@aa"})
		if got := <-answers; got.At(t, "members", 0, "state") != "drained" {
			t.Errorf("got %s", got.Body)
		}

		start := time.Now()
		stale := c.Do(http.MethodGet, "/v1/failovers/"+id+"?wait=30s&index=9999999", nil)
		apitest.WantStatus(t, stale, http.StatusOK)
		if took := time.Since(start); took != 30*time.Second {
			t.Errorf("without a change it took %s, want 30s", took)
		}
		n.Finish(t, "")
		start = time.Now()
		if got := c.Do(http.MethodGet, "/v1/failovers/"+id+"?wait=30s&index=9999999", nil); got.At(t, "phase") != "done" || time.Since(start) != 0 {
			t.Errorf("one that has ended: took %s, got %s", time.Since(start), got.Body)
		}
		for _, query := range []string{"wait=x", "wait=-1s", "wait=1h", "index=-1", "index=x"} {
			apitest.WantStatus(t, c.Do(http.MethodGet, "/v1/failovers/"+id+"?"+query, nil), http.StatusBadRequest)
		}
	})
}
