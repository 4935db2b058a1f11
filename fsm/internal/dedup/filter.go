package dedup

import (
	"math/bits"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// idFilter is a Bloom filter of request ids, with two bytes for each. Nearly every request is new, and
// would have to be searched in all generations. An id is a hash already: its high bits choose a word,
// and its low ones three bits of that word.
type idFilter []uint64

func filterOf(ids tree.Map[uint64, answer]) idFilter {
	f := make(idFilter, ids.Len()/4+1)
	for id := range ids.Scan {
		word, mask := f.place(id)
		f[word] |= mask
	}
	return f
}

// mayHave is true for each id of the filter, and for about one other in a hundred.
func (f idFilter) mayHave(id uint64) bool {
	word, mask := f.place(id)
	return f[word]&mask == mask
}

func (f idFilter) place(id uint64) (word, mask uint64) {
	word, _ = bits.Mul64(id, uint64(len(f)))
	return word, 1<<(id&63) | 1<<(id>>6&63) | 1<<(id>>12&63)
}
