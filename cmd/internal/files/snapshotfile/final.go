package snapshotfile

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The only node of a deployment saves its state as it stops, and marks that backup as final. It
// removes the mark when it starts. So a marked backup lacks nothing, and its restore closes no volume.

// FinalMark returns the path of a node's mark in a directory of backups.
func FinalMark(dir, deployment, node string) string {
	return filepath.Join(dir, deployment+"@"+node+".final")
}

// FinalText returns the content of the mark for a state.
func FinalText(s *fsm.State) string {
	return fmt.Sprintf("%08x %d %d\n", s.Origin(), s.Incarnation(), s.Index())
}

// IsFinal reports whether a directory marks a backup as final.
func IsFinal(dir string, about fsm.Backup, s *fsm.State) bool {
	mark, err := os.ReadFile(FinalMark(dir, about.Deployment, about.Node))
	return err == nil && string(mark) == FinalText(s)
}
