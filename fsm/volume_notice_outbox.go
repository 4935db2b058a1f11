package fsm

import (
	"cmp"

	"github.com/fxamacker/cbor/v2"
)

// MaxOutbox bounds the bytes of the notices that wait for the broker, and again those of the
// deleted records that wait for the audit. Beyond it, the state drops new ones and counts them.
const MaxOutbox = 256 << 20

// Outbox says whether the state records notices, and how far they are sent.
type Outbox struct {
	On     bool   `cbor:"1,keyasint,omitempty"`
	Audit  Audit  `cbor:"2,keyasint,omitzero"`  // zero without an audit
	Last   uint64 `cbor:"3,keyasint,omitempty"` // number of the newest notice
	Lost   uint64 `cbor:"4,keyasint,omitempty"` // notices and deleted records that found no room
	LostAt Time   `cbor:"5,keyasint,omitempty"` // of the last of them

	Waiting      int  `cbor:"-"` // derived: notices that the broker has not confirmed
	Oldest       Time `cbor:"-"` // derived: of the first of them
	Bytes        int  `cbor:"-"` // derived: what they count against [MaxOutbox]
	DeletedBytes int  `cbor:"-"` // derived: the same for deleted records
}

// Full returns the share of the outbox that is taken, from 0 to 1.
func (o Outbox) Full() float64 { return float64(max(o.Bytes, o.DeletedBytes)) / MaxOutbox }

// packedNotice is the stored form of a [Notice]. It takes a third of the memory, and has a size.
type packedNotice struct {
	Number uint64 `cbor:"1,keyasint,omitempty"`
	Key    string `cbor:"2,keyasint,omitempty"` // of a deleted record, in place of Number
	At     Time   `cbor:"3,keyasint,omitempty"`
	Body   []byte `cbor:"4,keyasint,omitempty"`
}

// packedOverhead is about the memory that a stored notice takes beside its texts.
const packedOverhead = 96

func (p *packedNotice) size() int { return len(p.Body) + len(p.Key) + packedOverhead }

func (p *packedNotice) unpack() (n Notice) {
	if cbor.Unmarshal(p.Body, &n) != nil { // only in a snapshot that someone has edited
		n = Notice{}
	}
	n.Number, n.At = p.Number, p.At
	return n
}

type outboxTable struct {
	outbox  Outbox
	notices tree[uint64, *packedNotice]
	deleted tree[string, *packedNotice] // kind/id of each record that the audit has yet to report
	revived tree[string, *string]       // kind/id of each deleted record that a restore has brought back

	news *[]Notice // of the entry that is being applied; nil if it tells nothing
}

func (t *outboxTable) copyFrom(s *State) {
	t.outbox, t.notices, t.deleted, t.revived = s.outbox, copyOf(s.notices), copyOf(s.deleted), copyOf(s.revived)
}

func (t *outboxTable) sections(*State) []section {
	head := newTree[int, *Outbox]()
	if t.outbox.On {
		head.Set(0, &t.outbox)
	}
	return []section{
		sectionOf(40, head, func(o *Outbox) { t.outbox = *o }),
		sectionOf(41, t.notices, t.putNotice),
		sectionOf(42, t.deleted, t.putDeleted),
		sectionOf(43, t.revived, func(key *string) { t.revived.Set(*key, key) }),
	}
}

func (t *outboxTable) putNotice(p *packedNotice) {
	t.notices.Load(p.Number, p)
	t.outbox.Bytes += p.size()
}

// Outbox returns the state of the notifications.
func (s *State) Outbox() Outbox {
	o := s.outbox
	if _, first, ok := s.notices.Min(); ok {
		o.Waiting, o.Oldest = s.notices.Len(), first.At
	}
	return o
}

// Notices returns the oldest notices that the broker has not confirmed, up to limit.
func (s *State) Notices(limit int) (owed []Notice) {
	s.notices.Scan(func(_ uint64, p *packedNotice) bool {
		if len(owed) < limit {
			owed = append(owed, p.unpack())
		}
		return len(owed) < limit
	})
	return owed
}

// enqueueNotice puts a notice into the outbox.
func (s *State) enqueueNotice(n *Notice, m Meta) {
	key, status, _ := n.billed()
	if _, revived := s.revived.Get(key); revived {
		if n.Gone || status.healthy() {
			s.revived.Delete(key)
		}
		if !status.healthy() { //mutant:restored-volume-billed-again
			return
		}
	}
	if p, ok := s.packNotice(n, s.outbox.Bytes, m); ok {
		s.outbox.Last++
		p.Number = s.outbox.Last
		s.putNotice(p)
	}
	if n.Gone {
		s.keepForAudit(n, m)
	}
}

// packNotice packs a notice, or counts it as lost if it has no room beside so many bytes.
func (s *State) packNotice(n *Notice, taken int, m Meta) (*packedNotice, bool) {
	body, err := cbor.Marshal(n)
	p := &packedNotice{At: m.At, Body: body}
	if err != nil || taken+p.size() > MaxOutbox {
		s.outbox.Lost, s.outbox.LostAt = s.outbox.Lost+1, m.At
		return nil, false
	}
	return p, true
}

// SetNotifying says whether the state records notices, and keeps deleted records for an audit.
// Turning either off drops what it holds.
type SetNotifying struct {
	On    bool `cbor:"1,keyasint,omitempty"`
	Audit bool `cbor:"2,keyasint,omitempty"`
}

func (c SetNotifying) apply(s *State, m Meta) error { //nolint:unparam // as all commands
	switch s.outbox.On = c.On; {
	case !c.On:
		empty(&s.outboxTable)
	case c.Audit:
		s.outbox.Audit.Since = cmp.Or(s.outbox.Audit.Since, m.At)
	default:
		s.outbox.Audit, s.outbox.DeletedBytes, s.deleted = Audit{}, 0, newTree[string, *packedNotice]()
	}
	return nil
}

// StrikeNotices drops the notices that the broker has confirmed.
type StrikeNotices struct {
	Through uint64 `cbor:"1,keyasint"` // number of the last one
}

func (c StrikeNotices) apply(s *State, _ Meta) error { //nolint:unparam // as all commands
	for number, p, ok := s.notices.Min(); ok && number <= c.Through; number, p, ok = s.notices.Min() { //mutant:unsent-notices-struck
		s.notices.PopMin()
		s.outbox.Bytes -= p.size()
	}
	return nil
}

// dropOutdatedNotices is for a state that continues from a backup. The deployment that wrote the backup
// has gone on to send its notices, and to audit the periods since.
func (s *State) dropOutdatedNotices(now Time) {
	s.notices, s.outbox.Bytes = newTree[uint64, *packedNotice](), 0
	s.outbox.Audit.skipTo(now)
}

// markRevived notes that a restore has brought back a record whose deletion was told. It has no data, so
// it is not billed unless an administrator finds it usable.
func (s *State) markRevived(kind, id string) {
	if key := childKey(kind, id); s.outbox.On {
		s.revived.Set(key, &key)
	}
}
