// Command gate runs the checks that a change must pass. Start it as .ci/run, make check or
// make check-all.
//
// CI is one fixed list of steps, which the makefiles declare: see steps.go. With -all, every suite
// runs. In both cases, a run that has stopped resumes with the step that failed.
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
	all := flag.Bool("all", false, "run every suite")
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
	return g.checkCI(ctx, o)
}

// checkCI runs what a run of CI still owes. Unlike a run of all suites, it accepts uncommitted changes.
func (g gate) checkCI(ctx context.Context, o options) error {
	passed, ciErr := ciProgress.read(g.repo)
	passedOfAll, allErr := allProgress.read(g.repo)
	if err := errors.Join(ciErr, allErr); err != nil {
		return err
	}
	head := g.repo.checkedCommit(ctx)
	jobs := g.plan(head, passed)
	g.show(jobs)
	if o.show {
		return nil
	}

	record := func(j job) error {
		if head == uncommitted || g.repo.checkedCommit(ctx) != head {
			return ciProgress.add(g.repo, j.name, uncommitted)
		}

		// An unfinished run of all suites need not repeat a step that has passed here in the form that it owes.
		_, isRepeat := passedOfAll[j.name]
		if len(passedOfAll) > 0 && (j.all == "" || isRepeat) {
			if err := allProgress.add(g.repo, j.name, head); err != nil {
				return err
			}
		}
		return ciProgress.add(g.repo, j.name, head)
	}
	if err := g.run(ctx, jobs, record); err != nil {
		return fmt.Errorf("%w\nResume with: make check", err)
	}
	return ciProgress.remove(g.repo)
}

// record notes a pass of a run of all suites. It counts only if the step saw one commit from start to end.
func (g gate) record(ctx context.Context, j job, head string) error {
	if now, err := g.repo.cleanHead(ctx); err != nil || now != head {
		return errors.Join(fmt.Errorf("the tree changed during step %s", j.name), err)
	}
	return allProgress.add(g.repo, j.name, head)
}

// checkAll runs what a run of all suites still owes.
func (g gate) checkAll(ctx context.Context, o options) error {
	head, err := g.repo.cleanHead(ctx)
	if err != nil {
		return err
	}
	passed, err := allProgress.read(g.repo)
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
	if err := allProgress.remove(g.repo); err != nil {
		return err
	}
	fmt.Fprintln(g.out, "All suites have passed.")
	return nil
}
