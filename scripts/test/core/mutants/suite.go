package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"
)

// suite runs tests in a copy of the source tree.
type suite struct {
	woven    build
	isWoven  map[string]bool  // by the name of the mutant
	baseline map[string]error // by package, how its tests ended without a mutant
	out      io.Writer        // progress messages
}

// newSuite prepares to judge mutants in tree. What it builds goes into dir.
func (o options) newSuite(tree, dir string, mutants []mutant, out io.Writer) (suite, error) {
	overlay, isWoven, err := weave(tree, dir, mutants)
	woven := build{tree: tree, dir: dir, overlay: overlay, seeds: o.seeds, timeout: o.timeout, programs: map[string]string{}}
	return suite{woven: woven, isWoven: isWoven, baseline: map[string]error{}, out: out}, err
}

// result is the outcome of one mutant.
type result struct {
	Name      string  `json:"mutant"`
	Guarantee string  `json:"guarantee"`
	Rule      string  `json:"rule"`
	KilledBy  string  `json:"killed_by"` // the first test that failed; empty if the mutant survived
	Package   string  `json:"package,omitempty"`
	Seconds   float64 `json:"seconds"`
}

// unbroken returns an error unless all tests of a package pass without a mutant. They run once.
func (s suite) unbroken(ctx context.Context, pkg string) error {
	if err, known := s.baseline[pkg]; known {
		return err
	}
	fmt.Fprintf(s.out, "unbroken %s\n", pkg)
	failed, err := s.woven.test(ctx, pkg, "")
	if failed.test != "" {
		fmt.Fprint(s.out, failed.output)
		err = fmt.Errorf("%s fails in %s without any mutant", failed.test, pkg)
	}
	s.baseline[pkg] = err
	return err
}

// judgeAll runs the tests for each mutant.
func (s suite) judgeAll(ctx context.Context, mutants []mutant) ([]result, error) {
	var results []result
	var errs []error
	for i, m := range mutants {
		r, err := s.judge(ctx, m)
		if err != nil {
			fmt.Fprintf(s.out, "%2d/%d %-28s %v\n", i+1, len(mutants), m.Name, err)
			errs = append(errs, fmt.Errorf("%s could not be judged", m.Name))
			if ctx.Err() != nil {
				break
			}
			continue
		}
		verdict := "killed by " + r.KilledBy
		if r.KilledBy == "" {
			verdict = "SURVIVES"
		}
		fmt.Fprintf(s.out, "%2d/%d %-28s %6.1f s  %s\n", i+1, len(mutants), m.Name, r.Seconds, verdict)
		results = append(results, r)
	}
	return results, errors.Join(errs...)
}

// judge runs the tests of a mutant until one fails, which counts if its package passes otherwise.
// A mutant that survives in the woven build gets one of its own as well: only there do tests that
// read or compile the source see it.
func (s suite) judge(ctx context.Context, m mutant) (r result, err error) {
	began := time.Now()
	if s.isWoven[m.Name] {
		r, err = judgeIn(ctx, s.woven, m)
	}
	if err == nil && r.KilledBy == "" {
		r, err = s.judgeAlone(ctx, m)
	}
	if r.Seconds = time.Since(began).Seconds(); r.KilledBy != "" && err == nil {
		err = s.unbroken(ctx, r.Package)
	}
	return r, err
}

func (s suite) judgeAlone(ctx context.Context, m mutant) (r result, err error) {
	alone := s.woven
	alone.dir, alone.overlay, alone.programs = filepath.Join(alone.dir, "alone"), "", map[string]string{}
	mend, err := m.apply(alone.tree)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, mend()) }()
	return judgeIn(ctx, alone, m)
}

func judgeIn(ctx context.Context, b build, m mutant) (result, error) {
	r := result{Name: m.Name, Guarantee: m.Guarantee, Rule: m.Rule}
	for _, tests := range m.Tests {
		failed, err := b.test(ctx, tests, m.Name)
		if err != nil {
			return r, fmt.Errorf("%s: %w", m.Name, err)
		}
		if failed.test != "" {
			r.KilledBy = failed.test
			r.Package, _, _ = strings.Cut(tests, " ")
			break
		}
	}
	return r, nil
}

// table writes the results as a Markdown table.
func table(w io.Writer, results []result) error {
	var text strings.Builder
	killed := 0
	text.WriteString("\n| mutant | guarantee | rule that is broken | killed by | s |\n|---|---|---|---|---|\n")
	for _, r := range results {
		by := "**survives**"
		if r.KilledBy != "" {
			killed++
			by = fmt.Sprintf("`%s`: %s", strings.TrimPrefix(r.Package, "./"), r.KilledBy)
		}
		fmt.Fprintf(&text, "| %s | %s | %s | %s | %.0f |\n", r.Name, r.Guarantee, r.Rule, by, r.Seconds)
	}
	fmt.Fprintf(&text, "\n%d of %d killed.\n", killed, len(results))
	_, err := io.WriteString(w, text.String())
	return err
}
