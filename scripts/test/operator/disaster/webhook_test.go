//go:build disaster

package disaster_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// inbox is a receiver of events. It never answers the first request about a promotion.
type inbox struct {
	*testing.T

	held chan struct{} // closed when that request has arrived

	mu      sync.Mutex
	types   []string          // of the events, in the order of their first arrival
	arrived map[string]int    // how often, by message id
	headers map[string]string // of the last request
	body    string
}

func (i *inbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	var event struct {
		ID   string `json:"message_id"`
		Type string `json:"event_type"`
	}
	if err != nil || json.Unmarshal(body, &event) != nil {
		i.Errorf("%s: %v", body, err)
	}
	i.mu.Lock()
	i.arrived[event.ID]++
	if i.arrived[event.ID] == 1 {
		i.types = append(i.types, event.Type)
	}
	i.headers, i.body = map[string]string{}, string(body)
	for name := range r.Header {
		i.headers[name] = r.Header.Get(name)
	}
	first := event.Type == "lockstep.failover.promoting" && i.arrived[event.ID] == 1
	i.mu.Unlock()
	if first {
		close(i.held)
		<-r.Context().Done()
	}
}

// genuine checks the last request with the Python code of docs/webhooks.md.
func (i *inbox) genuine(secret string) string {
	page, err := os.ReadFile("../../../../docs/webhooks.md")
	if err != nil {
		i.Fatal(err)
	}
	code := regexp.MustCompile("(?s)```python\n(.*?)```").FindStringSubmatch(string(page))
	if code == nil {
		i.Fatal("docs/webhooks.md does not say how to check a signature")
	}
	headers, err := json.Marshal(i.headers)
	if err != nil {
		i.Fatal(err)
	}
	script := code[1] + "\nimport json, sys\nprint(genuine(sys.argv[1].encode(), json.loads(sys.argv[2]), sys.argv[3].encode()))"
	out, err := exec.CommandContext(i.Context(), "python3", "-c", script, secret, string(headers), i.body).CombinedOutput()
	if err != nil {
		i.Fatalf("%v: %s", err, out)
	}
	return strings.TrimSpace(string(out))
}

// The node that delivers an event dies before it knows whether the receiver has it. The next
// leader sends that event again, and then the others.
func TestWebhookSurvivesTheNodeThatDelivers(t *testing.T) {
	t.Parallel()
	in := &inbox{T: t, held: make(chan struct{}), arrived: map[string]int{}}
	server := httptest.NewServer(in)
	t.Cleanup(server.Close)
	const key = "correct horse battery staple"
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(key+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d := setup{settings: fmt.Sprintf("webhooks: {pager: {url: %q, secret_file: %s, events: [failover]}}\n", server.URL, secret)}.found(t)

	d.Run(d.Nodes[0], "failover", cluster, "site-b", "--allow-working-site", "--yes")
	<-in.held
	status, err := d.client(d.Nodes[0]).Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	d.Kill(d.Node(status.Leader))

	want := []string{"lockstep.failover.draining", "lockstep.failover.promoting", "lockstep.failover.switching", "lockstep.failover.done"}
	d.Await("all events have arrived", func() error {
		in.mu.Lock()
		defer in.mu.Unlock()
		if len(in.types) < len(want) {
			return fmt.Errorf("without all events: %q", in.types)
		}
		return nil
	})
	in.mu.Lock()
	defer in.mu.Unlock()
	if !slices.Equal(in.types, want) {
		t.Errorf("got %q, want %q", in.types, want)
	}
	if got := in.genuine(key) + in.genuine("another"); got != "TrueFalse" {
		t.Errorf("the code of docs/webhooks.md says %s", got)
	}
}
