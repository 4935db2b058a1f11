package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
)

// job is a step in one run.
type job struct {
	step

	command string // arguments of make; empty if the step is not due
	since   string // the commit from which changes count
	why     string // why the step is due, or is not
}

// plan returns the jobs for what has changed since base.
func (g gate) plan(ctx context.Context, base string) ([]job, error) {
	changed, err := g.repo.changed(ctx, base)
	if err != nil {
		return nil, err
	}
	var jobs []job
	for _, s := range g.steps {
		j := job{step: s, since: base, why: fmt.Sprintf("not due: no change for it since %.8s", base)}
		switch path := g.cause(s, changed); {
		case s.kind != slow:
			j.command, j.why = s.args, "always"
		case path != "":
			j.command, j.why = s.args, "changed: "+path
		}
		jobs = append(jobs, j)
	}
	return jobs, nil
}

// planAll returns the jobs of a run of all suites. A step that has passed in this run is
// repeated if the commits since then make it due, in the form that CI would run.
//
// Repeats come last, so that a run resumes with the step that failed. Before them come the steps
// that CI runs whole: they are the least likely to fail, and a run of CI can settle them.
func (g gate) planAll(ctx context.Context, base string, passed progress) ([]job, error) {
	var owed, usual, repeats []job
	for _, s := range g.steps {
		at, ok := passed[s.name]
		if !ok || !g.repo.has(ctx, at) {
			j := job{step: s, command: cmp.Or(s.whole, s.args), since: base, why: "all suites"}
			if s.kind != static && s.whole == "" {
				usual = append(usual, j)
			} else {
				owed = append(owed, j)
			}
			continue
		}
		changed, err := g.repo.changed(ctx, at)
		if err != nil {
			return nil, err
		}
		j := job{step: s, since: at, why: fmt.Sprintf("not due: passed at %.8s", at)}
		if path := g.cause(s, changed); path != "" {
			j.command, j.why = s.args, "changed since it passed: "+path
		}
		repeats = append(repeats, j)
	}
	return slices.Concat(owed, usual, repeats), nil
}

// postpone leaves due only the named jobs, if any are named. It returns how many others were due.
func postpone(jobs []job, only []string) (left int, err error) {
	for _, name := range only {
		if !slices.ContainsFunc(jobs, func(j job) bool { return j.name == name }) {
			return 0, fmt.Errorf("no step is named %q: see .ci/run -plan", name)
		}
	}
	for i, j := range jobs {
		if len(only) > 0 && j.command != "" && !slices.Contains(only, j.name) {
			jobs[i].command, jobs[i].why = "", "later"
			left++
		}
	}
	return left, nil
}

// cause returns the first of the changed paths that concerns a step, or the empty string.
func (g gate) cause(s step, changed []string) string {
	for _, path := range changed {
		if s.kind != slow || covers(g.table, s.name, path) {
			return path
		}
	}
	return ""
}

// show prints every step with its target of make, and the reason why it runs, or does not.
func (g gate) show(jobs []job) {
	w := tabwriter.NewWriter(g.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "STEP\tTARGET\tWHY")
	for _, j := range jobs {
		target, _, _ := strings.Cut(j.args, " ")
		fmt.Fprintf(w, "%s\t%s\t%s\n", j.name, target, j.why)
	}
	_ = w.Flush() // a failed write to standard output cannot be reported
}
