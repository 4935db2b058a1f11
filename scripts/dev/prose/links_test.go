package main

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	repository   = "../../.."
	productLinks = "testdata/product-links.txt"
)

var (
	manualLink  = regexp.MustCompile(`docs/[a-z/-]+\.md(#[a-z0-9-]+)?`)
	commentLine = regexp.MustCompile(`(?m)^\s*(//|#).*$`)
)

// Operators keep the alert rules of earlier releases, whose links lead to the newest pages.
func TestLinksOfReleasedAlertsAndMessagesStillWork(t *testing.T) {
	for _, link := range listedLinks(t) {
		page, section, _ := strings.Cut(link, "#")
		if problem := follow(path.Join(repository, "README.md"), page, section); problem != "" {
			t.Errorf("an alert or a message has a %s: restore it, or forward it to the new place", problem)
		}
	}
}

// A link is listed from its first commit, so that no release can ship one that is not checked.
func TestEveryLinkOfTheProductIsListed(t *testing.T) {
	listed := listedLinks(t)
	found := 0
	for _, name := range shippedFiles(t) {
		content, err := os.ReadFile(path.Join(repository, name))
		if err != nil {
			t.Fatal(err)
		}
		code := commentLine.ReplaceAllString(string(content), "")
		for _, link := range manualLink.FindAllString(code, -1) {
			found++
			if !slices.Contains(listed, link) {
				t.Errorf("%s links to %s: add that to scripts/dev/prose/%s", name, link, productLinks)
			}
		}
	}
	if found < 50 {
		t.Errorf("only %d links found: does the pattern still match the alerts?", found)
	}
}

func listedLinks(t *testing.T) []string {
	t.Helper()
	content, err := os.ReadFile(productLinks)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(commentLine.ReplaceAllString(string(content), ""))
}

// shippedFiles returns the files whose texts an operator can see.
func shippedFiles(t *testing.T) []string {
	t.Helper()
	names := []string{
		"scripts/monitoring/rules.yaml",
		"scripts/packages/lockstep.service",
		"scripts/packages/lockstep-guard.service",
		"scripts/packages/postinstall",
		"scripts/packages/preremove",
	}
	for _, folder := range []string{"api", "cmd", "driverhost", "fsm", "raftnode"} {
		err := fs.WalkDir(os.DirFS(repository), folder, func(name string, _ fs.DirEntry, err error) error {
			isSource := path.Ext(name) == ".go" || path.Ext(name) == ".py"
			if isSource && !strings.Contains(name, "_test.") {
				names = append(names, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return names
}
