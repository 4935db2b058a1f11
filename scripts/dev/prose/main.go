// Command prose checks what people read: Markdown pages, YAML, protocols, and comments and
// strings in Go code.
//
// It rejects phrases that made earlier texts hard to follow, sentences of more than 40
// words outside strings, and links that lead nowhere. In new and changed lines of Go it also
// rejects packed statements, see packed.go. It prints one line for each finding and exits
// with 1 if there are any. It skips testdata: a text that is data belongs there.
//
//	go run ./scripts/dev/prose [FILE|DIRECTORY]...
package main

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/scripts/internal/anchor"
)

func main() {
	flag.Parse()
	roots := flag.Args()
	if len(roots) == 0 {
		roots = []string{"."}
	}
	exempt, err := goLinesOf(exemptCommit)
	if err != nil {
		fmt.Fprintln(os.Stderr, "prose:", err)
		os.Exit(2)
	}
	var findings []finding
	for _, root := range roots {
		found, err := walk(root, exempt)
		if err != nil {
			fmt.Fprintln(os.Stderr, "prose:", err)
			os.Exit(2)
		}
		findings = append(findings, found...)
	}
	for _, f := range findings {
		fmt.Println(f)
	}
	if len(findings) > 0 {
		fmt.Fprintf(os.Stderr, "prose: %d findings\n", len(findings))
		os.Exit(1)
	}
}

// finding is one passage that is hard to read.
type finding struct {
	file    string
	line    int
	problem string
}

func (f finding) String() string { return fmt.Sprintf("%s:%d: %s", f.file, f.line, f.problem) }

// walk checks a file, or all files below a directory.
func walk(root string, exempt lineSet) (findings []finding, err error) {
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			if skipped := []string{"testdata", "bin", "driverpb"}; slices.Contains(skipped, entry.Name()) || len(entry.Name()) > 1 && entry.Name()[0] == '.' {
				return fs.SkipDir
			}
			return nil
		}
		found, err := check(path, exempt)
		findings = append(findings, found...)
		return err
	})
	return findings, err
}

// check checks one file, if it contains prose.
func check(path string, exempt lineSet) ([]finding, error) {
	var paragraphs []paragraph
	content, err := os.ReadFile(path) //nolint:gosec // the caller names the files
	if err != nil {
		return nil, err
	}
	var findings []finding
	switch filepath.Ext(path) {
	case ".go":
		if paragraphs, err = source(path, content); err != nil {
			return nil, err
		}
		if findings, err = packedStatements(path, content, exempt); err != nil {
			return nil, err
		}
	case ".md":
		paragraphs = markdown(string(content))
		findings = brokenLinks(path, string(content))
	case ".yaml", ".proto":
		for i, line := range strings.Split(string(content), "\n") {
			paragraphs = append(paragraphs, paragraph{line: i + 1, text: line, literal: true})
		}
	default:
		return nil, nil
	}
	for _, p := range paragraphs {
		for _, problem := range p.problems() {
			findings = append(findings, finding{path, p.line, problem})
		}
	}
	return findings, nil
}

// relativeLink matches a link or a picture without a scheme, with its file and its anchor.
var relativeLink = regexp.MustCompile(`(?:\]\(|\b(?:src|href)=")([^)"#: ]*)(?:#([^)" ]*))?[)" ]`)

// brokenLinks returns the relative links of a page that lead to missing files or sections.
func brokenLinks(path, content string) (findings []finding) {
	for number, line := range strings.Split(content, "\n") {
		for _, link := range relativeLink.FindAllStringSubmatch(line, -1) {
			if problem := follow(path, link[1], link[2]); problem != "" {
				findings = append(findings, finding{path, number + 1, problem})
			}
		}
	}
	return findings
}

// follow says why a link of the page at path leads nowhere, or returns "".
func follow(path, file, section string) string {
	if file != "" {
		path = filepath.Join(filepath.Dir(path), file)
	}
	if _, err := os.Stat(path); err != nil {
		return fmt.Sprintf("link to %s, which does not exist", file)
	}
	if section == "" || filepath.Ext(path) != ".md" {
		return ""
	}
	if page, err := os.ReadFile(path); err != nil || !slices.Contains(anchor.All(string(page)), section) { //nolint:gosec // the caller names the files
		return fmt.Sprintf("link to %s#%s, but the page lacks that section", file, section)
	}
	return ""
}
