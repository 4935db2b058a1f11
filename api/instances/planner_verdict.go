package instances

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// candidate is a server with the planner's findings about it.
type candidate struct {
	Verdict
	disks
	differences

	server      *Server
	record      fsm.RunServer // zero unless a run has listed it
	method      Action
	arrived     bool   // see [planner.hasArrived]
	peerOnly    bool   // it uses only other clusters of the question
	isBystander bool   // see planner_bystanders.go
	anyZone     bool   // its own zone has no suitable host; only if the sites share their hosts
	changesZone bool   // it goes to another zone
	changesPool bool   // see [planner.mayChangePool]
	mayStayOff  bool   // see [topology.mayStayOff]
	poolCluster string // see [planner.poolCluster]

	position    movePosition
	leftBecause string // why it is left, unless the operator has asked for that

	reservedHost string // by the ledger
	exceedsRun   bool   // see [planner.applyRunLimit]
}

func (c *candidate) runsAfterMove() bool { return c.server.runsAfterMove(c.Running, c.mayStayOff) }

// hostLost reports whether a host is declared to be powered off, see collectLostHosts.
func (p *planner) hostLost(host string) bool { return p.lostHostSet[host] }

// hostLostWithSite reports whether a lost host belongs to the site that a route leaves.
func (p *planner) hostLostWithSite(host string, r *route) bool {
	return p.hostLost(host) && r.sourceHosts[host]
}

// hostDown reports whether Nova calls a host down that is not declared lost. Its guests may still run.
func (p *planner) hostDown(host string) bool {
	return host != "" && !p.hostLost(host) && !p.hosts.byName[host].Up
}

// lossUnconfirmed reports whether a host that is named as lost has neither missed a heartbeat nor sent one.
func (p *planner) lossUnconfirmed(host string) bool {
	namedAsLost := p.hostLost(host) && !p.assumesSiteLost()
	knownToNova := p.hosts.byName[host].Name != ""
	return namedAsLost && knownToNova && !p.hosts.missed[host] && !p.hosts.alive[host]
}

// assessServer decides whether a server needs recovery, by which method, and what blocks it. It reserves
// nothing: [planner.completeVerdict] chooses the destination.
func (p *planner) assessServer(s *Server, record fsm.RunServer) *candidate {
	c := &candidate{server: s, record: record, disks: p.inspectDisks(s, &record), mayStayOff: p.mayStayOff}

	// Once a run has acted on a server, only the record tells whether the server was running.
	touched := record.Sent != ""
	c.Verdict = Verdict{
		ID: s.ID, Name: s.Name, Project: s.Project, Host: s.Host, Status: s.Status,
		Volumes: c.ids, Disks: c.replicas.names(), Running: record.Running || (!touched && s.running()), Outlook: Follows,
	}

	c.Priority, _ = s.priority()
	c.arrived = p.hasArrived(c)
	c.Running = runsAfter(p.interruptedTasks(s, &record), c.Running)
	c.isBystander = p.isBystander(s)
	c.Obstacles = p.requestBlockers(c)

	// The first case that applies decides. Only the last one chooses a method to move the server.
	switch {
	case len(c.Obstacles) > 0:
	case s.isUnmapped && !slices.Contains(p.leaveIDs, s.ID):
		c.Obstacles = []Note{unmappedBlocker(s)}
	case p.mustFinishDeletion(s):
		p.planOwnersDeletion(c)
	case s.State == SoftDeleted && s.Task != taskRestoring:
		c.Outlook = Current
		c.Losses = []Note{softDeletedWarning(p.Cluster)}
	case !touched && s.State == Offloaded && !p.isUnshelvingOnLostHost(s):
		p.planShelved(c)
	case !touched && p.needsNoRecovery(c):
		c.Outlook = Current
		c.Losses = slices.Concat(errorWarning(s), p.strandedGuestWarning(c))
	case slices.Contains(p.leaveIDs, s.ID):
		c.Outlook = Left
		c.Losses = []Note{{"left", "the instance keeps its connection to the former primary, and may lose writes"}}
	case p.shouldDelete(c):
		p.planDeletion(c)
	case c.staysOnItsHost():
		p.planRepair(c)
	default:
		c.method = p.chooseMethod(c)
		c.changesPool = p.mayChangePool(c)
		c.poolCluster = p.poolCluster(c)
		c.Obstacles = slices.Concat(
			c.diskBlockers, p.serverBlockers(c), p.hostBlockers(c), p.keyBlockers[s.ID], p.novaDiskBlockers(c), p.replicaBlockers(c),
			p.bystanderBlockers(c),
			p.volumeStatusBlockers(s),
			p.unrepairedBlockers(c),
		)
	}

	// Nova's view may be older than the log, which can overrule any of these cases.
	p.compareWithLog(c)
	return c
}

// needsNoRecovery reports whether a server needs neither a new connection, nor a host at the target.
func (p *planner) needsNoRecovery(c *candidate) bool {
	state := c.server.State
	failedMove := c.incomplete && (state == Broken || (state == Stopped && c.server.NoGuest))
	isDead := p.hostLostWithSite(c.Host, c.route) || (p.Forced && p.isOnDeclaredLostHost(c.server))
	return state != unknown && !c.outdated && c.replicas.areOnItsHost() && !failedMove && !isDead
}

// isReconnected reports whether a run has given a server its new connections, on a live host.
func (p *planner) isReconnected(c *candidate) bool {
	hasItsDisks := c.connectionsCurrent() && c.replicas.areOnItsHost()
	return c.record.Sent != "" && hasItsDisks && p.hosts.byName[c.Host].Up && !p.hostLost(c.Host)
}

// completeVerdict chooses the destination of a server, and sets its final outlook. Servers get
// capacity in the order of their first calls.
func (p *planner) completeVerdict(c *candidate) {
	if c.Outlook != Follows {
		return
	}

	if len(c.Obstacles) == 0 && p.ledger != nil && !p.isReconnected(c) && !c.staysOnItsHost() {
		p.chooseDestination(c)
		p.noteQuota(c)
	}
	if len(c.Obstacles) > 0 {
		c.Outlook = Blocked
		return
	}

	// The mover tries a server despite doubts, but the plan must not predict success.
	c.Doubts = slices.Concat(c.Doubts, c.diskDoubts, p.heartbeatDoubts(c), p.imageDoubts(c), p.replicaDoubts(c), p.keyDoubts[c.ID])
	if p.hasTaskToAwait(c.server) {
		c.Doubts = append(c.Doubts, taskDoubt(c.server))
	}
	if p.siteHostsUnknown && p.multiZone {
		c.Doubts = append(c.Doubts, noSitesNote())
	}
	if len(c.Doubts) > 0 { //mutant:doubt-counts-as-following
		c.Outlook = Unknown
	}

	c.Way = string(c.method)
	c.Losses = p.expectedLosses(c)
}

// chooseMethod returns Evacuate, Shelve or Migrate.
func (p *planner) chooseMethod(c *candidate) Action {
	s := c.server
	switch {
	case s.State == Offloaded && !p.isUnshelvingOnLostHost(s):
		return Shelve
	case p.hostLost(s.Host):
		return Evacuate
	case c.protected: //mutant:replicated-disks-shelved
		return Migrate
	case c.arrived: // without its connections; see [candidate.staysOnItsHost]
		return Shelve
	case c.record.Sent != "" && c.record.Way == fsm.WayShelve && s.canShelve(): // see [trackedServer.migrationRefused]
		return Shelve
	case p.mayChangePool(c): //mutant:migration-changes-pool
		return Shelve
	case c.hasLocalDisk(s) || !c.runsAfterMove(): // shelving drops ephemeral disks, and unshelving boots
		return Migrate
	case p.avoidsShelving(c):
		return Migrate
	}
	return Shelve
}
