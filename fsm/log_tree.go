package fsm

import (
	"cmp"
	"iter"
	"strconv"
	"strings"
	"unique"

	"github.com/tidwall/btree"
)

// tree is an ordered map that is cheap to copy. The zero tree can be read, but not written.
type tree[K cmp.Ordered, V any] struct{ entries[K, V] }

// entries is always a [btree.Map], but no field may name that type: Go would compile the methods
// of each instance again in every package that sees [State], which takes seconds for each of them.
type entries[K cmp.Ordered, V any] interface {
	Len() int
	Get(key K) (V, bool)
	Set(key K, value V) (old V, replaced bool)
	Load(key K, value V) (old V, replaced bool) // like Set, and faster for ascending keys
	Delete(key K) (V, bool)
	Min() (K, V, bool)
	Max() (K, V, bool)
	PopMin() (K, V, bool)
	Scan(yield func(K, V) bool)
	Reverse(yield func(K, V) bool)
	Ascend(from K, yield func(K, V) bool)
	Descend(from K, yield func(K, V) bool)
}

func newTree[K cmp.Ordered, V any]() tree[K, V] { return tree[K, V]{new(btree.Map[K, V])} }

// copyOf returns a tree that changes independently of t, and can be written. A copy costs two
// atomic writes, which the many trees that are usually empty can save.
func copyOf[K cmp.Ordered, V any](t tree[K, V]) tree[K, V] {
	if m, ok := t.entries.(*btree.Map[K, V]); ok && m.Len() > 0 {
		return tree[K, V]{m.Copy()}
	}
	return newTree[K, V]()
}

func (t tree[K, V]) Len() int {
	if t.entries == nil {
		return 0
	}
	return t.entries.Len()
}

func (t tree[K, V]) Get(key K) (value V, ok bool) {
	if t.entries == nil {
		return value, false
	}
	return t.entries.Get(key)
}

func (t tree[K, V]) Min() (key K, value V, ok bool) {
	if t.entries == nil {
		return key, value, false
	}
	return t.entries.Min()
}

func (t tree[K, V]) Max() (key K, value V, ok bool) {
	if t.entries == nil {
		return key, value, false
	}
	return t.entries.Max()
}

func (t tree[K, V]) Scan(yield func(K, V) bool) {
	if t.entries != nil {
		t.entries.Scan(yield)
	}
}

func (t tree[K, V]) Reverse(yield func(K, V) bool) {
	if t.entries != nil {
		t.entries.Reverse(yield)
	}
}

func (t tree[K, V]) Ascend(from K, yield func(K, V) bool) {
	if t.entries != nil {
		t.entries.Ascend(from, yield)
	}
}

func (t tree[K, V]) Descend(from K, yield func(K, V) bool) {
	if t.entries != nil {
		t.entries.Descend(from, yield)
	}
}

// childKey returns the key of an entry that belongs to parent. These keys keep the entries
// of one parent adjacent and in order.
func childKey(parent, child string) string { return parent + "/" + child }

func indexKey(i uint64) string {
	digits := strconv.FormatUint(i, 16)
	return strings.Repeat("0", 16-len(digits)) + digits
}

// eachChild calls fn for every entry of parent, in order, until fn returns false.
func eachChild[V any](m tree[string, V], parent string, fn func(key string, value V) bool) {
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
func values[K cmp.Ordered, V any](m tree[K, *V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		m.Scan(func(_ K, v *V) bool { return yield(*v) })
	}
}

// newestFirst yields the records that order lists before a log index, newest first. A
// before of zero starts with the newest.
func newestFirst[V any](order tree[uint64, string], get func(string) (V, bool), before uint64) iter.Seq[V] {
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

// intern returns the shared copy of a string that many records hold, such as a host.
// Without it, a million volumes would keep a million copies.
func intern(v string) string {
	if v == "" {
		return ""
	}
	return unique.Make(v).Value()
}
