package web

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
)

// PyStr formats a JSON value like Python's str.
func PyStr(raw json.RawMessage) string {
	var text string
	if len(raw) > 0 && raw[0] == '"' && json.Unmarshal(raw, &text) == nil {
		return Cut(text)
	}
	return PyRepr(raw)
}

// PyRepr formats a JSON value like Python's repr, which OpenStack uses in its messages.
func PyRepr(raw json.RawMessage) string {
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	p := &pyPrinter{dec: dec}
	p.value()
	return Cut(p.out.String())
}

// pyPrinter formats a JSON value token by token, which preserves the order of keys.
type pyPrinter struct {
	dec *json.Decoder
	out strings.Builder
}

// value prints the next value. It stops once the output is long enough. The decoder that
// accepted the value has already limited its depth.
func (p *pyPrinter) value() {
	if p.out.Len() > maxShown {
		return
	}

	token, err := p.dec.Token()
	if err != nil {
		return
	}

	switch t := token.(type) {
	case json.Delim:
		p.compound(t)
	case string:
		p.out.WriteString(PyQuote(t))
	case bool:
		if t {
			p.out.WriteString("True")
		} else {
			p.out.WriteString("False")
		}
	case nil:
		p.out.WriteString("None")
	default:
		fmt.Fprint(&p.out, t)
	}
}

func (p *pyPrinter) compound(open json.Delim) {
	p.out.WriteRune(rune(open))
	for first := true; p.dec.More() && p.out.Len() <= maxShown; first = false {
		if !first {
			p.out.WriteString(", ")
		}
		if open == '{' {
			p.value()
			p.out.WriteString(": ")
		}
		p.value()
	}
	if _, err := p.dec.Token(); err != nil {
		return
	}
	p.out.WriteByte(map[json.Delim]byte{'{': '}', '[': ']'}[open])
}

// PyQuote quotes a string like Python's repr.
func PyQuote(text string) string {
	quote := '\''
	if strings.ContainsRune(text, '\'') && !strings.ContainsRune(text, '"') {
		quote = '"'
	}

	var b strings.Builder
	b.WriteRune(quote)
	for _, r := range text {
		switch {
		case r == quote || r == '\\':
			b.WriteRune('\\')
			b.WriteRune(r)
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\r':
			b.WriteString(`\r`)
		case r == '\t':
			b.WriteString(`\t`)
		case unicode.IsPrint(r):
			b.WriteRune(r)
		case r < 0x100:
			fmt.Fprintf(&b, `\x%02x`, r)
		case r < 0x10000:
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			fmt.Fprintf(&b, `\U%08x`, r)
		}
	}
	b.WriteRune(quote)
	return b.String()
}

// PyQuoteAll quotes strings and joins them with commas.
func PyQuoteAll(names []string) string {
	quoted := make([]string, len(names))
	for i, n := range names {
		quoted[i] = PyQuote(n)
	}
	return strings.Join(quoted, ", ")
}
