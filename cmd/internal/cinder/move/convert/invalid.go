package convert

import (
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// checkRecords arranges the records, and has the state machine judge them.
func (c *converter) checkRecords() {
	fsm.Arrange(c.records)
	problems := fsm.CheckRecords(c.asSealed)

	invalid := map[fsm.RecordKey]bool{}
	for _, p := range problems {
		if canLeaveBehind(p) {
			invalid[p.Key] = true
			c.noteProblem(plan.InvalidRecords, p)
		}
	}
	if len(invalid) > 0 {
		c.leaveBehind(invalid)
		fsm.Arrange(c.records)
		problems = fsm.CheckRecords(c.asSealed)
	}
	for _, p := range problems {
		c.noteProblem(plan.Unfit, p)
	}
}

func (c *converter) noteProblem(code plan.Code, p fsm.RecordProblem) {
	c.notes.Addf(code, "%s %s: %s", p.Key.Kind, p.Key.ID, explain.Refusal(p.Why))
}

// canLeaveBehind reports whether the rest of a cloud is safe without a record. That is not so after a conflict
// between records: if two volumes name the same data, deleting the migrated one would destroy the other.
func canLeaveBehind(p fsm.RecordProblem) bool {
	kinds := []fsm.RecordKind{
		fsm.RecordVolume, fsm.RecordSnapshot, fsm.RecordQuota, fsm.RecordTypeAccess, fsm.RecordDefaultType,
	}
	conflict := p.Why.Reason == fsm.RecordsTooMany || p.Why.Reason == fsm.RecordOrphaned
	return !conflict && slices.Contains(kinds, p.Key.Kind)
}

// leaveBehind removes records, and everything that belongs to the volumes among them.
func (c *converter) leaveBehind(keys map[fsm.RecordKey]bool) {
	attached := map[string]bool{}
	kept := c.records[:0]
	for _, r := range c.records {
		parent := fsm.RecordKey{Kind: fsm.RecordVolume, ID: parentVolume(r)}
		switch {
		case !keys[r.Key()] && (parent.ID == "" || !keys[parent]):
			kept = append(kept, r)
		case r.Attachment != nil && !attached[parent.ID]:
			attached[parent.ID] = true
			c.notes.Addf(plan.AttachedVolumes, "volume %s is attached to %s", parent.ID, consumerOf(r.Attachment))
			c.notes.CountLasting(plan.AttachedVolumes)
		case r.Volume != nil:
			if i := slices.IndexFunc(c.moving, func(b plan.Backend) bool { return b.Cluster == r.Volume.Cluster }); i >= 0 {
				c.moving[i].Volumes--
			}
		}
	}
	c.records = kept
}

// parentVolume returns the id of the volume without which a record cannot exist, or "".
func parentVolume(r fsm.Record) string {
	switch {
	case r.Snapshot != nil:
		return r.Snapshot.VolumeID
	case r.Attachment != nil:
		return r.Attachment.VolumeID
	case r.Transfer != nil:
		return r.Transfer.VolumeID
	}
	return ""
}
