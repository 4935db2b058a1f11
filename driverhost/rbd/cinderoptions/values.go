package cinderoptions

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	commonSection   = "DEFAULT"
	defaultsSection = "backend_defaults"

	maxExpansions = 1000     // references in all options together; this also ends a cycle
	maxValue      = 64 << 10 // bytes of a value with its references replaced
)

// reference matches what oslo.config replaces in a value: an escaped dollar, $name and ${section.name}.
var reference = regexp.MustCompile(`\\\$|\$\$|\$[_a-zA-Z]\w*|\$\{[_a-zA-Z][\w.]*\}`)

// values reads the options of a backend as oslo.config would read them from cinder.conf. It keeps the
// first error, so that an option which nothing reads causes none.
type values struct {
	Sections map[string]map[string]any `json:"sections"`
	Devices  []map[string]any          `json:"replication_device"`

	own        map[string]any
	expansions int
	err        error
}

func decode(options []byte) (*values, error) {
	var v values
	for _, into := range []any{&v.own, &v} {
		d := json.NewDecoder(bytes.NewReader(options))
		d.UseNumber()
		err := d.Decode(into)
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
			return nil, fmt.Errorf("%s has the wrong form: write replication_device as a list of maps, and sections as a map of maps", wrong.Field)
		}
		if err != nil {
			return nil, err
		}
	}
	return &v, nil
}

func (v *values) fail(format string, args ...any) {
	v.err = cmp.Or(v.err, fmt.Errorf(format, args...))
}

// inSection returns an option of another section. The agent passes one from a secret file among the
// backend's own options, under its whole path.
func (v *values) inSection(section, name string) any {
	return firstSet(v.own["sections."+section+"."+name], v.Sections[section][name])
}

func (v *values) inBackend(name string) any {
	return firstSet(v.own[name], v.inSection(defaultsSection, name))
}

func firstSet(candidates ...any) any {
	for _, value := range candidates {
		if value != nil {
			return value
		}
	}
	return nil
}

func (v *values) backend(name string) string { return v.text(name, v.inBackend(name)) }

func (v *values) common(name string) string { return v.text(name, v.inSection(commonSection, name)) }

// devices returns each replication_device, with the fields that come from secret files.
func (v *values) devices() (all []Section) {
	for _, device := range v.Devices {
		id := v.text("backend_id", device["backend_id"])
		all = append(all, func(name string) string { return v.text(name, firstSet(v.own[id+"."+name], device[name])) })
	}
	return all
}

// text returns a value with its references replaced.
func (v *values) text(name string, value any) string {
	switch value.(type) {
	case nil:
		return ""
	case map[string]any, []any:
		v.fail("%s must be a single value: put it in quotes", name)
		return ""
	}
	text := fmt.Sprint(value)
	if strings.Contains(name, "secret") { // in such an option, $ is a character
		return text
	}
	text = reference.ReplaceAllStringFunc(text, func(match string) string { return v.expand(name, match) })
	if len(text) > maxValue {
		v.fail("%s has more than %d bytes: shorten it", name, maxValue)
		return ""
	}
	return text
}

// expand returns the text for one match of [reference] in an option.
func (v *values) expand(option, match string) string {
	if match == `\$` || match == "$$" {
		return "$"
	}
	v.expansions++
	if v.expansions > maxExpansions {
		v.fail("%s refers to itself, or to too many options: write its value without $", option)
		return ""
	}
	name := strings.Trim(match, "${}")
	value := firstSet(v.inBackend(name), v.inSection(commonSection, name))
	if section, key, ok := strings.Cut(name, "."); ok {
		value = v.inSection(section, key)
	}
	if value == nil {
		v.fail("%s refers to %s, which is not set: write its value without $", option, match)
	}
	return v.text(name, value)
}

func (v *values) boolean(name string, fallback bool) bool {
	switch text := v.backend(name); strings.ToLower(text) {
	case "":
		return fallback
	case "true", "yes", "on", "1":
		return true
	case "false", "no", "off", "0":
		return false
	default:
		v.fail("%s: %q is not a boolean: use true or false", name, text)
		return fallback
	}
}

func (v *values) integer(name string, fallback, least, most int) int {
	text := v.backend(name)
	if text == "" {
		return fallback
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		v.fail("%s: %q is not allowed: use a whole number from %d to %d", name, text, least, most)
		return fallback
	}
	return n
}

// capabilities returns the JSON object in an option as Cinder's scheduler compares it.
func (v *values) capabilities(name string) map[string][]string {
	var object map[string]any
	d := json.NewDecoder(strings.NewReader(cmp.Or(v.backend(name), "{}")))
	d.UseNumber()
	if err := d.Decode(&object); err != nil {
		v.fail(`%s is not a JSON object: write it like '{"tier": "gold"}'`, name)
	}
	all := map[string][]string{}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		addLeaves(all, key, object[key])
	}
	return all
}

// addLeaves adds the single values within a value. A colon joins nested keys.
func addLeaves(all map[string][]string, key string, value any) {
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			addLeaves(all, key+":"+name, value[name])
		}
	case []any:
		for _, one := range value {
			addLeaves(all, key, one)
		}
	case bool:
		all[key] = append(all[key], pythonBool(value))
	default:
		all[key] = append(all[key], fmt.Sprint(value))
	}
}

func pythonBool(value bool) string { return map[bool]string{true: "True", false: "False"}[value] }
