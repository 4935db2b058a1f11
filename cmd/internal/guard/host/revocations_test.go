package host_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// reportingNode is a server with the certificate of a node.
type reportingNode struct {
	address  string
	key      lease.NodeKey
	revoked  atomic.Pointer[[]lease.NodeKey]
	requests atomic.Int32
}

func startReportingNode(t *testing.T, dir, name string) *reportingNode {
	t.Helper()
	made, err := tlsfiles.CreateCertificate(dir, name, nil, 5)
	if err != nil {
		t.Fatal(err)
	}
	certificates, err := tlsfiles.Open(tlsfiles.Paths{CA: filepath.Join(dir, "ca.pem"), Cert: made.Cert, Key: made.Key}, "east", name)
	if err != nil {
		t.Fatal(err)
	}
	n := &reportingNode{key: lease.NodeKey{Node: name, Key: certificates.ShownKey(name)}}
	n.reports()

	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		n.requests.Add(1)
		_ = json.NewEncoder(w).Encode(lease.Answer{Voters: []string{name}, Revoked: *n.revoked.Load()}) // the client shows a failure
	}))
	server.TLS = certificates.API()
	server.Config.ErrorLog = hclog.NewNullLogger().StandardLogger(nil)
	server.StartTLS()
	t.Cleanup(server.Close)
	n.address = server.Listener.Addr().String()
	return n
}

func (n *reportingNode) reports(revoked ...lease.NodeKey) { n.revoked.Store(&revoked) }

func TestAGuardRefusesAKeyThatTwoNodesReportAsRevoked(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "tls")
	if _, err := tlsfiles.CreateAuthority(dir, "east", 10); err != nil {
		t.Fatal(err)
	}
	one := startReportingNode(t, dir, "node1")
	two := startReportingNode(t, dir, "node2")
	removed := startReportingNode(t, dir, "node3")
	cfg := host.Config{StateDir: t.TempDir(), TokenFile: filepath.Join(t.TempDir(), "token")}
	if err := os.WriteFile(cfg.TokenFile, []byte("token"), 0o600); err != nil {
		t.Fatal(err)
	}
	trust := tlsfiles.Trust{CA: filepath.Join(dir, "ca.pem"), Deployment: "east"}
	client := host.NewClient(cfg, trust, hclog.NewNullLogger())
	wantTrusted := func(when string, nodes ...*reportingNode) {
		t.Helper()
		for _, n := range nodes {
			if _, err := client.Ask(t.Context(), n.address, lease.Request{}); err != nil {
				t.Errorf("%s: %s: %v", when, n.key.Node, err)
			}
		}
	}
	wantRefused := func(when string) {
		t.Helper()
		before := removed.requests.Load()
		_, err := client.Ask(t.Context(), removed.address, lease.Request{})
		if sent := removed.requests.Load() - before; sent > 0 || !strings.Contains(fmt.Sprint(err), `"node3" is revoked`) {
			t.Errorf("%s: the token was sent %d times, and the error is %v", when, sent, err)
		}
	}

	removed.reports(one.key, one.key, two.key)
	one.reports(removed.key)
	wantTrusted("with one report of each key", removed, removed, one, two, removed)

	two.reports(removed.key)
	wantTrusted("with the second report", two)
	wantRefused("after the second report")

	two.reports(one.key)
	wantTrusted("when only a revoked node agrees", two, one)

	if err := client.SaveRevocations(); err != nil {
		t.Fatal(err)
	}
	client = host.NewClient(cfg, trust, hclog.NewNullLogger())
	wantRefused("after a restart")
	wantTrusted("after a restart", one, two)
}
