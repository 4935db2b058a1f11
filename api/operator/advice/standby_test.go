package advice_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestAStandbyIsNoFault(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{Name: "prod@array", Members: []client.ClusterMember{
		{Node: "n1", State: client.StateCurrent},
		{Node: "n2", State: client.StateStandby},
	}}
	if got := advice.Cluster(cl); got.Level != advice.Good || !cl.Settled() {
		t.Errorf("got %+v", got)
	}
	if got := advice.QuorumOf(client.Status{}, nil).AgainstRestart("n1", []client.Cluster{cl}); len(got) > 0 {
		t.Errorf("the active member may not restart: %q", got)
	}
	cl.Members[0].State = client.StateDown
	if got := advice.Cluster(cl); got.Level != advice.Bad || !strings.Contains(got.Text, "until a standby") {
		t.Errorf("got %+v", got)
	}
	cl.Members[1].Host = "n2@array"
	cl.Members[1].State = client.StateBehind
	if got := advice.Cluster(cl); !strings.Contains(got.Text, "until n2@array has started its driver") {
		t.Errorf("got %+v", got)
	}
}

func TestAPromotionSaysThatItWaitsForTheDriver(t *testing.T) {
	t.Parallel()
	for claimedAt, want := range map[time.Time]bool{{}: true, time.Unix(1, 0): false} {
		f := client.Failover{Attempts: []client.Attempt{{ClaimedAt: claimedAt}}}
		if got := advice.Phase(f, client.PhasePromoting); strings.Contains(got, "once its driver is ready") != want {
			t.Errorf("claimed at %v: got %q", claimedAt, got)
		}
	}
}
