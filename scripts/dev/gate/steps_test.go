package main

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const project = repo("../../..")

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(project.path(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func makefiles(t *testing.T) string {
	t.Helper()
	text, err := project.makefiles()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// declared returns the steps of the project.
func declared(t *testing.T) []step {
	t.Helper()
	steps, err := parseSteps(makefiles(t))
	if err != nil {
		t.Fatal(err)
	}
	return steps
}

// files returns the files of the project. It does not ask git, since a source archive has no history.
func files(t *testing.T) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(string(project)), ".", func(name string, entry fs.DirEntry, err error) error {
		if name == "bin" || name == ".git" && entry.IsDir() {
			return fs.SkipDir
		}
		if err == nil && !entry.IsDir() {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// rules returns the prerequisites and the recipe of each target of the Makefile.
func rules(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, rule := range regexp.MustCompile(`(?m)^([a-z-]+):([^#\n]*).*\n((?:.+\n)*)`).FindAllStringSubmatch(makefiles(t), -1) {
		all[rule[1]] = rule[2] + "\n" + rule[3]
	}
	return all
}

// checked returns the rules that make check-all uses.
func checked(t *testing.T) map[string]string {
	t.Helper()
	all, used := rules(t), map[string]string{}
	var use func(names []string)
	use = func(names []string) {
		for _, name := range names {
			used[name] = all[name]
			prerequisites, _, _ := strings.Cut(all[name], "\n")
			use(strings.Fields(prerequisites))
		}
	}
	for _, s := range declared(t) {
		use(targets(s.ci))
		use(targets(s.all))
	}
	return used
}

func TestMakefileAndStepsAgree(t *testing.T) {
	t.Parallel()
	all := rules(t)
	for _, s := range declared(t) {
		for _, target := range slices.Concat(targets(s.ci), targets(s.all)) {
			if all[target] == "" {
				t.Errorf("step %s: the Makefile has no target %s", s.name, target)
			}
		}
	}
}

// make needs finds the packages in the output of make -n, one line at a time.
func TestPackagesAreInstalledBeforeTheStepsThatNeedThem(t *testing.T) {
	t.Parallel()
	all := rules(t)
	for target, recipe := range all {
		for line := range strings.Lines(recipe) {
			isOneLine := strings.HasPrefix(line, "\t$(INSTALL) ") && !strings.HasSuffix(line, "\\\n")
			if target != "needs" && strings.Contains(line, "$(INSTALL)") && !isOneLine {
				t.Errorf("make needs misses packages of %s: give $(INSTALL) one line of its own", target)
			}
		}
	}
	for _, s := range declared(t) {
		for _, target := range targets(s.ci) {
			if s.static && strings.Contains(all[target], "$(INSTALL)") {
				t.Errorf("step %s installs packages, so it cannot be static", s.name)
			}
		}
	}
}

func TestStepsRunInTheOrderOfTheirNumbers(t *testing.T) {
	t.Parallel()
	got, err := parseSteps("#step 100 b; aside; all: b ARGS='-x -y'; limit: 2h\nb:\n\n#step 20 a; static; ci: a\na:\n")
	want := []step{{name: "a", static: true, ci: "a"}, {name: "b", aside: true, all: "b ARGS='-x -y'", limit: 2 * time.Hour}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestAMistakenStepIsRefused(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"#step a; ci: a":                     "want a number and a name",
		"#step first a; ci: a":               "invalid syntax",
		"#step 1 a":                          "never runs",
		"#step 1 a; ci: a; slow":             `unknown part "slow"`,
		"#step 1 a; ci: a; limit: 1":         "missing unit",
		"#step 1 a; ci: a\n#step 1 b; ci: b": "another step",
		"#step 1 a; ci: a\n#step 2 a; ci: b": "another step",
	} {
		if _, err := parseSteps(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestCheckAllRunsEverySuite(t *testing.T) {
	t.Parallel()
	const (
		chores       = "check check-all clean container-image driver-rbd fmt generate help help-all install needs packages packages-rbd previous-ceph-programs "
		measurements = "bench bench-backups bench-ceph-disks bench-ceph-idle bench-ceph-rollback bench-ceph-scale bench-ceph-verify bench-files bench-follow bench-idle bench-instances bench-migration bench-move bench-peers bench-status bench-rules ceph-bench ceph-drills ceph-points cover "
		online       = "vuln" // its result changes without a commit
	)
	used := checked(t)
	for target := range rules(t) {
		if used[target] == "" && !slices.Contains(strings.Fields(chores+measurements+online), target) {
			t.Errorf("no step runs make %s: add a #step line above it", target)
		}
	}
}

func TestCheckAllRunsSuitesWhole(t *testing.T) {
	t.Parallel()
	repeats := regexp.MustCompile(`ARGS_\w+=\S+`) // with newer Debians
	selects := regexp.MustCompile(`[-.](short|run|skip)\b|SCENARIO=|PKG=`)
	for _, s := range declared(t) {
		if part := selects.FindString(repeats.ReplaceAllString(cmp.Or(s.all, s.ci), "")); part != "" {
			t.Errorf("step %s leaves out tests with %s: give it a form for make check-all without that", s.name, part)
		}
	}
}

func TestCheckAllRunsEveryTestFile(t *testing.T) {
	t.Parallel()
	names := files(t)
	makefile := makefiles(t)
	runs := strings.Join(slices.Collect(maps.Values(checked(t))), "")
	for _, variable := range regexp.MustCompile(`\$\((TEST\w+)\)`).FindAllStringSubmatch(runs, -1) {
		runs += regexp.MustCompile(`\n` + variable[1] + ` .*\n`).FindString(makefile)
	}
	runs += strings.ReplaceAll(read(t, "scripts/test/core/root-test"), "\\\n", "") + read(t, "scripts/test/cinder/drivers/run") + read(t, "scripts/test/drivers/python-test")
	for _, name := range names {
		if strings.HasPrefix(name, "driverhost/rbd/") && strings.HasSuffix(name, "_test.go") { // these start tests in Python
			runs += strings.Join(regexp.MustCompile(`runPython\(.*\n`).FindAllString(read(t, name), -1), "")
		}
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.py") && !regexp.MustCompile(`[/"]`+path.Base(name)).MatchString(runs) {
			t.Errorf("no step runs %s: add it to a suite", name)
		}
		if !strings.HasSuffix(name, "_test.go") {
			continue
		}
		if tag := buildTag(read(t, name)); tag != "" && !regexp.MustCompile(`go test .*-tags=`+tag+`[ ,].*(\./`+path.Dir(name)+`\s|packages\[@\])`).MatchString(runs) {
			t.Errorf("no step tests %s with the tag %s: add it to a suite", name, tag)
		}
	}
}

// buildTag returns the tag without which Go ignores a source file on Linux, if it has one.
func buildTag(source string) string {
	if tag := regexp.MustCompile(`(?m)^//go:build (?:.* )?(\w+)$`).FindStringSubmatch(source); tag != nil && tag[1] != "linux" {
		return tag[1]
	}
	return ""
}

func TestEveryBuildTagIsLinted(t *testing.T) {
	t.Parallel()
	linted := regexp.MustCompile(`build-tags: \[.*\]`).FindString(read(t, ".golangci.yml")) +
		regexp.MustCompile(`(?s)\nlint-tags:.*?\n\n`).FindString(makefiles(t))
	for _, name := range files(t) {
		if !strings.HasSuffix(name, ".go") {
			continue
		}
		if tag := buildTag(read(t, name)); tag != "" && !regexp.MustCompile(`[=\[ ]`+tag+`[,\] ]`).MatchString(linted) {
			t.Errorf("%s: add the tag %s to .golangci.yml", name, tag)
		}
	}
}

// Go's cache does not see the programs that most suites run.
func TestNoStepUsesCachedResults(t *testing.T) {
	t.Parallel()
	uncached := regexp.MustCompile(` -count=| -bench=| -c `)
	recipes := checked(t)
	recipes["TESTFLAGS"] = strings.Join(regexp.MustCompile(`(?m)^TEST.*`).FindAllString(makefiles(t), -1), "\n")
	for target, recipe := range recipes {
		for _, command := range regexp.MustCompile(`go test .*`).FindAllString(recipe, -1) {
			if target != "test" && !uncached.MatchString(command) {
				t.Errorf("%s may show a cached pass: add -count=1 to %s", target, command)
			}
		}
	}
	for _, s := range declared(t) {
		if slices.Contains(targets(s.ci), "test") && !strings.Contains(s.ci, " SHUFFLE=") {
			t.Errorf("step %s may show a cached pass: set SHUFFLE", s.name)
		}
	}
}
