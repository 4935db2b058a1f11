package instances

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// HasLocalDisk reports whether Nova keeps the server's root disk or an ephemeral disk itself.
func (s *Server) HasLocalDisk(state *fsm.State) bool {
	isRoot := func(volume string) bool { return slices.ContainsFunc(state.Attachments(volume), s.bootsFrom) }
	return s.Flavor.EphemeralGB > 0 || (s.LocalDisk && !slices.ContainsFunc(s.Volumes, isRoot))
}
