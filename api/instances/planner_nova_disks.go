package instances

import (
	"cmp"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova keeps some disks itself: a root disk from an image, ephemeral disks, swap, and the config drive.
// Unless they are replicated (see planner_disk_replicas.go), what a move to another site does to them
// depends on Nova's images_type:
//
//	            in files            in a Ceph pool at each site
//	migrate     copied              left behind; a root disk is then missing, and the others are created blank
//	shelve      deleted             deleted; in both cases a root disk first goes to Glance
//	evacuate    deleted on return   left behind
//
// Nova also reuses whatever disk it finds under an instance's id, however old it is.

// NovaDisks says where Nova keeps its own disks. Nova's API does not show that.
type NovaDisks string

// The values of NovaDisks.
const (
	DisksUnknown    NovaDisks = "unknown" // only methods that are safe with all others are used
	DisksInFiles    NovaDisks = "files"   // a cold migration copies them
	DisksInSitePool NovaDisks = "rbd"     // the hosts of each site have their own Ceph pool
	DisksShared     NovaDisks = "shared"  // the hosts of all sites use the same storage
)

// DiskLocator is a [Compute] whose operator may have said where Nova keeps its disks.
type DiskLocator interface {
	// NovaDisks returns that setting. The empty value means DisksUnknown.
	NovaDisks() NovaDisks
}

// The codes of the notes about Nova's disks.
const (
	codeEphemeralDisk = "ephemeral_disk"
	codeOldDisks      = "old_disks"
	codeRebuilt       = "rebuilt"
)

func (p *planner) novaDisks() NovaDisks {
	if locator, ok := p.nova.(DiskLocator); ok {
		return cmp.Or(locator.NovaDisks(), DisksUnknown)
	}
	return DisksUnknown
}

// mayUseSitePools reports whether Nova may keep its disks in a Ceph pool at each site.
func (p *planner) mayUseSitePools() bool {
	return p.novaDisks() != DisksInFiles && p.novaDisks() != DisksShared
}

// hasNovaDisks reports whether Nova keeps any disk of the server.
func (c *candidate) hasNovaDisks() bool {
	return c.hasLocalDisk(c.server) || c.server.Flavor.SwapMB > 0 || c.server.ConfigDrive
}

// mayChangePool reports whether the server's destination may lack Nova's disks of the server, and have its own.
func (p *planner) mayChangePool(c *candidate) bool {
	if !p.mayUseSitePools() || !c.hasNovaDisks() || !c.route.changesHosts() {
		return false
	}
	origin := c.originHost()
	staysAtTarget := c.route.targetHosts[origin] && p.allowedHosts(c)(origin)
	return !staysAtTarget
}

// novaDiskBlockers returns why a move would lose a disk of Nova's, or revive an old one.
func (p *planner) novaDiskBlockers(c *candidate) []Note {
	if !p.mayChangePool(c) || c.replicas.switched {
		return nil
	}
	var blockers []Note
	stillHasDisks := c.server.State != Offloaded
	if c.method == Shelve && stillHasDisks && !c.server.canShelve() && c.needsLocalDisk() { //mutant:ephemeral-disk-changes-pool
		blockers = append(blockers, p.ephemeralDiskBlocker(c))
	}
	if c.poolCluster == "" && p.mayHaveOldDisks(c) { //mutant:old-disk-returns
		blockers = append(blockers, p.oldDisksBlocker(c))
	}
	return blockers
}

// poolCluster returns the cluster whose driver has Nova's pool at the server's destination, or "". The [DiskGate]
// then quarantines any old disks. That is safe because the server is shelved or consents to blank disks, so Nova
// must find none. A driver reaches the pool only once its cluster has switched, so a cluster that has yet to do
// that is the last choice, see [stepWorker.delayByPool].
func (p *planner) poolCluster(c *candidate) string {
	if !c.changesPool {
		return ""
	}
	withPool := slices.DeleteFunc(slices.Sorted(maps.Keys(p.routes)), func(cluster string) bool {
		abilities, _ := p.state.Abilities(cluster)
		return !abilities.Disks || !p.routes[cluster].targetHosts.intersects(c.route.targetHosts)
	})
	if i := slices.IndexFunc(withPool, p.hasSwitched); i >= 0 {
		return withPool[i]
	}
	if len(withPool) > 0 && p.mayHaveOldDisks(c) {
		return withPool[0]
	}
	return ""
}

// hasSwitched reports whether a cluster of the question is active at its target.
func (p *planner) hasSwitched(cluster string) bool {
	return p.activeSite(cluster) == p.routes[cluster].to
}

// oldDisksLoss announces that quarantine.
func (p *planner) oldDisksLoss(c *candidate) []Note {
	if c.poolCluster == "" || c.replicas.switched || !p.mayHaveOldDisks(c) {
		return nil
	}
	return []Note{{codeOldDisks, "the disks that the instance has left at " + c.route.toName() + " are quarantined"}}
}

// mayHaveOldDisks reports whether an earlier run may have left disks of the server at the target.
func (p *planner) mayHaveOldDisks(c *candidate) bool {
	if p.OldDisksRemoved || c.route.targetHosts[c.originHost()] {
		return false
	}
	for run := range p.state.Runs(0) {
		record, _ := run.Server(c.ID)
		leftTarget := c.route.targetHosts[record.Host] && record.NewHost != "" && !c.route.targetHosts[record.NewHost]
		if leftTarget {
			return record.Way != fsm.WayShelve || record.EvacuationIntended()
		}
		if run.Options.OldDisksRemoved { // it covers the runs before this one
			return false
		}
	}
	return !p.state.HasRunsSinceLeaving(p.Cluster, c.route.to)
}

func (p *planner) ephemeralDiskBlocker(c *candidate) Note {
	const acceptLoss = "accept the loss with `openstack server set --property " + localDiskKey + "=" + disposable + " "
	if p.novaDisks() == DisksUnknown {
		return Note{codeEphemeralDisk, "Nova takes the instance's ephemeral disk to " + c.route.toName() + " only if it is a file: " +
			"set openstack.nova_disks on every node, or " + acceptLoss + c.ID + "`"}
	}
	return Note{codeEphemeralDisk, "the instance's ephemeral disk is in the Ceph pool of its site, and cannot move to " +
		c.route.toName() + ": replicate it with `lockstep instances protect`, or " + acceptLoss + c.ID + "`"}
}

func (p *planner) oldDisksBlocker(c *candidate) Note {
	remedy := "set nova_pool in the backend's options, or remove them (docs/nova-disks.md) and give --old-disks-removed"
	if p.novaDisks() == DisksUnknown {
		remedy = "if Nova's disks are files, set openstack.nova_disks on every node; otherwise " + remedy
	}
	return Note{codeOldDisks, "Nova's Ceph pool at " + c.route.toName() + " may have old disks of the instance, " +
		"which Nova would use again: " + remedy}
}
