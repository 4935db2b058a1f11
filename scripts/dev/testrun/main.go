// Command testrun runs the tests of make test in the other ways that the Makefile offers:
//
//	testrun searches|race|race-quick|race-sweeps|cache-check 'FLAGS OF GO TEST' PACKAGE...
//
// Each test says which suites take it. A mark on a helper applies to all tests that call it.
//
//	testing.Short()      A long search. It is shorter in make test and make race.
//	//race:slow REASON   Too slow for make race. make race-sweeps runs it under the detector.
//	//race:skip REASON   The detector never runs it. Above a package clause, this applies to all
//	                     tests of the directory.
//	//race:run REASON    An exception from its directory's //race:skip.
//
// race-quick has the tests of race, but only in packages whose own code starts goroutines.
//
// go test has one -run flag for all packages. So testrun also acts as the -exec program of go
// test, where it starts a package's test binary with that package's selection.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
)

// execFlag precedes the suite and the test binary's command line when go test starts testrun.
const execFlag = "-exec"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err == nil {
		return
	}
	if _, reported := errors.AsType[testsFailedError](err); !reported {
		fmt.Fprintln(os.Stderr, "testrun:", err)
	}
	os.Exit(1)
}

func run(ctx context.Context, args []string) error {
	if len(args) < 3 {
		return errors.New("usage: testrun SUITE 'FLAGS OF GO TEST' PACKAGES")
	}
	if args[0] == execFlag {
		return suite(args[1]).runBinary(ctx, args[2:])
	}
	return suite(args[0]).runPackages(ctx, strings.Fields(args[1]), args[2:])
}

// testsFailedError is the exit status of a program that has printed its own failures.
type testsFailedError struct{ error }

// runTests runs go test or a test binary with the output of testrun.
func runTests(cmd *exec.Cmd) error {
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return testsFailedError{err}
	}
	return err
}
