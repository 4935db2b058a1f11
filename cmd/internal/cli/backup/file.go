package backup

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
	"github.com/lockstep-storage/lockstep/fsm"
)

func printBackup(w *term.Screen, about fsm.Backup, s *fsm.State) {
	var t term.Table
	t.Add("deployment", about.Deployment)
	t.Add("saved", fmt.Sprintf("%s by %s", term.Clock(about.At.Time()), about.Node))
	t.Add("up to entry", fmt.Sprint(about.Index))
	t.Add("holds", contents(s))
	if needed := keyFiles(s, nil); needed != "" {
		t.Add("needs", needed+" from keys/ in a node's data directory, which it does not contain")
	}
	w.Table(t)
}

// contents counts the clusters, services and volumes of a state.
func contents(s *fsm.State) string {
	clusters, services := 0, 0
	for range s.Clusters() {
		clusters++
	}
	for range s.Services() {
		services++
	}
	return term.Holds(clusters, services, s.VolumeCount())
}

// standardStream is the name of a backup that means standard input or output.
const standardStream = "-"

// Read reads and checks the backup in a file or on standard input.
func Read(a *term.App, path string) (fsm.Backup, *fsm.State, error) {
	if path == standardStream {
		return snapshotfile.Decode(nameOf(path), a.In)
	}
	return snapshotfile.Read(path)
}

// readBytes reads a file or standard input, up to the size that the log takes.
func readBytes(a *term.App, path string) ([]byte, error) {
	if path == standardStream {
		return userfile.ReadStream(nameOf(path), a.In, fsm.MaxBackup)
	}
	return userfile.Read(path, fsm.MaxBackup)
}

// nameOf returns what an error calls a backup.
func nameOf(path string) string {
	if path == standardStream {
		return "standard input"
	}
	return path
}
