package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// Assist says how far Nova has got with its part of a snapshot. If a volume is a chain of files,
// only the hypervisor can move a running server to another file. The operation holds Nova's
// report, so that a repeated call still finds it.
type Assist string

// The steps of an assist. It is empty unless the driver has asked for one.
const (
	AssistAwaited Assist = "awaited"
	AssistDone    Assist = "done"
	AssistFailed  Assist = "failed"
)

// assistedProgress is the progress with which Nova reports that its part is done.
const assistedProgress = "90%"

// AssistOf returns the assist of the operation that creates or deletes a snapshot. It returns
// false if the snapshot has no operation of its own, as in a group snapshot.
func (s *State) AssistOf(snapshot string) (Assist, bool) {
	op, ok := s.assistable(snapshot)
	return op.Assist, ok
}

func (s *State) assistable(snapshot string) (Operation, bool) {
	for op := range tree.Values(s.operations) {
		if op.SnapshotID == snapshot && (op.Kind == OpCreateSnapshot || op.Kind == OpDeleteSnapshot) {
			return op, true
		}
	}
	return Operation{}, false
}

// noteAssist takes an assist from one step to the next, and reports whether it is there now.
func (s *State) noteAssist(snapshot string, from, to Assist) bool {
	op, ok := s.assistable(snapshot)
	if ok && op.Assist == from {
		op.Assist = to
		s.replaceOperation(&op)
	}
	return op.Assist == to
}

// reportAssist passes Nova's report on to the member that awaits it. The status stays the member's to set.
func (c UpdateSnapshotStatus) reportAssist(s *State, status VolumeStatus) error {
	var to Assist
	switch {
	case c.Status == status && c.Progress == assistedProgress:
		to = AssistDone
	case c.Status == status:
		to = AssistAwaited
	case status == StatusCreating && c.Status == StatusError, status == StatusDeleting && c.Status == StatusErrorDeleting:
		to = AssistFailed
	}
	if to == "" || !s.noteAssist(c.ID, AssistAwaited, to) {
		return busyRefusal(status)
	}
	return nil
}
