package instances

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/fsm"
)

// If Nova's own disks are replicated, they have failed over with the volumes, and the former primary has
// read-only copies. Nova then finds them at the new site after an evacuation or a cold migration. It cannot
// shelve such a server. The planner judges by the log, and the mover also checks the storage, see [DiskGate].

// acceptOutdated is the value of localDiskKey that consents to [AcceptsOutdatedDisks].
const acceptOutdated = "accept-outdated"

// awaitProtection is the advice before a failover, when the planner cannot tell whether the active site is lost.
const awaitProtection = "if its site works, wait until `lockstep protection` shows the instance as protected; " +
	"if the site is lost, fail over, and the run lists your choices if it blocks the instance"

// The codes of the notes about replicated disks.
const (
	codeDiskMissing  = "disk_missing"
	codeDiskOutdated = "disk_outdated"
	codeDiskCopying  = "disk_copying"
	codeDiskReadOnly = "disk_read_only"
)

// diskReplicas describes the replicated disks that Nova keeps for one server.
type diskReplicas struct {
	records  []fsm.Volume // empty unless their cluster is in the question
	switched bool         // the disks are at the target, or will be, while the server's host is at the former primary
	absent   *Note        // a blocker: the server is not at the former primary, and its host still cannot use the disks
}

func (r *diskReplicas) names() (names []string) {
	for _, v := range r.records {
		names = append(names, v.Name)
	}
	slices.Sort(names)
	return names
}

// replicatedDisks returns the records of a server's disks that a failover promotes.
func (p *planner) replicatedDisks(server string) []fsm.Volume {
	return slices.DeleteFunc(p.state.DisksOf(server), func(v fsm.Volume) bool { return !v.Replicated })
}

// inspectReplicas adds a server's replicated disks to d. It returns one of them if their cluster does not fail over.
func (p *planner) inspectReplicas(d *disks, s *Server, record *fsm.RunServer) (unmoved []fsm.Volume) {
	records := p.replicatedDisks(s.ID)
	if len(records) == 0 {
		return nil
	}
	d.protected = true //mutant:protected-disks-shelved
	r, affected := p.routes[records[0].ClusterName()]
	if !affected {
		return records[:1]
	}
	d.replicas = diskReplicas{records: records, switched: r.sourceHosts[s.Host]}
	if !d.replicas.switched && s.Host != "" && r.changesHosts() {
		d.replicas.absent = p.absentDisksBlocker(s, record, records)
	}
	if d.route == nil || !d.route.changesHosts() {
		d.route = r
	}
	return nil
}

// absentDisksBlocker returns why the host of a server cannot use its disks, or nil. The planner must find that out,
// because [DiskGate] is not asked about a server that is only started, or that needs no recovery.
func (p *planner) absentDisksBlocker(s *Server, record *fsm.RunServer, records []fsm.Volume) *Note {
	r := p.routes[records[0].ClusterName()]
	if !r.targetHosts[s.Host] {
		return &Note{codeDiskMissing, "compute host " + s.Host + " is at neither site, so its pool for Nova's disks is unknown: " +
			"return the host to the zone or aggregate that compute_hosts names for its site, and retry"}
	}

	// A run evacuates a server without its current disks only if the operator has consented to that.
	wasEvacuated := record.EvacuationIntended() && record.NewHost == s.Host
	for _, v := range records {
		_, staysBehind := p.failoverEffect(&v)
		if !staysBehind || wasEvacuated {
			continue
		}
		if v.PendingAt != "" {
			return new(p.volumeStaysBlocker(s, &v))
		}
		site := r.naming.SiteName(v.Site)
		return &Note{codeDiskMissing, "disk " + v.Name + " has missed the failover, and has stayed at " + site + ": " +
			"if Nova has replaced it since, retry in a minute; otherwise return to that site, or rebuild the instance"}
	}
	return nil
}

// areOnItsHost reports whether the server's host can use its replicated disks, if it has any.
func (r *diskReplicas) areOnItsHost() bool {
	return !r.switched && r.absent == nil //mutant:instance-current-without-its-disks
}

// checkDiskGenerations asks Nova about the servers whose disks may have changed since they were recorded.
func (p *planner) checkDiskGenerations(ctx context.Context, all []*Server) {
	p.diskGenerations = &sync.Map{}
	if !p.dryRun && p.Target == "" {
		return // the mover asks before each action
	}
	forEachParallel(all, func(s *Server) {
		records := p.replicatedDisks(s.ID)
		if len(records) == 0 || (s.IsIdle() && s.LaunchedAt == records[0].Disk.Owner.LaunchedAt) {
			return
		}
		generation, _ := ReadDiskGeneration(ctx, p.nova, s.ID) // after an error, the disks count as changed
		p.diskGenerations.Store(s.ID, generation.ID)
	})
}

// disksHaveChanged reports whether the replicas may be those of disks that Nova has replaced since.
func (p *planner) disksHaveChanged(c *candidate) bool {
	recorded := c.replicas.records[0].Disk.Owner.Generation
	current, wasAsked := p.diskGenerations.Load(c.ID)
	beforeSwitch := p.Target != ""
	return (beforeSwitch && recorded == "") || (wasAsked && current != recorded)
}

// diskConsent returns with which disks the server may be recovered. Swap and the config drive hold nothing of value.
func (c *candidate) diskConsent() DiskConsent {
	switch value := c.server.Metadata[localDiskKey]; {
	case c.method == Migrate: // the host works, so nothing needs to be lost
		return NeedsCurrentDisks
	case c.method == Shelve, c.server.acceptsBlankDisks(), !c.hasLocalDisk(c.server):
		return AcceptsBlankDisks
	case value == acceptOutdated:
		return AcceptsOutdatedDisks
	}
	return NeedsCurrentDisks
}

// replicaProblem returns why the target lacks a complete set of the server's current disks, or nil.
func (p *planner) replicaProblem(c *candidate) *Note {
	staying := slices.DeleteFunc(slices.Clone(c.replicas.records), func(v fsm.Volume) bool {
		_, stays := p.failoverEffect(&v)
		return !stays
	})

	if len(staying) > 0 {
		v := staying[0]
		if v.PendingAt != "" {
			return new(p.volumeStaysBlocker(c.server, &v))
		}
		missed := diskReplicas{records: staying}
		cause := cmp.Or(v.Disk.Owner.Problem, "the failover has found no complete replica of "+ListDisks(c.ID, missed.names()))
		return &Note{codeDiskMissing, cause + ": " + diskRemedy(c.server, &DiskError{Outdated: v.Disk.Owner.Problem != ""})}
	}

	if !p.disksHaveChanged(c) {
		return nil
	}
	const cause = "Nova has replaced or changed the instance's disks, and their replicas are not current yet: "
	if p.Target != "" && (!p.Forced || p.assumesSiteLost()) {
		return &Note{codeDiskOutdated, cause + awaitProtection}
	}
	return &Note{codeDiskOutdated, cause + diskRemedy(c.server, &DiskError{Outdated: true})}
}

// diskRemedy returns the next steps for a server whose current disks are only at the former primary.
func diskRemedy(s *Server, problem *DiskError) string {
	if problem.Remedy != "" {
		return problem.Remedy
	}
	remedy := "bring its site back and fail back, or accept blank disks with " +
		"`openstack server set --property " + localDiskKey + "=" + acceptBlank + " " + s.ID + "`"
	if problem.Outdated {
		remedy += " (the value " + acceptOutdated + " starts it on its earlier disks instead, but only if the new site still has them all)"
	}
	return remedy
}

// replicaBlockers returns why a server cannot follow its replicated disks.
func (p *planner) replicaBlockers(c *candidate) []Note {
	// No consent to other disks helps, because Nova would use the blocked disk that it finds.
	if i := slices.IndexFunc(c.replicas.records, func(v fsm.Volume) bool { return p.staysBlocked(&v) }); i >= 0 {
		return []Note{blockedVolumeNote(&c.replicas.records[i], "")}
	}
	if c.replicas.absent != nil {
		return []Note{*c.replicas.absent}
	}
	if !c.replicas.switched {
		return nil
	}
	problem := p.replicaProblem(c)
	if problem != nil && c.diskConsent() == NeedsCurrentDisks { //mutant:incomplete-disks-evacuated
		return []Note{*problem}
	}
	if c.method == Migrate && !p.hostDown(c.Host) && !p.formerPrimaryFollows(c) {
		return []Note{{codeDiskReadOnly, "Nova migrates the instance only once " + c.route.fromName() +
			" has replicas of its disks again: power compute host " + c.Host + " off and use --lost-host " + c.Host +
			", or run `lockstep reprotect` first"}}
	}
	return nil
}

// formerPrimaryFollows reports whether the source of a migration will see the changes that Nova makes at the target.
func (p *planner) formerPrimaryFollows(c *candidate) bool {
	if p.Target != "" {
		return !p.Forced
	}
	return FormerPrimaryFollows(p.state, c.replicas.records[0].ClusterName())
}

// replicaDoubts says that a forced failover may find no complete replica.
func (p *planner) replicaDoubts(c *candidate) []Note {
	if !c.replicas.switched || p.Target == "" || c.replicas.records[0].Disk.Owner.Stage == fsm.DisksReplicated {
		return nil
	}
	return []Note{{codeDiskCopying, "the first copy of the instance's disks has not ended: " + awaitProtection}}
}

// replicaLosses returns what a server loses by its consent to other than its current disks.
func (p *planner) replicaLosses(c *candidate) []Note {
	switch {
	case p.replicaProblem(c) == nil, !c.hasLocalDisk(c.server):
		return nil
	case c.diskConsent() == AcceptsOutdatedDisks:
		return []Note{{codeDiskOutdated, "the instance starts on the disks that it had before its last rebuild or resize, " +
			"but is blocked if the new site no longer has them all"}}
	}
	return []Note{rebuiltLoss()}
}

// strandedGuestWarning warns about a guest that has stayed on its host while its disks were at another site.
func (p *planner) strandedGuestWarning(c *candidate) []Note {
	disksReturn := func(v fsm.Volume) bool { return !v.Missed() && v.Site != c.route.to }
	if !c.server.PoweredOn || !c.route.targetHosts[c.Host] || !slices.ContainsFunc(c.replicas.records, disksReturn) {
		return nil
	}
	return []Note{{codeDiskReadOnly, "the guest has lost its disks in an earlier failover: " +
		"afterwards, run `openstack server reboot --hard " + c.ID + "`"}}
}
