package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// progressFile exists while a run of all suites is unfinished.
const progressFile = "bin/check-all.json"

// progress maps the name of each step that has passed to the commit at which it did.
type progress map[string]string

func readProgress(r repo) (progress, error) {
	passed := progress{}
	text, err := os.ReadFile(r.path(progressFile))
	if errors.Is(err, os.ErrNotExist) {
		return passed, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &passed)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w: remove it to start again", progressFile, err)
	}
	return passed, nil
}

func (p progress) write(r repo) error {
	text, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	path := r.path(progressFile)
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

func forgetProgress(r repo) error { return os.RemoveAll(r.path(progressFile)) }
