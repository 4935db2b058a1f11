package outbound_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/s3"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/swift"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestOnlyOutsideServicesUseTheProxy(t *testing.T) {
	// Go reads the proxy variables once per process, so the test repeats itself in a new one.
	if os.Getenv("PROXY_TEST_CHILD") == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = []string{"PROXY_TEST_CHILD=1", "TMPDIR=" + os.TempDir()}
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}

	serverTLS, caFile := newCertificate(t)
	allowed := startService(t, serverTLS)
	denied := startService(t, serverTLS)
	exempt := startService(t, serverTLS)
	node := startService(t, nil)

	// The proxy opens tunnels to one service only.
	var proxyRequests atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		proxyRequests.Add(1)
		if r.Method != http.MethodConnect || r.Host != allowed.address {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		if err := tunnel(r.Context(), w, allowed.address); err != nil {
			t.Error(err)
		}
	}))
	defer proxy.Close()
	t.Setenv("HTTPS_PROXY", proxy.URL)
	t.Setenv("HTTP_PROXY", proxy.URL)
	t.Setenv("NO_PROXY", exempt.address)

	wantRoute := func(name string, to *service, want route, err error) {
		t.Helper()
		got := route{proxied: proxyRequests.Swap(0) > 0, arrived: to.requests.Swap(0) > 0}
		if got != want {
			t.Errorf("%s: got %+v, want %+v (%v)", name, got, want, err)
		}
	}
	senders := map[string]func(*testing.T, string, string) error{"S3": askS3, "Swift": askSwift, "Glance": askGlance}
	for name, send := range senders {
		err := send(t, "https://"+allowed.address, caFile)
		wantRoute(name, allowed, route{proxied: true, arrived: true}, err)

		err = send(t, "https://"+allowed.address, "")
		wantRoute(name+" without its CA", allowed, route{proxied: true}, err)

		err = send(t, "https://"+exempt.address, caFile)
		wantRoute(name+" in NO_PROXY", exempt, route{arrived: true}, err)

		err = send(t, "https://"+denied.address, caFile)
		wantRoute(name+" denied by the proxy", denied, route{proxied: true}, err)
		if !strings.Contains(fmt.Sprint(err), "the proxy answered 407") {
			t.Errorf("%s: got %v, want the proxy's status", name, err)
		}
	}

	_, err := api.NewPeerClient("test", "node1", nil).Ask(t.Context(), "node2", node.address, "status", nil)
	wantRoute("a peer", node, route{arrived: true}, err)

	user, err := client.New([]string{"http://" + node.address}, client.Options{Patience: -1})
	must(t, err)
	_, err = user.Status(t.Context())
	wantRoute("the command line", node, route{arrived: true}, err)

	proxy.Close()
	err = askS3(t, "https://"+allowed.address, caFile)
	if !strings.Contains(fmt.Sprint(err), "the proxy is unreachable") {
		t.Errorf("without a proxy: got %v, want an error that names the proxy", err)
	}
	if err := askNova(t, "https://"+allowed.address, caFile); !errors.Is(err, instances.ErrNotNow) {
		t.Errorf("without a proxy: got %v, want the proof that Nova did nothing", err)
	}
}

// route says whether a request has reached the proxy and the service.
type route struct{ proxied, arrived bool }

// service counts its requests, and refuses them.
type service struct {
	address  string
	requests atomic.Int32
}

func startService(t *testing.T, secure *tls.Config) *service {
	t.Helper()
	s := &service{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		s.requests.Add(1)
		w.WriteHeader(http.StatusForbidden)
	}))
	if secure != nil {
		server.Listener = tls.NewListener(server.Listener, secure)
	}
	server.Start()
	t.Cleanup(server.Close)
	// Go never uses a proxy for localhost, but it does for that name in capitals.
	s.address = strings.Replace(server.Listener.Addr().String(), "127.0.0.1", "LOCALHOST", 1)
	return s
}

// tunnel serves a CONNECT request until the service closes the connection.
func tunnel(ctx context.Context, w http.ResponseWriter, address string) error {
	var copying sync.WaitGroup
	defer copying.Wait()
	upstream, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer upstream.Close()
	downstream, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	defer downstream.Close()
	if _, err := io.WriteString(downstream, "HTTP/1.1 200 OK\r\n\r\n"); err != nil {
		return err
	}
	copying.Go(func() { _, _ = io.Copy(upstream, downstream) })
	_, _ = io.Copy(downstream, upstream)
	return nil
}

func askS3(t *testing.T, url, caFile string) error {
	secretFile := writeFile(t, []byte("secret"))
	store, err := s3.New(s3.Config{URL: url, CA: caFile, AccessKey: "id", SecretKeyFile: secretFile}, time.Minute)
	must(t, err)
	return putObject(t, store)
}

func askSwift(t *testing.T, url, caFile string) error {
	store, err := swift.New(swift.Config{URL: url + "/v1/AUTH_test", CA: caFile}, time.Minute)
	must(t, err)
	return putObject(t, store)
}

func putObject(t *testing.T, store objects.Store) error {
	container, err := store.Container("project", store.DefaultContainer("backup"))
	must(t, err)
	return container.Put(t.Context(), "object", []byte("data"))
}

func askGlance(t *testing.T, url, caFile string) error {
	_, err := openstack.NewGlance(newCloud(t, caFile), url).Describe(t.Context(), "image")
	return err
}

func askNova(t *testing.T, url, caFile string) error {
	_, _, err := openstack.NewNova(newCloud(t, caFile), url).Servers(t.Context(), time.Time{})
	return err
}

func newCloud(t *testing.T, caFile string) openstack.Cloud {
	transport, err := openstack.NewTransport(caFile, time.Minute)
	must(t, err)
	session := func(context.Context) (*gophercloud.ProviderClient, error) {
		return &gophercloud.ProviderClient{TokenID: "token"}, nil
	}
	return openstack.Cloud{Session: session, Transport: transport}
}

// newCertificate makes a self-signed certificate for localhost.
func newCertificate(t *testing.T) (server *tls.Config, caFile string) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		DNSNames: []string{"localhost"}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	server = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
	return server, writeFile(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func writeFile(t *testing.T, content []byte) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.Chmod(dir, 0o700))
	path := filepath.Join(dir, "file")
	must(t, os.WriteFile(path, content, 0o600))
	return path
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
