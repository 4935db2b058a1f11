package main

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const project = repo("../..")

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(project.path(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// files returns the files of the project. It does not ask git, since a source archive has no history.
func files(t *testing.T) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(string(project)), ".", func(name string, entry fs.DirEntry, err error) error {
		if name == "bin" || name == ".git" && entry.IsDir() {
			return fs.SkipDir
		}
		if err == nil && !entry.IsDir() {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func dueSuites(path string) (names []string) {
	for _, s := range steps() {
		if s.kind == slow && covers(table(), s.name, path) {
			names = append(names, s.name)
		}
	}
	return names
}

func TestTableMapsPathsToSuites(t *testing.T) {
	t.Parallel()
	all := strings.Join(dueSuites("unknown/file"), " ")
	for path, want := range map[string]string{
		"go.mod":                        all,
		"Makefile":                      all,
		"scripts/gate/table.go":         all,
		"scripts/drivers-next/main.go":  all,
		".ci/base":                      "",
		"README.md":                     "",
		"api/server_test.go":            "",
		"docs/reference/metrics.md":     "monitoring",
		"driverhost/rbd/driver_test.go": "ceph",
		"driverhost/file/sync.go":       "sweeps root keep drivers tempest nova diskfaults",
	} {
		if got := strings.Join(dueSuites(path), " "); got != want || all == "" {
			t.Errorf("%s makes %q due, want %q", path, got, want)
		}
	}
}

// A misspelled suite or a path that has moved would silently keep a suite from running.
func TestTableNamesWhatExists(t *testing.T) {
	t.Parallel()
	suites, names := dueSuites("unknown/file"), files(t)
	unused := slices.Clone(suites)
	for _, r := range table() {
		for pattern := range strings.FieldsSeq(r.paths) {
			if !slices.ContainsFunc(names, func(name string) bool { return matches(pattern, name) }) {
				t.Errorf("%s matches no file", pattern)
			}
		}
		for suite := range strings.FieldsSeq(r.suites) {
			if !slices.Contains(suites, suite) {
				t.Errorf("%s is no slow suite", suite)
			}
			unused = slices.DeleteFunc(unused, func(s string) bool { return s == suite })
		}
	}
	if len(unused) > 0 {
		t.Errorf("no rule names %q", unused)
	}
}

func TestMakefileAndStepsAgree(t *testing.T) {
	t.Parallel()
	makefile := read(t, "Makefile")
	for _, s := range steps() {
		for _, args := range []string{s.args, s.whole} {
			if target, _, _ := strings.Cut(args, " "); args != "" && !strings.Contains(makefile, "\n"+target+":") {
				t.Errorf("step %s: the Makefile has no target %s", s.name, target)
			}
		}
	}
	for _, needs := range regexp.MustCompile(`NEEDS_(\w+)`).FindAllStringSubmatch(makefile, -1) {
		if !slices.ContainsFunc(steps(), func(s step) bool { return s.name == needs[1] && s.kind != static }) {
			t.Errorf("%s belongs to no step that waits for its packages", needs[0])
		}
	}
}

func TestEveryBuildTagIsLinted(t *testing.T) {
	t.Parallel()
	linted := regexp.MustCompile(`build-tags: \[.*\]`).FindString(read(t, ".golangci.yml")) +
		regexp.MustCompile(`(?s)\nlint-tags:.*?\n\n`).FindString(read(t, "Makefile"))
	needed := regexp.MustCompile(`(?m)^//go:build (?:.* )?(\w+)$`)
	for _, name := range files(t) {
		if !strings.HasSuffix(name, ".go") {
			continue
		}
		tag := needed.FindStringSubmatch(read(t, name))
		if tag != nil && tag[1] != "linux" && !regexp.MustCompile(`[=\[ ]`+tag[1]+`[,\] ]`).MatchString(linted) {
			t.Errorf("%s: add the tag %s to .golangci.yml", name, tag[1])
		}
	}
}
