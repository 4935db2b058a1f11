package fsm

import (
	"cmp"
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"unicode"
	"unicode/utf8"
)

// VolumeField is a field by which the state finds volumes without looking at the others.
type VolumeField uint8

// The fields that have an index.
const (
	ByName VolumeField = iota
	ByProject
	ByStatus

	indexedFields = iota
)

// listed is the key of a record in an index. It does not point to the record, so that most changes need not touch the indexes.
type listed struct {
	text  string
	index uint64 // see [Volume.Index]
}

func (r *record) listed() [indexedFields]listed {
	return [...]listed{ByName: {r.name, r.index}, ByProject: {r.project, r.index}, ByStatus: {string(r.status), r.index}}
}

func (a listed) compare(b listed) int {
	return cmp.Or(CompareText(a.text, b.text), cmp.Compare(a.index, b.index))
}

// CompareText orders texts as Cinder's database does: letters by their upper case.
func CompareText(a, b string) int {
	if a == b {
		return 0
	}
	for a != "" && b != "" {
		if a[0] == b[0] && a[0] < utf8.RuneSelf {
			a, b = a[1:], b[1:]
			continue
		}
		ra, na := utf8.DecodeRuneInString(a)
		rb, nb := utf8.DecodeRuneInString(b)
		if c := cmp.Compare(unicode.ToUpper(ra), unicode.ToUpper(rb)); c != 0 {
			return c
		}
		a, b = a[na:], b[nb:]
	}
	return cmp.Compare(len(a), len(b))
}

// volumeIndexes has an index for each [VolumeField].
type volumeIndexes [indexedFields]ordered[listed]

func (all *volumeIndexes) copy() (copies volumeIndexes) {
	for field, l := range all {
		copies[field] = copyOfListed(l)
	}
	return copies
}

// replace updates the indexes when record r replaces old. Either may be nil.
func (all *volumeIndexes) replace(old, r *record) {
	var oldKeys, newKeys [indexedFields]listed
	if old != nil {
		oldKeys = old.listed()
	}
	if r != nil {
		newKeys = r.listed()
	}

	for field, index := range all {
		if old != nil && r != nil && oldKeys[field] == newKeys[field] {
			continue
		}
		if old != nil {
			index.Delete(oldKeys[field])
		}
		if r != nil {
			index.Set(newKeys[field])
		}
	}
}

// load fills empty indexes. Loading sorted keys is several times faster than calling replace for each record.
func (all *volumeIndexes) load(records []*record) {
	type keyed struct {
		listed

		prefix uint64 // see sortPrefix
	}
	sorted := make([]keyed, len(records))
	for field, l := range all {
		for i, r := range records {
			v := r.listed()[field]
			sorted[i] = keyed{v, sortPrefix(v.text)}
		}
		slices.SortFunc(sorted, func(a, b keyed) int {
			if a.prefix != b.prefix {
				return cmp.Compare(a.prefix, b.prefix)
			}
			return a.compare(b.listed)
		})
		for _, v := range sorted {
			l.Load(v.listed)
		}
	}
}

// sortPrefix returns the first 8 bytes of a text in upper case, as a number. Different prefixes have the order of
// [CompareText], so a sort rarely needs to fetch the texts from memory.
func sortPrefix(text string) uint64 {
	upper := make([]byte, 0, 8+utf8.UTFMax)
	for _, r := range text {
		upper = utf8.AppendRune(upper, unicode.ToUpper(r))
		if len(upper) >= 8 {
			break
		}
	}
	return binary.BigEndian.Uint64(upper[:8])
}

// VolumesWith is like [State.Volumes], but may leave out those whose field differs from a text by
// [CompareText]. The caller must still compare, and so learns how many volumes were looked at.
func (s *State) VolumesWith(field VolumeField, text string, before uint64) iter.Seq[Volume] {
	if s.VolumeCount() == 0 {
		return s.Volumes(before)
	}

	// The index has the stored status, so it misses the volumes that only appear to be in error.
	wantsErrors := field == ByStatus && CompareText(text, string(StatusError)) == 0
	if wantsErrors && !s.allInReach() { //mutant:volumes-out-of-reach-not-listed
		return s.Volumes(before)
	}

	newest := listed{text, cmp.Or(before, math.MaxUint64) - 1}
	return func(yield func(Volume) bool) {
		s.indexes[field].Descend(newest, func(l listed) bool {
			if CompareText(l.text, text) != 0 {
				return false // past the last match
			}
			return s.yieldListed(l, yield)
		})
	}
}

// allInReach reports whether each volume has the status of its record. One that a failover has left
// behind is in error, although its record does not say so.
func (s *State) allInReach() bool {
	for cl := range s.Clusters() {
		if s.OutOfReach(cl.Name) > 0 {
			return false
		}
		for range s.BlockedVolumes(cl.Name) {
			return false
		}
		for g := range s.Moves(cl.Name, "") {
			if g.From != cl.ActiveBackendID {
				return false
			}
		}
	}
	return s.has(recordsSites)
}

// VolumesByName yields the volumes in the order of [CompareText] and then of creation, or in the
// reverse. It begins after a volume, unless that is nil.
func (s *State) VolumesByName(after *Volume, reverse bool) iter.Seq[Volume] {
	return func(yield func(Volume) bool) {
		if s.VolumeCount() == 0 {
			return
		}
		each := func(l listed) bool {
			if after != nil && l.index == after.Index {
				return true // skip the marker itself
			}
			return s.yieldListed(l, yield)
		}

		names := s.indexes[ByName]
		switch {
		case after == nil && reverse:
			names.Reverse(each)
		case after == nil:
			names.Scan(each)
		case reverse:
			names.Descend(listed{after.Name, after.Index}, each)
		default:
			names.Ascend(listed{after.Name, after.Index}, each)
		}
	}
}

// yieldListed yields the volume of an index key, unless that volume is internal.
func (s *State) yieldListed(l listed, yield func(Volume) bool) (more bool) {
	id, _ := s.volumeOrder.Get(l.index)
	v, ok := s.usersVolume(id)
	return !ok || yield(v)
}
