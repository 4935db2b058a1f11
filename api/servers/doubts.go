package servers

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/servers/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// doubts names what stays unknown until Nova has tried to put a server on a host.
func (j *judge) doubts(c *candidate, host string) (all []Note) {
	const try = ": try it with a planned failover"
	f := c.flavor()
	switch capacity := j.cloud.Capacity; {
	case capacity == nil:
		all = append(all, Note{"capacity", fmt.Sprintf("Placement did not tell whether there is room: %.400v", j.noCapacity)})
	case capacity.Nested[c.ID]:
		all = append(all, Note{"devices", "it uses a device of its host, and only Nova's scheduler can find another" + try})
	case capacity.Hosts[host].SharedDisk && f.Need()[room.DiskGB] > 0:
		all = append(all, Note{"devices", "its local disks come from shared storage, and only Nova's scheduler can claim that" + try})
	case capacity.Evacuated[c.ID] && c.crosses && c.way == Evacuate:
		all = append(all, Note{"evacuated", "Nova cannot force it out of a pinned zone while it has room on a host from which it was evacuated: " +
			"start that host, or delete its compute service"})
	}
	if j.noGroups != nil {
		all = append(all, Note{"groups", fmt.Sprintf("Nova did not list the server groups: %.400v", j.noGroups)})
	}
	if j.ledger.Kept(c.origin()) && !j.ledger.Kept(host) {
		all = append(all, Note{"specs", "Nova may confine its project to the hosts that filter_tenant_id keeps for it: keep one at the target"})
	}
	if keys := room.Unjudged(f.Specs); len(keys) > 0 {
		all = append(all, Note{"specs", fmt.Sprintf("only Nova can tell whether a host meets its %.200s%s", strings.Join(keys, ", "), try)})
	}
	if c.crosses && !c.server.shelves() {
		all = append(all, Note{"pin", "its ephemeral disk allows only a migration, which Nova refuses if it was created in zone " + j.zoneOf(c) +
			": ask its owner, or leave it behind"})
	}
	if c.crosses && c.route.zone == j.zoneOf(c) && c.route.zone != fsm.DefaultZone {
		all = append(all, Note{"zone", "its volumes stay in zone " + c.route.zone + ", which Nova refuses with cross_az_attach = false: " +
			"set target_zones of the backend"})
	}
	return all
}

// unheard doubts a host of the old site that Nova still calls up, but that may have died with it.
func (j *judge) unheard(c *candidate) []Note {
	if j.Target != "" || !c.route.away[c.Host] || j.lost(c.Host) {
		return nil
	}
	cl, _ := j.state.Cluster(j.Cluster)
	f, _ := j.state.Failover(cl.Failover)
	if !j.hosts.missed[c.Host] && (f.Mode != fsm.Forced || j.hosts.byName[c.Host].Silent < time.Since(f.RequestedAt.Time())-rounding) {
		return nil
	}
	return []Note{{"host_silent", "its host " + c.Host + " has sent no heartbeat lately: if the hosts of " + c.route.from + " are powered off, give --hosts-off"}}
}
