package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// These constants bound how long the state remembers a request id, in log time, and how
// many ids it remembers. Fewer than 15,900 requests a second never reach the limits on
// the number. That is the throughput of the log under the heaviest load. An id takes about
// 25 bytes (BenchmarkRequests), and two more in a filter.
const (
	rememberedFor = Time(11 * time.Minute / time.Microsecond) // ten minutes, and one more for leaders whose clocks differ //mutant:requests-forgotten-early
	generationFor = Time(2 * time.Minute / time.Microsecond)
	longestStep   = Time(10 * time.Second / time.Microsecond) // by which one entry can advance the age of the log
	maxRequests   = 12 << 20                                  //mutant:requests-remembered-by-count
	maxGeneration = 2 << 20
	maxRefusals   = 1 << 14 // refusals that are remembered with their message
)

// askedMark separates the key of a request id from the content of the request.
const askedMark = "#"

// RequestID returns a request id for one key and the content of one request. The state
// rejects a command with the same key and other content with [ErrReused]. The key must
// not contain a "#".
func RequestID(key, asked string) string { return key + askedMark + asked }

// RecordRequest changes nothing. It makes the state remember the id of a request that
// succeeded without another command, so that a repeat has no effect.
type RecordRequest struct{}

func (RecordRequest) apply(*State, Meta) error { return nil }

// requests remembers the requests that were applied. It keeps an id as a 64-bit number,
// and the content and the outcome of the request as another one. Ids are kept in
// generations, and a whole generation is dropped when its newest id is old enough.
//
// Age is the time of the log. It follows the clock of the leader that appended an entry,
// but it never goes back, and one entry advances it by at most [longestStep]. A leader
// whose clock is an hour ahead therefore makes the others forget only ten seconds too
// early.
type requests struct {
	most, ofGeneration int // maximum number of ids, in all and in a generation

	clock       Time // time of the last request
	age         Time // sum of the steps between requests
	generations []*generation

	refusals     tree.Map[uint64, *refused] // the last refusals, by id
	refusalOrder tree.Map[uint64, uint64]   // index -> id
}

// generation holds the ids of one span of time. Only the newest one changes.
type generation struct {
	began, ended Time // ages of its first and its last id
	ids          tree.Map[uint64, answer]
	filter       idFilter // of ids; nil in the newest one
}

func (g *generation) get(id uint64) (answer, bool) {
	if g.filter != nil && !g.filter.mayHave(id) {
		return 0, false
	}
	return g.ids.Get(id)
}

// refused is a refusal that is remembered with its message.
type refused struct {
	ID      uint64   `cbor:"1,keyasint"`
	Index   uint64   `cbor:"2,keyasint"`
	Refusal *Refusal `cbor:"3,keyasint"`
}

// answer identifies the content of a request. Its lowest byte is the outcome: zero, or
// the number of the refusal's code.
type answer uint64

func (a answer) asked() answer { return a &^ 0xff }

// hashed returns the number that stands for a request id, and the one for the request's
// content. If the id holds no content, the second number is also a hash of the id. It
// then tells apart two ids with the same first number.
func hashed(request string) (id uint64, asked answer) {
	key, what, ok := strings.Cut(request, askedMark)
	sum := sha256.Sum256([]byte(key))
	id, asked = binary.BigEndian.Uint64(sum[:]), answer(binary.BigEndian.Uint64(sum[8:]))
	if ok {
		sum = sha256.Sum256([]byte(what))
		asked = answer(binary.BigEndian.Uint64(sum[:]))
	}
	return id, asked.asked()
}

func newRequests() requests {
	return requests{most: maxRequests, ofGeneration: maxGeneration, refusals: tree.New[uint64, *refused](), refusalOrder: tree.New[uint64, uint64]()}
}

func (r *requests) copyFrom(s *State) {
	from := &s.requests
	*r = requests{
		most: from.most, ofGeneration: from.ofGeneration, clock: from.clock, age: from.age,
		refusals: tree.Copy(from.refusals), refusalOrder: tree.Copy(from.refusalOrder),
	}
	r.generations = slices.Clone(from.generations)
	if g := from.newest(); g != nil {
		r.generations[len(r.generations)-1] = &generation{began: g.began, ended: g.ended, ids: tree.Copy(g.ids)}
	}
}

// repeated reports whether a request was applied before, and returns its refusal.
func (r *requests) repeated(request string) (seen bool, refusal error) {
	id, asked := hashed(request)
	for _, g := range slices.Backward(r.generations) {
		a, ok := g.get(id)
		switch {
		case !ok:
			continue
		case a.asked() != asked: //mutant:request-key-reused
			return true, refuse(ErrReused, KeyReused)
		case a == asked:
			return true, nil
		}
		if full, ok := r.refusals.Get(id); ok {
			return true, full.Refusal
		}
		code := codeOfNumber(uint8(a & 0xff)) //nolint:gosec // the lowest byte
		return true, refuse(code, RefusedBefore)
	}
	return false, nil
}

// remember records the outcome of a request.
func (r *requests) remember(m Meta, err error) {
	id, a := hashed(m.Request)
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		a |= answer(numberOfCode(refusal.Code))
		r.addRefusal(&refused{id, m.Index, refusal})
	}
	r.tick(m.At)
	r.current().ids.Set(id, a)
	r.forget()
}

func (r *requests) addRefusal(v *refused) {
	if before, ok := r.refusals.Set(v.ID, v); ok {
		r.refusalOrder.Delete(before.Index)
	}
	r.refusalOrder.Set(v.Index, v.ID)
	if r.refusalOrder.Len() > maxRefusals {
		_, oldest, _ := r.refusalOrder.PopMin()
		r.refusals.Delete(oldest)
	}
}

// tick advances the age of the log to the time of an entry.
func (r *requests) tick(at Time) {
	if at == 0 {
		return // an entry without a time
	}
	if r.clock != 0 {
		r.age += min(max(at-r.clock, 0), longestStep) //mutant:request-clock-of-one-leader
	}
	r.clock = at
}

// current returns the generation that takes new ids.
func (r *requests) current() *generation {
	if g := r.newest(); g != nil && r.age-g.began < generationFor && g.ids.Len() < r.ofGeneration {
		g.ended = r.age
	} else {
		r.addGeneration(r.age, r.age)
	}
	return r.newest()
}

// newest returns nil before the first request.
func (r *requests) newest() *generation {
	if len(r.generations) == 0 {
		return nil
	}
	return r.generations[len(r.generations)-1]
}

func (r *requests) addGeneration(began, ended Time) {
	if g := r.newest(); g != nil {
		g.filter = filterOf(g.ids)
	}
	r.generations = append(r.generations, &generation{began: began, ended: ended, ids: tree.New[uint64, answer]()})
}

// forget drops the generations that are old enough, and the oldest ones while there are
// too many ids.
func (r *requests) forget() {
	count := 0
	for _, g := range r.generations {
		count += g.ids.Len()
	}
	drop := 0
	for _, g := range r.generations[:len(r.generations)-1] {
		if r.age-g.ended <= rememberedFor && count <= r.most { //mutant:requests-without-bound
			break
		}
		count -= g.ids.Len()
		drop++
	}
	r.generations = slices.Delete(r.generations, 0, drop)
}

// Remembered ids are written as bytes, thousands of them in a record, because there may
// be millions.
const (
	idBytes      = 16 // an id and its answer
	idsInARecord = 4096
)

// requestsRecord is a part of a generation of request ids, in order of the ids.
type requestsRecord struct {
	Clock Time   `cbor:"1,keyasint,omitempty"`
	Age   Time   `cbor:"2,keyasint,omitempty"`
	Began Time   `cbor:"3,keyasint,omitempty"`
	Ended Time   `cbor:"4,keyasint,omitempty"`
	First bool   `cbor:"5,keyasint,omitempty"` // the first record of its generation
	IDs   []byte `cbor:"6,keyasint"`
}

func (r *requests) sections(s *State) []section {
	ids := section{number: 11, write: r.writeIDs, read: readChecked(r.restore)}
	if s.format == 1 {
		ids.read = readChecked(s.restoreEitherRequests)
	}
	for _, g := range r.generations {
		ids.count += (g.ids.Len() + idsInARecord - 1) / idsInARecord
	}
	oldestFirst := writeEach(r.refusalOrder, func(id uint64) any { v, _ := r.refusals.Get(id); return v })
	return []section{ids, {number: 18, count: r.refusalOrder.Len(), write: oldestFirst, read: readEach(r.restoreRefusal)}}
}

func (r *requests) writeIDs(enc *cbor.Encoder) error {
	for _, g := range r.generations {
		if err := r.encodeGeneration(enc, g); err != nil {
			return err
		}
	}
	return nil
}

func (r *requests) encodeGeneration(enc *cbor.Encoder, g *generation) (err error) {
	rec := requestsRecord{Clock: r.clock, Age: r.age, Began: g.began, Ended: g.ended, First: true}
	left := g.ids.Len()
	g.ids.Scan(func(id uint64, a answer) bool {
		rec.IDs = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(rec.IDs, id), uint64(a))
		if left--; left > 0 && len(rec.IDs) < idsInARecord*idBytes {
			return true
		}
		err = enc.Encode(rec)
		rec.First, rec.IDs = false, rec.IDs[:0]
		return err == nil
	})
	return err
}

func (r *requests) restore(rec *requestsRecord) error {
	if len(rec.IDs)%idBytes != 0 || !rec.First && len(r.generations) == 0 {
		return fmt.Errorf("request ids of %d bytes: %w", len(rec.IDs), ErrInvalid)
	}
	r.clock, r.age = rec.Clock, rec.Age
	if rec.First {
		r.addGeneration(rec.Began, rec.Ended)
	}
	g := r.newest()
	for ids := rec.IDs; len(ids) > 0; ids = ids[idBytes:] {
		g.ids.Set(binary.BigEndian.Uint64(ids), answer(binary.BigEndian.Uint64(ids[8:])))
	}
	return nil
}

func (r *requests) restoreRefusal(v *refused) {
	if v.Refusal != nil { // a damaged snapshot may lack the refusal, but its code is known
		r.addRefusal(v)
	}
}
