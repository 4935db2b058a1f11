package cinderconf

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
)

// splitLines returns the lines of a file, which end in LF, CRLF or CR. It decodes UTF-16 that
// has a byte order mark. Other bytes stay, since a comment may be in any encoding.
func splitLines(content []byte) (lines []string, err error) {
	text := string(content)
	switch {
	case bytes.HasPrefix(content, []byte{0xff, 0xfe}):
		text, err = fromUTF16(content, binary.LittleEndian)
	case bytes.HasPrefix(content, []byte{0xfe, 0xff}):
		text, err = fromUTF16(content, binary.BigEndian)
	}
	if err != nil {
		return nil, err
	}
	if strings.Contains(text, "\x00") {
		return nil, errors.New("it has zero bytes, so it is no text, or UTF-32, or UTF-16 without a byte order mark: save it as UTF-8")
	}
	return strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n"), nil
}

func fromUTF16(content []byte, order binary.ByteOrder) (string, error) {
	units := make([]uint16, len(content)/2)
	for i := range units {
		units[i] = order.Uint16(content[2*i:])
	}
	runes := utf16.Decode(units)
	if len(content)%2 != 0 || !slices.Equal(utf16.Encode(runes), units) {
		return "", errors.New("it begins as UTF-16, but is damaged: save it as UTF-8")
	}
	return string(runes), nil
}

// isSpace reports whether Python strips a character. It counts four more than Go does.
func isSpace(r rune) bool { return unicode.IsSpace(r) || r >= 0x1c && r <= 0x1f }

func strip(text string) string { return strings.TrimFunc(text, isSpace) }
