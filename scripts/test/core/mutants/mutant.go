package main

import (
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

// rules has a list of mutants for each package.
//
//go:embed rules
var rules embed.FS

// mutant is one safety rule, broken in the source. A marker names its line, so the code can
// move and its text can change.
type mutant struct {
	Name      string   `yaml:"name"`
	Guarantee string   `yaml:"guarantee"` // a guarantee such as G3, or a flaw of Cinder that would return, such as D1
	Rule      string   `yaml:"rule"`      // the broken rule
	New       string   `yaml:"new"`       // replaces the marked line; empty removes it
	Lines     int      `yaml:"lines"`     // how many lines New replaces; zero means one
	Tests     []string `yaml:"tests"`     // in the order of execution: a package, optionally with a regular expression for tests

	at place
}

// load reads all mutants, and finds their places in the source below root.
func load(root string) ([]mutant, error) {
	files, err := fs.Glob(rules, "rules/*")
	if err != nil {
		return nil, err
	}
	var all []mutant
	for _, file := range files {
		listed, err := readRules(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		all = append(all, listed...)
	}
	return all, locate(os.DirFS(root), all)
}

func readRules(file string) ([]mutant, error) {
	text, err := rules.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var listed []mutant
	if err := yaml.UnmarshalWithOptions(text, &listed, yaml.Strict()); err != nil {
		return nil, err
	}
	for _, m := range listed {
		if m.Name == "" || m.Guarantee == "" || m.Rule == "" || len(m.Tests) == 0 {
			return nil, fmt.Errorf("%q: name, guarantee, rule and tests are required", m.Name)
		}
	}
	return listed, nil
}

// choose returns the mutants whose name matches.
func choose(all []mutant, match *regexp.Regexp) []mutant {
	return slices.DeleteFunc(slices.Clone(all), func(m mutant) bool { return !match.MatchString(m.Name) })
}

// mutate returns the source of m's file with the rule broken.
func (m mutant) mutate(source string) (string, error) {
	lines := strings.Split(source, "\n")
	end := m.at.line + max(m.Lines, 1)
	if end > len(lines) {
		return "", fmt.Errorf("%s: %s ends before %d lines from the marker: correct its rule", m.Name, m.at.file, m.Lines)
	}
	return strings.Join(slices.Replace(lines, m.at.line, end, strings.TrimSpace(m.New)), "\n"), nil
}

// apply breaks the rule in a tree. The returned function restores the file.
func (m mutant) apply(tree string) (mend func() error, err error) {
	path := filepath.Join(tree, filepath.FromSlash(m.at.file))
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	broken, err := m.mutate(string(source))
	if err != nil {
		return nil, err
	}
	return func() error { return os.WriteFile(path, source, 0o600) }, os.WriteFile(path, []byte(broken), 0o600)
}
