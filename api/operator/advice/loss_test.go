package advice_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestWhatTheLossOfASiteLeaves(t *testing.T) {
	t.Parallel()
	node := func(id, site string) client.Peer {
		return client.Peer{ID: id, Site: site, Suffrage: "voter", Alive: true}
	}
	three := []client.Peer{node("n1", "default"), node("n2", "site-b"), node("n3", "west")}
	two := []client.Peer{node("n1", "default"), node("n2", "default"), node("n3", "site-b")}
	down := []client.Peer{node("n1", "default"), node("n2", "site-b"), {ID: "n3", Suffrage: "voter"}}
	cluster := func(change func(*client.Cluster)) client.Cluster {
		cl := client.Cluster{Name: "c", ActiveBackendID: "default", Targets: []string{"site-b"}, Members: members(client.StateCurrent, client.StateCurrent)}
		change(&cl)
		return cl
	}
	plain := cluster(func(*client.Cluster) {})
	targetAway := cluster(func(cl *client.Cluster) { cl.Replication = []client.Replication{{BackendID: "site-b"}} })
	unnamed := []client.Peer{node("n1", "east"), node("n2", "north"), node("n3", "west")}
	for name, tc := range map[string]struct {
		site    string
		peers   []client.Peer
		cluster client.Cluster
		want    string // the problem
	}{
		"the storage in use":                  {"default", three, plain, ""},
		"the target":                          {"site-b", three, plain, ""},
		"a dead node, beside an emptied one":  {"n3", []client.Peer{voting("n1", 9), voting("n2", 0), silent("n3", "")}, plain, "no leader: 1 of 3 voters left, 2 needed"},
		"the witness":                         {"west", three, plain, ""},
		"a node without a site":               {"n3", down, plain, ""},
		"the majority of two sites":           {"default", two, cluster(func(cl *client.Cluster) { cl.Members[1].Node = "n3" }), "no leader: 1 of 3 voters left, 2 needed"},
		"the minority of two sites":           {"site-b", two, plain, ""},
		"a site, while another voter is down": {"site-b", down, plain, "no leader: 1 of 3 voters left, 2 needed"},
		"the only member that is up":          {"default", three, cluster(func(cl *client.Cluster) { cl.Members[1].Up = new(false) }), "c: no member is left"},
		"the site beside an unreachable target": {"default", three, cluster(func(cl *client.Cluster) {
			cl.Replication = []client.Replication{{BackendID: "site-b"}}
		}), "c: no storage is left to which it could fail over now"},
		"the witness, beside an unreachable target":        {"west", three, targetAway, ""},
		"a site that may have the storage in use":          {"east", unnamed, targetAway, "c: no storage is left to which it could fail over now"},
		"the witness, if no site is named after a storage": {"west", unnamed, targetAway, ""},
		"the storage in use, and no member can promote the other": {"default", three, cluster(func(cl *client.Cluster) {
			cl.NotReady = []string{"site-b"}
		}), "c: no storage is left to which it could fail over now"},
		"a site, while the cluster is held":           {"west", three, cluster(func(cl *client.Cluster) { cl.Held = true }), "c: is held to prevent split brain, so no member serves"},
		"a site, while the storage is ahead":          {"west", three, cluster(func(cl *client.Cluster) { cl.Error = "the storage is ahead" }), "c: the storage is ahead"},
		"a site, of a cluster that is not replicated": {"west", three, cluster(func(cl *client.Cluster) { cl.Targets = nil }), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := advice.QuorumOf(client.Status{}, tc.peers).Lose(tc.site, []client.Cluster{tc.cluster})
			if got.Problems() != tc.want || got.Survives != (tc.want == "") {
				t.Errorf("problems %q, survives: %v; want %q", got.Problems(), got.Survives, tc.want)
			}
		})
	}
	if got := strings.Join(advice.QuorumOf(client.Status{}, down).Sites(), " "); got != "default n3 site-b" {
		t.Errorf("sites %q", got)
	}
}
