package api_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// behindProxies trusts the network of 192.0.2.1, which is the address of the tests' client.
func behindProxies(c *api.Config) { c.Proxies = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")} }

func forwarded(c *apitest.Client) *apitest.Client {
	return c.With("X-Forwarded-For", "203.0.113.7").With("X-Forwarded-Proto", "https").
		With("X-Forwarded-Host", "cloud.example").With("X-Forwarded-Prefix", "/volume/")
}

// baseOfLinks creates a volume, and returns how the link to it begins.
func baseOfLinks(t *testing.T, c *apitest.Client) string {
	t.Helper()
	link := c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}).At(t, "volume", "links", 0, "href")
	base, _, _ := strings.Cut(fmt.Sprint(link), "/v3/")
	return base
}

func TestForwardedHeadersCountOnlyFromProxies(t *testing.T) {
	t.Parallel()
	var from string
	audit := func(c *api.Config) { c.Audit = func(d api.Decision) { from = d.From } }
	stranger := forwarded(apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), audit)))
	proxy := forwarded(apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), audit, behindProxies)))
	const host, whole, user = "https://cloud.example", "https://cloud.example/volume", "203.0.113.7"
	for name, tt := range map[string]struct {
		c          *apitest.Client
		base, from string
	}{
		"a stranger":             {stranger, "http://example.com", "192.0.2.1"},
		"a proxy":                {proxy, whole, user},
		"two proxies":            {proxy.With("X-Forwarded-For", user+", 192.0.2.9"), whole, user},
		"a claim of the client":  {proxy.With("X-Forwarded-For", "198.51.100.1, "+user), whole, user},
		"an address with a port": {proxy.With("X-Forwarded-For", "[2001:db8::1]:80"), whole, "2001:db8::1"},
		"no address":             {proxy.With("X-Forwarded-For", user+", unknown"), whole, "192.0.2.1"},
		"no scheme":              {proxy.With("X-Forwarded-Proto", "ftp"), "http://cloud.example/volume", user},
		"no host":                {proxy.With("X-Forwarded-Host", "a@b/c"), "https://example.com/volume", user},
		"a path to another host": {proxy.With("X-Forwarded-Prefix", "//other.example"), host, user},
		"a path that leads up":   {proxy.With("X-Forwarded-Prefix", "/a/.."), host, user},
		"a path with markup":     {proxy.With("X-Forwarded-Prefix", `/a"><b`), host, user},
		"a long path":            {proxy.With("X-Forwarded-Prefix", strings.Repeat("/a", 128)), host, user},
	} {
		tt.c = tt.c.With("X-Auth-Token", fmt.Sprintf("ann:%x", name)) // a project with its own quota
		if base := baseOfLinks(t, tt.c); base != tt.base || from != tt.from {
			t.Errorf("%s: links begin with %s, and the audit names %s; want %s and %s", name, base, from, tt.base, tt.from)
		}
		if next := tt.c.Do(http.MethodGet, "/v3/volumes?limit=1", nil).At(t, "volumes_links", 0, "href"); !strings.HasPrefix(fmt.Sprint(next), tt.base+"/v3/") {
			t.Errorf("%s: the next page is %v", name, next)
		}
	}
	got := proxy.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	if at := got.Header.Get("Location"); !strings.HasPrefix(at, "/volume/v1/failovers/") {
		t.Errorf("a failover is at %q", at)
	}
}

func TestLeaderTakesLinksButNoAddressFromADemotedNode(t *testing.T) {
	t.Parallel()
	from := make(chan string, 1)
	url, _ := apitest.Listen(t, apitest.NewServer(t, apitest.NewNode(t), func(c *api.Config) { c.Audit = func(d api.Decision) { from <- d.From } }))
	n := apitest.NewNode(t)
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "vol1", API: url}}, fsm.RegisterNode{Node: fsm.Node{ID: "vol9"}}, fsm.SetVote{Node: "vol9", Vote: fsm.VoteNever})
	relays := func(c *api.Config) { c.Peers = api.NewPeerClient(apitest.Deployment, "vol9", nil) }
	for want, s := range map[string]*api.Server{
		"https://cloud.example/volume": apitest.NewServer(t, n, relays, behindProxies),
		"http://example.com":           apitest.NewServer(t, n, relays),
	} {
		if got := baseOfLinks(t, forwarded(apitest.NewClient(t, s))); got != want {
			t.Fatalf("links begin with %s, want %s", got, want)
		}
		if got := <-from; got != "127.0.0.1" {
			t.Errorf("the leader's audit names %s", got)
		}
	}
}

func TestPagesStayBelowThePathOfAProxy(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := forwarded(&apitest.Client{T: t, Handler: apitest.NewServer(t, n, behindProxies).Handler()})
	for _, path := range []string{"", "/nodes", "/failovers", "/none", "/clusters/" + apitest.ClusterAA + "/failover"} {
		if page := string(c.Do(http.MethodGet, "/ui"+path, nil).Body); strings.Contains(page, `"/ui`) || !strings.Contains(page, `"/volume/ui`) {
			t.Errorf("/ui%s has a link without the path: %s", path, page)
		}
	}
	got := c.With("Origin", "https://cloud.example").Do(http.MethodPost, "/ui/login?next=/ui/nodes", "token=ann")
	cookie, err := http.ParseSetCookie(got.Header.Get("Set-Cookie"))
	if err != nil || !cookie.Secure || cookie.Path != "/volume/ui" || got.Header.Get("Location") != "/volume/ui/nodes" {
		t.Errorf("a login: %d %v", got.Status, got.Header)
	}
	apitest.WantStatus(t, c.With("Origin", "https://other.example").Do(http.MethodPost, "/ui/login", "token=ann"), http.StatusForbidden)
}
