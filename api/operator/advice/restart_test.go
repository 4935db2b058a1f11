package advice_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestARestartWaitsForVotesMembersAndFailovers(t *testing.T) {
	t.Parallel()
	all := []client.Peer{voting("n1", 9), voting("n2", 9), voting("n3", 9)}
	two := []client.Peer{voting("n1", 9), voting("n2", 9), silent("n3", "5s"), {ID: "n4", Suffrage: "nonvoter", Alive: true}}
	spare, tight := client.Status{Node: "n2", FailureTolerance: 1}, client.Status{Node: "n2"}
	busy := client.Status{Node: "n2", FailureTolerance: 1, UnfinishedFailovers: []string{"f1"}}
	with := func(states ...string) client.Cluster { return client.Cluster{Name: "c", Members: members(states...)} }
	run := func(state string) client.Cluster {
		return client.Cluster{Name: "c", Run: &client.Run{ID: "r1", State: state}}
	}
	sound := with(client.StateCurrent, client.StateCurrent)
	for name, tc := range map[string]struct {
		node    string
		status  client.Status
		peers   []client.Peer
		cluster client.Cluster
		want    string
	}{
		"all is well":                   {"n1", spare, all, sound, ""},
		"another voter is down":         {"n1", tight, two, sound, "the quorum needs its vote (2 of 3 voters can vote); n3 has not answered n2 for 5s"},
		"the voter that is down":        {"n3", tight, two, sound, ""},
		"a node without a vote":         {"n4", tight, two, sound, ""},
		"a new disk does not count yet": {"n1", tight, all, sound, "the quorum needs its vote (3 of 3 voters can vote)"},
		"a failover":                    {"n3", busy, all, sound, "failover f1 is under way"},
		"a run":                         {"n3", spare, all, run(client.RunRunning), "run r1 of c is under way"},
		"a run that waits for a repair": {"n3", spare, all, run(client.RunStopped), ""},
		"the last working member":       {"n1", spare, all, with(client.StateCurrent, client.StateError), "it has the only working member of c"},
		"the broken member":             {"n2", spare, all, with(client.StateCurrent, client.StateError), ""},
		"all members are broken":        {"n1", spare, all, with(client.StateError, client.StateError), ""},
		"a cluster of one":              {"n1", spare, all, with(client.StateCurrent), ""},
	} {
		reasons := advice.QuorumOf(tc.status, tc.peers).AgainstRestart(tc.node, []client.Cluster{tc.cluster})
		if got := strings.Join(reasons, "; "); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
