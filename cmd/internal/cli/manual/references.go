package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

const referenceDir = "docs/reference"

// part is a generated part of a page. It stands between "<!-- make generate: NAME -->" and
// "<!-- end -->". The rest of the page is written by hand.
type part struct {
	name string
	text string
}

// references returns the generated pages as they should be, by their paths. Root is that of the repository.
func references(root string) (map[string]string, error) {
	metrics, err := metricParts(root)
	if err != nil {
		return nil, err
	}
	states, err := stateParts(root)
	if err != nil {
		return nil, err
	}
	partsByPage := map[string][]part{
		"configuration.md": {{"example", "```yaml\n" + config.Example() + "```\n"}},
		"metrics.md":       metrics,
		"states.md":        states,
	}

	all := map[string]string{filepath.Join(root, referenceDir, "cli.md"): commandsPage(cli.Commands())}
	for name, parts := range partsByPage {
		path := filepath.Join(root, referenceDir, name)
		content, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if all[path], err = fill(string(content), parts); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return all, nil
}

func writeReferences(root string) error {
	all, err := references(root)
	if err != nil {
		return err
	}
	for path, text := range all {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil { //nolint:gosec // everyone may read a manual
			return err
		}
	}
	return nil
}

// fill replaces the generated parts of a page.
func fill(text string, parts []part) (string, error) {
	const end = "<!-- end -->"
	for _, p := range parts {
		begin := "<!-- make generate: " + p.name + " -->"
		before, rest, _ := strings.Cut(text, begin)
		old, after, found := strings.Cut(rest, end)
		if !found || strings.Contains(old, "<!--") {
			return "", fmt.Errorf("no place for a generated part: add the lines %s and %s", begin, end)
		}
		text = before + begin + "\n\n" + p.text + "\n" + end + after
	}
	return text, nil
}

// tableRow returns one line of a Markdown table.
func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// tableHead returns the first two lines of a Markdown table.
func tableHead(titles ...string) string {
	return tableRow(titles...) + strings.Repeat("|---", len(titles)) + "|\n"
}

func code(text string) string { return "`" + text + "`" }
