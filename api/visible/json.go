package visible

import (
	"fmt"
	"regexp"
	"strconv"
	"unicode/utf8"
)

// JSON returns a document of [encoding/json] with the same values, and with escapes for the
// characters that the encoder leaves as they are although they steer a screen.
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
	return regexp.MustCompile(`\\\\|\\u[0-9a-f]{4}`).ReplaceAllFunc(shown, func(escape []byte) []byte {
		if r, _, _, err := strconv.UnquoteChar(string(escape), '"'); err == nil && leftByEncoder(r) {
			return utf8.AppendRune(nil, r)
		}
		return escape
	})
}

func leftByEncoder(r rune) bool { return r > '~' && r != '\u2028' && r != '\u2029' && steers(r) }
