package evidence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
)

// primary is the initial site of every cluster.
const primary = "default"

// cell is one slot of one volume.
type cell struct {
	volume string
	slot   int
}

// step is an event in the life of a cell: an access, or a switch of the site.
type step struct {
	at       int64
	access   *Access
	failover *client.Failover
	since    int64 // for a forced switch: later writes may be lost
}

// checkData checks what hosts read from their volumes. A planned failover loses no
// acknowledged write. A forced one may lose writes made since the start of the last
// complete round of replication. Hosts never read data that no host has written. Once a
// host has read a value, the value stays until the next write.
func (e *Evidence) checkData(found *Verdict) {
	switches := e.switches()
	cells := map[cell][]step{}
	for i := range e.Data {
		a := &e.Data[i]
		c := cell{a.Volume, a.Slot}
		if len(cells[c]) == 0 {
			cells[c] = slices.Clone(switches)
		}
		cells[c] = append(cells[c], step{at: a.End, access: a})
	}
	keys := slices.SortedFunc(maps.Keys(cells), func(a, b cell) int {
		return cmp.Or(strings.Compare(a.volume, b.volume), cmp.Compare(a.slot, b.slot))
	})
	for _, c := range keys {
		steps := cells[c]
		slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
		follow(c, steps, found)
	}
}

// switches returns the committed switches of the site, in order.
func (e *Evidence) switches() []step {
	ends := map[string]int64{}
	starts := map[string]int64{}
	for _, l := range e.lines() {
		switch {
		case l.starts() && starts[l.Failover] == 0:
			starts[l.Failover] = l.MonoNS
		case l.ends() && l.ok():
			ends[l.Failover] = l.MonoNS
		}
	}
	var all []step
	for i := range e.Final.Failovers {
		f := &e.Final.Failovers[i]
		if f.Epoch == 0 || f.From == f.Target || ends[f.ID] == 0 {
			continue
		}
		s := step{at: ends[f.ID], failover: f}
		if f.Mode == client.Forced {
			s.since = e.bound(f, starts[f.ID])
		}
		all = append(all, s)
	}
	return all
}

// bound returns a time before which all writes are at the target of a forced failover. The
// target has all writes from before the start of the last complete round. That round
// started after the end of the one before it, so bound returns the last look before that
// end. Without two such rounds there is no bound.
func (e *Evidence) bound(f *client.Failover, start int64) int64 {
	var rounds []Round
	for _, r := range e.Rounds {
		switch {
		case r.Site != f.Target || r.By > start:
		case r.Source != f.From:
			rounds = nil
		default:
			rounds = append(rounds, r)
		}
	}
	if len(rounds) < 2 {
		return 0
	}
	return rounds[len(rounds)-2].After
}

// seen is the set of values that a cell may have held from a time on.
type seen struct {
	from int64
	seqs map[int64]bool
}

// follow checks the steps of one cell.
func follow(c cell, steps []step, found *Verdict) {
	past := []seen{{seqs: map[int64]bool{0: true}}}
	site := primary
	now := func() map[int64]bool { return past[len(past)-1].seqs }
	for _, s := range steps {
		switch a := s.access; {
		case a == nil:
			past = append(past, seen{s.at, s.survivors(past)})
			site = s.failover.Target
		case a.Site != site:
			// A forced failover does not close the old site. Hosts that are still attached
			// to it read and write data that are lost.
		case a.Write:
			next := map[int64]bool{a.Seq: true}
			if a.Failed != "" {
				maps.Copy(next, now())
			}
			past = append(past, seen{a.Begin, next})
		case !now()[a.Seq]:
			found.add("data", fmt.Sprintf("data.json: volume %s slot %d at %d", c.volume, c.slot, a.End),
				"a host found write %d at %s under epoch %d, which must hold one of %v", a.Seq, a.Site, a.Epoch, slices.Sorted(maps.Keys(now())))
			past = append(past, seen{a.Begin, map[int64]bool{a.Seq: true}})
		default:
			past = append(past, seen{a.Begin, map[int64]bool{a.Seq: true}})
		}
	}
}

// survivors returns the values that the target may hold after a switch.
func (s step) survivors(past []seen) map[int64]bool {
	if s.failover.Mode != client.Forced {
		return past[len(past)-1].seqs
	}
	all := map[int64]bool{}
	for i, p := range past {
		if over := i+1 < len(past) && past[i+1].from < s.since; !over {
			maps.Copy(all, p.seqs)
		}
	}
	return all
}
