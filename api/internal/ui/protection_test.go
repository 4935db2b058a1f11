package ui_test

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestThePageLeadsFromACauseToEachOfItsVolumes(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	for i := range 53 {
		name := fmt.Sprint("disk-", i)
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: name, Name: name, ProjectID: fmt.Sprint("p", i), Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: i == 0}})
	}
	n.Work(t)
	b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) {
		c.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", At: time.Now(), Reachable: true, Healthy: true}}
		}
	}).Handler())
	click := func(on apitest.Answer, link string) apitest.Answer {
		t.Helper()
		found := regexp.MustCompile(`href="([^"]*)">` + link).FindSubmatch(on.Body)
		if found == nil {
			t.Fatalf("no link %q in %s", link, on.Body)
		}
		return b.open(string(found[1]), nil)
	}
	page := click(b.open("/ui", nil), "Protection")
	wantText(t, page, "52 volumes are not protected.", "1 volume is protected. No instance was checked", "openstack volume set --type", "disk-52", "project p52")
	if last := click(click(page, "Show them"), "Older volumes"); bytes.Count(last.Body, []byte("<b>disk-")) != 2 {
		t.Errorf("want the last 2 volumes: %s", last.Body)
	}
	wantText(t, click(click(page, "List all volumes"), "Older volumes"), "disk-0", "replicates to site-b")
	wantText(t, b.open("/ui/volumes?search=typo", nil), "No volume matches.")
}

func TestTheLagOfADayKeepsOneMinutesPeakAndGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // it is midnight
		n := apitest.NewNode(t)
		n.Upgraded(t)
		n.Do(t, fsm.SetPromise{Cluster: apitest.ClusterAA, Promise: fsm.Promise{MaxLoss: time.Minute}})
		day := slices.Repeat([]time.Duration{3 * time.Second}, 24*60)
		day[365], day[720] = 3*time.Minute, -1
		page := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) {
			c.Lags = func(string, time.Time) map[string][]time.Duration { return map[string][]time.Duration{"site-b": day} }
		}).Handler()).open("/ui/clusters/"+apitest.ClusterAA, nil)
		wantText(t, page, "was up to 3.0s behind in the last 60 min, at 23:01 UTC. That is within the RPO target of 1m.",
			"was up to 3m0s behind in the last 24 h, at 06:06 UTC. It exceeded the RPO target of 1m during 1 minute. 1 minute had no measurement.",
			`<rect class="over" x="24.93%" y="25.00%" width="1.04%"`, `<rect class="unknown" x="50.00%" y="0.00%" width="0.07%"`,
			`<line class="promise" x2="100%" y1="75.00%"`, "<b>site-c</b> has no measured lag.")
		if bars := bytes.Count(page.Body, []byte(`<rect class="lag"`)); bars > 60+100 {
			t.Errorf("got %d bars", bars)
		}
	})
}
