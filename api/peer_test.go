package api_test

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

// expiringCertificates takes every peer for node1, unless its certificate has expired.
type expiringCertificates struct {
	config  *tls.Config
	expired atomic.Bool
}

func (c *expiringCertificates) Dial(string) *tls.Config { return c.config }

func (c *expiringCertificates) Node(*tls.ConnectionState) (string, error) {
	if c.expired.Load() {
		return "", errors.New("the certificate has expired")
	}
	return "node1", nil
}

func TestNodesConnectAgainAfterACertificateHasExpired(t *testing.T) {
	t.Parallel()
	for _, judge := range []string{"client", "server"} {
		sides := map[string]*expiringCertificates{"client": {}, "server": {}}
		n := apitest.NewNode(t)
		n.OnAnswer = func(_ string, body []byte) ([]byte, error) { return body, nil }
		s := apitest.NewServer(t, n, func(c *api.Config) { c.Certificates = sides["server"] })
		var connections atomic.Int32
		server := httptest.NewUnstartedServer(s.Handler())
		server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
			if state == http.StateNew {
				connections.Add(1)
			}
		}
		server.StartTLS()
		t.Cleanup(server.Close)

		transport, _ := server.Client().Transport.(*http.Transport)
		sides["client"].config = transport.TLSClientConfig
		peers := api.NewPeerClient(apitest.Deployment, "node2", sides["client"])
		for _, expired := range []bool{true, false} {
			sides[judge].expired.Store(expired)
			_, err := peers.Ask(t.Context(), "node1", server.Listener.Addr().String(), "echo", []byte("a"))
			if (err != nil) != expired {
				t.Errorf("the %s finds the certificate expired: %t; got %v", judge, expired, err)
			}
		}
		if got := connections.Load(); got != 2 {
			t.Errorf("after a refusal by the %s: got %d connections, want 2", judge, got)
		}
	}
}
