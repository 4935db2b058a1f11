package main

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

//go:embed mutants.yaml
var listed []byte

// mutant is one safety rule, broken in the source.
type mutant struct {
	Name      string   `yaml:"name"`
	Guarantee string   `yaml:"guarantee"` // a guarantee such as G3, or a flaw of Cinder that would return, such as D1
	Rule      string   `yaml:"rule"`      // the broken rule
	New       string   `yaml:"new"`       // replaces the marked line
	Lines     int      `yaml:"lines"`     // how many lines New replaces; zero means one
	Tests     []string `yaml:"tests"`     // in the order of execution: a package, optionally with a regular expression for tests
	Quick     bool     `yaml:"quick"`     // the first of Tests kills the mutant within seconds

	at place
}

// load reads the embedded list of mutants, and finds their places in the source below root.
func load(root string) ([]mutant, error) {
	var all []mutant
	if err := yaml.UnmarshalWithOptions(listed, &all, yaml.Strict()); err != nil {
		return nil, fmt.Errorf("mutants.yaml: %w", err)
	}
	for _, m := range all {
		if m.Name == "" || m.Guarantee == "" || m.Rule == "" || len(m.Tests) == 0 {
			return nil, fmt.Errorf("mutants.yaml: %q: name, guarantee, rule and tests are required", m.Name)
		}
	}
	return all, locate(os.DirFS(root), all)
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
		return "", fmt.Errorf("%s: %s ends before %d lines from the marker: correct mutants.yaml", m.Name, m.at.file, m.Lines)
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
