package visible

import (
	"fmt"
	"regexp"
	"strconv"
	"unicode/utf8"
)

// JSON escapes the control characters that [encoding/json] has left in a document, because a
// terminal would act on them. The values of the document stay the same.
func JSON(encoded []byte) []byte {
	shown := make([]byte, 0, len(encoded))
	for _, r := range string(encoded) {
		if leftByEncoder(r) {
			shown = fmt.Appendf(shown, `\u%04x`, r)
		} else {
			shown = utf8.AppendRune(shown, r)
		}
	}
	return shown
}

// OriginalJSON undoes [JSON], for a document whose hash matters.
func OriginalJSON(shown []byte) []byte {
	// The pattern also matches an escaped backslash, so that a "u" after it does not begin an escape.
	escapes := regexp.MustCompile(`\\\\|\\u[0-9a-f]{4}`)
	return escapes.ReplaceAllFunc(shown, func(escape []byte) []byte {
		r, _, _, err := strconv.UnquoteChar(string(escape), '"')
		if err == nil && leftByEncoder(r) {
			return utf8.AppendRune(nil, r)
		}
		return escape
	})
}

// leftByEncoder reports whether r is a control character that [encoding/json] does not escape. The
// encoder escapes those below the space, and the separators of lines and paragraphs.
func leftByEncoder(r rune) bool { return r > '~' && r != '\u2028' && r != '\u2029' && steers(r) }
