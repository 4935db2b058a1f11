//go:build compat

package compat_test

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// The tests of fsm read these files. They prove nothing if the files change with the code.
func TestReleasedGoldenFilesStay(t *testing.T) {
	eachRelease(t, func(t *testing.T, r version) {
		released, now := os.DirFS(r.source), os.DirFS(tree.source)
		for _, pattern := range []string{"fsm/testdata/log-*.txt", "fsm/testdata/snapshot-*.cbor"} {
			names, err := fs.Glob(released, pattern)
			if err != nil || len(names) == 0 {
				t.Fatalf("found no %s in the release: %v", pattern, err)
			}
			for _, name := range names {
				want, err := fs.ReadFile(released, name)
				must(t, err)
				same := func(name string) bool {
					got, err := fs.ReadFile(now, name)
					return err == nil && bytes.Equal(got, want)
				}
				// Where two releases have different files of one name, the earlier has a folder.
				if aside := path.Join(path.Dir(name), r.name, path.Base(name)); !same(name) && !same(aside) {
					t.Errorf("neither %s nor %s is the released file: restore it with 'git show %s:%[1]s'", name, aside, r.name)
				}
			}
		}
	}, withStop, rolling)
}

// A folder testdata/RELEASE holds what that release wrote. Its files stay as they were first
// committed. Only the pages that describe them may change.
func TestFixturesOfReleasesStay(t *testing.T) {
	eachRelease(t, func(t *testing.T, r version) {
		added := run(t, tree.source, "git", "-c", "core.quotePath=false", "log", "--reverse", "--format=", "--raw", "--no-abbrev", "--no-renames",
			"--diff-filter=A", r.commit+"..HEAD", "--", ":(glob)**/testdata/"+r.name+"/**", ":(glob,exclude)**/README.md")
		seen := map[string]bool{}
		for line := range strings.Lines(added) { // :MODE MODE BLOB BLOB A<tab>NAME
			change, name, ok := strings.Cut(strings.TrimSpace(line), "\t")
			if !ok || seen[name] {
				continue
			}
			seen[name] = true
			blob := strings.Fields(change)[3]
			got, err := os.ReadFile(filepath.Join(tree.source, name))
			if err != nil || string(got) != run(t, tree.source, "git", "cat-file", "blob", blob) {
				t.Errorf("%s has changed or is missing: restore it with 'git cat-file blob %s'", name, blob)
			}
		}
	}, withStop, rolling)
}
