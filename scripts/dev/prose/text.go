package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"strings"
)

// longestSentence is the maximum length of a sentence in words.
const longestSentence = 40

// stumbles are phrases that hide the actor or the action, with advice for a better one.
//
//nolint:gochecknoglobals // a table
var stumbles = []struct {
	phrase *regexp.Regexp
	say    string
}{
	{regexp.MustCompile(`(?i)\b(is|are|was|were|has|have) none\b`), "say what happens: rejects, ignores, returns"},
	{regexp.MustCompile(`(?i)\bthere (is|are|was|were) (no|none) such\b`), "say what happens: not found, unknown"},
	{regexp.MustCompile(`(?i)\bnobody\b`), "name who does not: no member, no node"},
	{regexp.MustCompile(`(?i)\b(who|whoever) (is|asks|leads|knows|holds|may|can|reads)\b.{0,60}\b(is|has|may|can|gets|knows)\b`), "name the subject: the caller, a node that ..."},
	{regexp.MustCompile(`(?i)\b(who|whoever)\shas\b`), "name the subject: the caller, a node that ..."},
	{regexp.MustCompile(`(?i)\b(goes|go|went|going) on\b`), "continues, keeps running"},
	{regexp.MustCompile(`(?i)\bspeaks? against\b`), "name the failed check or the problem"},
	{regexp.MustCompile(`(?i)\bwhat (is|was|has|were|are) [a-z ]{1,30} (is|are|was|has)\b`), "name the thing"},
}

// paragraph is a block of text with the number of its first line.
type paragraph struct {
	line    int
	text    string
	literal bool // a string in code, which may join several sentences or hold a table
}

var sentenceEnd = regexp.MustCompile(`[.!?:;](\s|$)`)

func (p paragraph) problems() (problems []string) {
	for _, s := range stumbles {
		if found := s.phrase.FindString(p.text); found != "" {
			problems = append(problems, fmt.Sprintf("%q: %s", found, s.say))
		}
	}
	if p.literal {
		return problems
	}
	for _, sentence := range sentenceEnd.Split(p.text, -1) {
		if words := strings.Fields(sentence); len(words) > longestSentence {
			problems = append(problems, fmt.Sprintf("a sentence of %d words: %s ...", len(words), strings.Join(words[:6], " ")))
		}
	}
	return problems
}

// source returns the comments of a Go file, without directives, and its string literals
// of several words.
func source(path string, content []byte) (all []paragraph, err error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, content, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	if ast.IsGenerated(file) {
		return nil, nil
	}
	for _, group := range file.Comments {
		for text := range strings.SplitSeq(group.Text(), "\n\n") {
			if !strings.HasPrefix(text, "\t") { // code
				all = append(all, paragraph{line: files.Position(group.Pos()).Line, text: oneLine(text)})
			}
		}
	}
	ast.Inspect(file, func(node ast.Node) bool {
		if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING && strings.Contains(literal.Value, " ") {
			all = append(all, paragraph{line: files.Position(literal.Pos()).Line, text: strings.ReplaceAll(literal.Value, "There is no such action", ""), literal: true}) // Cinder says that
		}
		return true
	})
	return all, nil
}

var (
	fence  = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	inline = regexp.MustCompile("`[^`\n]*`")
)

// markdown returns the paragraphs, list items and table cells of a page, without code.
func markdown(content string) (all []paragraph) {
	content = fence.ReplaceAllStringFunc(content, func(block string) string { return strings.Repeat("\n", strings.Count(block, "\n")) })
	current := paragraph{}
	end := func() {
		if current.text != "" {
			all = append(all, current)
		}
		current = paragraph{}
	}
	for number, line := range strings.Split(inline.ReplaceAllString(content, "X"), "\n") {
		if startsBlock(line) {
			end()
		}
		switch {
		case strings.HasPrefix(line, "|"):
			for cell := range strings.SplitSeq(line, "|") {
				all = append(all, paragraph{line: number + 1, text: strings.TrimSpace(cell)})
			}
		case isProse(line):
			if current.text == "" {
				current.line = number + 1
			}
			current.text += " " + strings.TrimSpace(line)
		}
	}
	end()
	return all
}

// isProse reports whether a line is ordinary text: no heading, no indented code, not
// empty.
func isProse(line string) bool {
	return strings.TrimSpace(line) != "" && !strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "    ")
}

// startsBlock reports whether a line ends the previous paragraph.
func startsBlock(line string) bool {
	return !isProse(line) || strings.HasPrefix(line, "|") || strings.HasPrefix(strings.TrimSpace(line), "- ")
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
