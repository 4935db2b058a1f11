package userfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	mark        = "\uFEFF" // the byte order mark
	replacement = "\uFFFD" // what the decoder writes for bytes that are not UTF-16
)

var (
	errZeroBytes = errors.New("the file has zero bytes, so it is binary, in UTF-32, or in UTF-16 without a byte order mark: save it as UTF-8")
	errDamaged   = errors.New("the file begins in UTF-16, but is damaged or continues in another encoding: save it as UTF-8")
)

// NewReader decodes r as its byte order mark says, and removes the mark. Without a mark, the
// bytes stay as they are. It puts U+FFFD in place of damaged UTF-16, so it is only for content
// that has a checksum. Otherwise use [UTF8].
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// UTF8 returns content as [NewReader] decodes it. It refuses damaged UTF-16, and zero bytes.
// Bytes of other encodings, such as Latin-1, stay as they are: only the caller knows whether
// they are in a comment.
func UTF8(content []byte) ([]byte, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(content)))
	if err != nil {
		return nil, fmt.Errorf("decode the file: %w", err)
	}

	isConverted := !bytes.HasSuffix(content, text)
	if isConverted && bytes.Contains(text, []byte(replacement)) {
		return nil, errDamaged
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, errZeroBytes
	}
	return bytes.TrimLeft(text, mark), nil // iconv keeps the old mark behind the one that it adds
}

// Text returns content as [UTF8] does, with \n as the end of each line. It also removes the
// byte order marks that joined files leave at the start of a line.
func Text(content []byte) ([]byte, error) {
	text, err := UTF8(content)
	if err != nil {
		return nil, err
	}

	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	lines := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		lines = append(lines, bytes.TrimLeft(line, mark)...)
	}
	return lines, nil
}
