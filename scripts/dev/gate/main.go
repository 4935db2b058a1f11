// Command gate runs the checks that a change must pass. Start it as .ci/run, make check or
// make check-all.
//
// CI is one fixed list of steps, which the makefiles declare: see steps.go. With -all, every suite
// runs, and a run that has stopped resumes.
//
// It stops at the first step that fails, and exits with 1.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

func main() {
	all := flag.Bool("all", false, "run every suite, and resume a run that stopped")
	show := flag.Bool("plan", false, "show the steps, and run none")
	keepGoing := flag.Bool("k", false, "continue after a step has failed, and name all failed steps at the end")
	only := flag.String("only", "", "with -all: run only these steps now, separated by commas")
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "ci: unexpected argument %q: see .ci/run -h\n", flag.Arg(0))
		os.Exit(2)
	}
	if *only != "" && !*all {
		fmt.Fprintln(os.Stderr, "ci: -only needs -all: a run of CI leaves out no step")
		os.Exit(2)
	}
	g, err := newGate(".", *keepGoing)
	if err != nil {
		fmt.Fprintln(os.Stderr, "ci:", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err = g.check(ctx, options{all: *all, show: *show, only: strings.FieldsFunc(*only, func(c rune) bool { return c == ',' })})
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "\nci: FAILED:", err)
		os.Exit(1)
	}
}

// gate is the checks of one repository.
type gate struct {
	repo  repo
	steps []step
	out   io.Writer // must allow concurrent writes, like a file

	keepGoing bool // a step that fails ends no other
}

// newGate returns a gate with the steps that the repository's makefiles declare.
func newGate(r repo, keepGoing bool) (gate, error) {
	makefiles, err := r.makefiles()
	if err != nil {
		return gate{}, err
	}
	steps, err := parseSteps(makefiles)
	if err != nil {
		return gate{}, err
	}
	return gate{repo: r, steps: steps, out: os.Stdout, keepGoing: keepGoing}, nil
}

// options are the values of the flags.
type options struct {
	all, show bool
	only      []string // names of steps; empty: all
}

// check plans the steps and runs them.
func (g gate) check(ctx context.Context, o options) error {
	if o.all {
		return g.checkAll(ctx, o)
	}
	jobs := g.plan()
	g.show(jobs)
	if o.show {
		return nil
	}
	passed, err := readProgress(g.repo)
	if err != nil {
		return err
	}
	head, err := g.repo.cleanHead(ctx)
	counts := err == nil && len(passed) > 0
	return g.run(ctx, jobs, func(j job) error {
		// An unfinished run of all suites need not repeat a step that has passed here in the form that it owes.
		if _, repeat := passed[j.name]; !counts || j.all != "" && !repeat {
			return nil
		}
		return g.record(ctx, j, head)
	})
}

// record notes a pass. It counts for a commit only if the step saw that commit from start to end.
func (g gate) record(ctx context.Context, j job, head string) error {
	if now, err := g.repo.cleanHead(ctx); err != nil || now != head {
		return errors.Join(fmt.Errorf("the tree changed during step %s", j.name), err)
	}
	passed, err := readProgress(g.repo)
	if err != nil {
		return err
	}
	passed[j.name] = head
	return passed.write(g.repo)
}

// checkAll runs what a run of all suites still owes.
func (g gate) checkAll(ctx context.Context, o options) error {
	head, err := g.repo.cleanHead(ctx)
	if err != nil {
		return err
	}
	passed, err := readProgress(g.repo)
	if err != nil {
		return err
	}
	jobs := g.planAll(head, passed)
	left, err := postpone(jobs, o.only)
	if err != nil {
		return err
	}
	g.show(jobs)
	if o.show {
		return nil
	}
	if err := g.run(ctx, jobs, func(j job) error { return g.record(ctx, j, head) }); err != nil {
		return fmt.Errorf("%w\nResume with: make check-all", err)
	}
	if left > 0 {
		fmt.Fprintf(g.out, "Steps that are still owed: %d. Resume with: make check-all\n", left)
		return nil
	}
	if err := forgetProgress(g.repo); err != nil {
		return err
	}
	fmt.Fprintln(g.out, "All suites have passed.")
	return nil
}
