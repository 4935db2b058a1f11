package ui_test

import (
	"bytes"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

// wantFacts compares the marked texts of a page. It joins those that have the same name.
func wantFacts(t *testing.T, page apitest.Answer, want map[string]string) {
	t.Helper()
	facts := map[string][]string{}
	for _, m := range regexp.MustCompile(`data-fact="([^"]+)">([^<]*)<`).FindAllStringSubmatch(string(page.Body), -1) {
		facts[m[1]] = append(facts[m[1]], m[2])
	}
	for name, text := range want {
		if got := strings.Join(facts[name], " | "); got != text {
			t.Errorf("%s: got %q, want %q", name, got, text)
		}
	}
}

func TestAnEmptiedNodeHasNoVote(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.PeerList = []api.Peer{{ID: "vol1", Voter: true, Alive: true, LastIndex: 9}, {ID: "vol2", Voter: true, Alive: true}, {ID: "vol3", Voter: true}}
	n.LoseLeader()
	b := newBrowser(t, apitest.NewServer(t, n).Handler())
	for _, path := range []string{"/ui", "/ui/nodes", "/ui/clusters/" + apitest.ClusterAA} {
		page := b.open(path, nil)
		wantFacts(t, page, map[string]string{
			"quorum": "1 of 3 voters can vote", "command": "lockstep state recover CONFIG | lockstep volume type default --replicated",
		})
		wantText(t, page, "There is no leader:", "its data directory was emptied", "Start the agent of vol3")
	}
	wantFacts(t, b.open("/ui/nodes", nil), map[string]string{"node vol2": "lost its data", "without vol3": "no leader: 1 of 3 voters left, 2 needed"})
}

// The first target is away, so the page cannot choose the right one by chance.
func TestALostSiteLooksLost(t *testing.T) {
	t.Parallel()
	const raw = "open /srv/default: no such device"
	n := apitest.NewNode(t)
	for _, node := range []string{"vol1", "vol2", "vol3"} {
		n.PeerList = append(n.PeerList, api.Peer{ID: node, Voter: true, Alive: true})
		n.Switched(t, node+"@aa", raw)
	}
	b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) {
		c.Authenticator = apitest.EveryRole()
		c.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", At: time.Now(), Lag: -1}, {BackendID: "site-c", At: time.Now(), Lag: time.Second, Reachable: true, Error: raw}}
		}
	}).Handler())
	const cluster = "/ui/clusters/" + apitest.ClusterAA
	b.open("/ui/login", url.Values{"token": {auth.RoleOperator}})
	page := b.open(cluster, nil)
	wantFacts(t, page, map[string]string{
		"site default": "lost", "site site-b": "away", "ready site-b": "not ready", "site site-c": "standby", "ready site-c": "forced only",
		"fault": "None of the 3 members can reach the primary site.",
	})
	wantText(t, page, `class="site bad active lost"`, `class="site good"`, "A forced failover loses", cluster+"/failover?mode=forced&target=site-c")
	if got := bytes.Count(page.Body, []byte(raw)); got != 1 {
		t.Errorf("the page has the members' error %d times, want once", got)
	}
	wantText(t, b.open(cluster+"/failover", nil), `value="site-c" checked`, `value="forced" checked`)
	wantText(t, b.open(cluster+"/failover?mode=planned", nil), `value="planned" checked`)

	b.open("/ui/login", url.Values{"token": {auth.RoleReader}})
	if bytes.Contains(b.open(cluster, nil).Body, []byte(cluster+"/failover")) {
		t.Error("a reader has a button for the failover")
	}
}
