package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// nearest is how many mutants a run with -since judges. Each takes about ten seconds.
const nearest = 12

var (
	hunkHeader = regexp.MustCompile(`^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)
	testName   = regexp.MustCompile(`func (Test\w+)\(`)
)

// changes is what a diff has touched.
type changes struct {
	lines map[string][]span   // by file, in its new text
	tests map[string][]string // names, by package as a rule writes it
}

// span is a range of lines, counted from zero, with both ends.
type span struct{ first, last int }

// changesSince compares the work tree with a commit.
func changesSince(ctx context.Context, root, commit string) (changes, error) {
	cmd := exec.CommandContext(ctx, "git", "diff", "--unified=0", "--no-color", "--no-ext-diff", "--no-prefix", "--find-renames",
		"--diff-algorithm=myers", "--end-of-options", commit, "--", "*.go")
	var complaint strings.Builder
	cmd.Dir, cmd.Stderr = root, &complaint
	diff, err := cmd.Output()
	if err != nil {
		return changes{}, fmt.Errorf("compare with %s: %w: %s", commit, err, &complaint)
	}
	return parseDiff(string(diff)), nil
}

// parseDiff reads a diff without context. Git ends the header of a hunk with the function around it.
func parseDiff(diff string) changes {
	c := changes{lines: map[string][]span{}, tests: map[string][]string{}}
	file := ""
	for line := range strings.Lines(diff) {
		if words := strings.Fields(line); strings.HasPrefix(line, "diff --git ") {
			file = words[len(words)-1]
		}
		if hunk := hunkHeader.FindStringSubmatch(line); hunk != nil {
			first, _ := strconv.Atoi(hunk[1]) // digits only
			count, _ := strconv.Atoi(cmp.Or(hunk[2], "1"))
			c.lines[file] = append(c.lines[file], span{first - 1, first - 2 + max(count, 1)})
		}
		if test := testName.FindStringSubmatch(line); test != nil && strings.HasSuffix(file, "_test.go") {
			pkg := "./" + path.Dir(file)
			c.tests[pkg] = append(c.tests[pkg], test[1])
		}
	}
	return c
}

// touched returns the mutants that the changes concern, the nearest first. A mutant that is not
// quick counts only if its own line has changed.
func (c changes) touched(all []mutant) []mutant {
	touched := slices.DeleteFunc(slices.Clone(all), func(m mutant) bool {
		d := c.distance(m)
		return d == math.MaxInt || d > 0 && !m.Quick
	})
	slices.SortStableFunc(touched, func(a, b mutant) int { return cmp.Compare(c.distance(a), c.distance(b)) })
	return touched
}

// distance returns the number of lines between a mutant and the nearest change of its file, or
// math.MaxInt. A change of the test that kills it counts like one of the next line.
func (c changes) distance(m mutant) int {
	d := math.MaxInt
	for _, s := range c.lines[m.at.file] {
		d = min(d, max(s.first-m.at.line, m.at.line-s.last, 0))
	}
	pkg, pattern, named := strings.Cut(m.Tests[0], " ")
	pattern, _, _ = strings.Cut(pattern, "/") // the rest names subtests
	if match, err := regexp.Compile(pattern); named && err == nil && slices.ContainsFunc(c.tests[pkg], match.MatchString) {
		d = min(d, 1)
	}
	return d
}
