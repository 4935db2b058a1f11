package client_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestASiteFailsOverThroughANodeThatKnowsNoOtherClusters(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := `{"id": "f"}`
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), `"with"`) {
			w.WriteHeader(http.StatusBadRequest)
			answer = `{"code": "invalid", "detail": "Additional properties are not allowed ('with' was unexpected)"}`
		}
		_, _ = io.WriteString(w, answer)
	}))
	defer node.Close()
	c, err := client.New([]string{node.URL}, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if f, err := c.RequestRun(t.Context(), client.RunRequest{Servers: true, With: []string{"b"}}, ""); f.ID != "f" {
		t.Errorf("got %+v, %v", f, err)
	}
}
