// Package snapshotfile writes and reads snapshots of a deployment's state as files.
package snapshotfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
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
		return about, nil, fmt.Errorf("save the backup: %w", err)
	}
	return about, state, nil
}

// Read reads and checks the snapshot at path.
func Read(path string) (fsm.Backup, *fsm.State, error) {
	file, err := os.Open(path)
	if err != nil {
		return fsm.Backup{}, nil, fmt.Errorf("read the backup: %w", err)
	}
	defer func() { _ = file.Close() }() // it was only read
	return Decode(path, file)
}

// ErrUnreadable says that the content of a file is damaged, or newer than this release.
var ErrUnreadable = errors.New("use another backup, or the release that saved this one")

// Decode reads and checks the content of the snapshot at path. Its errors wrap [ErrUnreadable].
func Decode(path string, content io.Reader) (fsm.Backup, *fsm.State, error) {
	buffered := bufio.NewReader(content)
	if err := checkStart(path, buffered); err != nil {
		return fsm.Backup{}, nil, err
	}
	about, state, err := fsm.ReadBackup(buffered)
	if newer, ok := errors.AsType[*fsm.FormatError](err); ok { // its own advice is for a node
		return about, nil, fmt.Errorf("%s has log format %d, and this release reads up to %d: %w", path, newer.Found, newer.Reads, ErrUnreadable)
	}
	if err != nil {
		return about, nil, fmt.Errorf("%s: %w: %w", path, err, ErrUnreadable)
	}
	return about, state, nil
}

// startError is [ErrUnreadable] with a next step of its own.
type startError string

// Error returns the cause and the next step.
func (e startError) Error() string { return string(e) }

// Unwrap returns [ErrUnreadable].
func (startError) Unwrap() error { return ErrUnreadable }

// checkStart refuses content that is empty or compressed. It consumes none of it.
func checkStart(path string, content *bufio.Reader) error {
	start, err := content.Peek(4)
	if len(start) == 0 && errors.Is(err, io.EOF) {
		return startError(path + " is empty: check the command that wrote it, or use another backup")
	}
	for magic, program := range map[string]string{"\x1f\x8b": "gzip", "BZh": "bzip2", "\xfd7zX": "xz", "\x28\xb5\x2f\xfd": "zstd"} {
		if strings.HasPrefix(string(start), magic) {
			return startError(fmt.Sprintf("%s is compressed: unpack it with '%s -d' first", path, program))
		}
	}
	return nil
}
