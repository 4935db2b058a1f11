package tracing_test

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The collector refuses the spans and repeats the URL, which must stay out of the log. Its
// authority is in a variable of OpenTelemetry.
func TestTheCollectorGetsTheURLAsItWasTyped(t *testing.T) {
	got := make(chan string)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "cannot POST "+r.RequestURI, http.StatusNotFound)
		select {
		case got <- r.RequestURI:
		case <-t.Context().Done():
		}
	}))
	t.Cleanup(server.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("OTEL_EXPORTER_OTLP_CERTIFICATE", ca)
	const want = "/a%2Fb/" + secret + "?tenant=a%20b&key=" + secret
	l := newLeader(t)
	traces, lines, end := run(t, l, server.URL+want)
	l.begins()
	for range 2 { // the first refusal is logged before the second request
		if asked := calls(t, traces, got); asked != want {
			t.Errorf("got %s, want %s", asked, want)
		}
	}
	end()
	if text := lines.String(); !strings.Contains(text, "404") || strings.Contains(text, secret) {
		t.Errorf("got\n%s\nwant the status without the URL", text)
	}
}
