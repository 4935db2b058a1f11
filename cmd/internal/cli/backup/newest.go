package backup

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
	"github.com/lockstep-storage/lockstep/fsm"
)

// readNewest is like [Read], but path may also be a directory into which agents have saved. It then
// takes the newest sound backup with volumes: agents that have lost their data may have saved since.
func readNewest(a *term.App, path, deployment string) (fsm.Backup, *fsm.State, error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return Read(a, path)
	}
	names, err := newestFirst(path, deployment)
	for _, name := range names {
		switch about, s, err := snapshotfile.Read(filepath.Join(path, name)); {
		case err != nil:
			a.Err.Line("skipped: " + err.Error())
		case s.VolumeCount() == 0:
			a.Err.Line("skipped: " + name + " holds no volumes")
		default:
			a.Err.Line("taken: " + name)
			a.Err.Say("Another node may have a newer backup: compare the times in the file names on all nodes before you continue.")
			return about, s, nil
		}
	}
	return fsm.Backup{}, nil, cmp.Or(err, fmt.Errorf("%s has no backup of %s with volumes: look on another node, or name a file", path, deployment))
}

// newestFirst lists the files DEPLOYMENT@NODE@TIME@ORIGIN.snapshot of a directory.
func newestFirst(dir, deployment string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	times := map[string]string{}
	for _, entry := range entries {
		name := entry.Name()
		if parts := strings.Split(name, "@"); len(parts) > 2 && parts[0] == deployment && strings.HasSuffix(name, ".snapshot") {
			names, times[name] = append(names, name), parts[2]
		}
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(times[b], times[a]) })
	return names, err
}
