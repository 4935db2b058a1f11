package userfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"unicode/utf16"
)

// mark is the byte order mark.
const mark = "\uFEFF"

// Text returns content as [UTF8] does, with \n as the end of each line. It also removes the
// byte order marks that joined files leave at the start of a line. It refuses binary data.
func Text(content []byte) ([]byte, error) {
	text, err := UTF8(content)
	if err != nil {
		return nil, err
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, errors.New("the file has zero bytes, so it is binary or mixes encodings: it must be text in UTF-8")
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	lines := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		lines = append(lines, bytes.TrimLeft(line, mark)...)
	}
	return lines, nil
}

// UTF8 returns content without a byte order mark, and converts it if it is UTF-16. Bytes of
// other encodings, such as Latin-1, stay as they are: only the caller knows whether they are
// in a comment.
func UTF8(content []byte) ([]byte, error) {
	if bytes.HasPrefix(content, []byte("\xff\xfe\x00\x00")) || bytes.HasPrefix(content, []byte("\x00\x00\xfe\xff")) {
		return nil, errors.New("the file is in UTF-32: save it as UTF-8")
	}
	if order := utf16Order(content); order != nil {
		units := make([]uint16, len(content)/2)
		for i := range units {
			units[i] = order.Uint16(content[2*i:])
		}
		runes := utf16.Decode(units)
		if len(content)%2 != 0 || !slices.Equal(utf16.Encode(runes), units) {
			return nil, errors.New("the file begins in UTF-16, but is damaged or continues in another encoding: save it as UTF-8")
		}
		content = []byte(string(runes))
	}
	return bytes.TrimLeft(content, mark), nil
}

// utf16Order returns the byte order of UTF-16, or nil for other content. Without a mark,
// the zero halves of the first two characters show it.
func utf16Order(content []byte) binary.ByteOrder {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		ascii := func(at int) bool {
			return len(content) >= at+2 && order.Uint16(content[at:]) > 0 && order.Uint16(content[at:]) < 0x80
		}
		if len(content) >= 2 && order.Uint16(content) == 0xFEFF || ascii(0) && ascii(2) {
			return order
		}
	}
	return nil
}
