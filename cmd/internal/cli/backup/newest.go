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

// readNewest is like [Read], but path may also be a directory in which agents save state backups. It then takes
// the newest readable backup that has volumes, because an agent that has lost its data may have saved an empty one.
func readNewest(a *term.App, path, deployment string) (fsm.Backup, *fsm.State, error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return Read(a, path)
	}

	names, errList := newestFirst(path, deployment)
	for _, name := range names {
		about, state, err := snapshotfile.Read(filepath.Join(path, name))
		if err != nil {
			a.Err.Line("skipped: " + err.Error())
			continue
		}
		if state.VolumeCount() == 0 {
			a.Err.Line("skipped: " + name + " holds no volumes")
			continue
		}

		a.Err.Line("taken: " + name)
		a.Err.Say("Another node may have a newer backup: compare the times in the file names on all nodes before you continue.")
		return about, state, nil
	}

	if errList != nil {
		return fsm.Backup{}, nil, errList
	}
	return fsm.Backup{}, nil, fmt.Errorf("%s has no backup of %s with volumes: look on another node, or name a file",
		path, deployment)
}

// newestFirst lists the files DEPLOYMENT@NODE@TIME@ORIGIN.snapshot of a directory. After an error, it still
// returns those that it has found.
func newestFirst(dir, deployment string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	times := map[string]string{}
	for _, entry := range entries {
		name := entry.Name()
		parts := strings.Split(name, "@")
		if len(parts) > 2 && parts[0] == deployment && strings.HasSuffix(name, ".snapshot") {
			names = append(names, name)
			times[name] = parts[2]
		}
	}

	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(times[b], times[a]) })
	return names, err
}
