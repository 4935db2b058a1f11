package health

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestTheHeadlineHasTheWorstLevel(t *testing.T) {
	t.Parallel()
	working := client.Cluster{Name: "a@ceph", ActiveBackendID: "default", Members: []client.ClusterMember{{State: client.StateCurrent}}}
	healthy := health{Membership: []client.Cluster{working}}
	failingOver := health{
		Membership: []client.Cluster{{Name: "a@ceph", Failover: "f1"}},
		Failovers:  []client.Failover{{ID: "f1", Cluster: "a@ceph", Target: "site-b"}},
	}
	fencing := healthy
	fencing.Auto = []client.AutoPolicy{{Name: "p"}}
	fencing.Auto[0].State = "acting"
	for name, tt := range map[string]struct {
		health health
		steps  []advice.Step
		want   string
	}{
		"healthy":         {healthy, nil, "OK: a@ceph is active at the primary site."},
		"only a tip":      {healthy, []advice.Step{{Action: "run a drill"}}, "OK: "},
		"a warning":       {healthy, []advice.Step{{Level: advice.Warn}}, "WARNING: a@ceph is active at the primary site, but the deployment needs a look. See below for what needs attention."},
		"an alarm":        {healthy, []advice.Step{{Level: advice.Bad}, {Level: advice.Warn}}, "CRITICAL: "},
		"one of two held": {health{Membership: []client.Cluster{working, {Name: "b@ceph", Held: true}}}, nil, "CRITICAL: b@ceph is held"},
		"a failover":      {failingOver, nil, "IN PROGRESS: a@ceph is failing over to site-b."},
		"a policy acts":   {fencing, []advice.Step{{Level: advice.Bad}}, "CRITICAL: a@ceph is active at the primary site, but the deployment needs urgent attention. Policy p is fencing"},
		"no leader":       {health{Membership: healthy.Membership, without: &term.Leaderless{}}, nil, "CRITICAL: "},
		"a stale read":    {health{Membership: healthy.Membership, NotCurrent: "--stale"}, nil, "UNKNOWN: "},
		"no permission":   {health{Clusters: 1}, nil, "UNKNOWN: "},
	} {
		if got := headline(tt.health, tt.steps); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
