// Package tree has the ordered, copy-on-write map in which the state keeps its records and indexes.
// A copy takes the same short time at any size, and the order of iteration is that of the keys.
package tree

import (
	"cmp"
	"iter"
	"strconv"
	"strings"

	"github.com/tidwall/btree"
)

// Map is an ordered map that is cheap to copy. The zero Map can be read, but not written.
type Map[K cmp.Ordered, V any] struct{ entries[K, V] }

// entries is always a [btree.Map], but no field may name that type: Go would compile the methods
// of each instance again in every package that sees fsm.State, which takes seconds for each of them.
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

// New returns an empty map that can be written.
func New[K cmp.Ordered, V any]() Map[K, V] { return Map[K, V]{new(btree.Map[K, V])} }

// Copy returns a tree that changes independently of t, and can be written. A copy costs two
// atomic writes, which the many trees that are usually empty can save.
func Copy[K cmp.Ordered, V any](t Map[K, V]) Map[K, V] {
	if m, ok := t.entries.(*btree.Map[K, V]); ok && m.Len() > 0 {
		return Map[K, V]{m.Copy()}
	}
	return New[K, V]()
}

// Len returns the number of entries.
func (t Map[K, V]) Len() int {
	if t.entries == nil {
		return 0
	}
	return t.entries.Len()
}

// Get returns the value of a key.
func (t Map[K, V]) Get(key K) (value V, ok bool) {
	if t.entries == nil {
		return value, false
	}
	return t.entries.Get(key)
}

// Min returns the entry with the least key.
func (t Map[K, V]) Min() (key K, value V, ok bool) {
	if t.entries == nil {
		return key, value, false
	}
	return t.entries.Min()
}

// Max returns the entry with the greatest key.
func (t Map[K, V]) Max() (key K, value V, ok bool) {
	if t.entries == nil {
		return key, value, false
	}
	return t.entries.Max()
}

// Scan yields all entries in ascending order.
func (t Map[K, V]) Scan(yield func(K, V) bool) {
	if t.entries != nil {
		t.entries.Scan(yield)
	}
}

// Reverse yields all entries in descending order.
func (t Map[K, V]) Reverse(yield func(K, V) bool) {
	if t.entries != nil {
		t.entries.Reverse(yield)
	}
}

// Ascend yields the entries from a key upward, including that key.
func (t Map[K, V]) Ascend(from K, yield func(K, V) bool) {
	if t.entries != nil {
		t.entries.Ascend(from, yield)
	}
}

// Descend yields the entries from a key downward, including that key.
func (t Map[K, V]) Descend(from K, yield func(K, V) bool) {
	if t.entries != nil {
		t.entries.Descend(from, yield)
	}
}

// ChildKey returns the key of an entry that belongs to parent. These keys keep the entries
// of one parent adjacent and in order.
func ChildKey(parent, child string) string { return parent + "/" + child }

// IndexKey returns a key for a log index. Such keys sort like their indexes.
func IndexKey(i uint64) string {
	digits := strconv.FormatUint(i, 16)
	return strings.Repeat("0", 16-len(digits)) + digits
}

// EachChild calls fn for every entry of parent, in order, until fn returns false.
func EachChild[V any](m Map[string, V], parent string, fn func(key string, value V) bool) {
	prefix := parent + "/"
	m.Ascend(prefix, func(key string, value V) bool {
		return strings.HasPrefix(key, prefix) && fn(key, value)
	})
}

// HasChild reports whether parent has any entry.
func HasChild[V any](m Map[string, V], parent string) bool {
	found := false
	EachChild(m, parent, func(string, V) bool {
		found = true
		return false
	})
	return found
}

// Values yields the records of a tree in the order of their keys.
func Values[K cmp.Ordered, V any](m Map[K, *V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		m.Scan(func(_ K, v *V) bool { return yield(*v) })
	}
}

// NewestFirst yields the records that order lists before a log index, newest first. A
// before of zero starts with the newest.
func NewestFirst[V any](order Map[uint64, string], get func(string) (V, bool), before uint64) iter.Seq[V] {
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
