package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// oldCloned reports whether a member owes a clone of a volume, in a log without holdsSources. There
// it keeps only a reimage and a revert away.
func (s *State) oldCloned(volume string) bool {
	if s.has(holdsSources) {
		return false
	}
	for op := range tree.Values(s.operations) {
		for _, id := range s.creates(&op) {
			if v, _ := s.stored(id); v.SourceVolumeID == volume && v.Status == StatusCreating {
				return true
			}
		}
	}
	return false
}
