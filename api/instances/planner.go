package instances

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Look asks Nova about the servers of a cluster, and plans the recovery of each. It changes nothing.
func Look(ctx context.Context, nova Compute, state *fsm.State, q Question) (Plan, error) {
	survey := &Survey{nova: nova, isForOnePlan: true}
	if q.Forced {
		survey.reuse = reuseForReport(nova)
	}
	if err := survey.read(ctx); err != nil {
		return Plan{}, err
	}
	plan, err := survey.Look(ctx, state, q)
	return plan, markSlow(ctx, err)
}

// Look is like the function [Look]. It asks Nova only about single servers.
func (v *Survey) Look(ctx context.Context, state *fsm.State, q Question) (Plan, error) {
	kind := fsm.RunFailover
	peersPending := len(q.With) > 0
	if q.Target == "" {
		open, _ := state.OpenRun(q.Cluster)
		kind = fsm.RunFollow
		q.With = slices.Concat(q.With, open.Options.With)
	}
	p := planner{Question: q, Survey: v, state: state, dryRun: true, peersPending: peersPending}
	plan, _, err := p.buildPlan(ctx, func(cluster string) []fsm.RunServer {
		return state.UnfinishedServers(cluster, kind, fsm.TimeOf(time.Now()))
	})
	plan.noteBases(state)
	return plan, err
}

// planner decides how each server is recovered. A dry run and the mover share it, and the mover
// consults it again before each action.
type planner struct {
	Question
	*Survey
	topology

	state        *fsm.State
	dryRun       bool
	peersPending bool // failover requests for the clusters in With may still arrive

	// prepared has the findings of an earlier plan from the same survey, or is nil.
	prepared *preparation

	// buildPlan sets the remaining fields.
	checked       map[string]bool       // by server: the services have been asked about it
	lostHostSet   hostSet               // the only hosts that may be evacuated
	leaveIDs      []string              // Leave, resolved to ids
	deleted       []*Server             // of the question's own cluster
	segments      map[string][]string   // by id of a routed segment: its hosts
	differences   aggregateDifferences  // between Nova and Placement
	ledger        *room.Ledger          // remaining capacity; nil without a Placer
	testInstances []string              // of drills; set only if a server lacks capacity
	shelvable     map[string]*candidate // by id: the servers that could be shelved
	keyBlockers   map[string][]Note     // by server: an encryption key cannot be read
	keyDoubts     map[string][]Note     // by server: an encryption key was not checked

	unusedAttachments map[string]bool // by id: no guest has run on them; see [stepWorker.releaseFromGuestHost]

	attachmentsByServer map[string][]fsm.Attachment // as they were when the plan was built
	indexedState        *fsm.State                  // of that time

	shelvedImages   shelvedImages
	quotaRisks      map[string]quotaRisk // by server
	diskGenerations *sync.Map            // by server: the id of its [DiskGeneration], if Nova was asked
}

// recordSource returns the server records that runs have written for a cluster.
type recordSource func(cluster string) []fsm.RunServer

// buildPlan returns the plan for the question's cluster. It also returns the servers of all clusters that
// leave the site, in the order in which they move.
func (p *planner) buildPlan(ctx context.Context, recorded recordSource) (Plan, []*candidate, error) {
	// Find the affected servers.
	p.buildTopology()
	p.indexAttachments()
	records, inOwnCluster := p.collectServers(recorded)
	if err := p.readConcernedServers(ctx, inOwnCluster); err != nil {
		return Plan{}, nil, err
	}
	p.collectUnattachedServers(inOwnCluster)
	p.addBystanders(inOwnCluster)
	found, err := p.findServers(ctx, slices.Sorted(maps.Keys(inOwnCluster)))
	if err != nil {
		return Plan{}, nil, err
	}
	p.recheckUnmapped(ctx, found)
	p.checkServers(ctx, found)
	p.checkShelvedImages(ctx, found)
	p.differences = p.compareAggregates()
	plan := p.newPlan(inOwnCluster)
	p.leaveIDs, plan.UnknownLeave = resolveServerNames(p.Leave, found)

	// Assess each server by itself.
	var candidates []*candidate
	p.deleted = nil
	for _, s := range found {
		if s.State != Deleted {
			candidates = append(candidates, p.assessServer(s, records[s.ID]))
		} else if inOwnCluster[s.ID] {
			p.deleted = append(p.deleted, s)
		}
	}
	p.checkQuotas(ctx, slices.DeleteFunc(slices.Clone(candidates), func(c *candidate) bool { return p.wasChecked(c.ID) }))
	plan.Others = p.otherConsumers()

	// The servers of all clusters compete for the same capacity.
	p.sortForMove(candidates)
	p.applyRunLimit(candidates, inOwnCluster, recorded(p.Cluster))
	p.allocateCapacity(candidates)
	plan.Warnings = append(plan.Warnings, p.checkGateways(ctx, candidates)...)
	p.testInstances = p.competingTestInstances(candidates)
	if len(p.testInstances) > 0 {
		const problem = "the test instances of a drill use capacity until it ends"
		plan.Warnings = append(plan.Warnings, newWarning(warnTestInstances, problem))
	}

	// Report only the servers of the question's own cluster.
	down := hostSet{}
	for _, c := range candidates {
		c.peerOnly = !inOwnCluster[c.ID]
		if c.peerOnly {
			continue
		}
		plan.Servers = append(plan.Servers, c.Verdict)
		if p.hostDown(c.Host) {
			down[c.Host] = true
		}
	}
	plan.DownHosts = down.sorted()
	plan.Warnings = append(plan.Warnings, propertyWarnings(candidates)...)
	return plan, candidates, nil
}

// checkServers asks the services what Nova's list does not show about the servers, unless a preparation has that.
func (p *planner) checkServers(ctx context.Context, found []*Server) {
	p.quotaRisks = map[string]quotaRisk{}
	if p.prepared != nil {
		p.quotaRisks = p.prepared.quotaRisks
	}
	p.checked = make(map[string]bool, len(found))
	unchecked := slices.DeleteFunc(slices.Clone(found), func(s *Server) bool { return p.wasChecked(s.ID) })
	for _, s := range unchecked {
		p.checked[s.ID] = true
	}
	p.checkKeys(ctx, p.checked)
	p.checkShares(ctx, unchecked)
	p.checkImages(ctx, unchecked)
	p.checkDiskGenerations(ctx, unchecked)
	p.checkPorts(ctx, unchecked)
}

func (p *planner) wasChecked(server string) bool {
	return p.prepared != nil && p.prepared.checked[server]
}

// collectServers returns the records of the unsettled servers. Own has a key for every server that
// is recorded, or uses an affected volume or disk. The value is true if the server uses the question's own cluster.
func (p *planner) collectServers(recorded recordSource) (records map[string]fsm.RunServer, own map[string]bool) {
	records = map[string]fsm.RunServer{}
	own = map[string]bool{}
	for _, cluster := range slices.Sorted(maps.Keys(p.routes)) {
		for _, r := range recorded(cluster) {
			own[r.ID] = own[r.ID] || cluster == p.Cluster
			if !r.State.Settled() {
				records[r.ID] = mergeRecords(records[r.ID], r)
			}
		}
	}

	for a := range p.state.EveryAttachment(0) {
		if v, _ := p.state.Volume(a.VolumeID); a.Instance != "" && p.routes[v.ClusterName()] != nil {
			id := strings.ToLower(a.Instance)
			own[id] = own[id] || v.ClusterName() == p.Cluster
		}
	}

	for v := range p.state.Disks() {
		if id := v.Disk.Owner.ID; p.affectsDisk(&v) {
			own[id] = own[id] || v.ClusterName() == p.Cluster
		}
	}
	return records, own
}

// affectsDisk reports whether the failover concerns one of Nova's disks. A disk that is not replicated yet stays
// usable on its host. But if that host is lost with its site, the run must report the instance.
func (p *planner) affectsDisk(v *fsm.Volume) bool {
	r, affected := p.routes[v.ClusterName()]
	return affected && (v.Replicated || p.hostLostWithSite(v.Disk.Owner.Host, r))
}

// otherConsumers returns the consumers of volumes that Nova does not know. A deleted server without an
// attachment is only in the record of a run.
func (p *planner) otherConsumers() (ids []string) {
	if len(p.deleted) == 0 {
		return nil
	}
	attached := map[string]bool{}
	for a := range p.state.EveryAttachment(0) {
		attached[strings.ToLower(a.Instance)] = true
	}
	for _, s := range p.deleted {
		if attached[s.ID] {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// newPlan returns a plan with its warnings, but without servers. Listed has a key for each affected server.
func (p *planner) newPlan(listed map[string]bool) Plan {
	vacated := p.vacatedHosts()
	clusters := slices.Sorted(maps.Keys(p.routes))
	plan := Plan{
		Servers:      []Verdict{},
		AsOf:         p.asOf,
		From:         p.routes[p.Cluster].from,
		With:         slices.DeleteFunc(clusters, func(name string) bool { return name == p.Cluster }),
		UnknownHosts: p.hosts.unknownNames(p.LostHosts),
		NoSite:       p.HostsOff && len(vacated) == 0,
		Warnings:     slices.Concat(p.warnings, p.aggregateWarnings(), p.standbyWarnings(), p.differences.warnings, p.agentWarnings()),
	}

	if p.assumesSiteLost() {
		plan.AssumedLost = vacated.sorted()
	}
	if plan.NoSite {
		plan.Warnings = append(plan.Warnings, hostsOffWarning())
	}
	if p.siteHostsUnknown {
		plan.Warnings = append(plan.Warnings, noSitesNote())
	}
	plan.Warnings = slices.Concat(plan.Warnings, p.listWarnings(), p.priorityWarnings())

	// Warn about the servers at the site that no failover would move.
	var staying []string
	for id, s := range p.servers {
		if _, ok := listed[id]; !ok && vacated[s.Host] {
			staying = append(staying, s.Name)
		}
	}
	if len(staying) > 0 && p.Target != "" {
		message := describeServers(slices.Min(staying), len(staying)) + " would stay on the hosts of " +
			explain.NamingOf(p.state, p.Cluster).SiteName(plan.From) + ", with no volume that fails over"
		plan.Warnings = append(plan.Warnings, newWarning(warnNoVolumes, message))
	}
	return plan
}

// listWarnings says that the plan may lack servers.
func (p *planner) listWarnings() []Note {
	switch {
	case p.cellDown:
		return []Note{newWarning(warnCellDown, "a cell of Nova is down, so instances without volumes may be missing")}
	case p.listErr != nil:
		return []Note{newWarning(warnIncomplete, fmt.Sprintf("instances without volumes may be missing (%.300v)", p.listErr))}
	}
	return nil
}

// allocateCapacity completes the verdicts in the given order. It starts a new ledger, unless the plan is prepared.
func (p *planner) allocateCapacity(candidates []*candidate) {
	if p.cloud != nil && p.prepared == nil {
		p.ledger = room.New(*p.cloud)
	}

	// Placing the first member of an affinity group depends on whether all the others can be shelved.
	p.shelvable = map[string]*candidate{}
	for _, c := range candidates {
		canShelve := c.method == Shelve || (c.method == Migrate && c.canShelve())
		if c.Outlook == Follows && len(c.Obstacles) == 0 && canShelve {
			p.shelvable[c.ID] = c
		}
	}
	for _, c := range candidates {
		p.completeVerdict(c)
	}
}

// competingTestInstances returns the test instances of drills if any server lacks capacity.
func (p *planner) competingTestInstances(candidates []*candidate) []string {
	if !slices.ContainsFunc(candidates, func(c *candidate) bool { return hasNote(c.Obstacles, "no_room") }) {
		return nil
	}
	ids := slices.Sorted(maps.Keys(p.servers))
	return slices.DeleteFunc(ids, func(id string) bool { return !p.state.IsTwin(id) })
}

// resolveServerNames turns names into ids. An id wins, because any tenant can choose any name.
func resolveServerNames(names []string, found []*Server) (ids, unclear []string) {
	for _, name := range names {
		var matches []string
		for _, s := range found {
			if s.ID == name {
				matches = []string{s.ID}
				break
			}
			if s.Name == name {
				matches = append(matches, s.ID)
			}
		}
		if len(matches) == 1 {
			ids = append(ids, matches[0])
		} else {
			unclear = append(unclear, name)
		}
	}
	return ids, unclear
}
