package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file turns comments into descriptions, for readers who know the JSON but not the Go.

var (
	// goName matches a name with a capital, or a link such as [Run], [Run.Record] or [Run].Record.
	goName = regexp.MustCompile(`(\[?)\b([A-Z]\w*)(?:\]?\.([A-Z]\w*))?\]?`)

	nilWord       = regexp.MustCompile(`\b[nN]il\b`)
	nilOrZeroWord = regexp.MustCompile(`\b([nN]il|[zZ]ero)\b`)
)

func (s *source) describeType(decl *declaration) string {
	text, _ := withoutSubject(decl.doc.Text(), decl.Name.Name)
	return sentence(s.translate(text, s.fieldsOf(decl.Name.Name)))
}

func (s *source) describeEnum(e *enum) string {
	lines := []string{sentence(s.translate(e.doc, nil))}
	for i, meaning := range e.meanings {
		if meaning != "" {
			lines = append(lines, fmt.Sprintf("- `%s`: %s", e.values[i], s.translate(meaning, nil)))
		}
	}
	return strings.Join(lines, "\n")
}

// describeField adds the comment of a field to its schema, if it has one.
func (s *source) describeField(schema object, f field, siblings []field) {
	// A comment above a field may be the heading of several. A comment beside it is then the better one.
	text, isOwn := withoutSubject(f.Doc.Text(), f.goName)
	if !isOwn && f.Comment != nil {
		text = f.Comment.Text()
	}
	if text == "" {
		return
	}

	// Say what the JSON has in place of a nil pointer, a zero time or a zero struct.
	missing := "absent"
	if !f.isOmitted || f.has("schema", "nullable") {
		missing = "null"
	}
	words := nilWord
	if strings.Contains(f.tag.Get("json"), "omitzero") {
		words = nilOrZeroWord
	}
	text = words.ReplaceAllStringFunc(text, func(word string) string {
		if word != strings.ToLower(word) {
			return capitalized(missing)
		}
		return missing
	})
	schema["description"] = sentence(s.translate(text, siblings))
}

// withoutSubject removes the name with which a comment begins, and "is" or "are" after it. It reports false, and
// changes nothing, unless the comment is about that name alone.
func withoutSubject(comment, name string) (text string, found bool) {
	text, found = strings.CutPrefix(comment, name+" ")
	if !found || strings.HasPrefix(text, "and ") {
		return comment, false
	}
	return strings.TrimPrefix(strings.TrimPrefix(text, "is "), "are "), true
}

// translate joins the lines of a comment, and replaces the names of Go by those of the API.
func (s *source) translate(comment string, siblings []field) string {
	return goName.ReplaceAllStringFunc(strings.Join(strings.Fields(comment), " "), func(match string) string {
		parts := goName.FindStringSubmatch(match)
		isLink := parts[1] != ""
		name := parts[2]
		member := parts[3]
		value, isConstant := s.constants[name]
		isWord := slices.Contains([]string{"ID", "API", "URL", "Nova", "Raft"}, name)

		switch {
		case isLink && s.types[name] != nil && member == "":
			return "`" + s.types[name].schemaName() + "`"
		case isLink && s.types[name] != nil && jsonName(s.fieldsOf(name), member) != "":
			return "`" + s.types[name].schemaName() + "." + jsonName(s.fieldsOf(name), member) + "`"
		case isConstant && (isLink || wordBoundary.MatchString(name)):
			return "`" + value + "`"
		case isLink: // a method, which only Go has
			return "`" + strings.Trim(match, "[]") + "`"
		case !isWord && member == "" && jsonName(siblings, name) != "":
			return "`" + jsonName(siblings, name) + "`"
		}
		return match
	})
}

// jsonName returns the name in JSON of the field with a name in Go, or "".
func jsonName(fields []field, name string) string {
	for _, f := range fields {
		if f.goName == name {
			return f.name
		}
	}
	return ""
}

func sentence(text string) string { return capitalized(strings.TrimSuffix(text, ".") + ".") }

func capitalized(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
