package cinderconf

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
)

// MaxSize bounds all files of one import together, in bytes. Cinder's sample with every
// comment has less than a tenth of it.
const MaxSize = 4 << 20

// File is one file of Cinder's configuration.
type File struct {
	Path    string // for messages
	Content []byte
}

// Read returns the files at paths, in the order in which Cinder reads them. A directory stands
// for its files *.conf. If paths has no directory, each FILE.d that exists follows the files. The
// notes name what Read has added or passed over. It fails beyond [MaxSize].
func Read(paths []string) (files []File, notes []string, err error) {
	if !slices.ContainsFunc(paths, isDir) {
		paths, notes = withDirectories(paths)
	}
	names, err := expandDirectories(paths)
	if err != nil {
		return nil, nil, err
	}
	room := MaxSize
	for _, name := range names {
		content, err := readUpTo(name, room)
		if err != nil {
			return nil, nil, err
		}
		files = append(files, File{Path: name, Content: content})
		room -= len(content)
	}
	return files, append(notes, skippedFileNotes(paths)...), nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// withDirectories adds the directories that Cinder reads unless it is given one.
func withDirectories(paths []string) (all, notes []string) {
	all = slices.Clone(paths)
	for _, path := range paths {
		if dir := filepath.Clean(path) + ".d"; isDir(dir) && !slices.Contains(all, dir) {
			all = append(all, dir)
			notes = append(notes, "the files *.conf in "+dir+" are read too, and their options win, as in Cinder")
		}
	}
	return all, notes
}

// skippedFileNotes names the files beside or in the given paths that Cinder reads or not, depending
// on its command line.
func skippedFileNotes(paths []string) (notes []string) {
	known := map[string]bool{}
	for _, path := range paths {
		known[filepath.Clean(path)] = true
	}
	for _, path := range paths {
		for _, other := range otherConfigPaths(path) {
			if _, err := os.Stat(other); err == nil && !known[other] {
				known[other] = true
				notes = append(notes, other+" is not read: add it to the arguments if cinder-volume reads it")
			}
		}
	}
	return notes
}

// otherConfigPaths returns where Cinder may have more files than path stands for.
func otherConfigPaths(path string) (others []string) {
	if isDir(path) {
		others = []string{filepath.Join(path, "cinder.conf.d"), filepath.Join(path, "cinder-volume.conf.d")}
	}
	for _, name := range []string{"cinder.conf.d", "cinder-volume.conf", "cinder-volume.conf.d"} {
		others = append(others, filepath.Join(filepath.Dir(filepath.Clean(path)), name))
	}
	return others
}

// expandDirectories replaces each directory by its files, sorted by name.
func expandDirectories(paths []string) (names []string, err error) {
	for _, path := range paths {
		if !isDir(path) {
			names = append(names, path)
			continue
		}
		entries, err := os.ReadDir(path)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			if name := entry.Name(); strings.HasSuffix(name, ".conf") && !strings.HasPrefix(name, ".") {
				names = append(names, filepath.Join(path, name))
			}
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s: has no file *.conf", strings.Join(paths, ", "))
	}
	return names, nil
}

func readUpTo(path string, room int) ([]byte, error) {
	content, err := userfile.Read(path, int64(room))
	if _, large := errors.AsType[*userfile.SizeError](err); large {
		return nil, fmt.Errorf("%s: too large for a cinder.conf: all files together may have %d MiB", path, MaxSize>>20)
	}
	return content, err
}
