package api_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

func TestNewRefuses(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	shared := prometheus.NewRegistry()
	if _, err := api.New(api.Config{Node: n, Deployment: "d", Metrics: shared}); err != nil {
		t.Fatal(err)
	}
	for name, cfg := range map[string]api.Config{
		"no node":          {Deployment: "d"},
		"no deployment":    {Node: n},
		"negative timeout": {Node: n, Deployment: "d", RequestTimeout: -1},
		"taken registry":   {Node: n, Deployment: "d", Metrics: shared},
	} {
		if _, err := api.New(cfg); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}

// TestShutdown has a blocking read and an event stream open when the server stops:
// neither may hold it up.
func TestShutdown(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	s := apitest.NewServer(t, n)
	url, stop := apitest.Listen(t, s)
	id, _ := apitest.NewClient(t, s).Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}).At(t, "id").(string)

	reads := make(chan int, 1)
	looked := n.NextView()
	go func() {
		status, _ := apitest.Get(t, url+"/v1/failovers/"+id+"?wait=5m&index=9999999")
		reads <- status
	}()
	<-looked // the read waits; an event stream would view the state as well
	_, events := apitest.Get(t, url+"/v1/events")
	start := time.Now()
	if err := stop(); err != nil {
		t.Errorf("stop: %v", err)
	}
	if took := time.Since(start); took > 5*time.Second {
		t.Errorf("the shutdown took %s", took)
	}
	if status := <-reads; status != http.StatusOK {
		t.Errorf("the blocking read was answered with %d", status)
	}
	if _, err := io.ReadAll(events); err != nil {
		t.Errorf("the stream ended with %v", err)
	}
}

// TestShutdownWaitsForRequestsOnly has a request under way, a connection that has sent
// nothing, and one that has sent half a header when the server stops.
func TestShutdownWaitsForRequestsOnly(t *testing.T) {
	t.Parallel()
	url, stop := apitest.Listen(t, apitest.NewServer(t, apitest.NewNode(t)))
	dial := func(text string) net.Conn {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", strings.TrimPrefix(url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		if _, err := io.WriteString(conn, text); err != nil {
			t.Fatal(err)
		}
		return conn
	}
	// The server answers 100 when it reads the body: the request is under way.
	asks := dial("POST /v1/failovers HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n")
	answers := bufio.NewReader(asks)
	if line, err := answers.ReadString('\n'); err != nil || !strings.Contains(line, "100 Continue") {
		t.Fatalf("the server said %q, %v", line, err)
	}
	silent := []net.Conn{dial(""), dial("GET /livez HT")}
	if status, _ := apitest.Get(t, url+"/livez"); status != http.StatusOK { // the server has accepted those before
		t.Fatalf("livez: %d", status)
	}
	start, stopped := time.Now(), make(chan error, 1)
	go func() { stopped <- stop() }()
	for _, conn := range silent {
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("a silent connection ended with %v", err)
		}
	}
	if took := time.Since(start); took > 3*time.Second {
		t.Errorf("silent connections were closed after %s", took)
	}
	if _, err := io.WriteString(asks, "{}"); err != nil {
		t.Fatal(err)
	}
	_, _ = answers.ReadString('\n') // ends the header of the 100
	answer, err := http.ReadResponse(answers, nil)
	if err != nil {
		t.Fatalf("the request under way was not answered: %v", err)
	}
	_ = answer.Body.Close()
	if err := <-stopped; err != nil {
		t.Errorf("stop: %v", err)
	}
}

func TestServeFails(t *testing.T) {
	t.Parallel()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
	if err := apitest.NewServer(t, apitest.NewNode(t)).Serve(t.Context(), l); err == nil {
		t.Error("serving a closed listener gave no error")
	}
}

func TestHealth(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	var reason error
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Ready = func() error { return reason } }))
	apitest.WantStatus(t, c.Do(http.MethodGet, "/livez", nil), http.StatusOK)
	apitest.WantStatus(t, c.Do(http.MethodGet, "/readyz", nil), http.StatusOK)
	reason = errors.New("vol1@aa was not told the committed site")
	got := c.Do(http.MethodGet, "/readyz", nil)
	apitest.WantStatus(t, got, http.StatusServiceUnavailable)
	if !strings.Contains(got.Message(t), reason.Error()) {
		t.Errorf("got %s", got.Body)
	}
	if why := c.Do(http.MethodGet, "/v1/status", nil).At(t, "not_ready"); why != reason.Error() {
		t.Errorf("/v1/status says %q, want %q", why, reason)
	}
	apitest.WantStatus(t, c.Do(http.MethodGet, "/livez", nil), http.StatusOK)
	apitest.WantStatus(t, apitest.NewClient(t, apitest.NewServer(t, n)).Do(http.MethodGet, "/readyz", nil), http.StatusOK)
}

func TestMetrics(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	c.Do(http.MethodGet, "/v3/"+apitest.Project+"/volumes/x", nil)
	c.Do("BREW", "/nowhere", nil)
	c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	n.Do(t, fsm.ReportStuck{Host: "vol3@aa", Stuck: true})
	got := c.Do(http.MethodGet, "/metrics", nil)
	apitest.WantStatus(t, got, http.StatusOK)
	for _, want := range []string{
		`lockstep_http_request_duration_seconds_count{code="404",method="GET",route="/v3/volumes/:id"} 1`,
		`lockstep_http_request_duration_seconds_count{code="404",method="other",route=""} 1`,
		`lockstep_cluster_epoch{cluster="mycluster@aa"} 1`,
		`lockstep_cluster_members{cluster="mycluster@aa",state="current"} 2`,
		`lockstep_cluster_members{cluster="mycluster@aa",state="stuck"} 1`,
		`lockstep_failovers{phase="draining"} 1`,
		`lockstep_build_info{version="v1"} 1`,
		`lockstep_raft_leading 1`, `lockstep_raft_survives_site{site="north"} 0`, `lockstep_raft_survives_site{site="south"} 1`,
		`lockstep_raft_site_margin{site="north"} -1`, `lockstep_raft_site_margin{site="south"} 0`,
		`lockstep_ready 1`,
	} {
		if !strings.Contains(string(got.Body), want) {
			t.Errorf("no %s in\n%s", want, got.Body)
		}
	}
}

func TestPanicIsCaught(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	var log strings.Builder
	s := apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Local = func(string) string { panic("boom") }
		cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &log})
	})
	got := apitest.NewClient(t, s).Do(http.MethodPut, "/v3/os-services/freeze", obj{"cluster": apitest.ClusterAA})
	apitest.WantStatus(t, got, http.StatusInternalServerError)
	if got.At(t, "computeFault", "code") != 500.0 || !strings.Contains(log.String(), "boom") || strings.Contains(string(got.Body), "boom") {
		t.Errorf("got %s, log %s", got.Body, log.String())
	}
}

func TestRoutes(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	for _, tt := range []struct {
		method, path string
		status       int
		contentType  string
	}{
		{"GET", "/v1/nothing", 404, "application/problem+json"},
		{"PUT", "/v1/failovers", 405, "application/problem+json"},
		{"GET", "/internal/v1/propose", 405, "application/problem+json"},
		{"GET", "/nothing", 404, "application/json"},
		{"GET", "/v3/volumes/", 404, "application/json"},
		{"PUT", "/v3/volumes", 404, "application/json"},
		{"OPTIONS", "/v3/volumes", 200, ""},
		{"GET", "/v3/" + apitest.Project, 404, "application/json"},
		{"GET", "/v3/" + apitest.Project + "/volumes", 200, "application/json"},
		{"GET", "/v3/5f1e0c0d-3a4b-4c6d-8e9f-a0b1c2d3e4f5/volumes", 400, "application/json"},
	} {
		got := c.Do(tt.method, tt.path, nil)
		if got.Status != tt.status || got.Header.Get("Content-Type") != tt.contentType {
			t.Errorf("%s %s: got %d %s, want %d %s", tt.method, tt.path, got.Status, got.Header.Get("Content-Type"), tt.status, tt.contentType)
		}
	}
}

func TestPeers(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	refusal := &fsm.Refusal{Code: fsm.ErrFailingOver, Message: "busy", Field: "cluster", Value: "c", Allowed: []string{"x"}}
	n.OnAnswer = func(method string, body []byte) ([]byte, error) {
		switch method {
		case "echo":
			return body, nil
		case "refuse":
			return nil, fmt.Errorf("propose: %w", refusal)
		case "elsewhere":
			return nil, fsm.ErrNotLeader
		default:
			return nil, errors.New("disk full")
		}
	}
	url, stop := apitest.Listen(t, apitest.NewServer(t, n))
	address := strings.TrimPrefix(url, "http://")
	client := api.NewPeerClient(apitest.Deployment, "node2", nil)
	if got, err := client.Ask(t.Context(), "node1", address, "echo", []byte{0, 1, 2}); err != nil || string(got) != "\x00\x01\x02" {
		t.Errorf("echo: got %v, %v", got, err)
	}
	for sent, fits := range map[string]bool{"abc": true, "ab": false, "abcd": false, "": false} {
		into := make([]byte, 3)
		if err := client.AskInto(t.Context(), "node1", address, "echo", []byte(sent), into); (err == nil) != fits || fits && string(into) != sent {
			t.Errorf("an answer %q into three bytes: %q, %v", sent, into, err)
		}
	}
	_, err := client.Ask(t.Context(), "node1", address, "refuse", nil)
	if r, ok := errors.AsType[*fsm.Refusal](err); !ok || !errors.Is(err, fsm.ErrFailingOver) || r.Field != "cluster" || r.Allowed[0] != "x" || r.Message != "busy" {
		t.Errorf("refuse: got %v", err)
	}
	for method, want := range map[string]error{"elsewhere": fsm.ErrNotLeader, "break": fsm.ErrInternal} {
		if _, err := client.Ask(t.Context(), "node1", address, method, nil); !errors.Is(err, want) || errors.Is(err, api.ErrUnreachable) {
			t.Errorf("%s: got %v, want %v", method, err, want)
		}
	}
	if _, err := client.Ask(t.Context(), "node1", address, "echo", make([]byte, 3<<20)); !errors.Is(err, fsm.ErrTooLarge) {
		t.Errorf("3 MiB: got %v", err)
	}
	_, err = api.NewPeerClient("other", "node2", nil).Ask(t.Context(), "node1", address, "echo", nil)
	if !errors.Is(err, fsm.ErrInvalid) || !strings.Contains(err.Error(), `"other"`) || !strings.Contains(err.Error(), `"`+apitest.Deployment+`"`) {
		t.Errorf("another deployment: got %v", err)
	}
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Ask(t.Context(), "node1", address, "echo", nil); !errors.Is(err, api.ErrUnreachable) {
		t.Errorf("without a server: got %v", err)
	}
}

// Load balancers that are configured for Cinder must get the same responses.
func TestHealthcheck(t *testing.T) {
	t.Parallel()
	const (
		page = "<HTML>\n<HEAD><TITLE>Healthcheck Status</TITLE></HEAD>\n<BODY>\n\n<H2>Result of 1 checks:</H2>\n" +
			"<TABLE bgcolor=\"#ffffff\" border=\"1\">\n<TBODY>\n<TR>\n\n<TH>\nReason\n</TH>\n</TR>\n<TR>\n\n    <TD>OK</TD>\n\n</TR>\n" +
			"</TBODY>\n</TABLE>\n<HR></HR>\n\n</BODY>\n</HTML>"
		fine = "{\n    \"detailed\": false,\n    \"reasons\": [\n        \"OK\"\n    ]\n}"
		text = "text/plain; charset=UTF-8"
	)
	const unready = "the node or one of its drivers cannot serve: lockstep status shows the cause"
	waiting := errors.New("<vol1@aa> was not told the site")
	for name, tt := range map[string]struct {
		method, accept    string
		reason            error
		status            int
		contentType, body string
	}{
		"text":                     {"GET", "", nil, 200, text, "OK"},
		"anything":                 {"GET", "*/*", nil, 200, text, "OK"},
		"a type that there is not": {"GET", "image/png", nil, 200, text, "OK"},
		"no list of types":         {"GET", "],;q=,", nil, 200, text, "OK"},
		"JSON":                     {"GET", "application/json", nil, 200, "application/json", fine},
		"any application":          {"GET", "application/*", nil, 200, "application/json", fine},
		"a browser":                {"GET", "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", nil, 200, "text/html; charset=UTF-8", page},
		"rather JSON":              {"GET", "text/*;q=0.3, application/json;q=0.7, */*;q=0.1", nil, 200, "application/json", fine},
		"not text":                 {"GET", "text/plain;q=0, */*", nil, 200, "text/html; charset=UTF-8", page},
		"only the head":            {"HEAD", "text/html", nil, 204, text, ""},
		"not ready":                {"GET", "", waiting, 503, text, unready},
		"not ready, JSON":          {"GET", "application/json", waiting, 503, "application/json", strings.Replace(fine, "OK", unready, 1)},
		"not ready, page":          {"GET", "text/html", waiting, 503, "text/html; charset=UTF-8", strings.Replace(page, "OK", unready, 1)},
		"not ready, head":          {"HEAD", "", waiting, 503, text, ""},
	} {
		s := apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) {
			c.Authenticator, c.Ready = apitest.EveryRole(), func() error { return tt.reason }
		})
		c := &apitest.Client{T: t, Handler: apitest.Checked(t, s.Handler())} // a client without a token
		if tt.accept != "" {
			c = c.With("Accept", tt.accept)
		}
		got := c.Do(tt.method, "/healthcheck", nil)
		if got.Status != tt.status || got.Header.Get("Content-Type") != tt.contentType || string(got.Body) != tt.body {
			t.Errorf("%s: got %d %q %q", name, got.Status, got.Header.Get("Content-Type"), got.Body)
		}
		if id := got.Header.Get("X-Openstack-Request-Id"); !strings.HasPrefix(id, "req-") {
			t.Errorf("%s: got the request id %q, which Cinder sends there, too", name, id)
		}
	}
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t)))
	apitest.WantStatus(t, c.Do(http.MethodPost, "/healthcheck", nil), http.StatusMethodNotAllowed)
}

func TestReadyzTellsAStrangerOnlyTheKindOfProblem(t *testing.T) {
	t.Parallel()
	lost := errors.New("/srv/array is missing")
	for code, reason := range map[string]error{"not_ready": lost, "no_leader": errors.Join(lost, fsm.ErrNoLeader)} {
		s := apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) {
			c.Authenticator = apitest.EveryRole()
			c.Ready = func() error { return reason }
		})
		stranger := &apitest.Client{T: t, Handler: apitest.Checked(t, s.Handler())}
		got := stranger.Do(http.MethodGet, "/readyz", nil)
		if got.At(t, "code") != code || strings.Contains(string(got.Body), "/srv") {
			t.Errorf("got %s, want the code %s and no path", got.Body, code)
		}
	}
}

func TestOneFailedBackendKeepsANodeInTheLoadBalancer(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) {
		c.Ready = func() error { return errors.New("one array is lost") }
		c.ServesUsers = func() bool { return true }
	}))
	apitest.WantStatus(t, c.Do(http.MethodGet, "/healthcheck", nil), http.StatusOK)
	apitest.WantStatus(t, c.Do(http.MethodGet, "/readyz", nil), http.StatusServiceUnavailable)
}
