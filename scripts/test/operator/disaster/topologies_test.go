//go:build disaster

package disaster_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// Site a burns down, with its nodes and the primary storage. The nodes at the other sites
// are a majority, and fail over without further ado.
func TestAnySiteMayBeLost(t *testing.T) {
	t.Parallel()
	for layout, sites := range map[string][]string{
		"two sites and a witness":              {"a", "b", witness},
		"two nodes at two sites and a witness": {"a", "a", "b", "b", witness},
		"three sites":                          {"a", "b", "c"},
	} {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			d := foundAt(t, sites...)
			at := slices.Index(sites, "b")
			lost, left := d.Nodes[:at], d.Nodes[at:]
			kept := d.replicated(left[0])
			d.AwaitOutput(left[0], 0, "", "node", "quorum", "simulate", "--lose", "a") // the leader may not have heard from every node yet
			d.burn(lost...)
			d.Run(left[0], "failover", cluster, "site-b", "--yes", "--wait")
			d.has(left[0], kept)
			d.proved(left...)
		})
	}
}

// Three of five nodes vote, and each time the leader is lost. The spares take the votes, so
// the last two nodes still fail over. Five voters would have lost their majority.
func TestSparesReplaceLostVoters(t *testing.T) {
	t.Parallel()
	d := setup{sites: make([]string, 5), founders: 3, settings: "voters: 3\nreplace_voter_after: 2s\n"}.found(t)
	kept := d.replicated(d.Nodes[0])
	left := slices.Clone(d.Nodes)
	for range 3 {
		leader := d.leaderOf(left)
		d.Lose(leader)
		left = slices.DeleteFunc(left, func(n *devcluster.Agent) bool { return n == leader })
	}
	d.Run(left[0], "failover", cluster, "site-b", "--allow-working-site", "--yes", "--wait")
	d.has(left[1], kept)
}

// leaderOf waits until three of the nodes vote, and returns their leader.
func (d *deployment) leaderOf(nodes []*devcluster.Agent) (leader *devcluster.Agent) {
	d.Helper()
	c := d.client(nodes...)
	d.Await("three nodes vote, and one leads", func() error {
		peers, err := c.Peers(d.Context())
		if err != nil {
			return err
		}
		vote := 0
		leader = nil
		for _, p := range peers {
			at := slices.IndexFunc(nodes, func(n *devcluster.Agent) bool { return n.Name == p.ID })
			if at < 0 {
				continue // it is lost, which the node that answers may not know yet
			}
			if p.Suffrage == "voter" {
				vote++
			}
			if p.Leader {
				leader = nodes[at]
			}
		}
		if vote != 3 || leader == nil {
			return fmt.Errorf("with %d voters, or without a leader", vote)
		}
		return nil
	})
	return leader
}
