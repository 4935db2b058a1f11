package main

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// directory returns a package that consists of test files.
func directory(t *testing.T, sources ...string) string {
	t.Helper()
	dir := t.TempDir()
	for i, source := range sources {
		name := strings.Repeat("a", i+1) + "_test.go"
		if err := os.WriteFile(filepath.Join(dir, name), []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

const markedTests = `package p_test

func TestMain(m *testing.M) { m.Run() }
func TestPlain(t *testing.T) {}
func ExamplePlain() {}
func TestSimulated(t *testing.T) { newWorld().play(t) }
func TestSearch(t *testing.T) { for range seeds() { newWorld().play(t) } }
func TestSlowThroughHelper(t *testing.T) { heartbeats(t) }

//race:skip It has one goroutine.
func TestSkippedSearch(t *testing.T) { seeds() }

//race:slow It sends every route.
func FuzzSlow(f *testing.F) {}
`

const markedHelpers = `package p_test

func (w *world) play(t *testing.T) { synctest.Test(t, w.run) }
func seeds() int { if testing.Short() { return 1 }; return 100 }

//race:slow It plays minutes.
func heartbeats(t *testing.T) { heartbeats(t) }
`

// The helper has the name of a marked one in the external test package.
const internalTests = `package p

func TestInternal(t *testing.T) { seeds() }
func seeds() int { return 1 }
`

func TestMarksChooseTheTestsOfEachSuite(t *testing.T) {
	t.Parallel()
	tests, err := readTests(directory(t, markedTests, markedHelpers, internalTests))
	if err != nil {
		t.Fatal(err)
	}
	for s, want := range map[suite][]batch{
		searches: {{tests: []string{"TestSearch", "TestSkippedSearch"}}},
		race: {
			{tests: []string{"ExamplePlain", "TestInternal", "TestPlain"}},
			{tests: []string{"TestSearch", "TestSimulated"}, oneProcessor: true},
		},
		raceSweeps: {
			{tests: []string{"FuzzSlow", "TestSlowThroughHelper"}},
			{tests: []string{"TestSearch"}, oneProcessor: true},
		},
	} {
		if got := s.batches(tests); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", s, got, want)
		}
	}
}

func TestAMarkAboveThePackageClauseAppliesToTheDirectory(t *testing.T) {
	t.Parallel()
	tests, err := readTests(directory(t,
		"//race:skip It is pure.\npackage p\nfunc TestInternal(t *testing.T) {}",
		"package p_test\nfunc TestPure(t *testing.T) {}\n//race:run It starts goroutines.\nfunc TestReaders(t *testing.T) {}",
	))
	if err != nil {
		t.Fatal(err)
	}
	want := []batch{{tests: []string{"TestReaders"}}}
	if got := race.batches(tests); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAMarkWithoutEffectIsRefused(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		"//race:never It is slow.\nfunc TestA(t *testing.T) {}": "write //race:slow",
		"//race:skip\nfunc TestA(t *testing.T) {}":              "and then the reason",
		"func TestMain(m *testing.M) { testing.Short() }":       "TestMain calls testing.Short",
		"func TestA(t *testing.T) { t.Run(\"\", sweep) }\n" +
			"func sweep(t *testing.T) { testing.Short() }": "sweep calls testing.Short",
	} {
		_, err := readTests(directory(t, "package p\n"+source))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v, want an error with %q", source, err, want)
		}
	}
}

func TestTheQuickRaceTakesOnlyPackagesThatStartGoroutines(t *testing.T) {
	t.Parallel()
	for statement, want := range map[string]bool{
		"go work()":                 true,
		"group.Go(work)":            true,
		"time.AfterFunc(wait, end)": true,
		"work() // go work()":       false,
	} {
		dir := directory(t, "package p\nfunc TestRun(t *testing.T) { go run() }")
		source := "package p\nfunc run() {\n" + statement + "\n}"
		if err := os.WriteFile(filepath.Join(dir, "run.go"), []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := raceQuick.takesPackage(dir); err != nil || got != want {
			t.Errorf("%s: got %t, %v, want %t", statement, got, err, want)
		}
		if got, err := race.takesPackage(dir); err != nil || !got {
			t.Errorf("%s: the full suite leaves the package out: %v", statement, err)
		}
	}
}

func TestFilesThatOnlyAChildProcessUsesAreFound(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	dir := filepath.Join(root, "pkg")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"pkg/golden.txt", "driver.py", "declared.py", "program"} {
		if err := os.WriteFile(filepath.Join(root, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	trace := strings.ReplaceAll(`10 execve("/tmp/go-build/pkg.test", ["pkg.test"], 0x7ffc /* 30 vars */) = 0
10 openat(AT_FDCWD<ROOT/pkg>, "golden.txt", O_RDONLY) = 3<ROOT/pkg/golden.txt>
11 openat(AT_FDCWD<ROOT/pkg>, "../driver.py", O_RDONLY <unfinished ...>
12 execve("../program", ["../program"], 0x7ffc /* 30 vars */ <unfinished ...>
11 <... openat resumed>) = 3<ROOT/driver.py>
11 openat(AT_FDCWD<ROOT/pkg>, "../declared.py", O_RDONLY) = 4<ROOT/declared.py>
11 openat(AT_FDCWD<ROOT/pkg>, "/etc/passwd", O_RDONLY) = 5</etc/passwd>
`, "ROOT", root)
	testLog := "# test log\ngetenv HOME\nopen golden.txt\nchdir " + root + "\nstat declared.py\n"

	got := unseenFiles(root, tracedFiles(dir, trace), loggedFiles(dir, testLog))
	if want := []string{"driver.py", "program"}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
