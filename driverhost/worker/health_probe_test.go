package worker_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

// probedMember returns a member whose probe has answered once, three seconds ago.
func probedMember(t *testing.T, sites map[string]worker.ProbedSite, err error) *node {
	t.Helper()
	n := start(newWorld(t), newDriver(), func(cfg *worker.Config, svc *worker.Service) {
		cfg.StatsEvery = 2 * time.Second
		svc.Probe = func(context.Context, string, []string) (map[string]worker.ProbedSite, error) { return sites, err }
	})
	n.lease.grant()
	time.Sleep(3 * time.Second)
	return n
}

func TestG22_AProbeResultAgesAndCountsOnce(t *testing.T) {
	t.Parallel()
	bubble(t, "the active site is lost", func(t *testing.T) {
		n := probedMember(t, map[string]worker.ProbedSite{
			"site-b": {Reachable: true, Replicating: true, Lag: time.Minute, Heartbeat: "7"},
		}, nil)
		got := n.host.Replication(clusterName)
		if !got[0].Healthy || got[0].Lag != 62*time.Second || got[0].SourceAnswers || got[1].Reachable {
			t.Errorf("got %+v, want only site-b, with the lag at the time of the measurement", got)
		}
		sites, err := n.host.Sites(t.Context(), clusterName)
		if err != nil || sites[0].Pulse != "7" || !sites[2].Silent {
			t.Errorf("got %+v and %v, want a heartbeat and an unreachable active site", sites, err)
		}
		if _, err := n.host.Sites(t.Context(), clusterName); err == nil {
			t.Error("one result has counted twice")
		}
	})
	bubble(t, "the probe fails", func(t *testing.T) {
		n := probedMember(t, nil, errors.New("exit status 1"))
		got := n.host.Replication(clusterName)[0]
		if !got.Unknown || !got.Reachable || got.Lag >= 0 || !strings.Contains(got.Error, "exit status 1") {
			t.Errorf("got %+v, want an unknown lag with its cause", got)
		}
		if sites, err := n.host.Sites(t.Context(), clusterName); err == nil {
			t.Errorf("a failed probe has reported %+v", sites)
		}
	})
}
