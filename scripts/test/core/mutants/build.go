package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// build is the test programs of one state of a tree. Each is compiled when it is first needed.
type build struct {
	tree     string
	dir      string // takes the programs
	overlay  string // empty for the tree as it is
	seeds    int
	timeout  time.Duration
	programs map[string]string // by package
}

// program returns the path of a package's tests. Trimmed paths let all copies of the tree share
// the build cache. Compiling takes half as long without inlining and debug information, and with
// fewer garbage collections.
func (b build) program(ctx context.Context, pkg string) (string, error) {
	if path, ok := b.programs[pkg]; ok {
		return path, nil
	}
	path := filepath.Join(b.dir, strings.ReplaceAll(pkg, "/", "-")+".test")
	args := []string{"test", "-c", "-o", path, "-trimpath", "-buildvcs=false", "-vet=off", "-overlay=" + b.overlay}
	args = append(args, "-gcflags=./...=-l -dwarf=false", "-ldflags=-s -w")
	if os.Geteuid() == 0 { // without root these tests fail, which would count as a kill
		args = append(args, "-tags=root")
	}
	cmd := exec.CommandContext(ctx, "go", append(args, pkg)...)
	cmd.Dir, cmd.Env = b.tree, append(os.Environ(), "GOGC=400")
	if said, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("compile the tests of %s: %w\n%s", pkg, err, said)
	}
	b.programs[pkg] = path
	return path, nil
}

// test runs tests, which are a package with an optional pattern, and returns the first that failed.
// chosen switches a woven mutant on.
func (b build) test(ctx context.Context, tests, chosen string) (failure, error) {
	pkg, match, _ := strings.Cut(tests, " ")
	program, err := b.program(ctx, pkg)
	if err != nil {
		return failure{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, b.timeout+time.Minute)
	defer cancel()
	args := []string{"tool", "test2json", program, "-test.v=test2json", "-test.failfast", "-test.paniconexit0"}
	args = append(args, "-test.timeout="+b.timeout.String(), "-test.run="+match)
	if strings.HasSuffix(pkg, "scripts/test/core/sim") {
		args = append(args, "-seeds", strconv.Itoa(b.seeds))
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = filepath.Join(b.tree, pkg)
	cmd.Env = append(os.Environ(), "GOFLAGS=-trimpath -buildvcs=false", "GOGC=400", chooser+"="+chosen)
	// The tests are a child of go. The signal must reach both when the first test fails.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second
	events, err := cmd.StdoutPipe()
	if err != nil {
		return failure{}, err
	}
	var complaints strings.Builder
	cmd.Stderr = &complaints
	if err := cmd.Start(); err != nil {
		return failure{}, err
	}
	failed := firstFailure(events)
	if failed.test != "" {
		cancel()
		_ = cmd.Wait() // killed on purpose
		return failed, nil
	}
	if err := cmd.Wait(); err != nil {
		return failure{}, fmt.Errorf("the tests of %s: %w\n%s%s", tests, err, failed.output, complaints.String())
	}
	return failure{}, nil
}

// testEvent is a line of go test -json.
type testEvent struct {
	Action, Test, Output string
}

// failure is a test that has failed, with the end of its output.
type failure struct{ test, output string }

// firstFailure returns the first test that fails, as soon as it does. If none fails, it returns
// only the output that belongs to no test.
func firstFailure(events io.Reader) failure {
	last := map[string][]string{} // by test
	hangs := ""
	for dec := json.NewDecoder(events); ; {
		var e testEvent
		if err := dec.Decode(&e); err != nil {
			return failure{output: strings.Join(last[""], "")}
		}
		if lines := last[e.Test]; e.Output != "" {
			last[e.Test] = append(lines[max(0, len(lines)-20):], e.Output)
		}
		if strings.HasPrefix(e.Output, "panic: test timed out") {
			hangs = " (hangs)"
		}
		if e.Action == "fail" && e.Test != "" {
			return failure{e.Test + hangs, strings.Join(last[e.Test], "")}
		}
	}
}
