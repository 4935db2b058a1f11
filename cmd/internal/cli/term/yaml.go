package term

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"

	"github.com/goccy/go-yaml/token"
)

// yamlOf converts a JSON document into lines of YAML. The YAML library would leave control
// characters raw, and would not quote every string that a parser takes for something else.
func yamlOf(encoded []byte) ([]string, error) {
	d := json.NewDecoder(bytes.NewReader(encoded))
	d.UseNumber()
	lines, _, err := yamlValue(d)
	return lines, err
}

// yamlValue converts the next value. For an object or array with entries, opened is its opening bracket.
func yamlValue(d *json.Decoder) (lines []string, opened json.Delim, err error) {
	next, err := d.Token()
	opened, nested := next.(json.Delim)
	if !nested {
		return []string{yamlScalar(next)}, 0, err
	}

	entry := yamlItem
	if opened == '{' {
		entry = yamlField
	}
	for d.More() {
		more, err := entry(d)
		if err != nil {
			return nil, 0, err
		}
		lines = append(lines, more...)
	}

	closed, err := d.Token()
	if len(lines) == 0 {
		return []string{fmt.Sprintf("%v%v", opened, closed)}, 0, err
	}
	return lines, opened, err
}

func yamlItem(d *json.Decoder) ([]string, error) {
	lines, _, err := yamlValue(d)
	return indent("- ", lines), err
}

// maxKey is the length from which YAML wants a question mark before a key.
const maxKey = 1024

func yamlField(d *json.Decoder) ([]string, error) {
	name, err := d.Token()
	if err != nil {
		return nil, err
	}
	key := yamlScalar(name)
	lines, opened, err := yamlValue(d)
	switch {
	case len(key) >= maxKey:
		return append([]string{"? " + key}, indent(": ", lines)...), err
	case opened == '{':
		return append([]string{key + ":"}, indent("  ", lines)...), err
	case opened == '[':
		return append([]string{key + ":"}, lines...), err
	}
	return indent(key+": ", lines), err
}

// indent puts lead before the first line, and two spaces before the others.
func indent(lead string, lines []string) []string {
	for i := range lines {
		lines[i], lead = lead+lines[i], "  "
	}
	return lines
}

var (
	ordinary     = regexp.MustCompile(`^[\pL\w/][\pL -~]*$`)
	numberOrDate = regexp.MustCompile(`^(\d[\d_.:eE+-]*$|0[box][[:xdigit:]_]+$|\d{4}-\d)`)
)

func yamlScalar(v json.Token) string {
	text, isText := v.(string)
	switch {
	case v == nil:
		return "null"
	case isText && (!ordinary.MatchString(text) || numberOrDate.MatchString(text) || token.IsNeedQuoted(text)):
		return strconv.Quote(text) // YAML has all of Go's escapes
	}
	return fmt.Sprint(v)
}
