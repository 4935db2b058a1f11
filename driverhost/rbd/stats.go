//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Stats implements [driverhost.Driver]. What it says about a replica comes from the site of its volume.
func (d *Driver) Stats(ctx context.Context) (driverhost.Stats, error) {
	completed := d.lastCompleted()
	active := d.activeSite()
	other := d.otherSite(active.id)

	// Read both sites at once.
	var there siteView
	var wg sync.WaitGroup
	if other != nil {
		wg.Go(func() { there = other.viewWithTimeout(ctx, (*site).monitorViewWithSetup) })
	}
	m, err := runCancellable(ctx, func() (activeMeasurement, error) { return d.measureSite(ctx, active) })
	wg.Wait()
	if err != nil {
		err = fmt.Errorf("stats of site %s: %w", active.id, err)
		m = activeMeasurement{stats: driverhost.Stats{At: time.Now()}, here: siteView{site: active.id, err: err}}
	}
	if other == nil {
		m.stats.SetupFaults = m.here.space.faults(active.id)
		return m.stats, err
	}

	stats := m.stats
	stats.AtRisk = d.usesSnapshotMirroring()
	stats.FirstCopyAtRisk = true // see [removeSnapshot]
	here := m.here
	if full := here.space.blocksData(); full != nil {
		stats.NoPoints = full.Error()
	}
	stats.TrimBacklog = max(here.trimming, there.trimming)
	if d.usesSnapshotMirroring() {
		stats.PointSnapshots = snapshotsPerMirroredPoint
	}

	// A role that a monitor remembers may be outdated, so a stray is confirmed by reading it again.
	strays := d.straysOfBoth(here, there, completed)
	if len(strays) > 0 {
		here = active.recheckRoles(ctx, here, strays)
		there = other.recheckRoles(ctx, there, strays)
		suspects := strays
		strays = d.straysOfBoth(here, there, completed)
		maps.DeleteFunc(strays, func(name string, _ driverhost.Stray) bool { return suspects[name].StorageID == "" })
	}
	for _, name := range slices.Sorted(maps.Keys(strays)) {
		stats.Strays = append(stats.Strays, strays[name])
	}

	// Collect the faults of both sites.
	outgoing := active.stalls.observe(here, there)
	incoming := other.stalls.observe(there, here)
	stats.SetupFaults = slices.Concat(active.setupFaults(here, there), other.setupFaults(there, here), outgoing.faults(other.id), incoming.faults(active.id))
	stats.Journals = slices.Concat(here.journals, there.journals)

	active.watchRights(ctx, here)
	other.watchRights(ctx, there)
	active.probeReplicas(ctx, here)
	other.probeReplicas(ctx, there)
	unreadableThere := other.unreadableReasons(ctx)
	if here.err != nil {
		stats.SetupFaults = append(stats.SetupFaults, unreadableFaults(other.id, unreadableThere)...)
	}

	// Describe the replicas of the active site, and then those of each group that is active at the other one.
	backend := replication{source: here, target: other.id, strays: strays, lacksCompleteKey: m.lacksCompleteKey, unmirrored: d.mirroringDisabled(here, completed)}
	if d.isNovaPool {
		backend.replaced = backend.unmirrored
	}
	backend.stalled = only(outgoing.images)
	backend.unreadable = unreadableThere
	backend.chosen = func(name string) bool { return !there.stateOf(name, completed).expected }
	target, replicas := d.describeReplication(backend, stats.SetupFaults)
	stats.Targets = []driverhost.TargetStats{target}
	stats.Replicas = replicas

	for _, group := range slices.Sorted(maps.Keys(groupSites(completed))) {
		if completed.SiteOf(group) != other.id {
			continue
		}
		away := replication{source: there, target: active.id, group: group, strays: strays, lacksCompleteKey: only(nil)}
		away.stalled = only(incoming.images)
		away.unreadable = active.unreadableReasons(ctx)
		away.chosen = func(name string) bool { return there.roster[name] == group }
		target, replicas := d.describeReplication(away, stats.SetupFaults)
		stats.Groups = append(stats.Groups, target)
		stats.Replicas = append(stats.Replicas, replicas...)
	}

	stats.Unreadable = active.unreadableVolumes(ctx)
	stats.At = time.Now()
	return stats, err
}

// activeMeasurement is what Stats reads at the active site.
type activeMeasurement struct {
	stats            driverhost.Stats
	here             siteView
	lacksCompleteKey imageSet
}

func (d *Driver) measureSite(ctx context.Context, s *site) (m activeMeasurement, err error) {
	m.stats = driverhost.Stats{At: time.Now(), Thin: true, Offers: d.offers()}
	err = s.withPool(ctx, func(p *pool) error {
		if err := p.readCapacity(s.cfg.Pool, &m.stats); err != nil {
			return err
		}
		if m.stats.ProvisionedGiB, err = d.provisionedGiB(ctx, p); err != nil {
			return err
		}
		if d.cfg.cinder != nil {
			addCinderStats(&m.stats, d.cfg.cinder)
		}
		m.here = s.monitorViewWithSetup(ctx)
		m.lacksCompleteKey = d.lackingCompleteKey(ctx, p, m.here.images)
		return nil
	})
	return m, err
}

// offers returns what volume types may ask for. Cinder's drivers spell the support of QoS in two ways.
func (d *Driver) offers() map[string][]string {
	all := map[string][]string{"multiattach": {"True"}, "thin_provisioning_support": {"True"}, "qos_support": {"True"}, "QoS_support": {"True"}}
	if name := d.cfg.VolumeBackendName; name != "" {
		all["volume_backend_name"] = []string{name}
	}
	return all
}
