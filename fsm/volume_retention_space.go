package fsm

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// With [RetentionPolicy].WithinPool, a deleted volume stays for its whole period unless its pool runs out of
// space. A deletion takes no space, so it purges nothing by itself, however much is deleted at once.

const (
	// minFreePercent is the share of a pool for which retained volumes are purged.
	minFreePercent = 10

	// leastRetention is how long a deleted volume stays even in a full pool, which another project may have filled.
	leastRetention = 30 * time.Minute

	// maxEarlyPurges bounds the volumes of a pool that one entry gives up.
	maxEarlyPurges = 256
)

// Shortage returns how much space a pool lacks to have a share of its capacity free. That includes its
// capacity for over-subscription. The result is zero if the figures are unknown.
func (p PoolSpace) Shortage(settings Pool, percent int64) Amount {
	if p.Total <= 0 || p.Free < 0 {
		return 0
	}
	reserved := p.Total / 100 * Amount(settings.Reserved)
	shortage := max(0, p.Total/100*Amount(percent)+reserved-p.Free)

	ratio, err := strconv.ParseFloat(settings.Ratio, 64) // it may also be empty, or auto
	if err != nil || !p.Thin {
		return shortage
	}
	limit := float64((p.Total-reserved)/100*Amount(100-percent)) * ratio
	if limit > 0 && float64(p.Provisioned) > limit {
		shortage = max(shortage, p.Provisioned-Amount(limit))
	}
	return shortage
}

// PoolSettings returns those of a cluster's pool, or the zero value.
func (s *State) PoolSettings(cluster, name string) Pool {
	able, _ := s.Abilities(cluster)
	for _, pool := range able.Pools {
		if pool.Name == name {
			return pool
		}
	}
	return Pool{}
}

// limitRetainedByPools ends the retention of as many volumes as the pools need the space of.
func (s *State) limitRetainedByPools(m Meta) {
	if !s.RetentionPolicy().WithinPool {
		return
	}
	for cl := range tree.Values(s.clusters) {
		for _, measured := range s.Space(cl.Name).Pools {
			// Count what was purged since the measurement, but no creation: a new volume may be thin.
			held := s.Allocation(cl.Name, measured.Pool)
			space := measured.With(min(held.GiB-held.Pending, measured.Settled))

			// Journals grow until replication resumes, so a purge would destroy data only to delay a full pool.
			if space.Free >= 0 && space.Free < space.Total {
				space.Free += min(max(measured.Journals, 0), space.Total-space.Free)
			}
			shortage := space.Shortage(s.PoolSettings(cl.Name, measured.Pool), minFreePercent)
			if shortage > 0 && held.Retained > 0 {
				s.purgeForSpace(cl.Name, measured.Pool, shortage, m)
			}
		}
	}
}

// purgeForSpace gives up the most recently created volumes first, so that scratch volumes displace no
// long-lived one. It assumes that each frees its whole size, and the next measurement corrects that.
func (s *State) purgeForSpace(cluster, pool string, shortage Amount, m Meta) {
	var candidates []Volume
	tree.EachChild(s.retained, cluster, func(_, id string) bool {
		v, _ := s.stored(id)
		_, isElsewhere := s.lostAt(&v)
		switch {
		case isElsewhere, pool != "" && v.PoolName() != pool, v.Status == StatusErrorDeleting:
		case v.busy(), s.hasExpired(&v, m.At), s.IsDelayed(ChangePurgeVolume, id):
			shortage -= Amount(v.Size) * OneGiB
		case s.yieldsToFullPool(&v, m.At):
			candidates = append(candidates, v)
		}
		return true
	})
	slices.SortFunc(candidates, func(a, b Volume) int { return cmp.Compare(b.Index, a.Index) })

	for i, v := range candidates {
		if shortage <= 0 || i == maxEarlyPurges {
			return
		}
		shortage -= Amount(v.Size) * OneGiB
		s.purgeEarly(v.ID, m)
	}
}

// yieldsToFullPool reports whether a retained volume may be purged early. One without an expiry is left to an
// operator. So is one with the longer period after a change of its zone: the secondary site is often nearly full.
func (s *State) yieldsToFullPool(v *Volume, now Time) bool {
	kept := v.Retention
	policy := s.RetentionPolicy()
	hasLongerPeriod := policy.ZoneChangedPeriod > policy.Period && kept.ExpiresAt.Sub(kept.DeletedAt) > policy.Period
	return kept.ExpiresAt != 0 && !hasLongerPeriod && now.Sub(kept.DeletedAt) >= leastRetention
}
