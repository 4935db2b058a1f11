package hostnames_test

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/network/hostnames"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/loopback"
)

// zone is a name server. It never answers for a name without addresses.
type zone map[string][]string

func (z zone) open(dir string) *hostnames.Book {
	return hostnames.Open(dir, func(ctx context.Context, host string) ([]string, error) {
		ips, exists := z[host]
		if !exists {
			return nil, &net.DNSError{Name: host, Err: "no such host"}
		}
		if ips == nil {
			<-ctx.Done()
		}
		return ips, ctx.Err()
	}, hclog.NewNullLogger())
}

// runFor runs a book in simulated time.
func runFor(t *testing.T, b *hostnames.Book, d time.Duration, addresses ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	if err := b.Run(ctx, func() []string { return addresses }); err != nil {
		t.Fatal(err)
	}
}

func resolves(t *testing.T, b *hostnames.Book, want string, after time.Duration) {
	t.Helper()
	began := time.Now()
	if got, err := b.LookupHost(t.Context(), "b"); !slices.Equal(got, []string{want}) || time.Since(began) != after {
		t.Errorf("b is %v after %v, want %s after %v: %v", got, time.Since(began), want, after, err)
	}
}

func TestANameThatWasNeverDialedOutlivesDNSAndARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, dns := t.TempDir(), zone{"b": {"192.0.2.2"}}
		runFor(t, dns.open(dir), time.Second, "b:9776")

		dns["b"] = nil
		runFor(t, dns.open(dir), time.Minute) // a start that ends before the node has applied its log
		book := dns.open(dir)
		resolves(t, book, "192.0.2.2", time.Second)
		resolves(t, book, "192.0.2.2", 0)

		dns["b"] = []string{"192.0.2.3"}
		runFor(t, book, time.Second, "b:9776")
		resolves(t, book, "192.0.2.3", 0)
		dns["b"] = []string{"192.0.2.4"}
		resolves(t, book, "192.0.2.4", 0)
	})
}

func TestNodesWithoutNamesWriteNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		runFor(t, zone{}.open(dir), time.Minute, "192.0.2.1:9776", "[2001:db8::1]:9776", "")
		if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
			t.Errorf("files %v: %v", files, err)
		}
	})
}

func TestADamagedFileIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "hostnames.json"), []byte(`{"b": [`), 0o600); err != nil {
			t.Fatal(err)
		}
		runFor(t, zone{"b": {"192.0.2.2"}}.open(dir), time.Second, "b:9776")
		resolves(t, zone{}.open(dir), "192.0.2.2", 0)
	})
}

func TestADialTriesEachAddress(t *testing.T) {
	t.Parallel()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	conn, err := zone{"b": {"127.255.255.254", "127.0.0.1"}}.open(t.TempDir()).DialContext(t.Context(), "tcp", "b:"+port)
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}

func TestOwnNamesBecomeAddresses(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.API.Listen, cfg.Raft.Listen, cfg.Gossip.Listen = "a:1", "a:2", "0.0.0.0:3"
	cfg.Gossip.Advertise, cfg.Gossip.Join = "a:3", []string{"a:3", "b:3"}
	for want, dns := range map[string]zone{
		"192.0.2.1":     {"a": {"127.0.1.1", "2001:db8::1", "192.0.2.1"}},
		"[2001:db8::1]": {"a": {"127.0.1.1", "2001:db8::1"}},
		"127.0.0.2":     {"a": {"127.0.0.2"}, "b": {"127.0.0.3"}},
	} {
		own, err := dns.open(t.TempDir()).Own(t.Context(), cfg)
		if own != (hostnames.Own{API: want + ":1", Raft: want + ":2", Gossip: "0.0.0.0:3", GossipAdvertise: want + ":3"}) {
			t.Errorf("%+v, want %s: %v", own, want, err)
		}
	}
	for want, dns := range map[string]zone{
		"api.listen: lookup a: no such host: add the name": {},
		"a is 127.0.1.1 on this machine":                   {"a": {"127.0.1.1"}},
	} {
		if _, err := dns.open(t.TempDir()).Own(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestTheAPIAlsoListensWhereItsNameLeadsLocally(t *testing.T) {
	t.Parallel()
	own := hostnames.Own{API: loopback.Host(t) + ":9776", LocalAPI: loopback.Host(t) + ":9776"}
	listener, err := own.ListenAPI(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{own.API, own.LocalAPI} {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		other, err := listener.Accept()
		if err != nil || other.LocalAddr().String() != address {
			t.Fatalf("no connection at %s: %v", address, err)
		}
		_, _ = conn.Close(), other.Close()
	}
	if err := listener.Close(); err != nil {
		t.Error(err)
	}
	if _, err := listener.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}
