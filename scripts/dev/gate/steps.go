package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// step is one call of make. A line above its target declares it, in the Makefile or a file that it includes:
//
//	#step 150 sim; aside; ci: sim SEEDS=400; all: sim SEEDS=1000; limit: 1h
//
// Steps run in the order of their numbers, so what fails soonest has a low one. The name follows
// the number, and the other parts set the fields of the same names. The step's Debian packages
// are those that its recipes install.
type step struct {
	name string
	// ci are the arguments of make in CI, as a shell reads them. Without them, CI omits the step.
	ci string
	// all are the arguments in a run of all suites, if they differ.
	all string
	// static is set if the step needs no package, and so runs while they are being installed.
	static bool
	// aside is set if the step only computes. It then runs beside the later steps, which mostly
	// wait for real processes, with a lower priority.
	aside bool
	// limit ends the step if it hangs. Zero means usualLimit.
	limit time.Duration
}

const usualLimit = 30 * time.Minute

// makefiles returns the text of the Makefile, followed by that of each file that it includes.
func (r repo) makefiles() (string, error) {
	root, err := os.ReadFile(r.path("Makefile"))
	if err != nil {
		return "", err
	}
	texts := []string{string(root)}
	for _, include := range regexp.MustCompile(`(?m)^include (.+)$`).FindAllStringSubmatch(string(root), -1) {
		text, err := os.ReadFile(r.path(include[1]))
		if err != nil {
			return "", err
		}
		texts = append(texts, string(text))
	}
	return strings.Join(texts, "\n"), nil
}

// parseSteps returns the steps that the text of the makefiles declares, in the order of execution.
func parseSteps(makefiles string) ([]step, error) {
	byNumber := map[int]step{}
	names := map[string]bool{}
	for line := range strings.Lines(makefiles) {
		declaration, ok := strings.CutPrefix(strings.TrimSpace(line), "#step ")
		if !ok {
			continue
		}
		number, s, err := parseStep(declaration)
		if err != nil {
			return nil, fmt.Errorf("#step %s: %w", declaration, err)
		}
		if _, taken := byNumber[number]; taken || names[s.name] {
			return nil, fmt.Errorf("#step %s: another step has this number or name: choose a free one", declaration)
		}
		byNumber[number] = s
		names[s.name] = true
	}

	var steps []step
	for _, number := range slices.Sorted(maps.Keys(byNumber)) {
		steps = append(steps, byNumber[number])
	}
	return steps, nil
}

// parseStep reads what follows "#step".
func parseStep(declaration string) (number int, s step, err error) {
	parts := strings.Split(declaration, "; ")
	head := strings.Fields(parts[0])
	if len(head) != 2 {
		return 0, step{}, errors.New("want a number and a name before the first semicolon")
	}
	if number, err = strconv.Atoi(head[0]); err != nil {
		return 0, step{}, err
	}
	s.name = head[1]

	for _, part := range parts[1:] {
		switch key, value, _ := strings.Cut(part, ": "); key {
		case "ci":
			s.ci = value
		case "all":
			s.all = value
		case "static":
			s.static = true
		case "aside":
			s.aside = true
		case "limit":
			if s.limit, err = time.ParseDuration(value); err != nil {
				return 0, step{}, err
			}
		default:
			return 0, step{}, fmt.Errorf("unknown part %q: use ci, all, static, aside or limit", part)
		}
	}
	if s.ci == "" && s.all == "" {
		return 0, step{}, errors.New("the step never runs: give it ci or all")
	}
	return number, s, nil
}

// targets returns the targets among arguments of make, which precede the variables.
func targets(args string) []string {
	words := strings.Fields(args)
	if i := slices.IndexFunc(words, func(word string) bool { return strings.Contains(word, "=") }); i >= 0 {
		return words[:i]
	}
	return words
}
