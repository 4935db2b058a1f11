package notify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
)

// capacityEvery is how often the leader looks at the figures of the pools, as Cinder's services do.
const capacityEvery = time.Minute

// capacity is what this node last sent about the pools.
type capacity struct {
	at   time.Time
	told map[string]string // by cluster
}

// sendCapacity sends the figures of each cluster in which they have changed. The next figures
// replace lost ones, so they need no outbox.
func (s *Sender) sendCapacity(ctx context.Context) error {
	if time.Since(s.capacity.at) < capacityEvery {
		return nil
	}
	s.capacity.at = time.Now()

	state, next := s.log.Applied(), capacity{at: s.capacity.at, told: map[string]string{}}
	if state.Moving() != nil { // Cinder may be sending its own
		return nil
	}

	for cl := range state.Clusters() {
		all := figuresOf(state, cl.Name)
		next.told[cl.Name] = fmt.Sprint(all)
		if next.told[cl.Name] == s.capacity.told[cl.Name] {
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

// figures are those of a pool or a backend, in GiB.
type figures struct {
	kind, name                                       string
	total, free, allocated, provisioned, virtualFree float64
}

// figuresOf returns those of each pool whose size is known, and then their sum.
func figuresOf(state *fsm.State, cluster string) (all []figures) {
	able, _ := state.Abilities(cluster)
	gib := func(a fsm.Amount) float64 { return float64(a) / float64(fsm.OneGiB) }
	sum := figures{kind: "backend", name: cluster}

	for _, space := range state.Space(cluster).Pools {
		if space.Total < 0 || space.Free < 0 {
			continue
		}

		p := scheduler.Pool{Space: space, GiB: state.Allocation(cluster, space.Pool).GiB}
		if i := slices.IndexFunc(able.Pools, func(one fsm.Pool) bool { return one.Name == space.Pool }); i >= 0 { // an only pool may have no settings
			p.Pool = able.Pools[i]
		}

		now := p.Space.With(p.GiB)
		f := figures{"pool", inPool(cluster, space.Pool), gib(now.Total), gib(now.Free), float64(p.GiB), gib(now.Provisioned), p.VirtualFree()}
		sum.total, sum.free, sum.allocated = sum.total+f.total, sum.free+f.free, sum.allocated+f.allocated
		sum.provisioned, sum.virtualFree = sum.provisioned+f.provisioned, sum.virtualFree+f.virtualFree
		all = append(all, f)
	}

	if all == nil {
		return nil
	}
	return append(all, sum)
}
