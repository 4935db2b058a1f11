package advice_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestWaitingServersForceNoHealthyClusterAway(t *testing.T) {
	t.Parallel()
	moved := client.Cluster{ActiveBackendID: "site-b", PreviousSite: "default", StaleAttachments: 1}
	healthy := client.Cluster{ActiveBackendID: "default", Members: []client.ClusterMember{{State: client.StateCurrent}}}
	for want, clusters := range map[string][]client.Cluster{client.Forced: {moved}, client.Planned: {moved, healthy}} {
		if got := advice.LeavingMode(clusters, "default"); got != want {
			t.Errorf("with %d clusters: got %s, want %s", len(clusters), got, want)
		}
	}
}
