//go:build compat

package compat_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// check names a comparison of what a release's docs show with this tree.
type check string

const (
	checkCommands   check = "commands"
	checkExitCodes  check = "exit-codes"
	checkRoutes     check = "routes"
	checkOutput     check = "output"
	checkMetrics    check = "metrics"
	checkProtocol   check = "protocol"
	checkPython     check = "python"
	checkCinderHost check = "cinder-host"
)

// minStepWords keeps an exception from pointing at a phrase that any line of the changelog may have.
const minStepWords = 5

// exception is a line of exceptions.txt.
type exception struct {
	release string
	check   check
	broken  string // the beginning of what the check reports
	step    string // words of the changelog
}

type exceptions []exception

func parseException(line string) (exception, error) {
	checks := []check{checkCommands, checkExitCodes, checkRoutes, checkOutput, checkMetrics, checkProtocol, checkPython, checkCinderHost}
	subject, step, _ := strings.Cut(line, " => ")
	fields := strings.SplitN(subject, " ", 3)
	if len(fields) < 3 || !slices.Contains(checks, check(fields[1])) || len(strings.Fields(step)) < minStepWords {
		return exception{}, fmt.Errorf("exceptions.txt: %q: want a release, one of the checks %v, what is broken, \" => \", "+
			"and %d words of its upgrade step in the changelog", line, checks, minStepWords)
	}
	return exception{release: fields[0], check: check(fields[1]), broken: fields[2], step: step}, nil
}

func readExceptions() (all exceptions, err error) {
	lines, err := entries("exceptions.txt")
	if err != nil {
		return nil, err
	}
	for _, line := range lines {
		e, err := parseException(line)
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return all, nil
}

// checkStep returns an error unless the changelog has gained the exception's step since its release.
func (e exception) checkStep(released, now string) error {
	if !strings.Contains(now, e.step) || strings.Contains(released, e.step) {
		return fmt.Errorf("exceptions.txt: %q is no new text of CHANGELOG.md: add the upgrade step for %q there", e.step, e.broken)
	}
	return nil
}

func (e exception) covers(thing string) bool { return strings.HasPrefix(thing, e.broken) }

func (all exceptions) of(release string, c check) exceptions {
	return slices.DeleteFunc(slices.Clone(all), func(e exception) bool { return e.release != release || e.check != c })
}

func (all exceptions) cover(thing string) bool {
	return slices.ContainsFunc(all, func(e exception) bool { return e.covers(thing) })
}

// excuse returns an error for the broken things that no exception covers, and for exceptions that cover none.
func (all exceptions) excuse(broken []string) error {
	var problems []error
	for _, e := range all {
		if !slices.ContainsFunc(broken, e.covers) {
			problems = append(problems, fmt.Errorf("exceptions.txt: %q no longer applies: remove it", e.broken))
		}
	}
	if left := slices.DeleteFunc(slices.Sorted(slices.Values(broken)), all.cover); len(left) > 0 {
		problems = append(problems, fmt.Errorf("this tree breaks what the docs of the release show:\n\t%s\n"+
			"keep it, or see exceptions.txt if users gain by the change", strings.Join(left, "\n\t")))
	}
	return errors.Join(problems...)
}

// removeFrom returns the offer without what the exceptions cover, for a check that waits for running nodes.
func (all exceptions) removeFrom(o offer) offer {
	left := maps.Clone(o)
	maps.DeleteFunc(left, func(thing string, _ bool) bool { return all.cover(thing) })
	return left
}

func TestEachExceptionHasItsUpgradeStep(t *testing.T) {
	t.Parallel()
	changelog := func(v version) string {
		text, err := os.ReadFile(filepath.Join(v.source(t), "CHANGELOG.md"))
		must(t, err)
		return string(text)
	}
	for _, e := range accepted {
		i := slices.IndexFunc(releases, func(r version) bool { return r.name == e.release && r.isDocumented })
		if i < 0 {
			t.Errorf("exceptions.txt: %s is no release since %s: remove its line", e.release, firstDocumented)
		} else if err := e.checkStep(changelog(releases[i]), changelog(tree)); err != nil {
			t.Error(err)
		}
	}
}

func TestOnlyAnExceptionWithANewStepExcusesABreak(t *testing.T) {
	t.Parallel()
	const step = "Pass --new instead of --old"
	e, err := parseException("2084af5c commands lockstep x: flag --old => " + step)
	must(t, err)
	_, withoutStep := parseException("2084af5c commands lockstep x: flag --old")
	_, ofStoredData := parseException("2084af5c records /v3/volumes => " + step)
	all := exceptions{e}
	gone := []string{"lockstep x: flag --old, bool"}

	for name, test := range map[string]struct {
		err   error
		fails bool
	}{
		"a covered break":            {all.of("2084af5c", checkCommands).excuse(gone), false},
		"another break":              {all.excuse(append(gone, "command lockstep y")), true},
		"a break of another release": {all.of("ffffffff", checkCommands).excuse(gone), true},
		"a break in another check":   {all.of("2084af5c", checkRoutes).excuse(gone), true},
		"no break":                   {all.excuse(nil), true},
		"a line without a step":      {withoutStep, true},
		"a line for stored data":     {ofStoredData, true},
		"a new step":                 {e.checkStep("", "- "+step+"."), false},
		"a missing step":             {e.checkStep("", "- Something else."), true},
		"a step of the release":      {e.checkStep(step, step), true},
	} {
		if (test.err != nil) != test.fails {
			t.Errorf("%s: got %v, want an error: %t", name, test.err, test.fails)
		}
	}
}
