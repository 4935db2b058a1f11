package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheReferencesAreCurrent(t *testing.T) {
	t.Parallel()
	all, err := references("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range all {
		committed, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if string(committed) != want {
			t.Errorf("%s differs from the code: run make generate", filepath.Base(path))
		}
	}
}

func TestOnlyTheGeneratedPartOfAPageIsReplaced(t *testing.T) {
	t.Parallel()
	const begin = "<!-- make generate: a -->"
	parts := []part{{"a", "new\n"}}
	got, err := fill("before\n"+begin+"\nold\n<!-- end -->\nafter\n", parts)
	if want := "before\n" + begin + "\n\nnew\n\n<!-- end -->\nafter\n"; got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	for _, damaged := range []string{"no marks", begin, begin + " prose <!-- make generate: b --> <!-- end -->"} {
		if got, err := fill(damaged, parts); err == nil {
			t.Errorf("%q became %q, want an error", damaged, got)
		}
	}
}

func TestAMetricThatCannotBeReadIsAnError(t *testing.T) {
	t.Parallel()
	for _, call := range []string{`metric.Sample("lockstep_"+name, "Help.", 1)`, `metric.Sample("lockstep_a", help, 1)`} {
		source := "package p\nimport \"example.org/api/metric\"\nvar _ = " + call
		if _, err := metricsIn("p.go", source); err == nil || !strings.Contains(err.Error(), "p.go:3") {
			t.Errorf("%s: got %v, want an error with the line", call, err)
		}
	}
}

func TestAStateWithoutACommentIsAnError(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "p.go")
	if err := os.WriteFile(path, []byte("package p\nconst (\nUp = \"up\" // it works\nDown = \"down\"\n)\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := readConstants(path, "Up"); err == nil || !strings.Contains(err.Error(), "Down") {
		t.Errorf("got %v, want an error that names Down", err)
	}
}
