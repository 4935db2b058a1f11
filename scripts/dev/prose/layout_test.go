package main

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestTheTopLevelHasOnlyItsGivenFolders(t *testing.T) {
	entries, err := os.ReadDir("../../..")
	if err != nil {
		t.Fatal(err)
	}
	given := []string{"api", "cmd", "docs", "driverhost", "fsm", "raftnode", "scripts"}
	for _, entry := range entries {
		if name := entry.Name(); !slices.Contains(given, name) && name != "bin" && !strings.HasPrefix(name, ".") && hasGo(t, name) {
			t.Errorf("%s has Go code at the top level: move it into one of %v", name, given)
		}
	}
}

// hasGo tells code from the folders that a user makes in a clone, as with lockstep init.
func hasGo(t *testing.T, name string) (found bool) {
	t.Helper()
	err := fs.WalkDir(os.DirFS("../../.."), name, func(path string, _ fs.DirEntry, _ error) error {
		found = found || strings.HasSuffix(path, ".go")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}
