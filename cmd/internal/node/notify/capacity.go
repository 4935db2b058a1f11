package notify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
)

// capacityEvery is how often the leader checks the capacity of the pools, as Cinder's services do.
const capacityEvery = time.Minute

// capacity is what this node last sent about the pools.
type capacity struct {
	at   time.Time
	sent map[string]string // the figures as text, by cluster
}

// sendCapacity sends the figures of each cluster in which they have changed. The next figures
// replace lost ones, so they need no outbox.
func (s *Sender) sendCapacity(ctx context.Context) error {
	if time.Since(s.capacity.at) < capacityEvery {
		return nil
	}
	s.capacity.at = time.Now()

	state := s.log.Applied()
	if state.Moving() != nil { // during a migration, Cinder may be sending its own
		return nil
	}

	next := capacity{at: s.capacity.at, sent: map[string]string{}}
	for cl := range state.Clusters() {
		all := figuresOf(state, cl.Name)
		next.sent[cl.Name] = fmt.Sprint(all)
		if next.sent[cl.Name] == s.capacity.sent[cl.Name] {
			continue
		}

		messages := make([]message, len(all))
		for i, f := range all {
			messages[i] = s.newMessage("capacity."+f.kind, "capacity", f.name, fsm.TimeOf(next.at), fields{
				"name_to_id": f.name, "total": f.total, "free": f.free, "allocated": f.allocated, "provisioned": f.provisioned,
				"virtual_free": f.virtualFree, "reported_at": stamp(state.Space(cl.Name).At),
			})
		}
		if err := s.publish(ctx, messages); err != nil {
			return err
		}
	}

	s.capacity = next
	return nil
}

// figures are the capacity of a pool or a backend, in GiB.
type figures struct {
	kind, name                                       string
	total, free, allocated, provisioned, virtualFree float64
}

func (f *figures) add(other figures) {
	f.total += other.total
	f.free += other.free
	f.allocated += other.allocated
	f.provisioned += other.provisioned
	f.virtualFree += other.virtualFree
}

// figuresOf returns the figures of each pool whose size is known, followed by their sum for the backend.
func figuresOf(state *fsm.State, cluster string) (all []figures) {
	abilities, _ := state.Abilities(cluster)
	gib := func(a fsm.Amount) float64 { return float64(a) / float64(fsm.OneGiB) }
	sum := figures{kind: "backend", name: cluster}

	for _, space := range state.Space(cluster).Pools {
		if space.Total < 0 || space.Free < 0 {
			continue
		}

		// A backend with a single pool may have no settings for it.
		pool := scheduler.Pool{Space: space, GiB: state.Allocation(cluster, space.Pool).GiB}
		if i := slices.IndexFunc(abilities.Pools, func(p fsm.Pool) bool { return p.Name == space.Pool }); i >= 0 {
			pool.Pool = abilities.Pools[i]
		}

		current := pool.Space.With(pool.GiB)
		f := figures{
			kind:        "pool",
			name:        inPool(cluster, space.Pool),
			total:       gib(current.Total),
			free:        gib(current.Free),
			allocated:   float64(pool.GiB),
			provisioned: gib(current.Provisioned),
			virtualFree: pool.VirtualFree(),
		}
		sum.add(f)
		all = append(all, f)
	}

	if all == nil {
		return nil
	}
	return append(all, sum)
}
