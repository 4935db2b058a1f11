package main

import (
	"cmp"
	"fmt"
	"slices"
	"text/tabwriter"
)

// job is a step in one run.
type job struct {
	step

	command string // arguments of make; empty if the step is not due
	note    string // why the step is not due, or is repeated
}

// plan returns the jobs of CI at the commit head. The steps that have passed before a fix come last, so that
// a run resumes with the step that failed.
func (g gate) plan(head string, passed progress) []job {
	var owed, repeats []job
	for _, s := range g.steps {
		switch at, ok := passed[s.name]; {
		case s.ci == "":
		case !ok:
			owed = append(owed, job{step: s, command: s.ci})
		default:
			repeats = append(repeats, repeat(s, at, head))
		}
	}
	return slices.Concat(owed, repeats)
}

// repeat returns the job of a step that has passed at some commit. After a change, it is due in CI's form.
func repeat(s step, at, head string) job {
	isCurrent := at == head && at != uncommitted
	if isCurrent || s.ci == "" {
		return job{step: s, note: fmt.Sprintf("passed at %.8s", at)}
	}
	return job{step: s, command: s.ci, note: "again, after the changes"}
}

// planAll returns the jobs of a run of all suites at the commit head. A step that has passed at
// another commit is repeated only if CI has it, and in CI's form.
//
// Repeats come last, so that a run resumes with the step that failed. Before them come the steps
// that CI runs whole: they are the least likely to fail, and a run of CI can settle them.
func (g gate) planAll(head string, passed progress) []job {
	var owed, usual, repeats []job
	for _, s := range g.steps {
		switch at, ok := passed[s.name]; {
		case !ok && (s.static || s.all != ""):
			owed = append(owed, job{step: s, command: cmp.Or(s.all, s.ci)})
		case !ok:
			usual = append(usual, job{step: s, command: s.ci})
		default:
			repeats = append(repeats, repeat(s, at, head))
		}
	}
	return slices.Concat(owed, usual, repeats)
}

// postpone leaves due only the named jobs, if any are named. It returns how many others were due.
func postpone(jobs []job, only []string) (left int, err error) {
	for _, name := range only {
		if !slices.ContainsFunc(jobs, func(j job) bool { return j.name == name }) {
			return 0, fmt.Errorf("no step is named %q: see .ci/run -all -plan", name)
		}
	}
	for i, j := range jobs {
		if len(only) > 0 && j.command != "" && !slices.Contains(only, j.name) {
			jobs[i].command, jobs[i].note = "", "later"
			left++
		}
	}
	return left, nil
}

// show prints every job with its command, or the reason why it does not run.
func (g gate) show(jobs []job) {
	w := tabwriter.NewWriter(g.out, 0, 0, 2, ' ', 0)
	for _, j := range jobs {
		switch {
		case j.command == "":
			fmt.Fprintf(w, "%s\t%s\n", j.name, j.note)
		case j.note == "":
			fmt.Fprintf(w, "%s\tmake %s\n", j.name, j.command)
		default:
			fmt.Fprintf(w, "%s\tmake %s (%s)\n", j.name, j.command, j.note)
		}
	}
	_ = w.Flush() // a failed write to standard output cannot be reported
}
