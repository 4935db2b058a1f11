package api_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
)

func TestG20_TheErrorSaysUntilWhenAFailoverMayBegin(t *testing.T) {
	t.Parallel()
	for route, body := range map[string]map[string]any{
		"POST /v1/failovers":                {"cluster": apitest.ClusterAA, "backend_id": "site-b"},
		"PUT /v3/os-services/failover_host": {"host": "solo@bb", "backend_id": "site-b"},
		"POST /v1/runs/r1/skip":             nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := apitest.NewNode(t)
			n.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
			c := apitest.NewClient(t, apitest.NewServer(t, n))
			n.LoseLeader()
			method, path, _ := strings.Cut(route, " ")
			got := c.Do(method, path, body)
			apitest.WantStatus(t, got, http.StatusServiceUnavailable)
			until, err := time.Parse(time.RFC3339, regexp.MustCompile(`\d{4}-\S+Z`).FindString(string(got.Body)))
			if left := time.Until(until); err != nil || left < fsm.RequestLifetime || left > fsm.RequestLifetime+time.Second {
				t.Errorf("%s: %s", route, got.Body)
			}
		})
	}
}

func TestG20_FieldsNameTheExpiry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		c := apitest.NewClient(t, apitest.NewServer(t, n))
		n.LoseLeader()
		for field, got := range map[string]apitest.Answer{
			"expires_in":         c.Do(http.MethodPost, "/v1/failovers", map[string]any{"cluster": apitest.ClusterAA, "backend_id": "site-b"}),
			"requests_expire_in": c.Do(http.MethodGet, "/v1/status", nil),
		} {
			if !strings.Contains(string(got.Body), `"`+field+`":"1m31s"`) {
				t.Errorf("%s: %s", field, got.Body)
			}
		}
	})
}

func TestG20_ARetryNamesNoExpiryOnceTheFailoverHasBegun(t *testing.T) {
	t.Parallel()
	for step, expires := range map[fsm.StepKind]bool{fsm.StepBefore: true, fsm.StepAfter: false} {
		synctest.Test(t, func(t *testing.T) {
			n := apitest.NewNode(t)
			n.Offer(t, fsm.StepOffer{Name: "mail", Kind: step})
			n.Do(t, fsm.RequestFailover{ID: "r1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Planned})
			c := apitest.NewClient(t, apitest.NewServer(t, n))
			n.LoseLeader()
			got := c.Do(http.MethodPost, "/v1/runs/r1/retry", nil)
			apitest.WantStatus(t, got, http.StatusServiceUnavailable)
			for _, text := range []string{"expires_in", "may still begin"} {
				if strings.Contains(string(got.Body), text) != expires {
					t.Errorf("a step %s the failover: %s", step, got.Body)
				}
			}
		})
	}
}

func TestG20_AFailoverSaysThatItHasExpired(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	id := fmt.Sprint(c.Do(http.MethodPost, "/v1/failovers", map[string]any{"cluster": apitest.ClusterAA, "backend_id": "site-b"}).At(t, "id"))
	f, _ := n.Known().Failover(id)
	n.Do(t, fsm.ExpireRequest{ID: id, Term: f.AskedTerm})
	if got := c.Do(http.MethodGet, "/v1/failovers/"+id, nil); !strings.Contains(string(got.Body), `"expired":true`) {
		t.Errorf("got %s", got.Body)
	}
}

// slowReader hides the end of a connection from net/http, as a busy processor does for a moment.
type slowReader struct {
	*net.TCPConn
	until <-chan struct{}
}

func (c slowReader) Read(p []byte) (int, error) {
	n, err := c.TCPConn.Read(p)
	if err != nil {
		<-c.until
	}
	return n, err
}

type slowListener struct {
	*net.TCPListener
	until <-chan struct{}
}

func (l slowListener) Accept() (net.Conn, error) {
	c, err := l.AcceptTCP()
	if err != nil {
		return nil, err
	}
	return slowReader{c, l.until}, nil
}

func TestG20_ARequestThatHasOutlastedItsClientBeginsNothing(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows the end of a connection without a read")
	}
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(l.Addr().String())))
	if err != nil {
		t.Fatal(err)
	}
	body := `{"cluster":"` + apitest.ClusterAA + `","backend_id":"site-b"}`
	_, err = fmt.Fprintf(conn, "POST /v1/failovers HTTP/1.1\r\nHost: n\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	if err != nil || conn.Close() != nil {
		t.Fatal(err)
	}
	n, answered, status := apitest.NewNode(t), make(chan struct{}), 0
	before := n.Count()
	s := apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Audit = func(d api.Decision) { status = d.Status; close(answered) } })
	ctx, stop := context.WithCancel(t.Context())
	go func() { <-answered; stop() }()
	if err := s.Serve(ctx, connlimit.New(slowListener{l, answered}, connlimit.Config{Total: 8, PerAddress: 8, Unproven: 8})); err != nil {
		t.Fatal(err)
	}
	if status != http.StatusServiceUnavailable || n.Count() != before {
		t.Errorf("status %d, and %d commands", status, n.Count()-before)
	}
}
