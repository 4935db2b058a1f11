package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Audit is the progress of the usage audit. The leader derives the audit's notices from the records, so they take
// no space in the outbox, and a log entry only moves a position.
type Audit struct {
	Since    Time   `cbor:"1,keyasint,omitempty"` // no period that ended before is owed
	Reported Time   `cbor:"2,keyasint,omitempty"` // end of the last period that was reported
	Ending   Time   `cbor:"3,keyasint,omitempty"` // end of the period that is being reported
	After    string `cbor:"4,keyasint,omitempty"` // the last record that was reported for it
}

// On reports whether the state keeps deleted records for an audit.
func (a Audit) On() bool { return a.Since != 0 }

// Owed returns a time in the oldest period that is not reported yet.
func (a Audit) Owed() Time { return max(a.Since, a.Reported) }

// position returns the last record that was reported for a period.
func (a Audit) position(end Time) string {
	if end != a.Ending {
		return ""
	}
	return a.After
}

// skipTo skips the periods that have ended, because the service that ran then, such as Cinder, audits them.
func (a *Audit) skipTo(now Time) {
	if a.On() {
		*a = Audit{Since: max(a.Since, now), Reported: a.Reported}
	}
}

// auditedKinds returns the kinds of records that the audit reports. A further kind also needs a case
// in [State.billedIDs] and in [Notice.billed].
func auditedKinds() []string { return []string{ofBackup, ofSnapshot, ofVolume} }

// billedIDs yields the ids of the records of a kind, from one on.
func (s *State) billedIDs(kind, from string) iter.Seq[string] {
	switch kind {
	case ofVolume:
		return keysFrom(s.volumes, from)
	case ofBackup:
		return keysFrom(s.backups, from)
	}
	return keysFrom(s.snapshots, from)
}

func keysFrom[V any](m tree.Map[string, V], from string) iter.Seq[string] {
	return func(yield func(string) bool) {
		m.Ascend(from, func(key string, _ V) bool { return yield(key) })
	}
}

// keepForAudit keeps a record that leaves the state until its last period is reported.
func (s *State) keepForAudit(n *Notice, m Meta) {
	key, _, _ := n.billed()
	if key == "" || !s.outbox.Audit.On() {
		return
	}
	if p, ok := s.packNotice(n, s.outbox.DeletedBytes, m); ok {
		p.Key = key
		s.putDeleted(p)
	}
}

// keepForgotten keeps the records that a restore has forgotten for the audit of their last period.
func (s *State) keepForgotten(before *State, m Meta) {
	if !s.outbox.Audit.On() {
		return
	}
	for _, kind := range auditedKinds() {
		for id := range before.billedIDs(kind, "") {
			if _, revived := s.revived.Get(tree.ChildKey(kind, id)); !revived && !s.hasBilled(kind, id) {
				s.keepForAudit(new(before.notice(kind, id)), m)
			}
		}
	}
}

func (s *State) hasBilled(kind, id string) bool {
	for first := range s.billedIDs(kind, id) {
		return first == id
	}
	return false
}

func (t *outboxTable) putDeleted(p *packedNotice) {
	if old, replaced := t.deleted.Set(p.Key, p); replaced {
		t.outbox.DeletedBytes -= old.size()
	}
	t.outbox.DeletedBytes += p.size()
}

// Existed looks at up to limit records that the audit of a period has not passed yet. It returns a
// notice for each that existed within the period, and the command that records them as reported.
// Limit must be positive.
func (s *State) Existed(begin, end Time, limit int) (notices []Notice, next AdvanceAudit) {
	next = AdvanceAudit{End: end, From: s.outbox.Audit.position(end)}
	keys := s.auditKeys(next.From, limit)
	if len(keys) == limit {
		next.To = keys[limit-1]
	}

	for _, key := range keys {
		kind, id, _ := strings.Cut(key, "/")
		n := s.notice(kind, id)
		_, status, _ := n.billed()

		// A deleted record is reported as it last was, unless it was deleted before the period began.
		_, revived := s.revived.Get(key)
		isDeleted := n.Event == "" || (revived && !status.healthy())
		if isDeleted {
			last, ok := s.deleted.Get(key)
			if !ok || last.At <= begin {
				continue
			}
			n = last.unpack()
		}

		if _, _, created := n.billed(); created < end {
			n.Event = kind + ".exists"
			n.At = end
			notices = append(notices, n)
		}
	}
	return notices, next
}

// auditKeys returns the next keys of records, deleted or not. They share one order, so a record
// that is deleted during the audit is reported once.
func (s *State) auditKeys(after string, limit int) (keys []string) {
	take := func(prefix string, ids iter.Seq[string]) {
		most := len(keys) + limit
		for id := range ids {
			if key := prefix + id; key != after {
				keys = append(keys, key)
			}
			if len(keys) == most {
				return
			}
		}
	}

	// Take up to limit keys from each table, then merge them and keep the first.
	take("", keysFrom(s.deleted, after)) //mutant:deleted-volumes-not-audited
	for _, kind := range auditedKinds() {
		prefix := tree.ChildKey(kind, "")
		if from, within := strings.CutPrefix(after, prefix); within {
			take(prefix, s.billedIDs(kind, from))
		} else if after < prefix {
			take(prefix, s.billedIDs(kind, ""))
		}
	}

	slices.Sort(keys)
	keys = slices.Compact(keys)
	return keys[:min(len(keys), limit)]
}

// AdvanceAudit records that the broker has confirmed a part of a period's audit. It changes nothing
// unless the audit is at From.
type AdvanceAudit struct {
	End  Time   `cbor:"1,keyasint"`
	From string `cbor:"2,keyasint,omitempty" chars:"512"`
	To   string `cbor:"3,keyasint,omitempty" chars:"512"` // empty: the period is complete
}

func (c AdvanceAudit) apply(s *State, _ Meta) error { //nolint:unparam // as all commands
	a := &s.outbox.Audit
	if !a.On() || c.End <= a.Owed() || c.From != a.position(c.End) {
		return nil
	}

	// Drop the deleted records whose last period has now been reported.
	var reported []*packedNotice
	s.deleted.Ascend(c.From, func(key string, p *packedNotice) bool {
		within := c.To == "" || key <= c.To
		if within && p.At <= c.End {
			reported = append(reported, p)
		}
		return within
	})
	for _, p := range reported {
		s.deleted.Delete(p.Key)
		s.outbox.DeletedBytes -= p.size()
	}

	a.After = c.To
	if c.To == "" { // the period is complete
		a.Reported = c.End
		a.Ending = 0
	} else {
		a.Ending = c.End
	}
	return nil
}
