//go:build ceph

package rbd

import (
	"cmp"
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
	told := d.lastTold()
	active := d.current()
	other := d.otherThan(active.id)

	// Read both sites at once.
	var there sight
	var wg sync.WaitGroup
	if other != nil {
		wg.Go(func() { there = other.glance(ctx, (*site).observeWithSetup) })
	}
	m, err := ask(ctx, func() (measured, error) { return d.measureSite(ctx, active) })
	wg.Wait()
	if err != nil {
		err = fmt.Errorf("stats of site %s: %w", active.id, err)
		m = measured{stats: driverhost.Stats{At: time.Now()}, here: sight{site: active.id, err: err}}
	}
	if other == nil {
		m.stats.SetupFaults = m.here.space.faults(active.id)
		return m.stats, err
	}
	stats := m.stats
	here := m.here

	// A role that a monitor remembers may be outdated, so a stray is confirmed by reading it again.
	strays := d.straysOfBoth(here, there, told)
	if len(strays) > 0 {
		here = active.confirm(ctx, here, strays)
		there = other.confirm(ctx, there, strays)
		suspects := strays
		strays = d.straysOfBoth(here, there, told)
		maps.DeleteFunc(strays, func(name string, _ driverhost.Stray) bool { return suspects[name].StorageID == "" })
	}
	for _, name := range slices.Sorted(maps.Keys(strays)) {
		stats.Strays = append(stats.Strays, strays[name])
	}
	outgoing := active.stalls.observe(here, there)
	incoming := other.stalls.observe(there, here)
	stats.SetupFaults = slices.Concat(active.setupFaults(here, there), other.setupFaults(there, here), outgoing.faults(other.id), incoming.faults(active.id))
	stats.Journals = slices.Concat(here.journals, there.journals)

	active.sweep(ctx, here)
	other.sweep(ctx, there)
	unreadableThere := other.unreadableReasons(ctx)
	if here.err != nil {
		stats.SetupFaults = append(stats.SetupFaults, unreadableFaults(other.id, unreadableThere)...)
	}

	// Describe the replicas of the active site, and then those of each group that works at the other one.
	backend := replication{source: here, target: other.id, strays: strays, unsealed: m.unsealed, unmirrored: d.turnedOff(here, told)}
	backend.stalled = only(outgoing.images)
	backend.unreadable = unreadableThere
	backend.chosen = func(name string) bool { return !there.standing(name, told).due }
	target, replicas := d.describe(backend, stats.SetupFaults)
	stats.Targets = []driverhost.TargetStats{target}
	stats.Replicas = replicas
	for _, group := range slices.Sorted(maps.Keys(*cmp.Or(told.Groups, &driverhost.GroupSites{}))) {
		if told.SiteOf(group) != other.id {
			continue
		}
		away := replication{source: there, target: active.id, group: group, strays: strays, unsealed: only(nil)}
		away.stalled = only(incoming.images)
		away.unreadable = active.unreadableReasons(ctx)
		away.chosen = func(name string) bool { return there.roster[name] == group }
		target, replicas := d.describe(away, stats.SetupFaults)
		stats.Groups = append(stats.Groups, target)
		stats.Replicas = append(stats.Replicas, replicas...)
	}
	stats.Unreadable = active.unreadableVolumes(ctx)
	stats.At = time.Now()
	return stats, err
}

// measured is what Stats reads at the site in use.
type measured struct {
	stats    driverhost.Stats
	here     sight
	unsealed scope
}

func (d *Driver) measureSite(ctx context.Context, s *site) (m measured, err error) {
	m.stats = driverhost.Stats{At: time.Now(), Thin: true, Offers: d.offers()}
	err = s.use(ctx, func(p *pool) error {
		if err := p.capacity(s.cfg.Pool, &m.stats); err != nil {
			return err
		}
		if m.stats.ProvisionedGiB, err = d.provisioned(ctx, p); err != nil {
			return err
		}
		m.here = s.observeWithSetup(ctx)
		m.unsealed = d.unsealed(ctx, p, m.here.images)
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
