package replica

import (
	"hash/crc32"
	"slices"
)

// ChunkSize is the number of bytes that one checksum covers.
const ChunkSize = 4096

// Object is what an OSD reports about one data object. The zero value is an absent object.
type Object struct {
	Exists bool
	// Version changes with every write. A snapshot of the object keeps the version that it had.
	Version uint64
	Size    uint64 // bytes; the rest of the object reads as zeros
	Written int64  // Unix time of the last write, on the writer's clock
	// Checksums has the [Checksum] of each chunk, if they were asked for.
	Checksums []uint32
}

// checksum returns the checksum of a chunk, also after the end of the object.
func (o Object) checksum(chunk int) uint32 {
	if chunk >= len(o.Checksums) {
		return 0
	}
	return o.Checksums[chunk]
}

// IsZero reports whether a chunk has only zeros.
func (o Object) IsZero(chunk int) bool { return o.checksum(chunk) == 0 }

// Has reports whether a chunk has the given data.
func (o Object) Has(chunk int, data []byte) bool { return o.checksum(chunk) == Checksum(0, data) }

// Checksum continues the CRC-32C of a chunk as an OSD computes it, which is without the usual
// inversions. Beginning with 0, zeros then have the checksum 0. So a hole, written zeros and an
// absent object all compare as equal.
func Checksum(previous uint32, data []byte) uint32 {
	return ^crc32.Update(^previous, crc32.MakeTable(crc32.Castagnoli), data)
}

// Difference is where the replica of an object differs from its source.
type Difference struct {
	Source  Object
	Replica Object
	Chunks  []int // in ascending order
	// Existence means that only one site has the object, and the other shows the data of a parent.
	Existence bool
}

// Compare finds the difference between an object and its replica. Both have their checksums.
func Compare(source, replica Object, clone bool) Difference {
	d := Difference{Source: source, Replica: replica, Existence: clone && source.Exists != replica.Exists}
	for chunk := range max(len(source.Checksums), len(replica.Checksums)) {
		if source.checksum(chunk) != replica.checksum(chunk) {
			d.Chunks = append(d.Chunks, chunk)
		}
	}
	return d
}

// Empty reports whether the two objects read the same.
func (d Difference) Empty() bool { return len(d.Chunks) == 0 && !d.Existence }

// Bytes returns the size of the chunks that differ.
func (d Difference) Bytes() int64 { return int64(len(d.Chunks)) * ChunkSize }

// Confirm returns what remains of a difference in a later comparison, before which the replica has
// caught up. A chunk that has changed at the source proves nothing, because replication overwrites
// it. A write excuses only its own chunks.
func (d Difference) Confirm(later Difference) Difference {
	later.Existence = later.Existence && d.Existence && later.Source.Exists == d.Source.Exists
	later.Chunks = slices.DeleteFunc(slices.Clone(later.Chunks), func(chunk int) bool {
		_, differed := slices.BinarySearch(d.Chunks, chunk)
		written := later.Source.checksum(chunk) != d.Source.checksum(chunk) //mutant:rbd-write-hides-damage
		return !differed || written
	})
	return later
}

// Remains reports whether a later state of the replica still has the same bytes in the differing chunks.
func (d Difference) Remains(replica Object) bool {
	written := func(chunk int) bool { return replica.checksum(chunk) != d.Replica.checksum(chunk) }
	return replica.Exists == d.Replica.Exists && !slices.ContainsFunc(d.Chunks, written)
}

// Run is a series of adjacent chunks that are all zero at the source, or all not.
type Run struct {
	First int
	Count int
	Zero  bool
}

// Runs groups the differing chunks, so that a repair needs few requests and keeps holes.
func (d Difference) Runs() []Run {
	var runs []Run
	for _, chunk := range d.Chunks {
		zero := d.Source.IsZero(chunk)
		if n := len(runs) - 1; n >= 0 && runs[n].Zero == zero && runs[n].First+runs[n].Count == chunk {
			runs[n].Count++
			continue
		}
		runs = append(runs, Run{First: chunk, Count: 1, Zero: zero})
	}
	return runs
}
