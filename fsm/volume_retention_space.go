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

	// A volume is not purged for less than one part in leastRelief of the space that its pool lacks.
	leastRelief = 1000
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

// poolShortage is what a pool with retained volumes lacks.
type poolShortage struct {
	cluster, pool string
	amount        Amount
	isOfData      bool // a volume frees only what its data take, and not its size
}

// poolShortages returns the pools of a cluster whose retained volumes must yield.
func (s *State) poolShortages(cluster string) (all []poolShortage) {
	if !s.RetentionPolicy().WithinPool {
		return nil
	}
	can, _ := s.Abilities(cluster)
	for _, measured := range s.Space(cluster).Pools {
		// Count what was purged since the measurement, but no creation: a new volume may be thin.
		held := s.Allocation(cluster, measured.Pool)
		space := measured.With(min(held.GiB-held.Pending, measured.Settled))

		// Journals grow until replication resumes, so a purge would destroy data only to delay a full pool.
		if space.Free >= 0 && space.Free < space.Total {
			space.Free += min(max(measured.Journals, 0), space.Total-space.Free)
		}
		settings := s.PoolSettings(cluster, measured.Pool)
		shortage := poolShortage{cluster: cluster, pool: measured.Pool, amount: space.Shortage(settings, minFreePercent)}
		if shortage.amount == 0 || held.Retained <= 0 {
			continue
		}

		// Without the limit of over-subscription, the shortage is the same if it is one of free space.
		settings.Ratio = ""
		lacksFreeSpace := space.Shortage(settings, minFreePercent) == shortage.amount
		shortage.isOfData = lacksFreeSpace && space.Thin && can.Blocks && s.has(measuresRetained) //mutant:purge-counts-the-size
		all = append(all, shortage)
	}
	return all
}

// limitRetainedByPools ends the retention of as many volumes as the pools need the space of.
func (s *State) limitRetainedByPools(m Meta) {
	for cl := range tree.Values(s.clusters) {
		for _, shortage := range s.poolShortages(cl.Name) {
			s.purgeForSpace(shortage, m)
		}
	}
}

// retainedIn returns the retained volumes that a member can purge from a pool.
func (s *State) retainedIn(p poolShortage) (volumes []Volume) {
	tree.EachChild(s.retained, p.cluster, func(_, id string) bool {
		v, _ := s.stored(id)
		_, isElsewhere := s.lostAt(&v)
		isInPool := v.Disk == nil && (p.pool == "" || v.PoolName() == p.pool)
		if isInPool && !isElsewhere && v.Status != StatusErrorDeleting {
			volumes = append(volumes, v)
		}
		return true
	})
	return volumes
}

// relief returns the most that the purge of a volume frees. It is zero until the volume has been measured.
func (s *State) relief(p poolShortage, v *Volume) Amount {
	if !p.isOfData {
		return Amount(v.Size) * OneGiB
	}
	const kibPerGiB = 1 << 20
	return Amount(v.Retention.UsedKiB) * OneGiB / kibPerGiB
}

// purgeForSpace gives up the most recently created volumes first, so that scratch volumes displace no
// long-lived one. The next measurement of the pool corrects what it assumes that they free.
func (s *State) purgeForSpace(p poolShortage, m Meta) {
	shortage := p.amount
	var candidates []Volume
	for _, v := range s.retainedIn(p) {
		isWorthIt := !p.isOfData || s.relief(p, &v) > p.amount/leastRelief
		switch {
		case v.busy(), s.hasExpired(&v, m.At), s.IsDelayed(ChangePurgeVolume, v.ID):
			shortage -= s.relief(p, &v)
		case isWorthIt && s.yieldsToFullPool(&v, m.At):
			candidates = append(candidates, v)
		}
	}
	slices.SortFunc(candidates, func(a, b Volume) int { return cmp.Compare(b.Index, a.Index) })

	for i, v := range candidates {
		if shortage <= 0 || i == maxEarlyPurges {
			return
		}
		shortage -= s.relief(p, &v)
		s.purgeEarly(v.ID, m)
	}
}

// RetainedToMeasure returns the retained volumes whose data a member must measure, because their pool is nearly full.
func (s *State) RetainedToMeasure(host string) (volumes []Volume) {
	svc, _ := s.Service(host)
	for _, shortage := range s.poolShortages(svc.ClusterName()) {
		for _, v := range s.retainedIn(shortage) {
			if shortage.isOfData && v.Retention.UsedKiB == 0 && !v.busy() && s.ownerFor(&v, "") == host {
				seen, _ := s.Volume(v.ID)
				volumes = append(volumes, seen)
			}
		}
	}
	return volumes
}

// MeasureRetained records how much space the data of a retained volume and of its snapshots take. Repeating it is harmless.
type MeasureRetained struct {
	Host      string `cbor:"1,keyasint"`
	ID        string `cbor:"2,keyasint"`
	DeletedAt Time   `cbor:"3,keyasint,omitempty"` // of the volume, which may have been in use again since
	Bytes     int64  `cbor:"4,keyasint,omitempty"`
}

func (c MeasureRetained) service() string { return c.Host }

func (c MeasureRetained) apply(s *State, _ Meta) error {
	v, err := s.editRetained(c.ID)
	if err != nil || v.Retention.DeletedAt != c.DeletedAt {
		return overtaken()
	}
	copies := int64(1 + len(s.VolumeSnapshots(v.ID)))
	v.Retention.UsedKiB = min(max(c.Bytes, 0)>>10, copies*v.Size<<20) + 1
	s.putVolume(v, Meta{})
	return nil
}

// yieldsToFullPool reports whether a retained volume may be purged early. One without an expiry is left to an
// operator. So is one with the longer period after a change of its zone: the secondary site is often nearly full.
func (s *State) yieldsToFullPool(v *Volume, now Time) bool {
	kept := v.Retention
	policy := s.RetentionPolicy()
	hasLongerPeriod := v.Disk == nil && policy.ZoneChangedPeriod > policy.Period && kept.ExpiresAt.Sub(kept.DeletedAt) > policy.Period
	mayYield := kept.ExpiresAt != 0 && !hasLongerPeriod && now.Sub(kept.DeletedAt) >= leastRetention
	return mayYield && !s.HasProtectedPoints(v.ID)
}
