package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// grace is the time that a cancelled command gets to clean up.
const grace = 10 * time.Second

// run runs the jobs that are due, and installs their packages meanwhile. It calls passed after each.
func (g gate) run(ctx context.Context, jobs []job, passed func(job) error) error {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return j.command == "" })
	env, err := g.environment()
	if err != nil {
		return err
	}
	began := time.Now()
	stepCtx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var workers sync.WaitGroup

	// A failed installation ends the running step. A failed step lets the installation
	// finish, because dpkg needs a repair after an interruption.
	installed := make(chan struct{})
	workers.Go(func() {
		defer close(installed)
		if err := g.install(ctx, jobs, env); err != nil {
			fail(err)
		}
	})

	var mu sync.Mutex // for times, failed and passed
	var failed []error
	var times strings.Builder
	do := func(j job) {
		if !j.static {
			<-installed
		}
		if stepCtx.Err() != nil {
			return
		}
		start := time.Now()
		err := g.runJob(stepCtx, j, env)
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintf(&times, "%-12s %7.0f%s\n", j.name, time.Since(start).Seconds(), j.remark(err))
		if err == nil {
			err = passed(j)
		}
		if failed = append(failed, err); err != nil && !g.keepGoing {
			fail(err)
		}
	}
	inTwoLanes(jobs, do)
	workers.Wait()

	fmt.Fprintf(g.out, "\n%-12s %7s\n%s", "STEP", "SECONDS", &times)
	if err := cmp.Or(context.Cause(stepCtx), errors.Join(failed...)); err != nil {
		return err
	}
	fmt.Fprintf(g.out, "\nci: OK in %.0f s\n", time.Since(began).Seconds())
	return nil
}

// inTwoLanes does the jobs in order. Those that run aside follow each other in a second lane,
// and the first lane does not wait for them.
func inTwoLanes(jobs []job, do func(job)) {
	aside := make(chan job, len(jobs))
	var lane sync.WaitGroup
	lane.Go(func() {
		for j := range aside {
			do(j)
		}
	})
	for _, j := range jobs {
		if j.aside {
			aside <- j
		} else {
			do(j)
		}
	}
	close(aside)
	lane.Wait()
}

// remark follows the time of a job.
func (j job) remark(err error) string {
	switch {
	case err != nil:
		return "  did not pass"
	case j.aside:
		return "  beside the others"
	}
	return ""
}

// install installs the packages of all jobs with one call of the package manager. It keeps the
// terminal, at which sudo may ask for a password.
func (g gate) install(ctx context.Context, jobs []job, env []string) error {
	var names []string
	for _, j := range jobs {
		names = append(names, targets(j.command)...)
	}
	ctx, cancel := context.WithTimeout(ctx, usualLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "make", "needs", "OF="+strings.Join(names, " "))
	cmd.Dir, cmd.Env, cmd.WaitDelay = string(g.repo), env, grace
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("install the packages: %w\n%sRepeat that with: make needs OF='%s'", err, output, strings.Join(names, " "))
	}
	return nil
}

// runJob calls make. It ends make, and all that make has started, when the time limit is reached.
func (g gate) runJob(ctx context.Context, j job, env []string) error {
	command := "make " + j.command
	out, shell := g.out, "exec "+command
	if j.aside {
		held := new(bytes.Buffer) // so that the two lanes do not mix their lines
		defer func() { _, _ = held.WriteTo(g.out) }()
		out, shell = held, "exec nice -n 7 "+command
	}
	fmt.Fprintf(out, "\n=== %s: %s\n", j.name, command)
	limit := cmp.Or(j.limit, usualLimit)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no end after %s", limit))
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", shell)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = string(g.repo), env, out, out, grace
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	err := cmd.Run()
	if cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // what is left must not disturb the next step
	}
	if err != nil {
		return fmt.Errorf("step %s: %w\nRepeat it with: %s", j.name, cmp.Or(context.Cause(ctx), err), command)
	}
	return nil
}

// environment returns the caller's variables without those that would change what a step checks:
// make's own, the Makefile's settings, and those of Lockstep's and OpenStack's clients.
func (g gate) environment() ([]string, error) {
	makefiles, err := g.repo.makefiles()
	if err != nil {
		return nil, err
	}
	prefixes := []string{"MAKE", "MFLAGS=", "GOFLAGS=", "LOCKSTEP_", "OS_"}
	for _, setting := range regexp.MustCompile(`(?m)^(\w+) +\?=`).FindAllStringSubmatch(makefiles, -1) {
		prefixes = append(prefixes, setting[1]+"=")
	}
	return slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
	}), nil
}
