package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

const root = "../../../.."

// Every mutant applies to the current source.
func TestMutantsApply(t *testing.T) {
	t.Parallel()
	all, err := load(root)
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 25 {
		t.Errorf("got %d mutants, want at least 25", len(all))
	}
	for _, m := range all {
		source, err := os.ReadFile(filepath.Join(root, m.at.file))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := m.mutate(string(source)); err != nil {
			t.Error(err)
		}
	}
}

// A test that is moved or renamed would otherwise leave its mutant alive until the next soak.
func TestMutantsNameTestsThatExist(t *testing.T) {
	t.Parallel()
	all, err := load(root)
	if err != nil {
		t.Fatal(err)
	}
	known := map[string][]string{}
	for _, m := range all {
		for _, test := range m.Tests {
			pkg, pattern, _ := strings.Cut(test, " ")
			pattern, _, _ = strings.Cut(pattern, "/")
			if known[pkg] == nil {
				known[pkg] = testsOf(t, pkg)
			}
			if !slices.ContainsFunc(known[pkg], regexp.MustCompile(pattern).MatchString) {
				t.Errorf("%s: no test matches %q", m.Name, test)
			}
		}
	}
}

func testsOf(t *testing.T, pkg string) (names []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, pkg, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	declared := regexp.MustCompile(`\nfunc ((?:Test|Fuzz)\w+)\(`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range declared.FindAllSubmatch(source, -1) {
			names = append(names, string(found[1]))
		}
	}
	return names
}

func TestMutantReplacesTheMarkedLines(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		source string
		lines  int
		want   string // the changed source, or the error
	}{
		"one line":        {"a\nb //mutant:m\nc", 0, "a\nnew\nc"},
		"two lines":       {"a // why //mutant:m\nb\nc", 2, "new\nc"},
		"too many lines":  {"a //mutant:m", 2, "m: f.go ends before 2 lines from the marker: correct its rule"},
		"no marker":       {"a", 0, "m has 0 markers: list it once, and end one line with //mutant:m"},
		"two markers":     {"a //mutant:m\nb //mutant:m", 0, "m has 2 markers: list it once, and end one line with //mutant:m"},
		"unlisted marker": {"a //mutant:m,n", 0, "f.go:1: n is not in scripts/test/core/mutants/rules"},
	} {
		all := []mutant{{Name: "m", New: "new\n", Lines: tc.lines}}
		got, err := "", locate(fstest.MapFS{"f.go": {Data: []byte(tc.source)}}, all)
		if err == nil {
			got, err = all[0].mutate(tc.source)
		}
		if err != nil {
			got = err.Error()
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestFirstFailure(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ text, want string }{
		"a test":           {`{"Action":"run","Test":"TestA"}{"Action":"fail","Test":"TestA"}`, "TestA"},
		"the first":        {`{"Action":"fail","Test":"TestA/b"}{"Action":"fail","Test":"TestA"}`, "TestA/b"},
		"one that hangs":   {`{"Action":"output","Output":"panic: test timed out after 1s\n"}{"Action":"fail","Test":"TestA"}`, "TestA (hangs)"},
		"does not compile": {`{"Action":"build-output","Output":"undefined: x\n"}{"Action":"fail"}`, ""},
		"none":             {`{"Action":"pass","Test":"TestA"}{"Action":"pass"}`, ""},
	} {
		if got := firstFailure(strings.NewReader(tc.text)).test; got != tc.want {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}

func TestChoose(t *testing.T) {
	t.Parallel()
	all, err := load(root)
	if err != nil {
		t.Fatal(err)
	}
	if got := choose(all, regexp.MustCompile("^request-id")); len(got) != 1 {
		t.Errorf("%d mutants match, want 1", len(got))
	}
}

// In a small test module, the tool distinguishes a killed mutant, a surviving one, and one
// that does not compile.
func TestJudge(t *testing.T) {
	t.Parallel()
	source := []string{"package m", "func Less(a, b int) bool { return a < b }", "func Add(a, b int) int { return a + b }"}
	dir := writeModule(t, map[string]string{
		"m.go":      strings.Join(source, "\n"),
		"m_test.go": "package m\n\nimport \"testing\"\n\nfunc TestLess(t *testing.T) {\n\tif Less(1, 1) {\n\t\tt.Error()\n\t}\n}\n",
	})
	s := suiteOf(t, dir)
	changed := func(from, to string) mutant {
		line := slices.IndexFunc(source, func(line string) bool { return strings.Contains(line, from) })
		return mutant{Name: "m", New: strings.Replace(source[line], from, to, 1), Tests: []string{"."}, at: place{"m.go", line}}
	}
	killed, err := s.judge(t.Context(), changed("a < b", "a <= b"))
	if err != nil || killed.KilledBy != "TestLess" {
		t.Errorf("%+v, %v; want it killed by TestLess", killed, err)
	}
	lives, err := s.judge(t.Context(), changed("a + b", "a - b"))
	if err != nil || lives.KilledBy != "" {
		t.Errorf("%+v, %v; want a survivor", lives, err)
	}
	if _, err := s.judge(t.Context(), changed("a + b", "a +")); err == nil {
		t.Error("a mutant that does not compile causes no error")
	}
	for change, compiles := range map[string]bool{"a - b": true, "a +": false, "a + b + c": false, "a < b": false} {
		if err := compile(t.Context(), dir, []mutant{changed("a + b", change)}); (err == nil) != compiles {
			t.Errorf("%q compiles: %v, want %v", change, err, compiles)
		}
	}
	if text, err := os.ReadFile(filepath.Join(dir, "m.go")); err != nil || !strings.Contains(string(text), "a + b") {
		t.Errorf("the tree was not restored: %s, %v", text, err)
	}
}

func TestCompileSeesErrorsInAndOutsideTheMutatedFile(t *testing.T) {
	t.Parallel()
	dir := writeModule(t, map[string]string{
		"a.go": "package m\nconst one = 1\nfunc A() int {\nreturn b()\n}\n",
		"b.go": "package m\nimport \"math\"\nfunc b() int { return one + math.MaxInt8 }\n",
	})
	c, err := newCompiler(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		line     int
		text     string
		compiles bool
	}{{3, "return b() + 1", true}, {3, "return b(1)", false}, {1, "const one = 2", true}, {1, `const one = "1"`, false}} {
		if err := c.check(mutant{Name: "m", New: tc.text, at: place{"a.go", tc.line}}); (err == nil) != tc.compiles {
			t.Errorf("%q: got %v, want it to compile: %t", tc.text, err, tc.compiles)
		}
	}
}

// writeModule returns the folder of a new Go module with the given files.
func writeModule(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	files["go.mod"] = "module example.com/m\n\ngo 1.27\n"
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func suiteOf(t *testing.T, tree string, woven ...mutant) suite {
	t.Helper()
	s, err := options{timeout: time.Minute}.newSuite(tree, t.TempDir(), woven, t.Output())
	if err != nil {
		t.Fatal(err)
	}
	return s
}
