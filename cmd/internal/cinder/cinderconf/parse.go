package cinderconf

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
)

// The sections that Cinder gives a meaning of their own.
const (
	commonSection   = "DEFAULT"
	defaultsSection = "backend_defaults"
)

// place is a line of a file. Messages name it instead of quoting it, since it may hold a password.
type place struct {
	path string
	line int
}

// String returns the file and the line.
func (p place) String() string { return fmt.Sprintf("%s: line %d", p.path, p.line) }

// assignment is one "option = value", with the indented lines that follow it.
type assignment struct {
	place
	lines []string
}

func (a *assignment) text() string { return strings.Join(a.lines, "\n") }

// option is all assignments to one name in one section.
type option struct {
	name    string
	section *section
	values  []*assignment // in the order of reading; never empty
	used    bool          // it is converted, or a warning has named it
}

func (o *option) last() *assignment { return o.values[len(o.values)-1] }

// section is all parts of the files that have one heading.
type section struct {
	place
	name    string // as first written
	options map[string]*option
}

// sections are the contents of all files, by [sectionKey].
type sections map[string]*section

// sectionKey returns what the spellings of one section share. Only DEFAULT has a fixed case.
func sectionKey(name string) string {
	if name == commonSection {
		return name
	}
	return strings.ToLower(name)
}

// find returns a section, which is empty if no file has it.
func (s sections) find(name string) *section {
	if found := s[sectionKey(name)]; found != nil {
		return found
	}
	return &section{name: name}
}

func (s sections) has(name string) bool { return s[sectionKey(name)] != nil }

// parse reads files by the rules of oslo.config.
func parse(files []File) (sections, error) {
	all := sections{}
	for _, file := range files {
		text, err := userfile.Text(file.Content)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.Path, err)
		}
		p := parser{all: all}
		for i, line := range strings.Split(string(text), "\n") {
			p.at = place{path: file.Path, line: i + 1}
			if err := p.read(strings.TrimRightFunc(line, isSpace)); err != nil {
				return nil, fmt.Errorf("%s %w", p.at, err)
			}
		}
	}
	return all, nil
}

// parser reads one file.
type parser struct {
	all     sections
	at      place
	section *section
	open    *assignment // which an indented line would continue
}

// read takes the next line. Its error continues a sentence that begins with the line's number.
func (p *parser) read(line string) error {
	switch {
	case line == "" || line[0] == '#' || line[0] == ';':
		p.open = nil
		return nil
	case !utf8.ValidString(line):
		return errors.New("is not in UTF-8, but perhaps in Latin-1: save the file as UTF-8")
	case line[0] == '[':
		return p.heading(line)
	case line[0] != ' ' && line[0] != '\t':
		return p.assign(line)
	case p.open == nil:
		return errors.New("is indented, but continues no value: remove the space at its start")
	}
	p.open.lines = append(p.open.lines, strip(line))
	return nil
}

// heading reads a line of the form [section].
func (p *parser) heading(line string) error {
	name, closed := strings.CutSuffix(line[1:], "]")
	if !closed || name == "" {
		return errors.New("is not of the form [section]: it needs a name, and nothing may follow the bracket")
	}
	key := sectionKey(name)
	if p.all[key] == nil {
		p.all[key] = &section{place: p.at, name: name, options: map[string]*option{}}
	}
	p.section = p.all[key]
	p.open = nil
	return nil
}

// assign reads a line of the form "option = value" or "option: value".
func (p *parser) assign(line string) error {
	at := strings.IndexAny(line, "=:")
	if at < 0 || strip(line[:at]) == "" {
		return errors.New("is neither [section] nor option = value")
	}
	if p.section == nil {
		return errors.New("sets an option before the first [section]")
	}
	name := strip(line[:at])
	o := p.section.options[name]
	if o == nil {
		o = &option{name: name, section: p.section}
		p.section.options[name] = o
	}
	p.open = &assignment{place: p.at, lines: []string{unquote(strip(line[at+1:]))}}
	o.values = append(o.values, p.open)
	return nil
}

// unquote removes one pair of quotes. Nothing between them is an escape, and a single quote
// character is both ends of an empty value.
func unquote(value string) string {
	startsWithQuote := strings.HasPrefix(value, `"`) || strings.HasPrefix(value, "'")
	if !startsWithQuote || value[0] != value[len(value)-1] {
		return value
	}
	return value[1:max(1, len(value)-1)]
}

// splitList returns the entries of a list option, without the empty ones.
func splitList(text string) (entries []string) {
	for entry := range strings.SplitSeq(text, ",") {
		entry = strip(entry)
		if entry != "" {
			entries = append(entries, entry)
		}
	}
	return entries
}

// isSpace reports whether Python strips a character. It counts four more than Go does.
func isSpace(r rune) bool { return unicode.IsSpace(r) || (r >= 0x1c && r <= 0x1f) }

// strip is Python's str.strip.
func strip(text string) string { return strings.TrimFunc(text, isSpace) }
