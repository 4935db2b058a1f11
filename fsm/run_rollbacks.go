package fsm

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// RollbacksInOrder returns the sets of a cluster that have an open rollback, in the order in which members take them.
//
// An operator's request comes first. Then come the instances in the order in which the open run recovers them, and
// then those that no run lists. Owners' requests come last, the oldest first. Otherwise, a rollback that has had two tries
// yields to the others.
func (s *State) RollbacksInOrder(cluster string) []string {
	type place struct {
		set      string
		class    int
		tries    uint64
		position uint64
	}
	run, _ := s.OpenRun(cluster)
	var places []place
	for h := range s.OpenRollbacks(cluster) {
		p := place{set: h.Set, tries: max(h.Rollback.Tries, 1)}
		if h.Rollback.Failover != "" {
			p.position = s.firstPosition(&run, h.Rollback.Volumes)
		}
		if h.Rollback.Owner != "" { //mutant:owners-restore-delays-a-failover
			kept, _ := h.Point(h.Rollback.KeepAs)
			p.class = 1
			p.position = uint64(kept.At)
		}
		places = append(places, p)
	}
	slices.SortStableFunc(places, func(a, b place) int {
		return cmp.Or(cmp.Compare(a.class, b.class), cmp.Compare(a.tries, b.tries), cmp.Compare(a.position, b.position))
	})

	sets := make([]string, len(places))
	for i, p := range places {
		sets[i] = p.set
	}
	return sets
}

// firstPosition returns the least [RunServer].Position of the instances that use some volumes.
func (s *State) firstPosition(r *Run, volumes []string) uint64 {
	first := uint64(math.MaxUint64)
	consider := func(instance string) {
		if server, isListed := r.Server(strings.ToLower(instance)); isListed && server.State != ServerLeft {
			first = min(first, server.Position)
		}
	}
	for _, id := range volumes {
		if v, _ := s.Volume(id); v.Disk != nil {
			consider(v.Disk.Owner.ID)
		}
		for _, a := range s.Attachments(id) {
			consider(a.Instance)
		}
	}
	return first
}

// notePosition sets [RunServer].Position of a reported record, given that of the last new one. It returns the next
// value for that.
func (s *State) notePosition(v, old *RunServer, last uint64) uint64 {
	v.Position = old.Position
	if v.Position != 0 || !s.has(sharesRollbacks) {
		return last
	}
	v.Position = last + 1
	return v.Position
}

// delaysHooks reports whether the hooks after a failover must wait, because they would find volumes blocked. If
// the run recovers instances, the hooks precede that and cannot wait.
func (s *State) delaysHooks(r *Run) bool {
	f, exists := s.failovers.Get(r.Failover)
	return s.has(sharesRollbacks) && exists && !r.Options.Servers && s.AwaitsRollbacks(f)
}
