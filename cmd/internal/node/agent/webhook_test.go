package agent_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

const signingKey = "correct horse battery staple"

// pager is a receiver that refuses all events until it is up.
type pager struct {
	*testing.T

	mu      sync.Mutex
	up      bool
	refused int
	got     []string // types of the accepted events about a cluster, without repeated events
	seen    map[string]bool
}

func (p *pager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body := must[[]byte](p.T)(io.ReadAll(r.Body))
	mac := hmac.New(sha256.New, []byte(signingKey))
	mac.Write([]byte(r.Header.Get("X-Lockstep-Timestamp") + "." + string(body)))
	if hex.EncodeToString(mac.Sum(nil)) != r.Header.Get("X-Lockstep-Signature") {
		p.Errorf("wrong signature of %s", body)
	}
	var event struct {
		MessageID string `json:"message_id"`
		EventType string `json:"event_type"`
		Payload   struct{ Cluster string }
	}
	if err := json.Unmarshal(body, &event); err != nil {
		p.Errorf("%s: %v", body, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.up {
		p.refused++
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	if event.Payload.Cluster == "prod@one" && !p.seen[event.MessageID] {
		p.got = append(p.got, strings.TrimPrefix(event.EventType, "lockstep."))
	}
	p.seen[event.MessageID] = true
}

func (p *pager) locked(fn func() bool) func() bool {
	return func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return fn()
	}
}

// The receiver is down during a failover, and the leader changes. Then the receiver still
// gets every phase, in order.
func TestWebhookGetsEveryPhaseFromTheNextLeader(t *testing.T) {
	t.Parallel()
	receiver := &pager{T: t, seen: map[string]bool{}}
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(signingKey+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := startPair(t, 3, "", "webhooks: {pager: {url: '"+server.URL+"', secret_file: "+secret+", events: [failover]}}\n")
	p.settled("one", "default")
	p.flees("one")
	p.settled("one", "site-b")
	until(t, "the leader to try", receiver.locked(func() bool { return receiver.refused > 0 }))

	old := must[client.Status](t)(p.Status(t.Context())).Leader
	if err := p.TransferLeadership(t.Context(), map[string]string{"node0": "node1", "node1": "node2", "node2": "node0"}[old]); err != nil {
		t.Fatal(err)
	}
	receiver.locked(func() bool { receiver.up = true; return true })()
	want := []string{"failover.draining", "failover.promoting", "failover.switching", "failover.done"}
	until(t, "all phases", receiver.locked(func() bool { return len(receiver.got) >= len(want) }))
	receiver.mu.Lock()
	defer receiver.mu.Unlock()
	if !slices.Equal(receiver.got, want) {
		t.Errorf("got %v, want %v", receiver.got, want)
	}
}

// A site goes away and comes back. The log records both, and who leads.
func TestObserverReportsTargetsAndTheQuorum(t *testing.T) {
	t.Parallel()
	p := startPair(t, 1, "")
	p.settled("one", "default")
	site, away := filepath.Join(p.dir, "one", "site-b"), filepath.Join(p.dir, "away")
	lacks := func(want ...string) func() bool {
		return func() bool {
			one, err := p.Cluster(t.Context(), "prod@one")
			two, errTwo := p.Cluster(t.Context(), "prod@two")
			return err == nil && errTwo == nil && slices.Equal(one.NotReady, want) && len(two.NotReady) == 0
		}
	}
	for _, move := range []struct {
		from, to string
		lacks    []string
	}{{site, away, []string{"site-b"}}, {away, site, nil}} {
		if err := os.Rename(move.from, move.to); err != nil {
			t.Fatal(err)
		}
		until(t, "the readiness of the target", lacks(move.lacks...))
	}
	var backup bytes.Buffer
	if err := p.SaveSnapshot(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	_, s, err := fsm.ReadBackup(&backup)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for e := range s.Events(0) {
		got = append(got, e.Kind+"."+e.What)
	}
	for _, want := range []string{"quorum.changed", "target.not_ready", "target.ready"} {
		if !slices.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
	if want := (fsm.Quorum{Leader: "node0", Voters: 1, Up: 1}); s.Quorum() != want {
		t.Errorf("got %+v, want %+v", s.Quorum(), want)
	}
}

// After the loss of a site, the operator may reach only the witness. It knows the lag, too.
func TestWitnessKnowsWhatMembersHaveMeasured(t *testing.T) {
	t.Parallel()
	p := startPair(t, 1, "")
	p.settled("one", "default")
	witness := p.addWitness()
	until(t, "the witness to know the lag", func() bool {
		cl, err := witness.Cluster(t.Context(), "prod@one")
		return err == nil && len(cl.Replication) == 1 && cl.Replication[0].Healthy
	})
}
