package fsm

import (
	"cmp"
	"iter"
	"strconv"
	"strings"

	"github.com/tidwall/btree"
)

// childKey returns the key of an entry that belongs to parent. These keys keep the entries
// of one parent adjacent and in order.
func childKey(parent, child string) string { return parent + "/" + child }

func indexKey(i uint64) string {
	digits := strconv.FormatUint(i, 16)
	return strings.Repeat("0", 16-len(digits)) + digits
}

// eachChild calls fn for every entry of parent, in order, until fn returns false.
func eachChild[V any](m *btree.Map[string, V], parent string, fn func(key string, value V) bool) {
	prefix := parent + "/"
	m.Ascend(prefix, func(key string, value V) bool {
		return strings.HasPrefix(key, prefix) && fn(key, value)
	})
}

// deref returns a copy of a record that a tree lookup returned, which the caller may
// keep.
func deref[V any](v *V, _ bool) (V, bool) {
	if v == nil {
		var zero V
		return zero, false
	}
	return *v, true
}

// values yields the records of a tree in the order of their keys.
func values[K cmp.Ordered, V any](m *btree.Map[K, *V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		m.Scan(func(_ K, v *V) bool { return yield(*v) })
	}
}

// newestFirst yields the records that order lists before a log index, newest first. A
// before of zero starts with the newest.
func newestFirst[V any](order *btree.Map[uint64, string], get func(string) (V, bool), before uint64) iter.Seq[V] {
	return func(yield func(V) bool) {
		visit := func(_ uint64, id string) bool {
			v, ok := get(id)
			return !ok || yield(v)
		}
		if before == 0 {
			order.Reverse(visit)
			return
		}
		order.Descend(before-1, visit)
	}
}

// copyTree makes one tree a copy of another. A copy costs two atomic writes, which the many
// trees that are usually empty can save.
func copyTree[K cmp.Ordered, V any](to, from *btree.Map[K, V]) {
	if to.Len() > 0 || from.Len() > 0 {
		*to = *from.Copy()
	}
}

// nextIn returns the place of a new record in an order. That is the one of its entry, unless that has
// made several records: they take the following numbers, until the log has caught up.
func (s *State) nextIn(order *btree.Map[uint64, string], m Meta) uint64 {
	if s.format < 3 {
		return m.Index
	}
	newest, _, _ := order.Max()
	return max(s.place(m), newest+1)
}
