package sim

import (
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// upTo returns the committed entries up to an index.
func (o *oracle) upTo(index uint64) []*raft.Log {
	o.mu.Lock()
	defer o.mu.Unlock()
	if index > uint64(len(o.log)) {
		o.violate("recovery: a backup reaches up to entry %d, and %d are committed", index, len(o.log))
		return nil
	}
	return slices.Clone(o.log[:index])
}

// copyOf returns the entries in the copy of a member. The last ones may not be committed.
// Those that came with a snapshot are in no log of the member, but they are committed. The
// oracle learns of an entry without a command only from the next command, and that may be lost.
func (o *oracle) copyOf(m *Member, read *raftnode.Copy) (entries []*raft.Log) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := uint64(1); i <= read.End.Index; i++ {
		e, ok := m.disk.archived(i)
		switch {
		case ok:
		case i <= uint64(len(o.log)):
			e = o.log[i-1]
		case i > read.State.Index():
			e = &raft.Log{Index: i, Term: read.End.Term, Type: raft.LogNoop}
		default:
			o.violate("recovery: entry %d, which %s has in a snapshot, was never committed", i, m.ID)
			return nil
		}
		if i <= min(m.shown.Load(), uint64(len(o.log))) && e.Term != o.log[i-1].Term {
			o.violate("G13: entry %d was committed in term %d, and is of term %d in the copy of %s", i, o.log[i-1].Term, e.Term, m.ID)
		}
		entries = append(entries, e)
	}
	return entries
}

// fork returns the checker of a deployment that continues with a copy. The copy must hold
// every entry up to its last index, because only later ones may be lost.
func (o *oracle) fork(entries []*raft.Log, copied *fsm.State) *oracle {
	o.mu.Lock()
	defer o.mu.Unlock()
	next := newOracle(o.arrays, newMoments(o.now), o.stats, o.now)
	next.continued, next.state, next.ended, next.earlier = true, o.origin.Clone(), maps.Clone(o.ended), o.earlier
	began := next.state.Index()
	for request, e := range o.requests {
		if e.index <= began {
			next.requests[request] = e
		}
	}
	for name, versions := range o.was {
		next.was[name] = slices.DeleteFunc(slices.Clone(versions), func(cl fsm.Cluster) bool { return cl.Index > began })
	}
	for _, e := range entries {
		next.log = append(next.log, e)
		if e.Type == raft.LogCommand && e.Index > began {
			next.replay(e)
		}
	}
	want, err := next.state.Digest()
	got, err2 := copied.Digest()
	if err != nil || err2 != nil || got != want {
		o.violate("G13: the copy up to entry %d is not the state that the entries up to %d produce", copied.Index(), len(entries))
	}
	return next
}

// replay applies an entry that was checked before the recovery.
func (o *oracle) replay(e *raft.Log) {
	meta, cmd, err := decode(e)
	if err != nil {
		o.violate("entry %d cannot be read: %v", e.Index, err)
		return
	}
	before := map[string]fsm.Cluster{}
	for cl := range o.state.Clusters() {
		before[cl.Name] = cl
	}
	refused := o.state.Apply(meta, cmd)
	for cl := range o.state.Clusters() {
		if before[cl.Name] != cl {
			o.was[cl.Name] = append(o.was[cl.Name], cl)
		}
	}
	if _, repeats := o.requests[meta.Request]; meta.Request != "" && !repeats {
		o.requests[meta.Request] = effect{index: e.Index, by: o.now(), refusal: refused}
	}
}

// begin adds the recovery itself, which takes the place of an entry.
func (o *oracle) begin(r fsm.Recovery, has fsm.Directory) {
	o.state, _ = fsm.Recover(o.state, r, has)
	for cl := range o.state.Clusters() {
		if cl.Index == r.Index {
			o.was[cl.Name] = append(o.was[cl.Name], cl)
		}
	}
	o.origin = o.state.Clone()
	for uint64(len(o.log)) < r.Index {
		o.log = append(o.log, &raft.Log{Index: uint64(len(o.log)) + 1, Type: raft.LogNoop})
	}
}

// leave records that a recovery has left the deployment behind.
func (o *oracle) leave() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.left = true
}

// contest records whether nodes that the recovery left behind may still use the storage.
func (o *oracle) contest(may bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.contested = may
}

// isContested reports what contest has recorded.
func (o *oracle) isContested() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.contested
}

// retire checks the promises of a deployment that a recovery has left behind. Nothing is
// left of its logs.
func (o *oracle) retire() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.g13Promises()
}
