package webhook_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// Go reads the proxy variables once, so the event is sent by a process of its own. Go never
// uses a proxy for localhost, but it does for that name in capitals.
func TestEventsObeyTheProxyVariables(t *testing.T) {
	t.Parallel()
	if url := os.Getenv("RECEIVER"); url != "" {
		if accepted, said := sendOne(t, config.Webhook{URL: url}); !accepted {
			t.Error(said)
		}
		return
	}
	for except, want := range map[string]string{"": "proxy", "localhost": "receiver"} {
		var got atomic.Value
		serve := func(name string) string {
			server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { got.Store(name) }))
			t.Cleanup(server.Close)
			return server.URL
		}
		sender := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		sender.Env = []string{
			"TMPDIR=" + os.TempDir(), "HTTP_PROXY=" + serve("proxy"), "NO_PROXY=" + except,
			"RECEIVER=" + strings.Replace(serve("receiver"), "127.0.0.1", "LOCALHOST", 1),
		}
		if out, err := sender.CombinedOutput(); err != nil || got.Load() != want {
			t.Errorf("NO_PROXY=%s: the %v got the event, want the %s: %v\n%s", except, got.Load(), want, err, out)
		}
	}
}
