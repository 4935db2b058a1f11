package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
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
	// A failed installation ends the running step. A failed step lets the installation
	// finish, because dpkg needs a repair after an interruption.
	stepCtx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	installed := make(chan struct{})
	go func() {
		defer close(installed)
		if err := g.install(ctx, jobs, env); err != nil {
			fail(err)
		}
	}()
	var times strings.Builder
	for _, j := range jobs {
		start := time.Now()
		if j.kind != static {
			<-installed
		}
		err = g.runJob(stepCtx, j, env)
		fmt.Fprintf(&times, "%-12s %7.0f\n", j.name, time.Since(start).Seconds())
		if err == nil {
			err = passed(j)
		}
		if err != nil {
			break
		}
	}
	<-installed
	fmt.Fprintf(g.out, "\n%-12s %7s\n%s", "STEP", "SECONDS", &times)
	if err := cmp.Or(context.Cause(stepCtx), err); err != nil {
		return err
	}
	fmt.Fprintf(g.out, "\nci: OK in %.0f s\n", time.Since(began).Seconds())
	return nil
}

// install installs the packages of all jobs with one call of the package manager. It keeps the
// terminal, at which sudo may ask for a password.
func (g gate) install(ctx context.Context, jobs []job, env []string) error {
	var names []string
	for _, j := range jobs {
		names = append(names, j.name)
	}
	ctx, cancel := context.WithTimeout(ctx, g.limit)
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
	command := "make " + strings.ReplaceAll(j.command, "$SINCE", j.since)
	fmt.Fprintf(g.out, "\n=== %s: %s\n", j.name, command)
	ctx, cancel := context.WithTimeoutCause(ctx, g.limit, fmt.Errorf("no end after %s", g.limit))
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+command)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = string(g.repo), env, g.out, g.out, grace
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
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
	makefile, err := os.ReadFile(g.repo.path("Makefile"))
	if err != nil {
		return nil, err
	}
	prefixes := []string{"MAKE", "MFLAGS=", "GOFLAGS=", "LOCKSTEP_", "OS_"}
	for _, setting := range regexp.MustCompile(`(?m)^(\w+) +\?=`).FindAllSubmatch(makefile, -1) {
		prefixes = append(prefixes, string(setting[1])+"=")
	}
	return slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
	}), nil
}
