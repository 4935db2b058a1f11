package main

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// The files in testdata have each kind of finding once, and texts that are fine.
func TestFindings(t *testing.T) {
	want, err := os.ReadFile("testdata/findings.txt")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir("testdata")
	found, err := walk(".", lineSet{"old, kept := 1, 2": true})
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, f := range found {
		got += fmt.Sprintln(f)
	}
	if got != string(want) {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestALineStaysExemptWhenItsNamesMoveToAnotherPackage(t *testing.T) {
	old := essence("a, b = fsm.Lease{}, newTree()")
	if moved := essence("\ta, b = member.Lease{}, base.NewTree()"); moved != old {
		t.Errorf("got %q, want %q", moved, old)
	}
	if changed := essence("a, b = fsm.Lock{}, newTree()"); changed == old {
		t.Errorf("a line with another name is exempt: %q", changed)
	}
}

func TestOnlyCommittedLinesOfGoAreExempt(t *testing.T) {
	t.Chdir(t.TempDir())
	git := func(args ...string) {
		t.Helper()
		if output, err := exec.CommandContext(t.Context(), "git", args...).CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v: %s", args, err, output)
		}
	}
	write := func(name, content string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	git("init")
	git("config", "grep.lineNumber", "true")
	write("a.go", "\ta, b = 1, 2    // aligned\n")
	write("a.txt", "c, d = 1, 2\n")
	git("add", ".")
	git("-c", "user.name=Test", "-c", "user.email=test@example.org", "-c", "commit.gpgSign=false", "commit", "-m", "first")
	write("a.go", "a, b = 3, 4\n")

	// The folder in which the check runs does not matter.
	if err := os.Mkdir("below", 0o700); err != nil {
		t.Fatal(err)
	}
	t.Chdir("below")
	got, err := goLinesOf("HEAD")
	if want := (lineSet{"a, b = 1, 2 // aligned": true}); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}

	// A shallow clone must not pass unchecked.
	if _, err := goLinesOf(exemptCommit); err == nil || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Errorf("got %v, want the advice to fetch the history", err)
	}
}
