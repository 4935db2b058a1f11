package fsm

import (
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// maxOwnerNotes is how many notes the state keeps. A further one replaces the oldest.
const maxOwnerNotes = 200_000

// NoteKind says what has happened to the data of an owner.
type NoteKind string

// The kinds.
const (
	NoteRecovered   NoteKind = "recovered"    // a forced failover has promoted a disk of Nova, or returns a disk to a point
	NoteRestored    NoteKind = "restored"     // an operator has returned the disk to a point
	NoteTakenBack   NoteKind = "taken_back"   // an operator has accepted a volume whose transfer had not replicated
	NoteGivenBack   NoteKind = "given_back"   // the same, for the former owner
	NotePurgedEarly NoteKind = "purged_early" // a limit has ended the retention of a deleted volume

	NoteOwnerRestored NoteKind = "owner_restored" // a user of the project has returned the disk to a point
	NoteSaveLost      NoteKind = "save_lost"      // a forced failover has lost a saved point, whose name the note has
)

// OwnerNote records a change of a project's data that its users may not know of. It outlasts the volume.
type OwnerNote struct {
	Number    uint64   `cbor:"1,keyasint"` // in the order of [Failure].Number
	Kind      NoteKind `cbor:"2,keyasint"`
	At        Time     `cbor:"3,keyasint,omitempty"`
	ProjectID string   `cbor:"4,keyasint,omitempty"`
	VolumeID  string   `cbor:"5,keyasint,omitempty"`
	Name      string   `cbor:"6,keyasint,omitempty"` // of the volume, or of the instance
	Instance  string   `cbor:"7,keyasint,omitempty"` // only for one of the disks that Nova keeps for an instance

	Failover string `cbor:"8,keyasint,omitempty"`
	Set      string `cbor:"9,keyasint,omitempty"`
	AsOf     Time   `cbor:"10,keyasint,omitempty"` // the moment of the point; zero if the disk has what had replicated
	KeptAs   string `cbor:"11,keyasint,omitempty"` // the point with the data from before

	Silent bool `cbor:"12,keyasint,omitempty"` // it has no message of its own, or a user has deleted that
}

type ownerNoteTable struct {
	ownerNotes      tree.Map[uint64, *OwnerNote]
	notesOfFailover tree.Map[string, uint64] // failover id/volume id -> number
}

func (t *ownerNoteTable) copyFrom(s *State) {
	t.ownerNotes = tree.Copy(s.ownerNotes)
	t.notesOfFailover = tree.Copy(s.notesOfFailover)
}

func (t *ownerNoteTable) sections(*State) []section {
	return []section{sectionOf(112, t.ownerNotes, t.putOwnerNote)}
}

func (t *ownerNoteTable) putOwnerNote(n *OwnerNote) {
	t.ownerNotes.Set(n.Number, n)
	if n.Failover != "" {
		t.notesOfFailover.Set(tree.ChildKey(n.Failover, n.VolumeID), n.Number)
	}
}

// OwnerNote returns the note with a number.
func (s *State) OwnerNote(number uint64) (OwnerNote, bool) { return deref(s.ownerNotes.Get(number)) }

// OwnerNotes yields the notes before a number, newest first. A before of zero starts with the newest.
func (s *State) OwnerNotes(before uint64) iter.Seq[*OwnerNote] {
	return func(yield func(*OwnerNote) bool) {
		s.ownerNotes.Descend(before-1, func(_ uint64, n *OwnerNote) bool { return yield(n) })
	}
}

// NoteOfFailover returns what a failover has done with a volume, if it has a note.
func (s *State) NoteOfFailover(failover, volume string) (OwnerNote, bool) {
	number, _ := s.notesOfFailover.Get(tree.ChildKey(failover, volume))
	return s.OwnerNote(number)
}

// NotesOfFailover yields the notes of a failover, by volume.
func (s *State) NotesOfFailover(failover string) iter.Seq[OwnerNote] {
	return func(yield func(OwnerNote) bool) {
		tree.EachChild(s.notesOfFailover, failover, func(_ string, number uint64) bool {
			n, _ := s.OwnerNote(number)
			return yield(n)
		})
	}
}

// noteAbout returns a note with the fields that describe a volume.
func noteAbout(v *Volume, kind NoteKind) *OwnerNote {
	n := &OwnerNote{Kind: kind, ProjectID: v.OwningProject(), VolumeID: v.ID, Name: v.Name}
	if v.Disk != nil {
		n.Name = v.Disk.Owner.Name
		n.Instance = v.Disk.Owner.ID
	}
	return n
}

// addOwnerNote gives a note its number and its time.
func (s *State) addOwnerNote(n *OwnerNote, m Meta) {
	if !s.has(notesOutcomes) {
		return
	}
	newestNote, _, _ := s.ownerNotes.Max()
	newestFailure, _, _ := s.failures.Max()
	n.Number = max(m.Index<<failureBits, newestNote+1, newestFailure+1)
	n.At = m.At
	s.putOwnerNote(n)
	if s.ownerNotes.Len() <= maxOwnerNotes {
		return
	}

	var oldest *OwnerNote
	s.ownerNotes.Scan(func(_ uint64, first *OwnerNote) bool {
		oldest = first
		return false
	})
	s.ownerNotes.Delete(oldest.Number)
	s.notesOfFailover.Delete(tree.ChildKey(oldest.Failover, oldest.VolumeID))
}

// noteReturn records that some volumes get the data of the rollback of h. An instance gets one message for all of
// Nova's disks. A volume gets its message about a failover from the failover's record.
func (s *State) noteReturn(h *PointHistory, volumes []string, failover string, m Meta) {
	kind := NoteRestored
	switch {
	case failover != "":
		kind = NoteRecovered
	case h.Rollback.Owner != "":
		kind = NoteOwnerRestored
	}
	hasMessage := map[string]bool{} // by instance
	for _, id := range volumes {
		v, exists := s.Volume(id)
		if !exists {
			continue
		}
		n := noteAbout(&v, kind)
		n.Failover = failover
		n.Set = h.Set
		n.AsOf = h.Rollback.AsOf
		n.KeptAs = h.Rollback.KeepAs
		n.Silent = hasMessage[n.Instance] || (n.Instance == "" && failover != "")
		hasMessage[n.Instance] = n.Instance != ""
		s.addOwnerNote(n, m)
	}
}

// noteNoReturn corrects the notes of a failover about volumes that have kept what had replicated.
func (s *State) noteNoReturn(failover string, volumes []string) {
	for _, id := range volumes {
		if n, exists := s.NoteOfFailover(failover, id); exists {
			n.AsOf = 0
			n.KeptAs = ""
			s.putOwnerNote(&n)
		}
	}
}

// DismissOwnerNote takes a note out of the messages for users. A note that is gone needs no change.
type DismissOwnerNote struct {
	Number uint64 `cbor:"1,keyasint"`
}

func (c DismissOwnerNote) apply(s *State, _ Meta) error { //nolint:unparam // as every command
	if n, exists := s.OwnerNote(c.Number); exists {
		n.Silent = true
		s.putOwnerNote(&n)
	}
	return nil
}
