package fsm

import (
	"slices"
	"strings"
)

// MaxChoices is how many pools a request may offer for a new volume.
const MaxChoices = 64

// Room says how far a pool may be filled. The node that takes a request computes the limit, and Apply enforces
// it, because only the log knows what other nodes have placed meanwhile.
type Room struct {
	Pool  string `cbor:"1,keyasint,omitempty"` // empty: the whole cluster
	Limit int64  `cbor:"2,keyasint,omitempty"` // GiB that may be allocated; 0: any number
}

// hasCapacity reports whether the pool stays within its limit if gib more are allocated.
func (r Room) hasCapacity(s *State, cluster string, gib int64) bool {
	return r.Limit == 0 || gib <= r.Limit-s.Allocation(cluster, r.Pool).GiB //mutant:pool-overfilled
}

// Choice is a pool that has passed the filters for a new volume.
type Choice struct {
	Host   string `cbor:"1,keyasint"`
	Room   Room   `cbor:"2,keyasint,omitzero"`
	Seen   int64  `cbor:"3,keyasint,omitempty"` // GiB that were allocated when it was weighed
	Weight int64  `cbor:"4,keyasint,omitempty"` // the greatest wins
	Cost   int64  `cbor:"5,keyasint,omitempty"` // weight that it loses with each further GiB
}

// choose gives a volume the host and pool of the best choice that still has capacity. Among equal weights,
// the emptier pool wins, and then the first.
func (s *State) choose(v *Volume, choices []Choice) *Refusal {
	var full []string // the cluster of each choice without capacity
	var bestWeight float64
	var bestAllocated int64
	for i, c := range choices {
		svc, _ := s.Service(c.Host)
		cluster := svc.ClusterName()
		if !c.Room.hasCapacity(s, cluster, v.Size) {
			full = append(full, cluster)
			continue
		}

		// Correct the weight for what was allocated after the request's node had weighed the pool.
		allocated := s.Allocation(cluster, c.Room.Pool).GiB
		// The outer conversion forbids a fused operation, which would round differently on some processors.
		weight := float64(c.Weight) - float64(float64(c.Cost)*float64(allocated-c.Seen))

		isFirstCandidate := len(full) == i
		winsTie := weight == bestWeight && allocated < bestAllocated
		if isFirstCandidate || weight > bestWeight || winsTie {
			v.Host = c.Host
			v.Pool = c.Room.Pool
			bestWeight = weight
			bestAllocated = allocated
		}
	}

	if len(choices) > 0 && len(full) == len(choices) {
		return poolsFilled(slices.Compact(slices.Sorted(slices.Values(full)))...)
	}
	return nil
}

func poolsFilled(clusters ...string) *Refusal {
	return refuse(ErrConflict, PoolsFilled, strings.Join(clusters, ", "))
}
