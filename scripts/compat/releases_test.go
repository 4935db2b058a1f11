//go:build compat

// Package compat_test builds the commits in releases.txt, and holds this tree to them. What a
// release stored must open, and what it offered must work. Run it with make compat.
package compat_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var (
	binary   = flag.String("bin", "", "absolute path of this tree's lockstep")
	programs = flag.String("dir", "", "absolute path of the directory for the programs of the releases")
)

const module = "github.com/lockstep-storage/lockstep"

// The ways from a release to this tree; see releases.txt.
const (
	withStop = "stop"
	rolling  = "rolling"
)

// version is a release, or this tree.
type version struct {
	name    string // the short hash of a release
	commit  string
	upgrade string // withStop or rolling
	source  string // root directory
	program string // its lockstep
}

// TestMain sets these.
var (
	tree     version
	releases []version
)

func TestMain(m *testing.M) {
	flag.Parse()
	sources, err := os.MkdirTemp("", "lockstep-compat-")
	if err == nil {
		err = prepare(context.Background(), sources)
	}
	code := 1
	if err == nil {
		code = m.Run()
	}
	if err = errors.Join(err, os.RemoveAll(sources)); err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		code = 1
	}
	os.Exit(code)
}

// prepare unpacks each release below sources, and builds it.
func prepare(ctx context.Context, sources string) error {
	if !filepath.IsAbs(*binary) || !filepath.IsAbs(*programs) {
		return errors.New("-bin and -dir must be absolute paths: run make compat")
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		return err
	}
	tree = version{name: "this tree", source: root, program: *binary}
	lines, err := entries("releases.txt")
	if err != nil {
		return err
	}
	if len(lines) == 0 {
		return errors.New("releases.txt lists no release: restore it from git")
	}
	for _, line := range lines {
		f := strings.Fields(line)
		if len(f) != 3 || len(f[0]) != 40 || !strings.HasPrefix(f[0], f[1]) || f[2] != withStop && f[2] != rolling {
			return fmt.Errorf("releases.txt: %q: want a full commit hash, its short form, and %s or %s", line, withStop, rolling)
		}
		r := version{
			commit: f[0], name: f[1], upgrade: f[2],
			source: filepath.Join(sources, f[1]), program: filepath.Join(*programs, "lockstep-"+f[1]),
		}
		if err := r.build(ctx); err != nil {
			return err
		}
		releases = append(releases, r)
	}
	return nil
}

// build unpacks a release and builds its program. Go leaves a program that is current as it is.
func (v version) build(ctx context.Context) error {
	if _, err := output(ctx, tree.source, "git", "cat-file", "-e", v.commit+"^{commit}"); err != nil {
		return fmt.Errorf("%w\nthe release %s is missing: get the whole history with 'git fetch --unshallow'", err, v.commit)
	}
	if err := os.Mkdir(v.source, 0o750); err != nil {
		return err
	}
	for _, step := range [][]string{
		{"git", "-C", tree.source, "archive", "-o", v.source + ".tar", v.commit},
		{"tar", "-xf", v.source + ".tar"},
		{"go", "build", "-ldflags=-s -w -X main.version=" + v.name, "-o", v.program, "./cmd/lockstep"},
	} {
		if _, err := output(ctx, v.source, step...); err != nil {
			return err
		}
	}
	return nil
}

// eachRelease runs check side by side for the releases that upgrade in one of the given ways.
func eachRelease(t *testing.T, check func(*testing.T, version), ways ...string) {
	t.Helper()
	t.Parallel()
	for _, r := range releases {
		if slices.Contains(ways, r.upgrade) {
			t.Run(r.name, func(t *testing.T) {
				t.Parallel()
				check(t, r)
			})
		}
	}
}

// entries returns the lines of a file that are neither empty nor comments.
func entries(path string) (lines []string, err error) {
	text, err := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	return lines, err
}

// output runs a command in a directory. Its error includes the command's messages.
func output(ctx context.Context, dir string, argv ...string) (string, error) {
	var messages bytes.Buffer
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir, cmd.Stderr = dir, &messages
	cmd.WaitDelay = devcluster.Patience // for children that outlive it
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", strings.Join(argv, " "), err, bytes.TrimSpace(messages.Bytes()))
	}
	return string(out), err
}

// run is like output, for a command that must succeed.
func run(t *testing.T, dir string, argv ...string) string {
	t.Helper()
	out, err := output(t.Context(), dir, argv...)
	must(t, err)
	return out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
