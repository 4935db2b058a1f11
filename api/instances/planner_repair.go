package instances

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova records a server's new host in the middle of a cold migration, once the disks are there. If it fails
// after that, a second move is no remedy: Nova cannot migrate from a host that has never created the guest, and
// a shelve deletes its disks. So the server is repaired on that host, see mover_repair.go.

// hasArrived reports whether a move has taken a server and its disks to a host on which it may stay.
func (p *planner) hasArrived(c *candidate) bool {
	s := c.server
	hostWorks := p.hosts.byName[s.Host].Up && !p.hostLost(s.Host)
	mustLeave := c.route.sourceHosts[s.Host] || c.outdated || c.stale || !c.replicas.areOnItsHost()
	if !hostWorks || mustLeave || !slices.Contains([]string{Active, Stopped, Broken}, s.State) || s.lacksRootDisk() {
		return false
	}

	// A later run may not know the former host. But only a destination connects the volumes, or lacks the guest.
	// A server that has started since also has its disks. A failed shelve leaves an active one without them.
	movedByRun := c.record.Sent != "" && c.record.Host != s.Host
	startedSince := c.record.Sent != "" && Action(c.record.Sent) != Shelve && s.State == Active
	return movedByRun || (c.incomplete && (!c.unconnected || s.NoGuest || startedSince))
}

// lacksRootDisk reports whether a migration has failed because its hosts have different pools.
func (s *Server) lacksRootDisk() bool {
	return s.State == Broken && strings.Contains(s.Fault, "ImageNotFound")
}

// staysOnItsHost reports whether a server is repaired without a move. One that lacks connections gets them by a
// shelve, if all its data are on volumes.
func (c *candidate) staysOnItsHost() bool {
	return c.arrived && (!c.unconnected || c.hasLocalDisk(c.server) || !c.canShelve())
}

// planRepair keeps the method that has brought the server, and finds what prevents its start.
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

// oldConnectionsBlocker needs an operator, because Nova's API replaces a connection only during a move.
func (p *planner) oldConnectionsBlocker(s *Server) Note {
	waiting := slices.DeleteFunc(slices.Clone(s.Volumes), func(volume string) bool {
		_, known := p.state.Volume(volume)
		return !known || slices.ContainsFunc(p.attachments(s.ID, volume), isAttached)
	})
	others := ""
	if len(waiting) > 1 {
		others = ", likewise for " + strings.Join(waiting[1:min(len(waiting), 10)], ", ")
	}
	return Note{"state", "a failed migration has left the instance on compute host " + s.Host + " with its old volume connections, " +
		"so do not start it: run `nova-manage volume_attachment get_connector --json > connector.json` on that host, then " +
		"`nova-manage volume_attachment refresh " + s.ID + " " + waiting[0] + " connector.json` on a controller" + others + ", and retry"}
}

// unrepairedBlockers keeps a planned failover from taking the disks away from a server that could not follow them.
func (p *planner) unrepairedBlockers(c *candidate) []Note {
	s := c.server
	lacksGuest := (s.State == Stopped && s.NoGuest) || (s.State == Broken && c.incomplete)
	hasNoAlternative := c.hasLocalDisk(s) || !c.canShelve()
	if p.Target == "" || p.Forced || c.method == Evacuate || !lacksGuest || !hasNoAlternative {
		return nil
	}
	if c.route.targetHosts[s.Host] { // it has stayed on a lost host, and the failback brings its volumes back
		return nil
	}
	return []Note{{"state", "Nova cannot move the instance before it has started on compute host " + s.Host + ": " +
		"cancel this failover if it has begun, run `lockstep instances recover " + p.Cluster + " --wait`, " +
		"and if the instance stays off, `openstack server start " + s.ID + "`"}}
}
