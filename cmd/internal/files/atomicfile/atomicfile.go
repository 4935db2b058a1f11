// Package atomicfile replaces files at once.
package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// Replace replaces the file at path, mode 0600, by what write writes. After an error or a
// crash the old file is there, or the whole new one.
func Replace(path string, write func(*os.File) error) error {
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	err = errors.Join(write(file), file.Sync(), file.Close())
	if err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return nil
}

// RemoveLeft removes what killed calls of [Replace] have left in a directory, of files whose
// names begin with a prefix. No such call may be running.
func RemoveLeft(dir, prefix string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), "."+prefix) { //mutant:unfinished-snapshots-kept
			err = errors.Join(err, os.Remove(filepath.Join(dir, entry.Name())))
		}
	}
	return err
}

// Write is [Replace] with a given content.
func Write(path string, content []byte) error {
	return Replace(path, func(file *os.File) error {
		_, err := file.Write(content)
		return err
	})
}

// SyncDir puts the names in a directory on disk, so that a new file survives a loss of power.
func SyncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
