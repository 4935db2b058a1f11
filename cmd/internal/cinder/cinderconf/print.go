package cinderconf

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// ownKeys stands for what the operator adds to the output.
const ownKeys = "node: n\ndeployment: d\ndata_dir: /d\nbootstrap_expect: 1\n"

var (
	// bare matches text that needs no quotes in YAML, unless it is a keyword.
	bare    = regexp.MustCompile(`^([A-Za-z/]([\w./@%:,=+-]*[\w/])?|\d+\.\d+\.\d+\.\d+)$`)
	keyword = regexp.MustCompile(`(?i)^(true|false|null|yes|no|on|off|y|n|nan|inf|infinity)$`)
)

// YAML returns the result as a part of a node's configuration. It fails if a node would refuse it.
func (r Result) YAML() ([]byte, error) {
	lines, _ := yamlLines(reflect.ValueOf(r))
	out := []byte(strings.Join(lines, "\n") + "\n")
	if len(ownKeys)+len(out) > userfile.MaxText {
		return nil, fmt.Errorf("the result is larger than the %d MiB that a node reads: enable fewer backends",
			userfile.MaxText>>20)
	}
	if _, err := config.Parse("result", append([]byte(ownKeys), out...)); err != nil {
		return nil, fmt.Errorf("a node would refuse the result: %w", err)
	}
	return out, nil
}

// yamlLines returns the lines of a text, number, flag, list, map or struct, and whether they need lines of their
// own. The YAML library does not write them, since it cannot be told which texts to quote.
func yamlLines(v reflect.Value) (lines []string, nested bool) {
	switch v.Kind() { //nolint:exhaustive // a result has no other kinds
	case reflect.Pointer, reflect.Interface:
		return yamlLines(v.Elem())
	case reflect.Bool:
		return []string{strconv.FormatBool(v.Bool())}, false
	case reflect.Int, reflect.Int64:
		return []string{strconv.FormatInt(v.Int(), 10)}, false
	case reflect.Struct:
		return structLines(v), true
	case reflect.Slice:
		for i := range v.Len() {
			entry, _ := yamlLines(v.Index(i))
			lines = append(lines, "- "+entry[0])
			lines = append(lines, indented(entry[1:])...)
		}
	case reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
		for _, key := range keys {
			lines = append(lines, keyLines(key.String(), v.MapIndex(key))...)
		}
	default:
		if v.Type() == reflect.TypeFor[number]() {
			return []string{v.String()}, false
		}
		return []string{quoteIfNeeded(v.String())}, false
	}

	if len(lines) == 0 && v.Kind() == reflect.Slice {
		return []string{"[]"}, false
	}
	if len(lines) == 0 {
		return []string{"{}"}, false
	}
	return lines, true
}

// structLines returns the lines of a struct, by its tags.
func structLines(v reflect.Value) (lines []string) {
	for i := range v.NumField() {
		field := v.Field(i)
		key, optional := strings.CutSuffix(v.Type().Field(i).Tag.Get("yaml"), ",omitempty")
		empty := field.IsZero() || (field.Kind() == reflect.Map && field.Len() == 0)
		if key != "-" && (!optional || !empty) {
			lines = append(lines, keyLines(key, field)...)
		}
	}
	return lines
}

// keyLines returns the lines of a key with its value.
func keyLines(key string, v reflect.Value) []string {
	lines, nested := yamlLines(v)
	if !nested {
		return []string{quoteIfNeeded(key) + ": " + lines[0]}
	}
	return append([]string{quoteIfNeeded(key) + ":"}, indented(lines)...)
}

func indented(lines []string) []string {
	for i, line := range lines {
		lines[i] = "  " + line
	}
	return lines
}

// quoteIfNeeded writes text so that it is read back unchanged. YAML knows all of Go's escapes.
func quoteIfNeeded(text string) string {
	if bare.MatchString(text) && !keyword.MatchString(text) {
		return text
	}
	return strconv.Quote(text)
}
