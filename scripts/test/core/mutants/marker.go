package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// marker is the comment at the end of a line that names the mutants of that line.
var marker = regexp.MustCompile(`//mutant:([a-z0-9,-]+)$`)

// place is a line with a marker.
type place struct {
	file string // path within the repository
	line int    // counted from zero
}

// locate gives each mutant its place. Every mutant needs exactly one marker, and every
// marker one mutant.
func locate(tree fs.FS, all []mutant) error {
	marked, err := markers(tree)
	if err != nil {
		return err
	}
	var errs []error
	for i, m := range all {
		if at := marked[m.Name]; len(at) == 1 {
			all[i].at = at[0]
		} else {
			errs = append(errs, fmt.Errorf("%s has %d markers: list it once, and end one line with //mutant:%[1]s", m.Name, len(at)))
		}
		delete(marked, m.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(marked)) {
		at := marked[name][0]
		errs = append(errs, fmt.Errorf("%s:%d: %s is not in scripts/test/core/mutants/rules", at.file, at.line+1, name))
	}
	return errors.Join(errs...)
}

// markers returns the marked lines of all Go files, by the name of the mutant.
func markers(tree fs.FS) (map[string][]place, error) {
	marked := map[string][]place{}
	return marked, fs.WalkDir(tree, ".", func(path string, _ fs.DirEntry, err error) error {
		if path == "bin" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") {
			return err
		}
		source, err := fs.ReadFile(tree, path)
		for i, line := range strings.Split(string(source), "\n") {
			if found := marker.FindStringSubmatch(line); found != nil {
				for name := range strings.SplitSeq(found[1], ",") {
					marked[name] = append(marked[name], place{path, i})
				}
			}
		}
		return err
	})
}
