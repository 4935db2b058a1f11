package ui_test

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestSitesAndNodesKeepTheirPlacesThroughAFailover(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	for node, site := range map[string]string{"vol1": "berlin", "vol2": "site-b", "vol3": "site-b", "judge": "bonn"} {
		n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: node, Site: site}})
		n.PeerList = append(n.PeerList, api.Peer{ID: node, Site: site, Voter: true, Alive: true, LastIndex: 1})
	}
	b := newBrowser(t, apitest.NewServer(t, n).Handler())
	drawn := func() string {
		var all []string
		parts := regexp.MustCompile(`<h3>(\S+)|class="chip \w*">(\w+)|class="link \w* (reversed)|<small>(witness)`)
		for _, m := range parts.FindAllStringSubmatch(string(b.open("/ui/clusters/"+apitest.ClusterAA, nil).Body), -1) {
			all = append(all, strings.Join(m[1:], ""))
		}
		return strings.Join(all, " ")
	}
	if got, want := drawn(), "berlin vol1 site-b vol2 vol3 site-c bonn witness judge"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	n.Finish(t, fsm.OldSiteClosed)
	if got, want := drawn(), "berlin vol1 reversed site-b vol2 vol3 site-c bonn witness judge"; got != want {
		t.Errorf("after a failover: got %q, want %q", got, want)
	}
}

func TestAnOperatorPausesAPolicyThatCountsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.Upgraded(t)
		n.Do(t, fsm.SetAuto{Name: "berlin", Terms: fsm.AutoTerms{Clusters: []string{apitest.ClusterAA}, Target: "site-b", Mode: fsm.AutoOn, After: time.Minute}})
		n.Do(t, fsm.JudgeAuto{Name: "berlin", Verdict: fsm.AutoVerdict{State: fsm.AutoWaiting, Version: n.Known().Index(), Term: 1, At: fsm.TimeOf(time.Now())}})
		<-time.After(18 * time.Second)
		b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) { c.Authenticator = apitest.EveryRole() }).Handler())

		b.open("/ui/login", url.Values{"token": {auth.RoleReader}})
		wantText(t, b.open("/ui", nil), `data-fact="countdown">42<`, "<button disabled>Pause for 1h")
		apitest.WantStatus(t, b.open("/ui/auto/berlin/pause", url.Values{}), http.StatusForbidden)

		b.open("/ui/login", url.Values{"token": {auth.RoleOperator}})
		wantText(t, b.open("/ui", nil), `action="/ui/auto/berlin/pause"><button class="main">`)
		apitest.WantStatus(t, b.open("/ui/auto/berlin/pause", url.Values{}), http.StatusSeeOther)
		if p, _ := n.Known().AutoPolicy("berlin"); time.Until(p.PausedUntil.Time()) != time.Hour {
			t.Errorf("the policy is paused until %s", p.PausedUntil.Time())
		}
	})
}

func TestASlowLeaderLeavesTheLastGoodViewWithItsAge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.PeerList = []api.Peer{{ID: "vol1", Voter: true, Alive: true, LastIndex: 1}, {ID: "vol2", Voter: true, Leader: true, Alive: true, LastIndex: 1}}
		b := newBrowser(t, apitest.NewServer(t, n).Handler())
		wantText(t, b.open("/ui", nil), "All 2 clusters are up")
		<-time.After(7 * time.Second)
		n.LoseLeader() // the node still names it
		wantText(t, b.open("/ui", nil), "All 2 clusters are up", `class="old"`, `the last good view, from <span data-fact="age">8 s</span> ago`)
		<-time.After(time.Minute)
		wantText(t, b.open("/ui", nil), "The leader, vol2, is slow to answer vol1.", "was active at the primary site", "unknown without a leader")
	})
}
