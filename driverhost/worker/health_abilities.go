package worker

import (
	"context"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// maxOfferBytes bounds a driver's offers, so that their report fits into a log entry.
const maxOfferBytes = 32 << 10

// placementReporter turns measurements into what placement needs: the abilities of the service, and the free
// space of its pools.
type placementReporter struct {
	*member

	status *conditionReporter

	poolProblem string // as last logged; guarded by mu
}

// noteAbilities records what placement must know about this service. The problem is the error of the
// measurement, if any. Unreachable storage keeps the capabilities that it last reported.
func (pr *placementReporter) noteAbilities(driver driverhost.Driver, stats *driverhost.Stats, pools []driverhost.Pool, problem error) {
	can := driver.Capabilities()
	now := &fsm.Abilities{
		Capabilities:    offersOf(stats.Offers),
		Images:          can.Images,
		Revert:          can.Revert,
		ManageSnapshots: can.ManageSnapshots,
		GroupSnapshots:  can.GroupSnapshots,
		Drill:           can.Drill,
		Ancestry:        can.Ancestry,
		Owners:          can.Owners,
		ComputeHosts:    offersOf(pr.svc.ComputeHosts),
		Pools:           settingsOf(pools),
		Blocks:          can.Blocks,
		Stores:          pr.offeredStores(),
		NameID:          can.NameID,
		ImageCache:      pr.imageCache(can),
		Testify:         can.Testify || pr.svc.Probe != nil,
		ReportsReplicas: can.ReportsReplicas,
		Verify:          can.Verify,
		Disks:           can.Disks,
		Transfers:       can.Transfer,
		AtRisk:          stats.AtRisk,
		FirstCopyAtRisk: stats.FirstCopyAtRisk,
		Points:          can.Points,
	}
	for _, site := range slices.Sorted(maps.Keys(pr.svc.Zones)) {
		now.Zones = append(now.Zones, fsm.KeyValue{Key: site, Value: pr.svc.Zones[site]})
	}
	if can.Points {
		now.NoPoints = sanitizeText(stats.NoPoints)
	}

	pr.state.View(func(s *fsm.State) {
		if svc, _ := s.Service(pr.svc.Host); problem != nil && svc.Abilities != nil {
			now.NoPoints = svc.Abilities.NoPoints
			now.Capabilities = svc.Abilities.Capabilities
			now.Pools = svc.Abilities.Pools
		}
	})

	pr.status.update(func(c *condition) { c.abilities = now })
}

// offeredStores returns the backup stores, with locations that the log can hold.
func (pr *placementReporter) offeredStores() []fsm.BackupStore {
	stores := slices.Clone(pr.cfg.Backups.Offered)
	for i := range stores {
		stores[i].Location = sanitizeLabel(stores[i].Location)
	}
	return stores
}

func (pr *placementReporter) imageCache(can driverhost.Capabilities) (cache fsm.ImageCache) {
	if can.Copy && pr.svc.ImageCache.Images > 0 {
		cache = pr.svc.ImageCache
		cache.SkipsRaw = can.CloneImage
	}
	return cache
}

// offersOf returns what a driver or its sites offer in a fixed order, without those that the log cannot take.
func offersOf(offers map[string][]string) (pairs []fsm.KeyValue) {
	room := maxOfferBytes
	for _, key := range slices.Sorted(maps.Keys(offers)) {
		for _, value := range slices.Compact(slices.Sorted(slices.Values(offers[key]))) {
			size := len(key) + len(value)
			matchable := key != "" && value != "" && key == sanitizeLabel(key) && value == sanitizeLabel(value)
			if matchable && size <= room && len(pairs) < fsm.MaxCapabilities {
				pairs = append(pairs, fsm.KeyValue{Key: key, Value: value})
				room -= size
			}
		}
	}
	return pairs
}

// owedAbilities returns a report if the state has other abilities of a service, or nil.
func (c condition) owedAbilities(svc *fsm.Service) fsm.Command {
	if c.abilities == nil || c.abilities.Equal(svc.Abilities) {
		return nil
	}
	return fsm.ReportAbilities{Host: svc.Host, Abilities: *c.abilities}
}

// awaitAbilities waits until the state has the abilities that were noted last, so that a member
// is not ready before placement knows it.
func (cr *conditionReporter) awaitAbilities(ctx context.Context) {
	cr.mu.Lock()
	now := cr.condition
	cr.mu.Unlock()
	cr.state.waitUntil(ctx, func(s *fsm.State) bool {
		svc, _ := s.Service(cr.svc.Host)
		return now.owedAbilities(&svc) == nil
	})
}
