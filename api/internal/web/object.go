package web

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// Object holds the fields of a JSON object.
type Object map[string]json.RawMessage

// Unexpected returns an error if the object has fields other than the allowed ones.
func (o Object) Unexpected(field string, raw json.RawMessage, allowed ...string) error {
	var extra []string
	for _, name := range slices.Sorted(maps.Keys(o)) {
		if !slices.Contains(allowed, name) {
			extra = append(extra, name)
		}
	}
	if extra == nil {
		return nil
	}
	return SchemaFault(field, raw, additional(extra))
}

// SchemaFault returns a fault that names a field and its value as Python's jsonschema
// does. Without a field its message is the violation alone.
func SchemaFault(field string, value json.RawMessage, violation string, allowed ...string) error {
	shown := PyStr(value)
	if field == "" {
		return FieldFault(field, shown, violation, allowed...)
	}

	message := fmt.Sprintf("Invalid input for field/attribute %s. Value: %s. %s", field, shown, violation)
	f := FaultOf(FieldFault(field, shown, message, allowed...))
	f.Violation = violation
	return &f
}

// Has reports whether a field is present and not null.
func (o Object) Has(name string) bool {
	value, ok := o[name]
	return ok && value[0] != 'n'
}

// Text returns a string field, or "" if the field is missing or not a string.
func (o Object) Text(name string) string { return textOf(o[name]) }

// textOf returns the text in a valid JSON value, or "" if the value is not a string.
func textOf(value json.RawMessage) string {
	if len(value) < 2 || value[0] != '"' {
		return ""
	}
	if bytes.IndexByte(value, '\\') < 0 && utf8.Valid(value) { // most texts need no decoder
		return string(value[1 : len(value)-1])
	}
	var text string
	_ = json.Unmarshal(value, &text) // the decoder of the body has checked it
	return text
}

// Flag returns a boolean field in any form that [ParseBool] accepts, or def if the field
// is missing.
func (o Object) Flag(name, def string) (bool, error) {
	value := def
	if o.Has(name) {
		value = PyStr(o[name])
	}
	return ParseBool(name, value)
}

// ParseBool accepts the same strings as oslo's strict bool_from_string.
func ParseBool(name, value string) (bool, error) {
	switch strings.ToLower(value) {
	case "1", "t", "true", "on", "y", "yes":
		return true, nil
	case "0", "f", "false", "off", "n", "no":
		return false, nil
	}
	return false, FieldFault(name, value, fmt.Sprintf("Value '%s' for '%s' is not a boolean.", value, name), "true", "false")
}

// Raw returns the object as JSON, for error messages that quote all of it.
func (o Object) Raw() json.RawMessage {
	raw, err := json.Marshal(o)
	if err != nil {
		return json.RawMessage("{}")
	}
	return raw
}

// Sub returns a field that is an object, or an empty object.
func (o Object) Sub(name string) Object {
	var inner Object
	if !o.Has(name) || json.Unmarshal(o[name], &inner) != nil {
		return Object{}
	}
	return inner
}

// Only returns the name of the object's entry. If there are several, it returns the
// first by name.
func (o Object) Only() string {
	for _, key := range slices.Sorted(maps.Keys(o)) {
		return key
	}
	return ""
}

// Texts returns a field that is a list of strings, or nil if it is anything else.
func (o Object) Texts(name string) []string {
	var all []string
	if !o.Has(name) || json.Unmarshal(o[name], &all) != nil {
		return nil
	}
	return all
}
