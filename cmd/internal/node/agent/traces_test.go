package agent_test

import (
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/lockstep-storage/lockstep/api/client"
)

// receiver is a collector that keeps all spans, by name.
type receiver struct {
	*testing.T

	mu    sync.Mutex
	spans map[string][]*tracepb.Span
	nodes map[string]bool // that have sent some
}

func (r *receiver) ServeHTTP(_ http.ResponseWriter, req *http.Request) {
	body := must[[]byte](r.T)(io.ReadAll(req.Body))
	var got collector.ExportTraceServiceRequest
	if err := proto.Unmarshal(body, &got); err != nil || req.URL.Path != "/v1/traces" {
		r.Errorf("%s: %v", req.URL, err)
	}
	if strings.Contains(string(body), "hunter2") {
		r.Error("a span has the words of a user")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, from := range got.GetResourceSpans() {
		for _, a := range from.GetResource().GetAttributes() {
			if a.GetKey() == "service.instance.id" {
				r.nodes[a.GetValue().GetStringValue()] = true
			}
		}
		for _, scope := range from.GetScopeSpans() {
			for _, s := range scope.GetSpans() {
				r.spans[s.GetName()] = append(r.spans[s.GetName()], s)
			}
		}
	}
}

// The spans of three nodes make one trace of a failover: its phases follow each other, and
// have the driver's calls in them.
//
//race:slow It fails over real nodes.
func TestFailoverIsTraced(t *testing.T) {
	t.Parallel()
	r := &receiver{T: t, spans: map[string][]*tracepb.Span{}, nodes: map[string]bool{}}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	p := startPair(t, 3, "", "traces: {url: '"+server.URL+"/v1/traces'}\n")
	p.settled("one", "default")
	f := must[client.Failover](t)(p.RequestFailover(t.Context(), client.FailoverRequest{
		Cluster: "prod@one", BackendID: "site-b", Mode: client.Forced, AllowWorkingSite: true, Reason: "the password is hunter2",
	}, ""))
	until(t, "all spans", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.spans["failover"]) == 1 && len(r.spans["driver FailoverCompleted"]) >= 3 && len(r.spans["driver Failover"]) == 1
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	whole := r.spans["failover"][0]
	if got := hex.EncodeToString(whole.GetTraceId()); got != strings.ReplaceAll(f.ID, "-", "") || len(whole.GetParentSpanId()) > 0 {
		t.Errorf("trace %s of failover %s, with the parent %x", got, f.ID, whole.GetParentSpanId())
	}
	at := whole.GetStartTimeUnixNano()
	for _, name := range []string{"draining", "promoting", "switching"} {
		if len(r.spans[name]) != 1 {
			t.Fatalf("%d spans of %s", len(r.spans[name]), name)
		}
		phase := r.spans[name][0]
		if phase.GetStartTimeUnixNano() != at || !slices.Equal(phase.GetParentSpanId(), whole.GetSpanId()) {
			t.Errorf("%s begins at %d in %x, want %d in %x", name, phase.GetStartTimeUnixNano(), phase.GetParentSpanId(), at, whole.GetSpanId())
		}
		at = phase.GetEndTimeUnixNano()
	}
	if at != whole.GetEndTimeUnixNano() {
		t.Errorf("the last phase ends at %d, the failover at %d", at, whole.GetEndTimeUnixNano())
	}
	promotion := r.spans["driver Failover"][0]
	if promoting := r.spans["promoting"][0]; !slices.Equal(promotion.GetParentSpanId(), promoting.GetSpanId()) || len(promoting.GetEvents()) != 1 {
		t.Errorf("the promotion is in %x, want %x; events %v", promotion.GetParentSpanId(), promoting.GetSpanId(), promoting.GetEvents())
	}
	if promotion.GetStartTimeUnixNano() >= promotion.GetEndTimeUnixNano() {
		t.Error("the promotion took no time")
	}
	for name, spans := range r.spans {
		for _, s := range spans {
			if !slices.Equal(s.GetTraceId(), whole.GetTraceId()) {
				t.Errorf("%s is in another trace", name)
			}
		}
	}
	if len(r.nodes) != 3 {
		t.Errorf("spans of the nodes %v, want all three", r.nodes)
	}
}
