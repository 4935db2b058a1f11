package replica

import (
	"cmp"
	"slices"
)

// Extent is a range of bytes. It excludes End.
type Extent struct{ Start, End uint64 }

// Len returns the number of bytes.
func (e Extent) Len() uint64 { return e.End - e.Start }

// MergeExtents sorts extents, drops empty ones, and joins those that are at most gap bytes apart.
func MergeExtents(extents []Extent, gap uint64) (merged []Extent) {
	byStart := func(a, b Extent) int { return cmp.Compare(a.Start, b.Start) }
	for _, e := range slices.SortedFunc(slices.Values(extents), byStart) {
		last := len(merged) - 1
		switch {
		case e.Len() == 0:
		case last >= 0 && e.Start <= merged[last].End+gap:
			merged[last].End = max(merged[last].End, e.End)
		default:
			merged = append(merged, e)
		}
	}
	return merged
}

// Striping says where the bytes of an image are in its objects. Count objects form a set, and take one
// Unit of bytes each in turn. By default, Count is 1 and Unit is ObjectSize.
type Striping struct{ ObjectSize, Unit, Count uint64 }

// SetOf returns the range of the image that an object shares with the others of its set.
func (s Striping) SetOf(object uint64) Extent {
	size := s.ObjectSize * s.Count
	start := object / s.Count * size
	return Extent{start, start + size}
}

// InImage returns the offset in the image of a byte of an object.
func (s Striping) InImage(object, offset uint64) uint64 {
	unit := offset/s.Unit*s.Count + object%s.Count
	return s.SetOf(object).Start + unit*s.Unit + offset%s.Unit
}

// InObject returns the range of an object that holds bytes of an extent of the image. It may be empty.
func (s Striping) InObject(object uint64, e Extent) Extent {
	return Extent{s.bytesBefore(object, e.Start), s.bytesBefore(object, e.End)}
}

// bytesBefore returns how many bytes of an object precede an offset of the image.
func (s Striping) bytesBefore(object, offset uint64) uint64 {
	set := s.SetOf(object)
	inSet := min(max(offset, set.Start), set.End) - set.Start
	stripe := s.Unit * s.Count
	ownStart := object % s.Count * s.Unit
	inOwnUnit := min(max(inSet%stripe, ownStart)-ownStart, s.Unit)
	return inSet/stripe*s.Unit + inOwnUnit
}

// Pieces divides an extent of an object into parts of at most limit bytes that are contiguous in the image.
func (s Striping) Pieces(e Extent, limit uint64) (pieces []Extent) {
	for start := e.Start; start < e.End; {
		endOfUnit := (start/s.Unit + 1) * s.Unit
		end := min(e.End, endOfUnit, start+limit)
		pieces = append(pieces, Extent{start, end})
		start = end
	}
	return pieces
}
