package advice_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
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
}
