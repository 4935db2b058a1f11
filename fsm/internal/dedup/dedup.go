// Package dedup remembers the ids of the requests that the state has applied, each with one byte for its
// outcome. It holds millions of them, and forgets them by the time of the log, so every replica forgets alike.
//
// All times are in microseconds.
package dedup

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// These constants bound how long a set remembers a request id, in log time, and how
// many ids it remembers. Fewer than 15,900 requests a second never reach the limits on
// the number. That is the throughput of the log under the heaviest load. An id takes about
// 25 bytes (BenchmarkRequests), and two more in a filter.
const (
	rememberedFor = int64(11 * time.Minute / time.Microsecond) // ten minutes, and one more for leaders whose clocks differ //mutant:requests-forgotten-early
	generationFor = int64(2 * time.Minute / time.Microsecond)
	longestStep   = int64(10 * time.Second / time.Microsecond) // by which one entry can advance the age of the log
	maxRequests   = 12 << 20                                   //mutant:requests-remembered-by-count
	maxGeneration = 2 << 20
)

// Separator separates the key of a request id from the content of the request.
const Separator = "#"

// ID is a hashed request id.
type ID struct {
	Key     uint64
	content answer // with the outcome zero
}

// answer is the hash of a request's content. Its lowest byte holds the outcome instead.
type answer uint64

const outcomeMask = 0xff

// Hash hashes the key and the content of a request id separately. If the id holds no content, more
// bits of the key's hash take its place. They tell apart two ids with the same Key.
func Hash(request string) ID {
	key, content, hasContent := strings.Cut(request, Separator)
	sum := sha256.Sum256([]byte(key))
	id := ID{Key: binary.BigEndian.Uint64(sum[:]), content: answer(binary.BigEndian.Uint64(sum[8:]))}
	if hasContent {
		sum = sha256.Sum256([]byte(content))
		id.content = answer(binary.BigEndian.Uint64(sum[:]))
	}
	id.content &^= outcomeMask
	return id
}

// Set is a set of request ids. It keeps them in generations, and drops a whole generation when its
// newest id is old enough. The zero Set can be read and cloned, but not written.
//
// Age is the time of the log. It follows the clock of the leader that appended an entry,
// but it never goes back, and one entry advances it by at most [longestStep]. A leader
// whose clock is an hour ahead therefore makes the others forget only ten seconds too
// early.
type Set struct {
	most, ofGeneration int // maximum number of ids, in all and in a generation

	clock       int64 // time of the last request
	age         int64 // sum of the steps between requests
	generations []*generation
}

// generation holds the ids of one span of time. Only the newest one changes.
type generation struct {
	began, ended int64 // ages of its first and its last id
	ids          tree.Map[uint64, answer]
	filter       idFilter // of ids; nil in the newest one
}

func (g *generation) get(id uint64) (answer, bool) {
	if g.filter != nil && !g.filter.mayHave(id) {
		return 0, false
	}
	return g.ids.Get(id)
}

// NewSet returns an empty set.
func NewSet() Set { return Set{most: maxRequests, ofGeneration: maxGeneration} }

// Clone returns a set that changes independently of s. The two share all generations but the newest.
func (s *Set) Clone() Set {
	c := *s
	c.generations = slices.Clone(s.generations)
	if g := s.newest(); g != nil {
		c.generations[len(c.generations)-1] = &generation{began: g.began, ended: g.ended, ids: tree.Copy(g.ids)}
	}
	return c
}

// Match says what a set knows of an id.
type Match uint8

// The results of [Set.Lookup].
const (
	Unseen   Match = iota // the key is new, or forgotten
	Repeated              // the key came before, with the same content
	Reused                // the key came before, with other content
)

// Lookup searches for an id. The outcome is that of the earlier request if the match is [Repeated].
func (s *Set) Lookup(id ID) (outcome uint8, match Match) {
	for _, g := range slices.Backward(s.generations) {
		a, ok := g.get(id.Key)
		if !ok {
			continue
		}
		if a&^outcomeMask != id.content {
			return 0, Reused
		}
		return uint8(a & outcomeMask), Repeated //nolint:gosec // the lowest byte
	}
	return 0, Unseen
}

// Add remembers an id with its outcome. At is the time of the request's log entry, or zero if it is unknown.
func (s *Set) Add(id ID, outcome uint8, at int64) {
	s.tick(at)
	s.current().ids.Set(id.Key, id.content|answer(outcome))
	s.forget()
}

// tick advances the age of the log to the time of an entry.
func (s *Set) tick(at int64) {
	if at == 0 {
		return // an entry without a time
	}
	if s.clock != 0 {
		s.age += min(max(at-s.clock, 0), longestStep) //mutant:request-clock-of-one-leader
	}
	s.clock = at
}

// current returns the generation that takes new ids.
func (s *Set) current() *generation {
	if g := s.newest(); g != nil && s.age-g.began < generationFor && g.ids.Len() < s.ofGeneration {
		g.ended = s.age
	} else {
		s.addGeneration(s.age, s.age)
	}
	return s.newest()
}

// newest returns nil before the first request.
func (s *Set) newest() *generation {
	if len(s.generations) == 0 {
		return nil
	}
	return s.generations[len(s.generations)-1]
}

func (s *Set) addGeneration(began, ended int64) {
	if g := s.newest(); g != nil {
		g.filter = filterOf(g.ids)
	}
	s.generations = append(s.generations, &generation{began: began, ended: ended, ids: tree.New[uint64, answer]()})
}

// forget drops the generations that are old enough, and the oldest ones while there are
// too many ids.
func (s *Set) forget() {
	count := 0
	for _, g := range s.generations {
		count += g.ids.Len()
	}
	drop := 0
	for _, g := range s.generations[:len(s.generations)-1] {
		if s.age-g.ended <= rememberedFor && count <= s.most { //mutant:requests-without-bound
			break
		}
		count -= g.ids.Len()
		drop++
	}
	s.generations = slices.Delete(s.generations, 0, drop)
}
