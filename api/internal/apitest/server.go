package apitest

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Listen starts a server and returns its address and what stops it.
func Listen(t *testing.T, s *api.Server) (url string, stop func() error) {
	t.Helper()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ctx, l) }()
	stop = func() error {
		cancel()
		err := <-ended
		ended <- err
		return err
	}
	t.Cleanup(func() { _ = stop() })
	return "http://" + l.Addr().String(), stop
}

// Get sends a request and returns the status and what is left to read.
func Get(t *testing.T, url string) (status int, body io.Reader) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = resp.Body.Close() })
	return resp.StatusCode, resp.Body
}

// Finds lets a driver find three files.
func Finds(cfg *api.Config) {
	cfg.Manageable = func(_ context.Context, cluster, _ string, _ int) ([]api.Existing, error) {
		if cluster != ClusterAA {
			return nil, fsm.ErrNotFound
		}
		return []api.Existing{{Reference: "a", SizeGiB: 2}, {Reference: "b", SizeGiB: 1}, {Reference: "c", SizeGiB: 2, Unsafe: "it is empty"}}, nil
	}
}

// OnlyAdmin knows one administrator.
func OnlyAdmin(cfg *api.Config) { cfg.Admin = func(user string) bool { return user == "admin" } }

// NewServer returns a server over a node. Change the configuration with opts.
func NewServer(t testing.TB, n *Node, opts ...func(*api.Config)) *api.Server {
	t.Helper()
	cfg := api.Config{
		Node: n, Deployment: Deployment, Version: "v1", RequestTimeout: 10 * time.Second, Glance: &Glance{},
		LostWrites: func(context.Context, string, string, string, int) ([]api.LostCopy, error) {
			return []api.LostCopy{{Reference: "lost", StorageID: "deleted", SizeGiB: 1}}, nil
		},
		BackupCatalogs:   catalogs{},
		RenewCertificate: func([]byte) error { return nil },
		Local: func(cluster string) string {
			if cluster == ClusterAA {
				return "vol2@aa"
			}
			return ""
		},
	}
	for _, opt := range opts {
		opt(&cfg)
	}
	s, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return s
}
