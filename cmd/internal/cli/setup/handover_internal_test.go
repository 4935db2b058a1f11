package setup

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestARenewalWaitsUntilTheOtherNodesKnowOfIt(t *testing.T) {
	t.Parallel()
	const renewed = 4 // the answer that first has the new end
	var asked atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		told := &client.Upkeep{Certificates: []client.Certificate{{Use: "node", Until: time.Unix(asked.Add(1), 0)}}}
		_ = json.NewEncoder(w).Encode(map[string][]client.Peer{"peers": {{ID: "b", Upkeep: told}}})
	}))
	defer s.Close()
	c, err := client.New([]string{s.URL}, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	r := Renewal{Nodes: []NodeCertificate{{Node: "a"}, {Node: "b", Served: true, Until: time.Unix(renewed, 0)}}}
	if peers := r.peersOf(t.Context(), []*client.Client{c, nil}); len(peers) != 1 || asked.Load() < renewed {
		t.Errorf("got %+v after %d questions", peers, asked.Load())
	}
}
