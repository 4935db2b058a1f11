// Package yamlfile reads the YAML that users write: configurations, tokens and policies.
// The library scans and parses. This package bounds its work, and keeps each value as it was
// typed, where the library would make 7 of the name 007.
package yamlfile

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/scanner"
	"github.com/goccy/go-yaml/token"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
)

// Error is a mistake that this package finds. It quotes no text that may be a secret. All
// other errors are the library's, whose Error method quotes the lines around the mistake.
type Error struct {
	Line    int // 0 if the mistake is about the whole file
	Message string
}

// Error returns the message, without the line.
func (e *Error) Error() string { return e.Message }

func mistake(at *token.Token, format string, args ...any) error {
	e := &Error{Message: fmt.Sprintf(format, args...)}
	if at != nil && at.Position != nil {
		e.Line = at.Position.Line
	}
	return e
}

// Parse returns the only document in content, with its aliases and merges resolved. The
// result of an empty file is a null node. The caller bounds the size of content.
func Parse(content []byte) (ast.Node, error) { return parse(content, &resolver{}) }

// ParseRepeating is [Parse] for the files of programs that allow a key twice. It keeps both.
func ParseRepeating(content []byte) (ast.Node, error) {
	return parse(content, &resolver{repeats: true}, parser.AllowDuplicateMapKey())
}

func parse(content []byte, r *resolver, options ...parser.Option) (ast.Node, error) {
	text, err := userfile.Text(content)
	if err != nil {
		return nil, &Error{Message: err.Error()}
	}

	tokens, err := scan(text)
	if err != nil {
		return nil, err
	}
	if tokens, err = document(tokens); err != nil {
		return nil, err
	}
	tokens = joinAddresses(tokens)
	if err := checkLimits(tokens); err != nil {
		return nil, err
	}

	tree, err := parser.Parse(tokens, 0, options...)
	if err != nil {
		return nil, explain(err)
	}
	if len(tree.Docs) == 0 || tree.Docs[0].Body == nil {
		return ast.Null(token.New("null", "null", &token.Position{})), nil
	}

	r.anchors = map[string]ast.Node{}
	return r.resolve(tree.Docs[0].Body, 0)
}

var (
	// misplaced matches what the library says of a text where it expects a key.
	misplaced = regexp.MustCompile(`^(non-map value|unexpected key name)`)
	// glued matches a key whose value follows the colon at once.
	glued = regexp.MustCompile(`^[\w.-]+:\S`)
)

// explain replaces an error of the parser whose cause is a line such as voters:3.
func explain(err error) error {
	if known, ok := errors.AsType[yaml.Error](err); ok && misplaced.MatchString(known.GetMessage()) {
		if at := known.GetToken(); at != nil && glued.MatchString(at.Value) {
			return mistake(at, "a space is missing after the colon: write key: value")
		}
	}
	return err
}

// scan returns the tokens of a text, without its comments.
func scan(text []byte) (tokens token.Tokens, err error) {
	var s scanner.Scanner
	s.Init(string(text))
	all, _ := s.Scan() // it ends at the first mistake, with a token that the parser reports
	valid := utf8.Valid(text)
	for _, t := range all {
		if t.Type == token.CommentType {
			continue
		}
		if !valid && strings.ContainsRune(t.Value, utf8.RuneError) {
			return nil, mistake(t, "this line is not in UTF-8, but perhaps in Latin-1: save the file as UTF-8")
		}
		if err := checkToken(t); err != nil {
			return nil, err
		}
		keepTabs(t)
		tokens = append(tokens, t)
	}
	return tokens, nil
}

func checkToken(t *token.Token) error {
	switch {
	case t.Type == token.TagType: // the library panics on a tag in the place of a list
		return mistake(t, "a tag is not allowed: remove it, or put quotes around a value that begins with !")
	case t.Type == token.InvalidType && (strings.Contains(t.Error, "'\t'") || strings.HasPrefix(t.Error, "tab ")):
		return mistake(t, "a tab is not allowed here: indent with spaces")
	case t.Type != token.StringType || t.Prev != nil && t.Prev.Indicator == token.BlockScalarIndicator:
		return nil
	}
	// Text from a web page or a chat has such characters where YAML needs a space.
	for i, r := range t.Value {
		if !invisible(r) {
			continue
		}
		if before := t.Value[:i]; before == "" || before == "-" || strings.HasSuffix(before, ":") || i+utf8.RuneLen(r) == len(t.Value) {
			return mistake(t, "this line has the invisible character %U: type a space instead, or put quotes around a value that has it", r)
		}
	}
	return nil
}

// invisible reports whether a character looks like a space or like nothing, but is text in YAML.
func invisible(r rune) bool {
	return r > unicode.MaxASCII && unicode.In(r, unicode.Zs, unicode.Cf)
}

// keepTabs restores the tabs that the library drops from a value without quotes.
func keepTabs(t *token.Token) {
	typed := strings.Trim(t.Origin, " \t\n")
	if t.Indicator == token.NotIndicator && typed != t.Value && strings.ReplaceAll(typed, "\t", "") == t.Value {
		t.Type, t.Value = token.StringType, typed
	}
}

// document returns the tokens of the only document that is not empty. It does not leave
// this to the library, which drops all that follows two separators in a row.
func document(tokens token.Tokens) (content token.Tokens, err error) {
	var end *token.Token // the separator after the content
	directive := 0       // the line of the last one, such as %YAML 1.2
	for _, t := range tokens {
		switch {
		case t.Type == token.InvalidType:
			content = append(content, t)
		case t.Type == token.DocumentHeaderType || t.Type == token.DocumentEndType:
			if len(content) > 0 && end == nil {
				end = t
			}
		case t.Type == token.DirectiveType && len(content) == 0 || t.Position.Line == directive:
			directive = t.Position.Line
		case end != nil: //mutant:second-document-read
			return nil, mistake(end, "a second document follows this %s, and a file may have only one: remove the line and join the two", end.Value)
		default:
			content = append(content, t)
		}
	}
	return content, nil
}
