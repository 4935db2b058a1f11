package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Go repeats a cached test if a file has changed that the test binary itself opened or examined.
// It does not see what a child process reads, such as the sources of a program that the test builds.

// checkCache runs a test binary under strace. It fails if any process has used a file of the
// module whose change would not invalidate the cached result.
func checkCache(ctx context.Context, command []string) error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	root, err := moduleRoot(dir)
	if err != nil {
		return err
	}
	logs, err := os.MkdirTemp("", "testrun")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(logs) }()

	tracePath := filepath.Join(logs, "trace")
	testLogPath := filepath.Join(logs, "testlog")
	strace := []string{"--follow-forks", "--seccomp-bpf", "--trace=openat,execve", "--signal=none", "--decode-fds=path", "--output=" + tracePath}
	args := slices.Concat(strace, command, []string{"-test.testlogfile=" + testLogPath})
	if err := runTests(exec.CommandContext(ctx, "strace", args...)); err != nil {
		return err
	}

	trace, err := os.ReadFile(tracePath)
	if err != nil {
		return err
	}
	testLog, err := os.ReadFile(testLogPath)
	if err != nil {
		return err
	}
	unseen := unseenFiles(root, tracedFiles(dir, string(trace)), loggedFiles(dir, string(testLog)))
	if len(unseen) > 0 {
		return fmt.Errorf("a cached pass would hide a change to these files, which only a child process uses:\n  %s\n"+
			"Call os.Stat for them in the test, or move the test into a suite with a build tag", strings.Join(unseen, "\n  "))
	}
	return nil
}

func moduleRoot(dir string) (string, error) {
	for root := dir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			return root, nil
		}
	}
	return "", fmt.Errorf("%s is in no module", dir)
}

// usedFile matches the descriptor that a call of openat returns, or the program that execve starts.
var usedFile = regexp.MustCompile(`(?m)= \d+<(/.*)>$|execve\("([^"]*)"`)

// tracedFiles returns the absolute paths in the output of strace. The test began in dir.
func tracedFiles(dir, trace string) []string {
	var paths []string
	for _, match := range usedFile.FindAllStringSubmatch(trace, -1) {
		paths = append(paths, absolute(dir, match[1]+match[2]))
	}
	return paths
}

// loggedFiles returns the absolute paths that Go's cache watches. The test began in dir.
func loggedFiles(dir, testLog string) map[string]bool {
	paths := map[string]bool{}
	for line := range strings.Lines(testLog) {
		operation, path, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		switch operation {
		case "chdir":
			dir = path
		case "open", "stat":
			paths[absolute(dir, path)] = true
		}
	}
	return paths
}

func absolute(dir, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(dir, path)
}

// unseenFiles returns the regular files below root that were traced and not logged.
func unseenFiles(root string, traced []string, logged map[string]bool) []string {
	var unseen []string
	for _, path := range traced {
		name, inModule := strings.CutPrefix(path, root+"/")
		if !inModule || logged[path] {
			continue
		}
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			unseen = append(unseen, name)
		}
	}
	slices.Sort(unseen)
	return slices.Compact(unseen)
}
