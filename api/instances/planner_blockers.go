package instances

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// serverBlockers returns the blockers that are properties of the server itself.
func (p *planner) serverBlockers(c *candidate) []Note {
	s := c.server
	var blockers []Note

	// Nova lets an administrator ignore a lock, and keeps it. That is only right for a server that is down anyway.
	if s.Locked && !p.Forced && c.method != Evacuate {
		blockers = append(blockers, lockedBlocker(s))
	}
	if p.hasTPM(c) {
		blockers = append(blockers, tpmBlocker(s))
	}
	if s.hasShares {
		blockers = append(blockers, shareBlocker())
	}

	// If the host is down, its blocker has the only advice that works.
	resetCanHelp := s.needsResetToEvacuate() && (c.method == Evacuate || p.hostDown(s.Host))
	if !c.inMovableState() && !resetCanHelp {
		blockers = append(blockers, stateBlocker(s))
	}
	return blockers
}

// inMovableState reports whether the mover can proceed from the server's vm_state. It completes a
// resize or a shelve only if a run has begun it.
func (c *candidate) inMovableState() bool {
	switch c.server.State {
	case Active, Stopped, Offloaded:
		return true
	case Resized:
		return Action(c.record.Sent).isMigrateStep()
	case Shelved:
		return Action(c.record.Sent).isShelveStep()
	case Broken:
		return c.server.Host != "" && !c.needsLocalDisk()
	}
	return false
}

func stateBlocker(s *Server) Note {
	switch s.State {
	case Broken:
		return Note{"state", "the instance status is ERROR, and the guest may be off: " +
			"check that its host has its local disks, and rename their directory if it ends in _resize, " +
			"then run `openstack server stop " + s.ID + "`, and retry"}
	case Resized:
		return Note{"state", "the instance status is " + s.Status + ": " +
			"run `openstack server resize confirm " + s.ID + "`, or revert the resize"}
	case Paused:
		return undoStateBlocker(s, "unpause")
	case Suspended:
		return undoStateBlocker(s, "resume")
	case Rescued:
		return undoStateBlocker(s, "unrescue")
	case unknown:
		return Note{"unknown", "Nova does not answer for the instance: " +
			"check its cell with `openstack server show " + s.ID + "`"}
	}
	return Note{"state", "the instance status is " + s.Status + ": make it ACTIVE, SHUTOFF or SHELVED_OFFLOADED"}
}

// undoStateBlocker names the subcommand of openstack server that ends the state of a server.
func undoStateBlocker(s *Server, subcommand string) Note {
	return Note{"state", "the instance status is " + s.Status + ": run `openstack server " + subcommand + " " + s.ID + "`, and retry"}
}

func unmappedBlocker(s *Server) Note {
	return Note{"unmapped", "Nova lists the instance, but has no mapping to its cell, and so cannot move it: " +
		"run `nova-manage cell_v2 verify_instance --uuid " + s.ID + "` and `nova-manage cell_v2 map_instances`, and retry"}
}

func lockedBlocker(s *Server) Note {
	return Note{"locked", "the instance is locked: run `openstack server unlock " + s.ID + "`"}
}

func tpmBlocker(s *Server) Note {
	return Note{"vtpm", "Nova neither shelves nor evacuates an instance with a vTPM: " +
		"while its host works, have its owner resize it after the failover; otherwise release its volumes with " +
		"`openstack server set --property " + localDiskKey + "=" + deleteInstance + " " + s.ID + "`, which deletes the instance"}
}

// hostBlockers returns the blockers that depend on the state of the compute hosts.
func (p *planner) hostBlockers(c *candidate) []Note {
	s := c.server
	if c.method == Evacuate && p.hosts.alive[s.Host] { //mutant:live-host-evacuated
		return []Note{p.hostAliveBlocker(s.Host)}
	}

	var blockers []Note
	if p.hostDown(s.Host) {
		blockers = append(blockers, p.hostDownBlocker(c))
	}
	if c.needsLocalDisk() && (c.method == Evacuate || p.hostDown(s.Host)) { //mutant:local-disk-evacuated
		blockers = append(blockers, p.localDiskBlocker(s))
	}
	// With a Placer, chooseDestination may find another method, or a more precise reason.
	if p.cloud == nil && !p.hosts.anySchedulable(func(h Host) bool { return p.canReceive(h, c) }) {
		blockers = append(blockers, Note{"no_host", "no other compute host is up and enabled: start or enable one"})
	}
	return blockers
}

func (p *planner) hostAliveBlocker(host string) Note {
	if p.isFenced(host) {
		return stoppingHostBlocker(host)
	}
	alternative := "omit it from --lost-host"
	if p.HostsOff {
		alternative = "name only the dead hosts, with --lost-host"
	}
	if p.hosts.byName[host].ForcedDown {
		alternative = undoForcedDown(host) + " and " + alternative
	}
	return Note{"host_alive", "compute host " + host + " was named as lost, but sends heartbeats: " +
		"power it off and retry, or " + alternative}
}

func (p *planner) hostDownBlocker(c *candidate) Note {
	flags := "--lost-host " + c.Host
	if c.route.sourceHosts[c.Host] {
		flags += ", or --hosts-off for all hosts of its site"
	}
	problem := "is down: bring it back, or make sure that it is powered off and give " + flags
	if p.hosts.byName[c.Host].ForcedDown {
		problem = "is forced down: if it works, " + undoForcedDown(c.Host) + "; if it is powered off, give " + flags
	}
	return Note{"host_down", "compute host " + c.Host + " " + problem}
}

func undoForcedDown(host string) string {
	return "run `openstack compute service set --up " + host + " nova-compute`"
}

func (p *planner) localDiskBlocker(s *Server) Note {
	if p.assumesSiteLost() && p.hosts.byName[s.Host].Up {
		remedy := "recreate the instance with all its disks on replicated volumes"
		if p.novaDisks() == DisksInSitePool {
			remedy = "replicate its disks with `lockstep instances protect`"
		}
		return Note{"local_disk", "the instance's local disk would be lost with its host: " + remedy + ", or " + markDisposable(s, disposable)}
	}
	return Note{"local_disk", "an evacuation would erase the instance's local disk: bring its host back, " +
		"or " + markDisposable(s, acceptBlank)}
}

func markDisposable(s *Server, value string) string {
	return "accept the loss with `openstack server set --property " + localDiskKey + "=" + value + " " + s.ID + "`" +
		" (the value " + deleteInstance + " only releases the volumes, by deleting the instance)"
}

// placementBlocker explains why the ledger has no host for a server.
func (p *planner) placementBlocker(c *candidate, lack room.Lack) Note {
	if blocker := p.unusableHostBlocker(c); blocker != nil && (lack == room.NoHost || lack == room.NoRoom) {
		return *blocker
	}

	noHost := "no other compute host"
	if c.route.changesHosts() && !c.route.targetHosts[c.Host] {
		noHost = "no compute host at " + c.route.toName()
	}

	switch lack {
	case room.NoRoom:
		c.Need = c.flavor()
		return Note{"no_room", fmt.Sprintf("%s has capacity for %s: free capacity, or raise the instance's %s", noHost, c.Need.Size(), priorityKey)}
	case room.NoMatch:
		return Note{"no_match", noHost + " with free capacity has the traits and aggregates " +
			"that the instance's flavor, image and project need: add them to a host"}
	case room.NoPlace:
		g := p.ledger.Group(c.ID)
		return Note{"anti_affinity", fmt.Sprintf("%s with free capacity satisfies anti-affinity group %.64q: "+
			"add a host, or delete the group with `openstack server group delete %s`", noHost, g.Name, g.ID)}
	case room.NoHost, room.Nothing:
	}
	return Note{"no_host", noHost + " is up and enabled: " +
		"start one, and run `openstack compute service set --enable --up HOST nova-compute`"}
}

func (p *planner) volumeStaysBlocker(s *Server, v *fsm.Volume) Note {
	detach := "detach it, or "
	if slices.ContainsFunc(p.attachments(s.ID, v.ID), s.bootsFrom) { // Nova refuses to detach a root volume
		detach = ""
	}
	if v.Blocked != 0 {
		return blockedVolumeNote(v, detach)
	}
	naming := explain.NamingOf(p.state, v.ClusterName())
	if v.PendingAt != "" {
		return Note{"volume_lost", fmt.Sprintf("volume %s could not be read at %s, so its failover is pending: ",
			v.ID, naming.SiteName(v.PendingAt)) + "complete it by the steps of `lockstep status`"}
	}
	if v.Replicated {
		return Note{"volume_lost", fmt.Sprintf("volume %s has missed a failover, and stays at %s: ", v.ID, naming.SiteName(v.Site)) +
			detach + "return to that site"}
	}
	return Note{"unreplicated", fmt.Sprintf("volume %s is not replicated, and stays at %s: ", v.ID, naming.SiteName(v.Site)) +
		detach + "retype it while that site is active"}
}

// codeRollingBack marks a server whose volume has yet to return to its recovery point, if the recovery cannot wait for that.
const codeRollingBack = "rolling_back"

// blockedVolumeNote says why a server must not start with a volume or a disk. The alternative may be empty.
func blockedVolumeNote(v *fsm.Volume, alternative string) Note {
	if v.Blocked == fsm.CauseRollback {
		return Note{codeRollingBack, fmt.Sprintf("volume %s has not returned to its recovery point: to see why, run `lockstep points list %[1]s`", v.ID)}
	}
	return Note{"volume_lost", fmt.Sprintf("volume %s is blocked, because %s: %srun `lockstep volume accept %[1]s`",
		v.ID, explain.BlockCauses(v.Blocked.Names()), alternative)}
}

func (p *planner) otherClusterBlocker(s *Server, v *fsm.Volume) Note {
	if !v.Replicated {
		return p.volumeStaysBlocker(s, v)
	}
	flags := " --mode planned"
	if p.Forced {
		flags = ", and --hosts-off if its hosts are powered off"
	}
	naming := explain.NamingOf(p.state, v.ClusterName())
	return Note{"other_cluster", fmt.Sprintf("the instance also uses cluster %s, which is still at %s: "+
		"fail all clusters of that site over, with --site %s --instances%s",
		v.ClusterName(), naming.SiteName(v.Site), naming.SiteLabel(v.Site), flags)}
}
