// Package snapshotfile writes and reads snapshots of a deployment's state as files.
package snapshotfile

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/lockstep-storage/lockstep/cmd/internal/atomicfile"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Replace replaces the file at path, mode 0600, by what write writes. It checks the new
// snapshot first. After an error the file is as before.
func Replace(path string, write func(io.Writer) error) (about fsm.Backup, state *fsm.State, err error) {
	err = atomicfile.Replace(path, func(file *os.File) error {
		if err := write(file); err != nil {
			return err
		}
		about, state, err = fsm.ReadBackup(io.NewSectionReader(file, 0, math.MaxInt64))
		return err
	})
	if err != nil {
		return about, nil, fmt.Errorf("save the snapshot: %w", err)
	}
	return about, state, nil
}

// Read reads and checks the snapshot at path.
func Read(path string) (fsm.Backup, *fsm.State, error) {
	file, err := os.Open(path)
	if err != nil {
		return fsm.Backup{}, nil, fmt.Errorf("read the snapshot: %w", err)
	}
	defer func() { _ = file.Close() }() // it was only read
	return Decode(path, file)
}

// ErrUnreadable says that the content of a file is damaged, or newer than this release.
var ErrUnreadable = errors.New("use another snapshot, or the release that saved this one")

// Decode reads and checks the content of the snapshot at path. Its errors wrap [ErrUnreadable].
func Decode(path string, content io.Reader) (fsm.Backup, *fsm.State, error) {
	about, state, err := fsm.ReadBackup(content)
	if newer, ok := errors.AsType[*fsm.FormatError](err); ok { // its own advice is for a node
		return about, nil, fmt.Errorf("%s has log format %d, and this release reads up to %d: %w", path, newer.Found, newer.Reads, ErrUnreadable)
	}
	if err != nil {
		return about, nil, fmt.Errorf("%s: %w: %w", path, err, ErrUnreadable)
	}
	return about, state, nil
}
