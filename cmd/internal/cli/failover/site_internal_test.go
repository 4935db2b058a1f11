package failover

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestAnInterruptedSiteFailoverDoesNotBlameTheNodes(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.NotFoundHandler())
	defer node.Close()
	c, err := client.New([]string{node.URL}, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()

	var said strings.Builder
	showAlarms(ctx, &term.App{Err: term.NewScreen(&said)}, c, nil)
	if got := said.String(); strings.Contains(got, "no node") || !strings.Contains(got, "failovers continue") {
		t.Errorf("got %q", got)
	}
}
