package fsm

import (
	"cmp"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// MaxOutbox bounds the bytes of the notices that wait for the broker, and again those of the
// deleted records that wait for the audit. Beyond it, the state drops new ones and counts them.
const MaxOutbox = 256 << 20

// Outbox says whether the state records notices, and how far they are sent.
type Outbox struct {
	On     bool   `cbor:"1,keyasint,omitempty"`
	Audit  Audit  `cbor:"2,keyasint,omitzero"`  // zero without an audit
	Last   uint64 `cbor:"3,keyasint,omitempty"` // number of the newest notice
	Lost   uint64 `cbor:"4,keyasint,omitempty"` // notices and deleted records dropped because the outbox was full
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
	n.Number = p.Number
	n.At = p.At
	return n
}

type outboxTable struct {
	outbox  Outbox
	notices tree.Map[uint64, *packedNotice]
	deleted tree.Map[string, *packedNotice] // kind/id of each record that the audit has yet to report
	revived tree.Map[string, *string]       // kind/id of each deleted record that a restore has brought back

	pendingNotices *[]Notice // of the entry that is being applied; nil if it posts none
}

func (t *outboxTable) copyFrom(s *State) {
	t.outbox = s.outbox
	t.notices = tree.Copy(s.notices)
	t.deleted = tree.Copy(s.deleted)
	t.revived = tree.Copy(s.revived)
}

func (t *outboxTable) sections(*State) []section {
	head := tree.New[int, *Outbox]()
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
		o.Waiting = s.notices.Len()
		o.Oldest = first.At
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
	// A revived record is not billed until it is usable, see markRevived.
	key, status, _ := n.billed()
	if _, revived := s.revived.Get(key); revived {
		if n.Gone || status.healthy() {
			s.revived.Delete(key)
		}
		if !status.healthy() { //mutant:restored-volume-billed-again
			return
		}
	}

	p, fits := s.packNotice(n, s.outbox.Bytes, m)
	if fits {
		s.outbox.Last++
		p.Number = s.outbox.Last
		s.putNotice(p)
	}
	if n.Gone {
		s.keepForAudit(n, m)
	}
}

// packNotice encodes a notice, or counts it as lost if adding it to usedBytes would exceed [MaxOutbox].
func (s *State) packNotice(n *Notice, usedBytes int, m Meta) (*packedNotice, bool) {
	body, err := cbor.Marshal(n)
	p := &packedNotice{At: m.At, Body: body}
	if err != nil || usedBytes+p.size() > MaxOutbox {
		s.outbox.Lost = s.outbox.Lost + 1
		s.outbox.LostAt = m.At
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
	s.outbox.On = c.On
	switch {
	case !c.On:
		empty(&s.outboxTable)
	case c.Audit:
		s.outbox.Audit.Since = cmp.Or(s.outbox.Audit.Since, m.At)
	default: // notices continue without the audit
		s.outbox.Audit = Audit{}
		s.outbox.DeletedBytes = 0
		s.deleted = tree.New[string, *packedNotice]()
	}
	return nil
}

// StrikeNotices drops the notices that the broker has confirmed.
type StrikeNotices struct {
	Through uint64 `cbor:"1,keyasint"` // number of the last one
}

func (c StrikeNotices) apply(s *State, _ Meta) error { //nolint:unparam // as all commands
	for s.notices.Len() > 0 {
		number, p, _ := s.notices.Min()
		if number > c.Through { //mutant:unsent-notices-struck
			break
		}
		s.notices.PopMin()
		s.outbox.Bytes -= p.size()
	}
	return nil
}

// dropOutdatedNotices is for a state that continues from a backup. The deployment that wrote the backup
// has gone on to send its notices, and to audit the periods since.
func (s *State) dropOutdatedNotices(now Time) {
	s.notices = tree.New[uint64, *packedNotice]()
	s.outbox.Bytes = 0
	s.outbox.Audit.skipTo(now)
}

// markRevived notes that a restore has brought back a record whose deletion was notified. It has no data, so
// it is not billed unless an administrator finds it usable.
func (s *State) markRevived(kind, id string) {
	if s.outbox.On {
		key := tree.ChildKey(kind, id)
		s.revived.Set(key, &key)
	}
}
