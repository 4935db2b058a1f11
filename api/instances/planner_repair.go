package instances

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova records a server's new host in the middle of a cold migration, once the disks are there. If the migration
// fails after that, a second move does not help: Nova cannot migrate from a host that has never created the guest,
// and a shelve deletes the server's disks. So the server is repaired on its new host, see mover_repair.go.

// hasArrived reports whether a move has taken a server and its disks to a host on which it may stay.
func (p *planner) hasArrived(c *candidate) bool {
	s := c.server
	hostWorks := p.hosts.byName[s.Host].Up && !p.hostLost(s.Host)
	mustLeave := c.route.sourceHosts[s.Host] || c.outdated || c.stale || !c.replicas.areOnItsHost()
	if !hostWorks || mustLeave {
		return false
	}
	isRepairable := s.State == Active || s.State == Stopped || s.State == Broken
	if !isRepairable || s.lacksRootDisk() {
		return false
	}

	// The run's record shows a move if it names another host.
	touched := c.record.Sent != ""
	if touched && c.record.Host != s.Host {
		return true
	}

	// A later run may not know the former host. Incomplete attachments then show a move, if one of these signs
	// proves that the server is on its destination:
	//   - A host has begun to connect all volumes. Only a destination does that.
	//   - The host has never created the guest.
	//   - The server has started since, so it has its disks. A failed shelve leaves it active without them.
	startedSince := touched && Action(c.record.Sent) != Shelve && s.State == Active
	isOnDestination := !c.unconnected || s.NoGuest || startedSince
	return c.incomplete && isOnDestination
}

// lacksRootDisk reports whether a migration has failed because its hosts have different pools.
func (s *Server) lacksRootDisk() bool {
	return s.State == Broken && strings.Contains(s.Fault, "ImageNotFound")
}

// staysOnItsHost reports whether a server is repaired without another move. A server that lacks its connections is
// shelved instead, which fetches new ones, provided that all its data is on volumes.
func (c *candidate) staysOnItsHost() bool {
	if !c.arrived {
		return false
	}
	reconnectsByShelve := c.unconnected && !c.hasLocalDisk(c.server) && c.canShelve()
	return !reconnectsByShelve
}

// planRepair keeps the method that has brought the server to its host, and finds what prevents its start.
func (p *planner) planRepair(c *candidate) {
	c.method = Migrate
	if c.record.Way == fsm.WayEvacuate || c.record.Way == fsm.WayShelve {
		c.method = Action(c.record.Way)
	}
	c.Obstacles = slices.Concat(c.diskBlockers, p.replicaBlockers(c))
	if c.unconnected {
		c.Obstacles = append(c.Obstacles, p.oldConnectionsBlocker(c.server))
	}
}

// oldConnectionsBlocker tells the operator how to refresh the connections, which Nova's API replaces only in a move.
func (p *planner) oldConnectionsBlocker(s *Server) Note {
	unattached := slices.DeleteFunc(slices.Clone(s.Volumes), func(volume string) bool {
		_, known := p.state.Volume(volume)
		return !known || slices.ContainsFunc(p.attachments(s.ID, volume), isAttached)
	})

	const maxNamed = 10
	others := ""
	if len(unattached) > 1 {
		others = ", likewise for " + strings.Join(unattached[1:min(len(unattached), maxNamed)], ", ")
	}
	return Note{"state", "a failed migration has left the instance on compute host " + s.Host + " with its old volume connections, " +
		"so do not start it: run `nova-manage volume_attachment get_connector --json > connector.json` on that host, then " +
		"`nova-manage volume_attachment refresh " + s.ID + " " + unattached[0] + " connector.json` on a controller" +
		others + ", and retry"}
}

// unrepairedBlockers blocks a planned failover while a server still awaits its repair. Nova cannot migrate a server
// without a guest, so it would be left without its disks unless it can be shelved.
func (p *planner) unrepairedBlockers(c *candidate) []Note {
	isBeforePlannedSwitch := p.Target != "" && !p.Forced
	if !isBeforePlannedSwitch || c.method == Evacuate {
		return nil
	}

	s := c.server
	lacksGuest := (s.State == Stopped && s.NoGuest) || (s.State == Broken && c.incomplete)
	mustMigrate := c.hasLocalDisk(s) || !c.canShelve()
	if !lacksGuest || !mustMigrate {
		return nil
	}

	// The server has stayed on a lost host, and the failback brings its volumes back to that host.
	if c.route.targetHosts[s.Host] {
		return nil
	}

	return []Note{{"state", "Nova cannot move the instance before it has started on compute host " + s.Host + ": " +
		"cancel this failover if it has begun, run `lockstep instances recover " + p.Cluster + " --wait`, " +
		"and if the instance stays off, `openstack server start " + s.ID + "`"}}
}
