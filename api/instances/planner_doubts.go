package instances

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// placementDoubts returns what stays unknown until Nova has tried to put a server on a host.
func (p *planner) placementDoubts(c *candidate, host string) []Note {
	const tryIt = ": try it with a planned failover"
	var doubts []Note
	add := func(code, message string) { doubts = append(doubts, Note{code, message}) }
	flavor := c.flavor()

	// Resources that the ledger cannot count.
	capacity := p.cloud.Capacity
	switch {
	case capacity == nil:
		add("capacity", fmt.Sprintf("Placement did not report the free capacity: %.400v", p.capacityErr))
	case capacity.Nested[c.ID]:
		add("devices", "the instance uses a device of its host, and only Nova's scheduler can find another"+tryIt)
	case capacity.Hosts[host].SharedDisk && flavor.Need()[room.DiskGB] > 0:
		add("devices", "the instance's local disks are on shared storage, which only Nova's scheduler can claim"+tryIt)
	case capacity.Evacuated[c.ID] && c.changesZone && c.method == Evacuate:
		add("evacuated", "Nova cannot force the instance out of a pinned zone while it has an allocation "+
			"on a host from which it was evacuated: start that host, or delete its compute service")
	}

	// Scheduler rules that the ledger cannot check.
	if p.groupsErr != nil {
		add("groups", fmt.Sprintf("Nova did not list the server groups: %.400v", p.groupsErr))
	}
	if p.ledger.Kept(c.originHost()) && !p.ledger.Kept(host) {
		add("specs", "Nova may confine the project to the hosts that filter_tenant_id reserves for it: "+
			"reserve one at the target")
	}
	if keys := room.Unjudged(flavor.Specs); len(keys) > 0 {
		add("specs", fmt.Sprintf("only Nova can tell whether a host meets %.200s%s", strings.Join(keys, ", "), tryIt))
	}

	// Zone restrictions that Nova's API does not show.
	if c.changesZone && c.method == Migrate && !c.canShelve() {
		add("pin", "an ephemeral disk allows only a migration, which Nova refuses if the instance was created in zone "+
			p.zoneOf(c)+": ask its owner, or leave it behind")
	}
	if c.changesZone && c.route.zone == p.zoneOf(c) && c.route.zone != fsm.DefaultZone {
		add("zone", "the instance's volumes stay in zone "+c.route.zone+
			", which Nova refuses with cross_az_attach = false: set target_zones of the backend, "+
			"or add host "+host+" to that zone")
	}
	return append(doubts, p.networkDoubts(c, host)...)
}

// heartbeatDoubts warns of a host at the former primary that Nova still calls up, but that may be dead.
func (p *planner) heartbeatDoubts(c *candidate) []Note {
	if p.Target != "" || !c.route.sourceHosts[c.Host] || p.hostLost(c.Host) {
		return nil
	}
	cl, _ := p.state.Cluster(p.Cluster)
	f, _ := p.state.Failover(cl.Failover)
	heartbeatSinceFailover := p.hosts.byName[c.Host].Silent < time.Since(f.RequestedAt.Time())-heartbeatRounding
	mayBeDead := p.hosts.missed[c.Host] || (f.Mode == fsm.Forced && !heartbeatSinceFailover)
	if !mayBeDead {
		return nil
	}
	return []Note{{"host_silent", "compute host " + c.Host + " has sent no heartbeat lately: " +
		"if the hosts of " + c.route.fromName() + " are powered off, use --hosts-off"}}
}

// hasTaskToAwait reports whether a planned failover must wait until Nova has finished with a server.
func (p *planner) hasTaskToAwait(s *Server) bool {
	return !p.Forced && s.Task != "" && !p.hostLost(s.Host) && !slices.Contains(p.leaveIDs, s.ID)
}

// codeTask is the doubt about a server for which [planner.hasTaskToAwait].
const codeTask = "task"

func taskDoubt(s *Server) Note {
	return Note{codeTask, "the instance has the task state " + s.Task + ", and must wait for its end: if no host works on it, " +
		"run `openstack server set --state error " + s.ID + "` and `openstack server stop " + s.ID + "`"}
}
