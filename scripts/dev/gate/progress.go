package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// progressFile exists while a run is unfinished.
type progressFile string

const (
	ciProgress  progressFile = "bin/check.json"
	allProgress progressFile = "bin/check-all.json"
)

// progress maps the name of each step that has passed to the commit at which it did.
type progress map[string]string

// uncommitted stands for a work tree that differs from its commit. A pass there counts for no later run.
const uncommitted = ""

func (f progressFile) read(r repo) (progress, error) {
	passed := progress{}
	text, err := os.ReadFile(r.path(string(f)))
	if errors.Is(err, os.ErrNotExist) {
		return passed, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &passed)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w: remove it to start again", f, err)
	}
	return passed, nil
}

// add records that a step has passed at a commit.
func (f progressFile) add(r repo, step, commit string) error {
	passed, err := f.read(r)
	if err != nil {
		return err
	}
	passed[step] = commit
	text, err := json.MarshalIndent(passed, "", "  ")
	if err != nil {
		return err
	}

	path := r.path(string(f))
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

func (f progressFile) remove(r repo) error { return os.RemoveAll(r.path(string(f))) }
