package advice

import (
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// DownComputeHosts says which compute hosts are down. It names only the first few.
func DownComputeHosts(hosts []string) string {
	const maxNamed = 10
	names := strings.Join(hosts[:min(len(hosts), maxNamed)], ", ")
	if len(hosts) > maxNamed {
		names += fmt.Sprintf(" and %d more", len(hosts)-maxNamed)
	}
	return fmt.Sprintf("Nova reports %s down: %s", explain.Count(len(hosts), "compute host"), names)
}

func computeHostRemedy() Step {
	return Step{
		Action:  "restart each host, or power it off and evacuate its instances; then check",
		Command: "openstack compute service list --service nova-compute",
	}
}

// computeHostSteps returns the step for dead compute hosts. All nodes ask the same Nova, so the
// report of one live node is enough.
func computeHostSteps(peers []client.Peer) []Step {
	for _, p := range peers {
		if p.Alive && p.Upkeep != nil && len(p.Upkeep.DownComputeHosts) > 0 {
			step := computeHostRemedy()
			step.Level = Warn
			step.Problem = DownComputeHosts(p.Upkeep.DownComputeHosts)
			return []Step{step}
		}
	}
	return nil
}
