package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// suite is the name of a target of the Makefile.
type suite string

const (
	searches   suite = "searches"
	race       suite = "race"
	raceQuick  suite = "race-quick"
	raceSweeps suite = "race-sweeps"
	cacheCheck suite = "cache-check"
)

func (s suite) usesDetector() bool { return s == race || s == raceQuick || s == raceSweeps }

// takes reports whether a test with these marks belongs to the suite.
func (s suite) takes(m marks) bool {
	switch s {
	case searches:
		return m.has(search)
	case race, raceQuick:
		return !m.has(raceSkip | raceSlow)
	case raceSweeps:
		return !m.has(raceSkip) && m.has(raceSlow|search)
	case cacheCheck:
		return true
	}
	return false
}

// runPackages calls go test for those packages that have a test of the suite.
func (s suite) runPackages(ctx context.Context, flags, patterns []string) error {
	dirs, err := s.directories(ctx, patterns)
	if err != nil {
		return err
	}
	if len(dirs) == 0 {
		fmt.Printf("%s has no test of the suite %s\n", strings.Join(patterns, " "), s)
		return nil
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	args := []string{"test", "-count=1", fmt.Sprintf("-exec='%s' %s %s", self, execFlag, s)}
	env := os.Environ()
	if s.usesDetector() {
		// Each start of a driver makes two keys on the curve P-521. Watching that arithmetic finds
		// no race, and costs most of the start.
		args = append(args, "-race", "-gcflags=crypto/internal/fips140/nistec/fiat=-race=false", "-parallel=2")
		// By default, each process under the detector sleeps for a second before it exits.
		env = append(env, "CGO_ENABLED=1", "GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	}
	if s == race || s == raceQuick || s == cacheCheck {
		args = append(args, "-short")
	}
	cmd := exec.CommandContext(ctx, "go", slices.Concat(args, flags, dirs)...)
	cmd.Env = env
	return runTests(cmd)
}

// directories returns those of the packages that have a test of the suite.
func (s suite) directories(ctx context.Context, patterns []string) ([]string, error) {
	if all := []suite{searches, race, raceQuick, raceSweeps, cacheCheck}; !slices.Contains(all, s) {
		return nil, fmt.Errorf("no suite is named %q: use one of %q", s, all)
	}
	list := exec.CommandContext(ctx, "go", append([]string{"list", "-f={{.Dir}}"}, patterns...)...)
	list.Stderr = os.Stderr
	listed, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages: %w", err)
	}
	var dirs []string
	for line := range strings.Lines(string(listed)) {
		dir := strings.TrimSuffix(line, "\n")
		isTaken, err := s.takesPackage(dir)
		if err != nil {
			return nil, err
		}
		if isTaken {
			dirs = append(dirs, dir)
		}
	}
	return dirs, nil
}

func (s suite) takesPackage(dir string) (bool, error) {
	tests, err := readTests(dir)
	if err != nil || len(s.batches(tests)) == 0 {
		return false, err
	}
	if s == raceQuick {
		return startsGoroutines(dir)
	}
	return true, nil
}

// batch is one start of a test binary.
type batch struct {
	tests        []string
	oneProcessor bool
}

// batches returns the starts that run the suite's tests of a package.
//
// Before Go 1.27, the detector crashes when two goroutines in simulated time read expired timers
// at once (golang/go#78156). With one processor they never do. Such tests never wait, so they
// would starve a test in real time on that processor.
func (s suite) batches(tests []test) []batch {
	usual := batch{}
	serial := batch{oneProcessor: true}
	for _, t := range tests {
		switch {
		case !s.takes(t.marks):
		case s.usesDetector() && t.marks.has(simulated):
			serial.tests = append(serial.tests, t.name)
		default:
			usual.tests = append(usual.tests, t.name)
		}
	}
	return slices.DeleteFunc([]batch{usual, serial}, func(b batch) bool { return len(b.tests) == 0 })
}

// runBinary runs the suite's tests of the current directory. command is a test binary with its flags.
func (s suite) runBinary(ctx context.Context, command []string) error {
	if s == cacheCheck {
		return checkCache(ctx, command)
	}
	tests, err := readTests(".")
	if err != nil {
		return err
	}
	var errs []error
	for _, b := range s.batches(tests) {
		args := b.commandLine(command)
		errs = append(errs, runTests(exec.CommandContext(ctx, args[0], args[1:]...)))
	}
	return errors.Join(errs...)
}

func (b batch) commandLine(command []string) []string {
	selection := []string{"-test.run=^(" + strings.Join(b.tests, "|") + ")$"}
	if !b.oneProcessor {
		return slices.Concat(command, selection)
	}
	// These tests only compute, so they yield to other packages' tests in real time.
	return slices.Concat([]string{"nice", "-n", "5"}, command, selection, []string{"-test.cpu=1"})
}
