package fsm

import (
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm/internal/dedup"
	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// RequestID returns a request id for one key and the content of one request. The state
// rejects a command with the same key and other content with [ErrReused]. The key must
// not contain a "#".
func RequestID(key, asked string) string { return key + dedup.Separator + asked }

// RecordRequest changes nothing. It makes the state remember the id of a request that
// succeeded without another command, so that a repeat has no effect.
type RecordRequest struct{}

func (RecordRequest) apply(*State, Meta) error { return nil }

// maxRefusals is how many refusals the state remembers with their facts. Of older ones it keeps only the code.
const maxRefusals = 1 << 14

// requests remembers the requests that were applied, so that a repeat gets the same answer and has no effect.
type requests struct {
	ids dedup.Set // the outcome of each is zero, or the number of the refusal's code

	refusals     tree.Map[uint64, *refused] // the last refusals, by the key of their request
	refusalOrder tree.Map[uint64, uint64]   // index -> key
}

// refused is a refusal that is remembered with its message.
type refused struct {
	ID      uint64   `cbor:"1,keyasint"`
	Index   uint64   `cbor:"2,keyasint"`
	Refusal *Refusal `cbor:"3,keyasint"`
}

func newRequests() requests {
	return requests{ids: dedup.NewSet(), refusals: tree.New[uint64, *refused](), refusalOrder: tree.New[uint64, uint64]()}
}

func (r *requests) copyFrom(s *State) {
	r.ids = s.requests.ids.Clone()
	r.refusals = tree.Copy(s.requests.refusals)
	r.refusalOrder = tree.Copy(s.requests.refusalOrder)
}

// repeated reports whether a request was applied before, and returns its refusal.
func (r *requests) repeated(request string) (seen bool, refusal error) {
	id := dedup.Hash(request)
	outcome, match := r.ids.Lookup(id)
	switch {
	case match == dedup.Unseen:
		return false, nil
	case match == dedup.Reused: //mutant:request-key-reused
		return true, refuse(ErrReused, KeyReused)
	case outcome == 0:
		return true, nil
	}

	if full, ok := r.refusals.Get(id.Key); ok {
		return true, full.Refusal
	}
	return true, refuse(codeOfNumber(outcome), RefusedBefore)
}

// remember records the outcome of a request.
func (r *requests) remember(m Meta, err error) {
	id := dedup.Hash(m.Request)
	var outcome uint8
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		outcome = numberOfCode(refusal.Code)
		r.addRefusal(&refused{id.Key, m.Index, refusal})
	}
	r.ids.Add(id, outcome, int64(m.At))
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

func (r *requests) sections(s *State) []section {
	ids := section{number: 11, count: r.ids.Records(), write: r.ids.Encode, read: readChecked(r.restore)}
	if s.format == 1 {
		ids.read = readChecked(s.restoreEitherRequests)
	}
	oldestFirst := writeEach(r.refusalOrder, func(id uint64) any { v, _ := r.refusals.Get(id); return v })
	return []section{ids, {number: 18, count: r.refusalOrder.Len(), write: oldestFirst, read: readEach(r.restoreRefusal)}}
}

func (r *requests) restore(rec *dedup.Record) error {
	if !r.ids.Restore(rec) {
		return fmt.Errorf("request ids of %d bytes: %w", len(rec.IDs), ErrInvalid)
	}
	return nil
}

func (r *requests) restoreRefusal(v *refused) {
	if v.Refusal != nil { // a damaged snapshot may lack the refusal, but its code is known
		r.addRefusal(v)
	}
}
