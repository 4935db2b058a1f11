package tracing_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/tracing"
	"github.com/lockstep-storage/lockstep/fsm"
)

const secret = "hunter2"

// leader is the log of a node that leads. Its driver has just refused a failover.
type leader struct {
	*testing.T

	mu    sync.Mutex
	state *fsm.State
	index uint64
}

func (l *leader) Leads() bool { return true }

func (l *leader) View(fn func(*fsm.State)) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	fn(l.state)
	return nil
}

func (l *leader) do(cmds ...fsm.Command) {
	l.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, cmd := range cmds {
		l.index++
		if err := l.state.Apply(fsm.Meta{Index: l.index, Term: 1, At: fsm.TimeOf(time.Now())}, cmd); err != nil {
			l.Fatalf("%T: %v", cmd, err)
		}
	}
}

const host, failover = "n1@aa", "0e5a4cf2-7a0f-4a0a-9d6c-1f0f9b6c2b11"

func newLeader(t *testing.T) *leader {
	t.Helper()
	l := &leader{T: t, state: fsm.NewState()}
	l.do(fsm.FinalizeFormat{Format: fsm.Format}, fsm.RegisterService{Host: host, Node: "n1", Cluster: "c@aa", Targets: []string{"b"}})
	return l
}

func (l *leader) begins() {
	l.Helper()
	l.do(fsm.RequestFailover{ID: failover, Cluster: "c@aa", Target: "b", Mode: fsm.Forced, Reason: secret, RequestedBy: secret})
}

// fails ends the failover with the words of a driver.
func (l *leader) fails() {
	l.Helper()
	l.do(fsm.MemberDrained{Failover: failover, Host: host}, fsm.Assign{Failover: failover, Executor: host, Term: 1},
		fsm.Claim{Failover: failover, Attempt: 1, Host: host})
	l.do(fsm.FailoverRefused{Failover: failover, Attempt: 1, ClaimIndex: l.index, Refusal: fsm.UnableToFailOver, Error: "login with " + secret})
}

// logs are the lines of a logger.
type logs struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logs) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logs) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// run runs the tracing of a node. The function that it returns ends it.
func run(t *testing.T, l *leader, url string) (traces *tracing.Tracing, lines *logs, end func()) {
	t.Helper()
	lines = &logs{}
	traces = tracing.New(config.Config{Node: "n1", Deployment: "d", Traces: config.Traces{URL: url}}, "v1", l, hclog.New(&hclog.LoggerOptions{Output: lines}))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- traces.Run(ctx) }()
	return traces, lines, func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

// calls makes calls to the driver until the collector gets something.
func calls(t *testing.T, traces *tracing.Tracing, got <-chan string) string {
	t.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	timeout := time.After(time.Minute)
	for {
		traces.Call(host, "Stats", "ok", time.Millisecond)
		select {
		case body := <-got:
			return body
		case <-tick.C:
		case <-timeout:
			t.Fatal("the collector got nothing")
		}
	}
}

// A collector that refuses spans is logged once, without its URL, and so is its return.
func TestRefusedSpansAreLoggedOnce(t *testing.T) {
	t.Parallel()
	got, accept := make(chan string), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		select {
		case <-accept:
		default:
			w.WriteHeader(http.StatusForbidden)
		}
		select {
		case got <- string(body):
		case <-r.Context().Done():
		}
	}))
	defer server.Close()
	l := newLeader(t)
	traces, lines, end := run(t, l, server.URL+"/"+secret)
	l.begins()
	for range 3 {
		calls(t, traces, got)
	}
	close(accept)
	for range 3 {
		calls(t, traces, got)
	}
	end()
	text := lines.String()
	if strings.Count(text, "spans dropped") != 1 || strings.Count(text, "accepts spans again") != 1 || strings.Contains(text, secret) {
		t.Errorf("got\n%s\nwant one line for the refusals and one for their end, without the URL", text)
	}
}

// A collector that takes a request and never answers delays neither a driver nor the end of
// the node, however many spans wait for it.
func TestHungCollectorDelaysNothing(t *testing.T) {
	t.Parallel()
	got := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		select {
		case got <- "":
		default:
		}
		<-r.Context().Done()
	}))
	defer server.Close()
	l := newLeader(t)
	traces, lines, end := run(t, l, server.URL)
	l.begins()
	calls(t, traces, got)
	begin := time.Now()
	for range 10_000 { // more than can wait
		traces.Call(host, "Stats", "ok", time.Millisecond)
	}
	end()
	if took := time.Since(begin); took > 5*time.Second { // half of the time that one request may take
		t.Errorf("it took %v", took)
	}
	if lines.String() != "" {
		t.Errorf("got %s", lines)
	}
}

// Users and drivers write anything into a record, even passwords.
func TestSpansHaveNoWordsOfUsersOrDrivers(t *testing.T) {
	t.Parallel()
	got := make(chan string)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		select {
		case got <- string(body):
		case <-r.Context().Done():
		}
	}))
	defer server.Close()
	l := newLeader(t)
	traces, _, end := run(t, l, server.URL)
	defer end()
	l.begins()
	seen := calls(t, traces, got)
	l.fails()
	for !strings.Contains(seen, "promoting") {
		select {
		case body := <-got:
			seen += body
		case <-time.After(time.Minute):
			t.Fatal("the phases are missing")
		}
	}
	if strings.Contains(seen, secret) || !strings.Contains(seen, "refused") {
		t.Errorf("got %q", seen)
	}
}
