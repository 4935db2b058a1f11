package ui_test

import (
	"net/http"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func historyOf(steps []preflight.LagStep) func(string, time.Time) map[string][]preflight.LagStep {
	return func(string, time.Time) map[string][]preflight.LagStep {
		return map[string][]preflight.LagStep{"site-b": steps}
	}
}

func TestTheChartOf30DaysKeepsOneHoursPeakAndGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // it is midnight
		n := apitest.NewNode(t)
		n.Upgraded(t)
		n.Do(t, fsm.SetPromise{Cluster: apitest.ClusterAA, Promise: fsm.Promise{MaxLoss: time.Minute}})
		n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-c", Mode: fsm.Forced})
		n.Finish(t, fsm.OldSiteClosed)
		<-time.After(15 * 24 * time.Hour)
		hours := slices.Repeat([]preflight.LagStep{{State: preflight.LagOK, Peak: 3 * time.Second, MaxLoss: time.Minute}}, 30*24)
		hours[100] = preflight.LagStep{State: preflight.LagOver, Peak: 3 * time.Minute, MaxLoss: time.Minute}
		hours[200] = preflight.LagStep{State: preflight.LagUnmeasured, Peak: -1, MaxLoss: time.Minute}
		b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) { c.HourlyLags = historyOf(hours) }).Handler())
		for _, path := range []string{"/ui", "/ui/clusters/" + apitest.ClusterAA} {
			wantText(t, b.open(path, nil), "Lag, last 30 days", "has no measured lag.",
				"site-b was up to 3m0s behind, in the hour from 1999-12-21 05:00 UTC, as far as it was measured.",
				"It was within the RPO target of 1m in 718 of 720 hours. Measurements are missing in 1 hour.",
				`d="M0,100V56H100V12H101V56H200V100M201,100V56H720V100"`, `<path class="over" d="M100,100V12H101V100"`,
				`<path class="band unmeasured" d="M200,0H201V100H200Z"`, `<path class="target" d="M0,23.7H720"`,
				`<title>failover, 2000-01-01 00:00 UTC</title><line x1="49.86%"`)
		}
	})
}

func TestOutagesAndAnEarlierTargetCountAgainstTheRPO(t *testing.T) {
	t.Parallel()
	const s = time.Second
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Do(t, fsm.SetPromise{Cluster: apitest.ClusterAA, Promise: fsm.Promise{MaxLoss: time.Hour}})
	minutes := []preflight.LagStep{
		{State: preflight.LagOK, Peak: s}, // before there was a target
		{State: preflight.LagOver, Peak: 20 * s, MaxLoss: 10 * s},
		{State: preflight.LagInterrupted, Peak: s, MaxLoss: 10 * s},
		{State: preflight.LagInterrupted, Peak: -1, MaxLoss: 10 * s},
		{State: preflight.LagOK, Peak: 15 * s, MaxLoss: time.Hour},
		{State: preflight.LagSourceDown, Peak: -1, MaxLoss: time.Hour},
		{State: preflight.LagInUse, Peak: -1, MaxLoss: time.Hour},
	}
	server := apitest.NewServer(t, n, func(c *api.Config) {
		c.Lags = historyOf(minutes)
		c.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", Host: "vol1@aa", At: time.Now(), Reachable: true, Healthy: true}}
		}
	})
	wantText(t, newBrowser(t, server.Handler()).open("/ui/clusters/"+apitest.ClusterAA, nil),
		"It was within the RPO target of the time in 1 of 5 minutes. It was unreachable or not replicating in 2 minutes. The active site was down in 1 minute.",
		`<path class="band interrupted" d="M55,0H57V100H55Z"`, `<path class="band source_down" d="M58,0H59V100H58Z"`)

	// The API tells the same.
	c := apitest.NewClient(t, server)
	wantText(t, c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA+"/lag", nil),
		`"states":["ok","over","interrupted","interrupted","ok","source_down","in_use"]`, `"max_loss_seconds":[0,10,10,10,3600,3600,3600]`)
	cluster := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil).Body
	if past := regexp.MustCompile(`"past":\[.*?]`).Find(cluster); string(past) != `"past":["1s","20s","","","15s","",""]` {
		t.Errorf("got %s", past)
	}
}
