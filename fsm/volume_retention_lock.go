package fsm

import (
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// While retention is locked, a request that would destroy retained data or shorten its retention only
// records a [DelayedChange]. That includes lifting the lock. The delay runs on the retention clock, so
// neither a token nor a wrong date can shorten it.

// The bounds of [RetentionPolicy].Lock.
const (
	minRetentionLock = time.Hour
	maxRetentionLock = 30 * 24 * time.Hour
)

// maxDueChanges bounds the changes that one entry makes.
const maxDueChanges = 256

// ChangeKind says what a [DelayedChange] does.
type ChangeKind string

// Values of ChangeKind.
const (
	ChangeSetRetention   ChangeKind = "set-retention"
	ChangeSetSchedule    ChangeKind = "set-schedule"
	ChangeDeleteSchedule ChangeKind = "delete-schedule"
	ChangeUnfollowVolume ChangeKind = "unfollow-volume" // see [FollowedSubject]
	ChangePurgeVolume    ChangeKind = "purge-volume"
	ChangePurgeBackup    ChangeKind = "purge-backup"
	ChangeForgetBackup   ChangeKind = "forget-backup"
	ChangeSetPoints      ChangeKind = "set-points"
)

// DelayedChange is a request that waits for the delay of the retention lock. A subject has at most one,
// and a later request about the subject replaces it.
type DelayedChange struct {
	Kind        ChangeKind    `cbor:"1,keyasint"`
	Subject     string        `cbor:"2,keyasint,omitempty"` // the name of a schedule or a cluster, or the id of a volume or backup
	RequestedAt Time          `cbor:"3,keyasint,omitempty"`
	Due         time.Duration `cbor:"4,keyasint,omitempty"` // on the retention clock

	Policy   RetentionPolicy `cbor:"5,keyasint,omitzero"`                             // with [ChangeSetRetention]
	Schedule BackupSchedule  `cbor:"6,keyasint,omitzero"`                             // with [ChangeSetSchedule]
	Points   PointPolicy     `cbor:"20,keyasint,omitzero" json:",omitzero" since:"7"` // with [ChangeSetPoints]

	RequestedBy string `cbor:"7,keyasint,omitempty"` // empty for a purge that the limit of retained volumes has caused
}

// changeKey is the same for all kinds of changes to one subject.
func changeKey(kind ChangeKind, subject string) string {
	switch kind {
	case ChangeDeleteSchedule:
		kind = ChangeSetSchedule
	case ChangeForgetBackup:
		kind = ChangePurgeBackup
	case ChangeSetRetention, ChangeSetSchedule, ChangeUnfollowVolume, ChangePurgeVolume, ChangePurgeBackup, ChangeSetPoints:
	}
	return tree.ChildKey(string(kind), subject)
}

func (t *retentionTable) putDelayedChange(c *DelayedChange) {
	t.delayedChanges.Set(changeKey(c.Kind, c.Subject), c)
}

// DelayedChanges yields the changes that wait for the retention lock.
func (s *State) DelayedChanges() iter.Seq[DelayedChange] { return tree.Values(s.delayedChanges) }

// DelayedChangeCount returns their number.
func (s *State) DelayedChangeCount() int { return s.delayedChanges.Len() }

// IsDelayed reports whether a change to a subject waits for the retention lock.
func (s *State) IsDelayed(kind ChangeKind, subject string) bool {
	_, waits := s.delayedChanges.Get(changeKey(kind, subject))
	return waits
}

// DueAt estimates when a delayed change takes effect. The retention clock advances in steps, so the estimate
// keeps its first value until the clock has really fallen behind.
func (s *State) DueAt(c DelayedChange, now Time) Time {
	first := c.RequestedAt.add(s.RetentionPolicy().Lock + maxClockStep)
	present := now.add(max(c.Due-s.RetentionClock(), 0))
	if present.Sub(first).Abs() <= maxClockStep {
		return first
	}
	return present
}

func (s *State) isRetentionLocked() bool { return s.RetentionPolicy().Lock > 0 }

// delayChange starts the delay of a change. Repeating a request changes neither its start nor its user.
func (s *State) delayChange(c DelayedChange, m Meta) {
	earlier, _ := deref(s.delayedChanges.Get(changeKey(c.Kind, c.Subject)))
	if earlier.Kind == c.Kind && earlier.Policy == c.Policy && earlier.Schedule == c.Schedule && earlier.Points == c.Points {
		return
	}
	c.RequestedAt = m.At
	c.Due = s.RetentionClock() + s.RetentionPolicy().Lock + maxClockStep
	s.putDelayedChange(&c)
}

func (s *State) cancelChange(kind ChangeKind, subject string) {
	s.delayedChanges.Delete(changeKey(kind, subject))
}

func (s *State) cancelAllChanges() { s.delayedChanges = tree.New[string, *DelayedChange]() }

// makeDueChanges leaves a change that the state refuses for the next advance of the clock. For example, a
// backup waits until its increments are gone.
func (s *State) makeDueChanges(m Meta) {
	made := 0
	for _, c := range slices.Collect(s.DelayedChanges()) {
		if c.Due > s.RetentionClock() || made == maxDueChanges { //mutant:locked-change-made-early
			continue
		}
		if s.makeChange(&c, made, m) == nil {
			s.cancelChange(c.Kind, c.Subject)
			made++
		}
	}
}

// makeChange makes a change as the nth one of this entry.
func (s *State) makeChange(c *DelayedChange, n int, m Meta) error {
	switch c.Kind {
	case ChangeSetRetention:
		s.putRetentionPolicy(&c.Policy)
	case ChangeSetSchedule:
		s.putBackupSchedule(c.Schedule, m)
	case ChangeDeleteSchedule:
		s.dropBackupSchedule(c.Subject)
	case ChangeSetPoints:
		s.putPointPolicy(c.Subject, c.Points)
	case ChangeUnfollowVolume:
		s.unfollow(c.Subject)
	case ChangePurgeVolume:
		s.makePurge(c, m)
	case ChangePurgeBackup, ChangeForgetBackup:
		return DeleteVolumeBackup{ID: c.Subject, Forget: c.Kind == ChangeForgetBackup}.destroy(s, n, m)
	}
	return nil
}

// makePurge ends the retention of a volume. The leader then plans the purge, unless points still protect the volume.
func (s *State) makePurge(c *DelayedChange, m Meta) {
	v, err := s.editRetained(c.Subject)
	switch {
	case err != nil:
		return
	case c.RequestedBy == "":
		s.addOwnerNote(noteAbout(v, NotePurgedEarly), m)
	case s.refusePurgingPoints(v.ID) == nil:
		s.replaceInPoints(v.ID, "")
	}
	s.setExpiry(v, m.At, m)
}

// CancelDelayedChanges cancels every change that waits for the retention lock. Repeating it is harmless.
type CancelDelayedChanges struct{}

func (CancelDelayedChanges) apply(s *State, _ Meta) error { //nolint:unparam // as all commands
	s.cancelAllChanges()
	return nil
}
