//go:build compat

// Package compat_test holds this tree to the commits in releases.txt. What any release stored must open,
// and what the user docs of a release since 0.6.0 show must work. Run it with make compat.
//
// With -short, only the last release is built. The others are represented by what they stored, in testdata.
package compat_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var (
	binary   = flag.String("bin", "", "absolute path of this tree's lockstep")
	programs = flag.String("dir", "", "absolute path of the directory for the programs of the releases")
)

// The ways from a release to this tree; see releases.txt.
const (
	withStop = "stop"
	rolling  = "rolling"
)

// firstRelease is 0.1.0. It has another driver protocol, and neither state backups nor an audit log.
const firstRelease = "df4a9ef"

// firstDocumented is release 0.6.0. Programs that follow its user docs, or those of a later release, keep working.
const firstDocumented = "2084af5c"

// version is a release, or this tree. A release is unpacked and built when a test first needs that.
type version struct {
	name         string // the short hash of a release
	commit       string
	upgrade      string // withStop or rolling
	isDocumented bool   // it is firstDocumented, or a later release

	unpack func() (root string, err error)
	build  func() (program string, err error)
}

// isSince reports whether a release is the named one, or a later one.
func (v version) isSince(name string) bool {
	position := func(name string) int {
		return slices.IndexFunc(releases, func(r version) bool { return r.name == name })
	}
	return position(v.name) >= position(name)
}

// source returns the root directory of a version.
func (v version) source(t *testing.T) string {
	t.Helper()
	root, err := v.unpack()
	must(t, err)
	return root
}

// program returns the lockstep of a version.
func (v version) program(t *testing.T) string {
	t.Helper()
	path, err := v.build()
	must(t, err)
	return path
}

// TestMain sets these.
var (
	tree     version
	releases []version
	accepted exceptions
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

// prepare reads the releases and the exceptions. Releases are unpacked below sources.
func prepare(ctx context.Context, sources string) error {
	if !filepath.IsAbs(*binary) || !filepath.IsAbs(*programs) {
		return errors.New("-bin and -dir must be absolute paths: run make compat")
	}
	root, err := filepath.Abs("../../../..")
	if err != nil {
		return err
	}
	tree = version{
		name:   "this tree",
		unpack: func() (string, error) { return root, nil },
		build:  func() (string, error) { return *binary, nil },
	}

	lines, err := entries("releases.txt")
	if err != nil {
		return err
	}
	hasBegun := false
	for _, line := range lines {
		f := strings.Fields(line)
		if len(f) != 3 || len(f[0]) != 40 || !strings.HasPrefix(f[0], f[1]) || f[2] != withStop && f[2] != rolling {
			return fmt.Errorf("releases.txt: %q: want a full commit hash, its short form, and %s or %s", line, withStop, rolling)
		}
		hasBegun = hasBegun || f[1] == firstDocumented
		r := version{commit: f[0], name: f[1], upgrade: f[2], isDocumented: hasBegun}
		r.unpack = sync.OnceValues(func() (string, error) { return unpackRelease(ctx, root, r.commit, filepath.Join(sources, r.name)) })
		r.build = sync.OnceValues(func() (string, error) { return buildRelease(ctx, r) })
		releases = append(releases, r)
	}
	if !hasBegun {
		return fmt.Errorf("releases.txt lacks %s: restore it from git", firstDocumented)
	}

	accepted, err = readExceptions()
	return err
}

// unpackRelease writes the files of a commit of a repository into a new directory, and returns that.
func unpackRelease(ctx context.Context, repository, commit, dir string) (string, error) {
	if _, err := output(ctx, repository, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return "", fmt.Errorf("%w\nthe release %s is missing: get the whole history with 'git fetch --unshallow'", err, commit)
	}
	if err := os.Mkdir(dir, 0o750); err != nil {
		return "", err
	}
	if _, err := output(ctx, repository, "git", "archive", "-o", dir+".tar", commit); err != nil {
		return "", err
	}
	_, err := output(ctx, dir, "tar", "-xf", dir+".tar")
	return dir, err
}

// buildRelease returns the program of a release. A release never changes, so that of an earlier run is used
// again, even if Go's cache has dropped its packages.
func buildRelease(ctx context.Context, r version) (string, error) {
	program := filepath.Join(*programs, "lockstep-"+r.name)
	if shown, err := output(ctx, "", program, "version"); err == nil && strings.Contains(shown, r.name) {
		return program, nil
	}
	source, err := r.unpack()
	if err != nil {
		return "", err
	}
	_, err = output(ctx, source, "go", "build", "-ldflags=-s -w -X main.version="+r.name, "-o", program, "./cmd/lockstep")
	return program, err
}

// These select releases.
func anyRelease(version) bool     { return true }
func isFirst(r version) bool      { return r.name == firstRelease }
func isDocumented(r version) bool { return r.isDocumented }
func isRolling(r version) bool    { return r.upgrade == rolling }
func needsStop(r version) bool    { return r.upgrade == withStop }

// mayBuild reports whether this run compiles the source of a release. With -short, it compiles only the last one.
func mayBuild(r version) bool { return !testing.Short() || isRolling(r) }

// eachBuiltRelease is like [eachRelease], for a test that runs the program of the release.
func eachBuiltRelease(t *testing.T, isSelected func(version) bool, test func(*testing.T, version)) {
	t.Helper()
	eachRelease(t, func(r version) bool { return isSelected(r) && mayBuild(r) }, test)
}

// eachRelease runs a test side by side for the selected releases.
func eachRelease(t *testing.T, isSelected func(version) bool, test func(*testing.T, version)) {
	t.Helper()
	t.Parallel()
	for _, r := range releases {
		if isSelected(r) {
			t.Run(r.name, func(t *testing.T) {
				t.Parallel()
				test(t, r)
			})
		}
	}
}

// userDocs returns the text of the README and of the manual, without the pages for developers.
func userDocs(t *testing.T, v version) string {
	t.Helper()
	var all strings.Builder
	source := os.DirFS(v.source(t))
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/reference/*.md", "docs/tutorials/*.md"} {
		names, err := fs.Glob(source, pattern)
		must(t, err)
		for _, name := range names {
			if slices.Contains([]string{"docs/design.md", "docs/dependencies.md", "docs/testing.md"}, name) {
				continue
			}
			page, err := fs.ReadFile(source, name)
			must(t, err)
			all.Write(page)
		}
	}
	return all.String()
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
