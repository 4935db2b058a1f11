// Command mutants checks that the tests notice broken safety rules. It breaks one rule at
// a time in a copy of the source tree, and runs the tests. A test suite that misses a
// mutant proves nothing about that rule.
//
// It exits with 0 if the tests kill every mutant, and 1 if a mutant survives. It exits
// with 2 if there is no result: the tests fail without a mutant, or a mutant no longer
// applies or compiles.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"syscall"
	"time"
)

func main() { os.Exit(run(os.Args[1:], os.Stdout)) }

// options are the values of the flags.
type options struct {
	root    string
	match   string
	compile bool
	seeds   int
	timeout time.Duration
	format  string
}

func run(args []string, out io.Writer) int {
	o, err := parse(args)
	if err != nil {
		return 2
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	results, err := o.judge(ctx, out)
	if len(results) > 0 {
		err = errors.Join(err, o.print(out, results))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		return 2
	}
	for _, r := range results {
		if r.KilledBy == "" {
			return 1
		}
	}
	return 0
}

func parse(args []string) (options, error) {
	o := options{}
	f := flag.NewFlagSet("mutants", flag.ContinueOnError)
	f.StringVar(&o.root, "root", ".", "source tree to copy and break")
	f.StringVar(&o.match, "run", "", "only the mutants whose name matches this regular expression")
	f.BoolVar(&o.compile, "compile", false, "only check that every mutant applies and compiles")
	f.IntVar(&o.seeds, "seeds", 200, "number of random histories that a mutant must survive")
	f.DurationVar(&o.timeout, "timeout", 10*time.Minute, "time limit for the tests of one package")
	f.StringVar(&o.format, "o", "table", "output: table or json")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	if o.format != "table" && o.format != "json" {
		err := fmt.Errorf("-o %q must be table or json", o.format)
		fmt.Fprintln(os.Stderr, "mutants:", err)
		return o, err
	}
	return o, nil
}

// judge runs the tests of the chosen mutants.
func (o options) judge(ctx context.Context, out io.Writer) ([]result, error) {
	match, err := regexp.Compile(o.match)
	if err != nil {
		return nil, err
	}
	all, err := load(o.root)
	if err != nil {
		return nil, err
	}
	chosen := choose(all, match)
	if len(chosen) == 0 {
		return nil, fmt.Errorf("no mutant matches %q", o.match)
	}
	progress := out
	if o.format == "json" {
		progress = os.Stderr
	}
	if o.compile {
		fmt.Fprintf(progress, "compiling %d mutants\n", len(chosen))
		return nil, compile(ctx, o.root, chosen)
	}
	return o.judgeCopy(ctx, chosen, progress)
}

// judgeCopy judges mutants in a copy of the source tree.
func (o options) judgeCopy(ctx context.Context, chosen []mutant, progress io.Writer) (results []result, err error) {
	dir, err := os.MkdirTemp("", "mutants-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	tree := filepath.Join(dir, "tree")
	if err := copyTree(ctx, o.root, tree); err != nil {
		return nil, err
	}
	if os.Geteuid() != 0 {
		fmt.Fprintln(progress, "not root: the tests of make root-test do not run, so the mutants that need them survive")
	}
	s, err := o.newSuite(tree, dir, chosen, progress)
	if err != nil {
		return nil, err
	}
	return s.judgeAll(ctx, chosen)
}

func (o options) print(out io.Writer, results []result) error {
	if o.format == "json" {
		enc := json.NewEncoder(out)
		enc.SetIndent("", "  ")
		return enc.Encode(results)
	}
	return table(out, results)
}
