// Package visible keeps users' text from steering the screen that shows it.
package visible

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text returns s on one line, with an escape such as \n, \x1b or \u202e for each control
// character, line break, change of direction and invalid byte. It leaves backslashes alone,
// so a second call changes nothing.
func Text(s string) string {
	if plain(s) || utf8.ValidString(s) && !strings.ContainsFunc(s, steers) {
		return s
	}
	var shown strings.Builder
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		char := s[:size]
		if steers(r) || !utf8.ValidString(char) {
			char = strings.Trim(strconv.QuoteToASCII(char), `"`)
		}
		shown.WriteString(char)
		s = s[size:]
	}
	return shown.String()
}

// Line is [Text] for an error or the output of a program, whose lines it joins with semicolons.
func Line(s string) string {
	lines := strings.FieldsFunc(s, func(r rune) bool { return r == '\n' || r == '\r' })
	return Text(strings.Join(lines, "; "))
}

// plain reports whether s is printable ASCII, as nearly every line of a log is.
func plain(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

// steers spares the joiners, which Persian words and emoji need.
func steers(r rune) bool {
	return unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}
