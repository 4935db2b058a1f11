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
	c := &checkout{t: t, gate: gate{
		repo: repo(t.TempDir()), limit: time.Minute, out: t.Output(),
		steps: []step{
			{name: "lint", kind: static, args: "lint"},
			{name: "test", kind: always, args: "test", whole: "test FORM=whole"},
			{name: "a", kind: slow, args: "a"},
			{name: "b", kind: slow, args: "b"},
		},
		table: []rule{{"*.md .ci/base", ""}, {"a/", "a"}, {"b/", "b"}},
	}}
	c.git("init", "--quiet")
	c.write(".gitignore", "/bin/\n")
	c.write("Makefile", makefile)
	c.write("a/file", "a")
	c.commit()
	c.write(baseFile, c.git("rev-parse", "HEAD"))
	c.commit()
	return c
}

func (c *checkout) git(args ...string) string {
	c.t.Helper()
	out, err := c.repo.git(c.t.Context(), args...)
	if err != nil {
		c.t.Fatal(err)
	}
	return out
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

func TestChangedPathsChooseTheSuites(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(c *checkout)
		want   string
	}{
		"nothing":         {func(*checkout) {}, "lint test"},
		"a page":          {func(c *checkout) { c.write("a/README.md", ""); c.commit() }, "lint test"},
		"a known path":    {func(c *checkout) { c.write("a/file", "new"); c.commit() }, "lint test a"},
		"not committed":   {func(c *checkout) { c.write("a/file", "new") }, "lint test a"},
		"not tracked":     {func(c *checkout) { c.write("b/file", "") }, "lint test b"},
		"moved":           {func(c *checkout) { c.git("mv", "a", "b"); c.commit() }, "lint test a b"},
		"an unknown path": {func(c *checkout) { c.write("go.mod", ""); c.commit() }, "lint test a b"},
		"an unknown base": {func(c *checkout) { c.write(baseFile, strings.Repeat("1", 40)); c.commit() }, "lint test a b"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCheckout(t)
			tc.change(c)
			c.want(options{show: true}, "", "")
			c.want(options{}, tc.want, "")
			if got := c.read("bin/needs"); got != tc.want {
				t.Errorf("installed the packages of %q, want those of %q", got, tc.want)
			}
		})
	}
}

func TestBaseThatWouldMoveIsRefused(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.write(baseFile, "HEAD")
	c.want(options{}, "", "not the full hash")
}

func TestFirstFailureEndsTheRun(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.write("bin/fail-lint", "")
	c.want(options{}, "lint", "Repeat it with: make lint")
}

func TestFailedInstallationEndsTheRunningStep(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.limit, c.steps[0].args = time.Hour, "hang"
	c.write("bin/fail-needs", "")
	c.want(options{}, "", "install the packages")
}

func TestStepAsideRunsBesideTheLaterOnes(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.steps = []step{{name: "ping", kind: always, aside: true, args: "ping"}, {name: "pong", kind: always, args: "pong"}}
	c.want(options{}, "", "")

	c.write("bin/fail-a", "")
	c.limit, c.steps[0].args, c.steps[1].args = time.Hour, "a", "hang"
	c.want(options{}, "a", "step ping")
}

func TestCheckAllRunsTheLongFormsFirst(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.steps[1].whole, c.steps[3].whole = "", "b FORM=whole"
	c.want(options{all: true}, "lint b whole test a", "")
}

func TestARunOfCICountsOnlyForWhatAnUnfinishedCheckAllOwes(t *testing.T) {
	t.Parallel()
	c, all := newCheckout(t), options{all: true}
	c.write("a/file", "new")
	c.commit()
	c.want(options{}, "lint test a", "")
	c.write("bin/fail-test", "")
	c.want(all, "lint test whole", "step test")
	c.remove("bin/fail-test")

	c.write("b/file", "not committed")
	c.want(options{}, "lint test a b", "")
	c.remove("b")
	c.want(options{}, "lint test a", "")
	c.want(all, "test whole b", "")
}

func TestCheckAllInPartsAdvancesTheBaseOnlyWithTheLast(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	base := c.read(baseFile)
	c.want(options{all: true, only: []string{"b", "typo"}}, "", `no step is named "typo"`)
	c.want(options{all: true, only: []string{"b", "test"}}, "test whole b", "")
	if got := c.read(baseFile); got != base {
		t.Errorf("a part moved the base to %s", got)
	}
	c.want(options{all: true, only: []string{"lint", "a"}}, "lint a", "")
	if got, want := c.read(baseFile), c.git("rev-parse", "HEAD"); got != want {
		t.Errorf("the base is %s, want %s", got, want)
	}
}

func TestStepThatHangsIsEnded(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.limit = 100 * time.Millisecond
	err := c.runJob(t.Context(), job{step: step{name: "lint"}, command: "hang"}, os.Environ())
	if err == nil || !strings.Contains(err.Error(), "step lint: no end after 100ms") {
		t.Errorf("got %v, want the time limit", err)
	}
}

func TestEnvironmentDoesNotChangeTheSteps(t *testing.T) {
	t.Setenv("SEEDS", "1")
	t.Setenv("MAKEFLAGS", "SEEDS=2")
	t.Setenv("LOCKSTEP_ADDR", "production")
	c := newCheckout(t)
	c.steps = []step{{name: "sim", kind: always, args: "seeds"}}
	c.want(options{}, "1000", "")
}

func TestCheckAllResumesAndThenAdvancesTheBase(t *testing.T) {
	t.Parallel()
	c, all := newCheckout(t), options{all: true}
	base := c.read(baseFile)
	c.write("bin/fail-b", "")
	c.want(all, "lint test whole a b", "step b")
	c.want(all, "b", "step b")
	if got := c.read(baseFile); got != base {
		t.Errorf("a failed run moved the base to %s", got)
	}

	c.remove("bin/fail-b")
	c.write("b/fix", "")
	c.want(all, "", "b/fix is not committed")
	c.commit()
	c.want(all, "b lint test", "")
	if got, want := c.read(baseFile), c.git("rev-parse", "HEAD"); got != want {
		t.Errorf("the base is %s, want %s", got, want)
	}

	c.commit()
	c.want(options{}, "lint test", "")
	c.want(all, "lint test whole a b", "")
}

func TestCheckAllRepeatsASuiteThatAFixConcerns(t *testing.T) {
	t.Parallel()
	c, all := newCheckout(t), options{all: true}
	c.write("bin/fail-b", "")
	c.want(all, "lint test whole a b", "step b")
	c.remove("bin/fail-b")
	c.write("a/file", "fixed")
	c.commit()
	c.want(all, "b lint test a", "")
}

func TestCheckAllCountsNoPassOfAnotherTree(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.steps[1].whole = "edit"
	c.want(options{all: true}, "lint", "the tree changed during step test")
}

func TestRunMayGoOnAfterAFailure(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.keepGoing, c.steps = true, []step{{name: "a", kind: always, args: "a"}, {name: "lint", kind: always, args: "lint"}}
	c.write("bin/fail-a", "")
	c.want(options{}, "a lint", "Repeat it with: make a")
}
