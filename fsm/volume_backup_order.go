package fsm

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// LogPosition says when a volume had the data of a backup, without relying on a clock. The incarnation comes
// first, because a recovery continues from an older log index. The zero value means unknown.
type LogPosition struct {
	Incarnation uint64 `cbor:"1,keyasint,omitempty"`
	Index       uint64 `cbor:"2,keyasint,omitempty"` // a place, see [State.place]
}

// IsZero reports whether the position is unknown.
func (p LogPosition) IsZero() bool { return p == LogPosition{} }

// Compare returns a negative number if p is before other, and a positive one if p is after it.
func (p LogPosition) Compare(other LogPosition) int {
	return cmp.Or(cmp.Compare(p.Incarnation, other.Incarnation), cmp.Compare(p.Index, other.Index))
}

// positionOf returns the position of the record that has a place in its list.
func (s *State) positionOf(place uint64) LogPosition {
	position := LogPosition{Index: place}
	for r := range tree.Values(s.recoveries) {
		if r.Index <= s.createdIn(place) {
			position.Incarnation = r.Incarnation
		}
	}
	return position
}

// BackupPosition returns the position of a backup's data, or the zero value if only its timestamp is known.
// For a backup from before log format 6, the position follows from its record or its snapshot.
func (s *State) BackupPosition(b *VolumeBackup) LogPosition {
	if !b.Position.IsZero() || b.WasImported() {
		return b.Position
	}
	if b.SnapshotID == "" {
		return s.positionOf(b.Index)
	}
	if sn, exists := s.snapshots.Get(b.SnapshotID); exists {
		return s.positionOf(min(sn.Index, b.Index))
	}
	return LogPosition{}
}

// WasImported is true if Imported is, and also for an import before log format 5, which set only the account.
// No schedule existed then.
func (b *VolumeBackup) WasImported() bool { return b.Imported || (b.Account != "" && b.Schedule == "") }

// SortNewestFirst sorts the backups of one volume by the position of their data. A backup without a position
// counts as just newer than all backups with an earlier timestamp. Equal backups keep their order.
func SortNewestFirst[T any](backups []T, describe func(*T) (LogPosition, Time)) {
	type ranked struct {
		backup    *T
		position  LogPosition
		at        Time
		estimated int // 1 if the position is that of another backup
	}
	all := make([]ranked, len(backups))
	for i, b := range backups {
		all[i].backup = &b
		all[i].position, all[i].at = describe(&b)
	}

	slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Compare(a.at, b.at) })
	var latest LogPosition
	for i, r := range all {
		if r.position.IsZero() {
			all[i].position = latest
			all[i].estimated = 1
		} else if r.position.Compare(latest) > 0 {
			latest = r.position
		}
	}

	slices.SortStableFunc(all, func(a, b ranked) int {
		byPosition := b.position.Compare(a.position) //mutant:backups-ordered-by-the-clock
		return cmp.Or(byPosition, cmp.Compare(b.estimated, a.estimated), cmp.Compare(b.at, a.at))
	})
	for i, r := range all {
		backups[i] = *r.backup
	}
}

// hasOlderData reports whether a backup has older data than another of the same volume.
func (s *State) hasOlderData(b, other *VolumeBackup) bool {
	position := s.BackupPosition(b)
	otherPosition := s.BackupPosition(other)
	if position.IsZero() || otherPosition.IsZero() || !s.has(ordersBackupsByLog) {
		return b.DataAt < other.DataAt
	}
	return position.Compare(otherPosition) < 0
}
