package cli_test

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

// showing returns a function that runs a command against a node with these answers. It returns
// the output with single spaces between the words.
func showing(t *testing.T, status client.Status, peers []client.Peer, cl client.Cluster) func(line string) string {
	t.Helper()
	answers := map[string]any{
		"/v1/status": status, "/v1/peers": map[string]any{"peers": peers},
		"/v1/clusters": map[string]any{"clusters": []client.Cluster{cl}}, "/v1/clusters/" + cl.Name: cl,
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(cmp.Or[any](answers[r.URL.Path], struct{}{}))
	}))
	t.Cleanup(s.Close)
	return func(line string) string {
		_, stdout, stderr := run(t, s.URL, strings.Fields(line)...)
		return strings.Join(strings.Fields(stdout+stderr), " ")
	}
}

func threeVoters() (peers []client.Peer) {
	for _, id := range []string{"n1", "n2", "n3"} {
		peers = append(peers, client.Peer{ID: id, Suffrage: "voter", Alive: true, LastIndex: 9})
	}
	return peers
}

func TestStatusAndQuorumShowAgreeOnAnEmptiedVoter(t *testing.T) {
	t.Parallel()
	peers := threeVoters()
	peers[1].Alive, peers[2].LastIndex, peers[2].Vote = false, 0, "emptied"
	show := showing(t, client.Status{Node: "n1"}, peers, truth)
	if got := show("status --verbose"); !strings.Contains(got, "n3 voter emptied") {
		t.Errorf("the table hides that n3 has no vote: %s", got)
	}
	for _, line := range []string{"status", "node quorum show"} {
		got := show(line)
		for _, want := range []string{"1 of 3 voters can vote", "n3 answers, but its data directory was emptied", "next: start the agent of n2"} {
			if !strings.Contains(got, want) || strings.Contains(got, "continue") {
				t.Errorf("%s lacks %q, or says that something continues: %s", line, want, got)
			}
		}
	}
}

func TestOnlyATargetThatReplicatesIsReady(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{
		Name: "c", ActiveBackendID: "default", Targets: []string{"a", "b", "c"}, NotReady: []string{"c"},
		Outlook: []client.Outlook{
			{BackendID: "a", State: client.SiteFollowing, Planned: client.Prospect{Possible: true}},
			{BackendID: "b", State: client.SiteBehind, Planned: client.Prospect{Possible: true}},
			{BackendID: "c", State: client.SiteAway},
		},
	}
	got := showing(t, client.Status{Node: "n1", Leader: "n1"}, threeVoters(), cl)("status --verbose")
	for _, want := range []string{"a yes following", "b after a sync behind", "c no away"} {
		if !strings.Contains(got, want) {
			t.Errorf("status lacks %q: %s", want, got)
		}
	}
}

func TestALostSiteLooksLost(t *testing.T) {
	t.Parallel()
	const raw, next = "open /mnt/a: no such directory", "c is down: the primary site is lost next: bring the primary site back, or fail over: lockstep failover c site-b"
	cl := client.Cluster{
		Name: "c", ActiveBackendID: "default", Targets: []string{"site-b"}, NotReady: []string{"site-b"},
		Sites:       []client.StorageSite{{BackendID: "default", InUse: true}, {BackendID: "site-b"}},
		Replication: []client.Replication{{BackendID: "site-b", Reachable: true, Lag: "9m", Error: raw}},
		Outlook: []client.Outlook{
			{BackendID: "default", InUse: true, State: client.SiteLost},
			{BackendID: "site-b", State: client.SiteStandby, Forced: client.Prospect{Possible: true}, Loss: client.Loss{Lag: "2s", Message: "the writes of the last 2s"}},
		},
	}
	for _, p := range threeVoters() {
		cl.Members = append(cl.Members, client.ClusterMember{Host: p.ID + "@f", Node: p.ID, Up: new(true), State: client.StateError, Error: raw})
	}
	show := showing(t, client.Status{Node: "n1", Leader: "n1", NotReady: "member n1@f: " + raw}, threeVoters(), cl)
	whole := []string{next, raw, "None of the 3 members can reach the primary site.", "default - lost", "site-b forced only standby 2s", "site-b: a forced failover loses the writes of the last 2s"}
	for line, wants := range map[string][]string{
		"status --verbose": whole, "cluster show c": whole,
		"status":            {next, raw, whole[2], whole[5], "lag ! site-b was 2s behind"},
		"cluster site list": {"default yes - - lost", "site-b no - - standby forced only"},
		"node quorum show":  {next, "n1 2 of 3 c: is down already"},
	} {
		got := show(line)
		for _, want := range wants {
			if n := strings.Count(got, want); n != 1 {
				t.Errorf("%s shows %q %d times, want once: %s", line, want, n, got)
			}
		}
	}
}
