//go:build disaster

package disaster_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// runbooksPage has a runbook under each heading of the second level. Its blocks show a
// terminal:
//
//	$ lockstep status                       a command for any machine
//	node2$ sudo systemctl start lockstep    a command for that node, or with all$ for each
//	leader  node1 (term 3)                  what the command prints, among other lines
//	Type east to continue: east             a question, with the answer of the operator
//
// "..." stands for anything in a line.
const runbooksPage = "../../../../docs/runbooks.md"

// siteLossPage is one runbook in the same format, with a section for each stage.
const siteLossPage = "../../../../docs/failover.md"

// siteLoss is the title of that page.
const siteLoss = "Recover from a site loss"

// runbook is one section of the page.
type runbook struct {
	title  string
	blocks [][]step
}

// step is a command, with lines that it prints.
type step struct {
	node    string // empty for any machine
	command string
	prints  []string
}

var prompt = regexp.MustCompile(`^(node\d|all)?\$ (.+)$`)

// readRunbooks reads both pages. It leaves the rescue of unreplicated writes to
// scripts/packages/test, which types that section.
func readRunbooks(t *testing.T) []*runbook {
	t.Helper()
	recovery := &runbook{title: siteLoss}
	for _, stage := range readSections(t, siteLossPage) {
		if stage.title != "Rescue unreplicated writes" {
			recovery.blocks = append(recovery.blocks, stage.blocks...)
		}
	}
	return append(readSections(t, runbooksPage), recovery)
}

// readSections reads any page that shows terminal sessions in the format of the runbooks.
func readSections(t *testing.T, path string) (all []*runbook) {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	books, _, _ := strings.Cut(string(page), "\n## States and messages\n") // only tables follow
	inside := false
	for line := range strings.Lines(books) {
		line = strings.TrimRight(line, "\n")
		title, heading := strings.CutPrefix(line, "## ")
		switch {
		case !inside && heading:
			all = append(all, &runbook{title: title})
		case !inside && line == "```console" && len(all) > 0:
			inside = true
			last := all[len(all)-1]
			last.blocks = append(last.blocks, nil)
		case inside && line == "```":
			inside = false
		case inside:
			last := all[len(all)-1]
			block := &last.blocks[len(last.blocks)-1]
			if typed := prompt.FindStringSubmatch(line); typed != nil {
				*block = append(*block, step{node: typed[1], command: typed[2]})
			} else if steps := *block; len(steps) > 0 {
				steps[len(steps)-1].prints = append(steps[len(steps)-1].prints, line)
			}
		}
	}
	return all
}

// missing returns the first line of the page that the output does not have in its place.
func (s step) missing(output string) string {
	lines := strings.Split(output, "\n")
	for _, want := range s.prints {
		for len(lines) > 0 && !alike(want, lines[0]) {
			lines = lines[1:]
		}
		if len(lines) == 0 {
			return want
		}
		lines = lines[1:]
	}
	return ""
}

// answer returns what the page shows as the answer to a question.
func (s step) answer(question string) (answer string, ok bool) {
	for _, line := range s.prints {
		if before, after, ok := strings.CutLast(line, ": "); ok && strings.HasSuffix(question, ": ") && alike(before, strings.TrimSuffix(question, ": ")) {
			return after, true
		}
	}
	return "", false
}

// varying matches what differs each time: ids, times and durations.
var varying = regexp.MustCompile(`\b([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ|(\d+(\.\d+)?(ms|s|m|h))+)\b`)

// alike compares a line of the page with one of the output, but not what varies or how
// wide the columns are.
func alike(page, output string) bool {
	plain := func(line string) string {
		return strings.Join(strings.Fields(varying.ReplaceAllString(line, "#")), " ")
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta(plain(page)), `\.\.\.`, ".*")
	return regexp.MustCompile("^" + pattern + "$").MatchString(plain(output))
}

// The page is compared as a reader does it.
func TestLinesOfThePage(t *testing.T) {
	t.Parallel()
	s := step{prints: []string{"voters   1 more may be lost", "b has not answered a for 15s", "... Type east to continue: east"}}
	out := "deployment  east\nvoters       1 more may be lost\n  b has not answered a for 1m2.5s\nAll is lost. Type east to continue: east\n"
	if missing := s.missing(out); missing != "" {
		t.Errorf("%q is missing", missing)
	}
	if missing := s.missing(strings.Replace(out, "1 more", "2 more", 1)); missing != s.prints[0] {
		t.Errorf("missing is %q, want the number of voters", missing)
	}
	if answer, ok := s.answer("All is lost. Type east to continue: "); !ok || answer != "east" {
		t.Errorf("the answer is %q, %v", answer, ok)
	}
	if answer, ok := s.answer("Password: "); ok {
		t.Errorf("an answer for a question that the page does not show: %q", answer)
	}
}
