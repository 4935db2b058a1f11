package instances

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// expectedLosses returns the side effects of recovering a server.
func (p *planner) expectedLosses(c *candidate) (all []Note) {
	// What happens to the guest.
	switch {
	case c.runsAfterMove():
		all = append(all, Note{"memory", "the instance boots again, and loses its memory"})
	case c.Running:
		all = append(all, Note{"stays_off", "the instance loses its memory, and stays off because of its " + stayOffKey})
	}
	if !c.runsAfterMove() && c.method != Migrate {
		all = append(all, Note{"boots", "Nova boots the instance for a moment, and then stops it"})
	}
	if c.method == Evacuate && c.server.needsResetToEvacuate() && !c.Running {
		all = append(all, Note{"state", "the instance status is " + c.Status + ": it loses its memory, and ends up stopped"})
	}

	// What happens to its data.
	if p.Forced {
		all = append(all, Note{"writes", "unreplicated writes are lost"})
	}
	switch {
	case c.replicas.switched:
		all = append(all, p.replicaLosses(c)...)
	case c.method == Evacuate && c.hasLocalDisk(c.server):
		all = append(all, rebuiltLoss())
	case c.method == Shelve && !c.server.canShelve():
		all = append(all, Note{codeEphemeralDisk, "the ephemeral disks are marked as disposable, and their data is lost"})
	case p.Forced && c.needsLocalDisk():
		all = append(all, Note{"local_disk", "the local disk may be newer than the volumes, " +
			"and the instance cannot be recovered if its host is lost"})
	}
	if c.method == Shelve && c.localRoot {
		all = append(all, Note{"image", "the root disk is copied through Glance"})
	}
	return slices.Concat(all, repairLosses(c), p.oldDisksLoss(c), p.zoneChangeLosses(c), p.serverWarnings(c))
}

func rebuiltLoss() Note {
	return Note{codeRebuilt, "the local disks are marked as disposable, and their data is lost: " +
		"a local root disk is rebuilt from its image"}
}

// zoneChangeLosses returns what a move to another zone means for a pinned server. Nova's lists do not show pins.
func (p *planner) zoneChangeLosses(c *candidate) []Note {
	pinned := "if the instance is pinned to zone " + p.zoneOf(c)
	switch {
	case !c.changesZone, c.method == Migrate && !c.canShelve():
	case c.method == Evacuate:
		return []Note{{"scheduler", "the evacuation may bypass Nova's scheduler, " +
			"so no filter checks networks or cells; " + pinned + ", that pin stays"}}
	case c.method == Migrate && !c.runsAfterMove():
		return []Note{{"boots", pinned + ", it is shelved instead, and boots for a moment"}}
	case c.method == Migrate:
		return []Note{{"image", pinned + ", it is shelved instead, and its root disk is copied through Glance"}}
	}
	return nil
}

// shelvedWarning warns about a server that needs no move now, but may later be unshelved at the wrong site.
func (p *planner) shelvedWarning(c *candidate) []Note {
	if !c.route.changesHosts() || p.Target == "" || c.route.sourceHosts.intersects(p.isolatedHosts) {
		return nil
	}
	return []Note{{"shelved", "the instance stays shelved: " +
		"name a zone or a host at " + c.route.toName() + " when you unshelve it"}}
}

// errorWarning warns about a server that needs no move, but is in error.
func errorWarning(s *Server) []Note {
	if s.State != Broken {
		return nil
	}
	return []Note{{"state", "the instance has the right connections, but its status is ERROR: " +
		"run `openstack server stop " + s.ID + "`, and start it if it should run"}}
}

// serverWarnings returns what may keep a server from being recovered as planned.
func (p *planner) serverWarnings(c *candidate) (all []Note) {
	s := c.server
	if p.lossUnconfirmed(s.Host) {
		all = append(all, Note{"host_heard", "compute host " + s.Host + " has not missed a heartbeat yet: " +
			"check the name, and that it is powered off"})
	}
	all = append(all, s.propertyNotes()...)
	if p.ledger != nil {
		return all
	}

	// Without a ledger, no destination was chosen, so check the server's zone here.
	zone := p.state.Zone(p.Cluster, p.Target)
	differs := zone != fsm.DefaultZone && zone != s.Zone
	usableInZone := func(h Host) bool { return h.Zone == s.Zone && p.canReceive(h, c) }
	if s.Zone != "" && (differs || !p.hosts.anySchedulable(usableInZone)) {
		all = append(all, Note{"zone", "if the instance was created in zone " + s.Zone +
			", it needs a host there that reaches the volumes"})
	}
	return all
}
