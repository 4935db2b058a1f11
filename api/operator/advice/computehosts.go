package advice

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// DownComputeHosts says which compute hosts are down. It names only the first few.
func DownComputeHosts(hosts []string) string { return downComputeHosts(hosts).Problem() }

func downComputeHosts(hosts []string) Finding {
	const maxNamed = 10
	names := explain.Names(hosts[:min(len(hosts), maxNamed)], len(hosts))
	return Finding{Code: "compute_host_down", Level: Warn, Summary: "Nova reports " + explain.Count(len(hosts), "compute host") + " down", Detail: names}
}

func computeHostRemedy() Step {
	return Step{
		Action: "restart each host, or mark it as up if it runs and is only forced down, " +
			"or power it off and evacuate its instances; then check",
		Task: Task{Kind: taskListHosts, Options: "--service nova-compute"},
	}
}

// computeHostSteps returns the step for dead compute hosts. All nodes ask the same Nova, so the
// report of one live node is enough.
func computeHostSteps(peers []client.Peer) []Step {
	for _, p := range peers {
		if p.Alive && p.Upkeep != nil && len(p.Upkeep.DownComputeHosts) > 0 {
			step := computeHostRemedy()
			step.Finding = downComputeHosts(p.Upkeep.DownComputeHosts)
			return []Step{step}
		}
	}
	return nil
}
