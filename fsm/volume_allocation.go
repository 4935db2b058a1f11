package fsm

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Allocation is what the log's volumes take of a pool.
type Allocation struct {
	Volumes int64
	GiB     int64 // with the extensions that are under way
	Pending int64 // those of the GiB that a member has yet to create

	Retained int64 // those of the GiB that deleted volumes take
}

func (a Allocation) plus(times int64, b Allocation) Allocation {
	return Allocation{a.Volumes + times*b.Volumes, a.GiB + times*b.GiB, a.Pending + times*b.Pending, a.Retained + times*b.Retained}
}

// Allocation returns that of a pool, or of the whole cluster if pool is empty.
func (s *State) Allocation(cluster, pool string) (sum Allocation) {
	if pool != "" {
		sum, _ = s.allocated.Get(tree.ChildKey(cluster, pool))
		return sum
	}
	tree.EachChild(s.allocated, cluster, func(_ string, a Allocation) bool {
		sum = sum.plus(1, a)
		return true
	})
	return sum
}

// PoolName returns the pool of a volume, or "" if nothing has named one.
func (v *Volume) PoolName() string { return poolOf(v.Pool, v.Origin.Host, v.ProviderData) }

// poolOf falls back on the host that Cinder gave a volume, and then on the note in which the host
// of Cinder's drivers keeps a choice of its own.
func poolOf(placed, origin, providerData string) string {
	_, imported, _ := strings.Cut(origin, "#")
	var kept struct{ Pool string }
	if placed == "" && imported == "" && strings.Contains(providerData, `"pool"`) && json.Unmarshal([]byte(providerData), &kept) == nil {
		return kept.Pool
	}
	return cmp.Or(placed, imported)
}

// portion is what one volume adds to the allocation of a pool. It depends only on the volume's record
// and operations, so a state that is read from a snapshot has the same sums.
type portion struct {
	Allocation

	cluster, pool string
}

func (s *State) portionOf(r *record) portion {
	if r == nil {
		return portion{}
	}
	more := r.rare()
	isDisk := more.lifecycle != nil && more.lifecycle.disk != nil
	if more.uncreated || isDisk { // Nova has a pool of its own
		return portion{}
	}
	growth, _ := s.growing.Get(r.id)
	p := portion{Volumes: 1, GiB: r.size + growth, Pending: growth, cluster: r.ClusterName()}
	if r.status == StatusCreating && !more.nominal {
		p.Pending = p.GiB
	}
	if more.role == RoleRetained {
		p.Retained = p.GiB
	}
	if r.optional != nil && r.optional.rare != nil {
		p.pool = poolOf(more.pool, more.origin.Value().Host, more.providerData)
	}
	return p
}

// reallocate replaces one portion by another.
func (s *State) reallocate(was, is portion) {
	if was != is {
		s.allocate(-1, was)
		s.allocate(1, is)
	}
}

func (s *State) allocate(times int64, p portion) {
	if p == (portion{}) {
		return
	}
	key := tree.ChildKey(p.cluster, p.pool)
	sum, _ := s.allocated.Get(key)
	if sum = sum.plus(times, p.Allocation); sum == (Allocation{}) {
		s.allocated.Delete(key)
	} else {
		s.allocated.Set(key, sum)
	}
}

// grow counts the GiB of an extension that begins, or takes them back when it ends.
func (s *State) grow(volume string, gib int64) {
	r, _ := s.volumes.Get(volume)
	was := s.portionOf(r)
	if before, _ := s.growing.Get(volume); before+gib == 0 {
		s.growing.Delete(volume)
	} else {
		s.growing.Set(volume, before+gib)
	}
	s.reallocate(was, s.portionOf(r))
}
