//go:build compat

package compat_test

import (
	"bytes"
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// The tests of fsm read these files. They prove nothing if the files change with the code.
func TestReleasedGoldenFilesStay(t *testing.T) {
	eachRelease(t, anyRelease, func(t *testing.T, r version) {
		released := os.DirFS(r.source(t))
		now := os.DirFS(tree.source(t))
		for _, pattern := range []string{"fsm/testdata/log-*.txt", "fsm/testdata/snapshot-*.cbor"} {
			names, err := fs.Glob(released, pattern)
			if err != nil || len(names) == 0 {
				t.Fatalf("found no %s in the release: %v", pattern, err)
			}
			for _, name := range names {
				want, err := fs.ReadFile(released, name)
				must(t, err)
				kept := name
				if isFirst(r) { // the next release has other files of the same names
					kept = path.Join(path.Dir(name), r.name, path.Base(name))
				}
				if got, err := fs.ReadFile(now, kept); err != nil || !bytes.Equal(got, want) {
					t.Errorf("%s is not the released file: restore it with 'git show %s:%s'", kept, r.name, name)
				}
			}
		}
	})
}

// A folder testdata/RELEASE holds what that release wrote. Its files stay as they were first
// committed. Only the pages that describe them may change.
func TestFixturesOfReleasesStay(t *testing.T) {
	eachRelease(t, anyRelease, func(t *testing.T, r version) {
		changes := run(t, tree.source(t), "git", "-c", "core.quotePath=false", "log", "--reverse", "--format=", "--raw", "--no-abbrev", "-M100%",
			"--diff-filter=AR", r.commit+"..HEAD", "--", ":(glob)**/testdata/"+r.name+"/**", ":(glob,exclude)**/README.md")

		// A file that moves with its package keeps the blob with which it was first committed.
		first := map[string]string{}
		for line := range strings.Lines(changes) { // :MODE MODE BLOB BLOB A<tab>NAME, or R100<tab>OLD<tab>NEW
			change, name, ok := strings.Cut(strings.TrimSpace(line), "\t")
			if !ok {
				continue
			}
			blob := strings.Fields(change)[3]
			if from, to, isMove := strings.Cut(name, "\t"); isMove {
				first[to] = cmp.Or(first[from], blob)
				delete(first, from)
			} else if first[name] == "" {
				first[name] = blob
			}
		}

		for name, blob := range first {
			got, err := os.ReadFile(filepath.Join(tree.source(t), name))
			if err != nil || string(got) != run(t, tree.source(t), "git", "cat-file", "blob", blob) {
				t.Errorf("%s has changed or is missing: restore it with 'git cat-file blob %s'", name, blob)
			}
		}
	})
}
