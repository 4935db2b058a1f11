package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The steps of the tests note their names in bin/ran, and fail while bin/fail-NAME exists.
const makefile = `
SEEDS ?= 1000
needs:
	@mkdir -p bin; echo '$(OF)' >bin/needs; test ! -e bin/fail-needs
hang:
	@mkdir -p bin; sleep 600
seeds:
	@mkdir -p bin; echo $(SEEDS) $$LOCKSTEP_ADDR >>bin/ran
# These two end only if they run at the same time.
ping pong:
	@mkdir -p bin; touch bin/$@; until test -e bin/ping -a -e bin/pong; do sleep 0.01; done
edit:
	@echo more >>a/file
.PHONY: a b
lint test a b:
	@mkdir -p bin; echo $@ $(FORM) >>bin/ran; test ! -e bin/fail-$@
`

// checkout is a repository with a gate of its own.
type checkout struct {
	gate

	t *testing.T
}

func newCheckout(t *testing.T) *checkout {
	t.Helper()
	c := &checkout{
		t:    t,
		repo: repo(t.TempDir()), out: t.Output(),
		steps: []step{
			{name: "lint", static: true, ci: "lint"},
			{name: "test", ci: "test", all: "test FORM=whole"},
			{name: "a", ci: "a"},
			{name: "b", all: "b"},
		},
	}
	c.git("init", "--quiet")
	c.write(".gitignore", "/bin/\n")
	c.write("Makefile", makefile)
	c.write("a/file", "a")
	c.commit()
	return c
}

func (c *checkout) git(args ...string) {
	c.t.Helper()
	if _, err := c.repo.git(c.t.Context(), args...); err != nil {
		c.t.Fatal(err)
	}
}

func (c *checkout) commit() {
	c.t.Helper()
	c.git("add", ".")
	c.git("-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false", "commit", "--quiet", "-m", "change")
}

func (c *checkout) write(name, text string) {
	c.t.Helper()
	if err := os.MkdirAll(filepath.Dir(c.repo.path(name)), 0o700); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(c.repo.path(name), []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// read returns the words of a file, and nothing if it is missing.
func (c *checkout) read(name string) string {
	text, _ := os.ReadFile(c.repo.path(name))
	return strings.Join(strings.Fields(string(text)), " ")
}

func (c *checkout) remove(name string) {
	c.t.Helper()
	if err := os.RemoveAll(c.repo.path(name)); err != nil {
		c.t.Fatal(err)
	}
}

// want runs the gate, and compares the steps that ran and a part of its error.
func (c *checkout) want(o options, ran, failure string) {
	c.t.Helper()
	c.remove("bin/ran")
	err := c.check(c.t.Context(), o)
	if (err == nil) != (failure == "") || err != nil && !strings.Contains(err.Error(), failure) {
		c.t.Errorf("got the error %v, want %q", err, failure)
	}
	if got := c.read("bin/ran"); got != ran {
		c.t.Errorf("ran %q, want %q", got, ran)
	}
}

func TestCIRunsItsListWhateverHasChanged(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.want(options{show: true}, "", "")
	c.want(options{}, "lint test a", "")
	c.write("b/file", "not committed")
	c.want(options{}, "lint test a", "")
	if got := c.read("bin/needs"); got != "lint test a" {
		t.Errorf("installed the packages of %q, want those of the steps that ran", got)
	}
}

func TestFirstFailureEndsTheRun(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.write("bin/fail-lint", "")
	c.want(options{}, "lint", "Repeat it with: make lint")
}

func TestCIResumesWithTheFailedStepAndRepeatsTheOthersAfterAFix(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.write("bin/fail-a", "")
	c.want(options{}, "lint test a", "Resume with: make check")
	c.want(options{}, "a", "step a")

	c.write("b/fix", "not committed")
	c.want(options{}, "a", "step a")
	c.remove("bin/fail-a")
	c.want(options{}, "a lint test", "")
	c.want(options{}, "lint test a", "")
}

func TestCICountsNoPassOfUncommittedChanges(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.write("b/file", "not committed")
	c.write("bin/fail-a", "")
	c.want(options{}, "lint test a", "step a")
	c.remove("bin/fail-a")
	c.write("b/file", "changed again")
	c.want(options{}, "a lint test", "")
}

func TestFailedInstallationEndsTheRunningStep(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.steps[0].ci = "hang"
	c.write("bin/fail-needs", "")
	c.want(options{}, "", "install the packages")
}

func TestStepAsideRunsBesideTheLaterOnes(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.steps = []step{{name: "ping", aside: true, ci: "ping", limit: time.Minute}, {name: "pong", ci: "pong"}}
	c.want(options{}, "", "")

	c.write("bin/fail-a", "")
	c.steps[0].ci, c.steps[1].ci = "a", "hang"
	c.want(options{}, "a", "step ping")
}

func TestCheckAllRunsTheLongFormsFirst(t *testing.T) {
	t.Parallel()
	newCheckout(t).want(options{all: true}, "lint test whole b a", "")
}

func TestARunOfCICountsOnlyForWhatAnUnfinishedCheckAllOwes(t *testing.T) {
	t.Parallel()
	c, all := newCheckout(t), options{all: true}
	c.want(options{}, "lint test a", "")
	c.write("bin/fail-test", "")
	c.want(all, "lint test whole", "step test")
	c.remove("bin/fail-test")

	c.write("b/file", "not committed")
	c.want(options{}, "lint test a", "")
	c.remove("b")
	if passed, err := allProgress.read(c.repo); err != nil || len(passed) != 1 {
		t.Errorf("got the passes %v, %v, want only that of lint", passed, err)
	}
	c.want(options{}, "lint test a", "")
	c.want(all, "test whole b", "")
}

func TestCheckAllInPartsEndsWithTheLast(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.want(options{all: true, only: []string{"b", "typo"}}, "", `no step is named "typo"`)
	c.want(options{all: true, only: []string{"b", "test"}}, "test whole b", "")
	c.want(options{all: true, only: []string{"lint", "a", "b"}}, "lint a", "")
	c.want(options{all: true}, "lint test whole b a", "")
}

func TestStepThatHangsIsEnded(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	err := c.runJob(t.Context(), job{name: "lint", limit: 100 * time.Millisecond, command: "hang"}, os.Environ())
	if err == nil || !strings.Contains(err.Error(), "step lint: no end after 100ms") {
		t.Errorf("got %v, want the time limit", err)
	}
}

func TestEnvironmentDoesNotChangeTheSteps(t *testing.T) {
	t.Setenv("SEEDS", "1")
	t.Setenv("MAKEFLAGS", "SEEDS=2")
	t.Setenv("LOCKSTEP_ADDR", "production")
	c := newCheckout(t)
	c.steps = []step{{name: "sim", ci: "seeds"}}
	c.want(options{}, "1000", "")
}

func TestCheckAllResumesAndAfterAFixRepeatsOnlyCI(t *testing.T) {
	t.Parallel()
	c, all := newCheckout(t), options{all: true}
	c.steps[2] = step{name: "a", all: "a"}
	c.write("bin/fail-b", "")
	c.want(all, "lint test whole a b", "step b")
	c.want(all, "b", "step b")

	c.remove("bin/fail-b")
	c.write("b/fix", "")
	c.want(all, "", "but b/fix is not committed")
	c.commit()
	c.want(all, "b lint test", "")
	c.want(all, "lint test whole a b", "")
}

func TestCheckAllCountsNoPassOfAnotherTree(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.steps[1].all = "edit"
	c.want(options{all: true}, "lint", "the tree changed during step test")
}

func TestRunMayGoOnAfterAFailure(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.keepGoing, c.steps = true, []step{{name: "a", ci: "a"}, {name: "lint", ci: "lint"}}
	c.write("bin/fail-a", "")
	c.want(options{}, "a lint", "Repeat it with: make a")
}
