package web

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// Schemas holds the schemas of the request bodies of a surface by name, both compiled and
// as source.
type Schemas struct {
	compiled map[string]*jsonschema.Schema
	written  map[string]any
	formats  map[string]Format
}

// Format checks the strings of a format that a surface defines for its schemas.
type Format struct {
	Check   func(string) error
	Message string // replaces the message of a violation; empty keeps it
}

// CompileSchemas compiles schemas in files named NAME.json (draft 2020-12). An error means
// a bug in them.
func CompileSchemas(formats map[string]Format, dirs ...fs.FS) (*Schemas, error) {
	c := newCompiler(formats)
	all := &Schemas{compiled: map[string]*jsonschema.Schema{}, written: map[string]any{}, formats: formats}
	for _, dir := range dirs { // a schema may refer to any other, so all are read before one is compiled
		if err := all.read(c, dir); err != nil {
			return nil, err
		}
	}
	for _, at := range slices.Sorted(maps.Keys(all.written)) {
		file := strings.TrimPrefix(at, schemaBase)
		schema, err := c.Compile(at)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		all.compiled[strings.TrimSuffix(file, ".json")] = schema
	}
	return all, nil
}

// read adds the schemas of a folder. The compiler refuses a name that it already has.
func (all *Schemas) read(c *jsonschema.Compiler, dir fs.FS) error {
	files, err := fs.Glob(dir, "*.json")
	if err != nil {
		return err
	}
	for _, file := range files {
		doc, err := readSchema(dir, file)
		if err == nil {
			err = c.AddResource(schemaBase+file, doc)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		all.written[schemaBase+file] = doc
	}
	return nil
}

func newCompiler(formats map[string]Format) *jsonschema.Compiler {
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft2020)
	c.AssertFormat()
	for name, format := range formats {
		c.RegisterFormat(&jsonschema.Format{Name: name, Validate: func(v any) error {
			if text, ok := v.(string); ok {
				return format.Check(text)
			}
			return nil
		}})
	}
	return c
}

func readSchema(dir fs.FS, file string) (doc any, err error) {
	content, err := fs.ReadFile(dir, file)
	if err != nil {
		return nil, err
	}
	return jsonschema.UnmarshalJSON(bytes.NewReader(content))
}

// schemaBase is a made-up base URL for references between schemas.
const schemaBase = "http://lockstep.invalid/schemas/"

// Decode checks the request's body against a schema and stores it in v.
func (x *Exchange) Decode(all *Schemas, schema string, v any) error {
	if _, err := x.Body(); err != nil {
		return err
	}
	if err := x.Check(all, schema); err != nil {
		return err
	}
	err := json.Unmarshal(x.raw, v)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		// To a schema, 1.0 and 1e300 are integers.
		return SchemaFault(wrong.Field, json.RawMessage(strings.TrimPrefix(wrong.Value, "number ")),
			"It must be an integer of at most 64 bits, without a fraction or an exponent.")
	}
	return err
}

// Check checks a body that was read before against a schema. Its errors repeat those of
// Python's jsonschema, which scripts match.
func (x *Exchange) Check(all *Schemas, schema string) error {
	doc, err := x.object.document()
	if err != nil {
		return BadRequest(msgBody)
	}
	err = all.compiled[schema].Validate(doc)
	if err == nil {
		return nil
	}
	invalid, ok := errors.AsType[*jsonschema.ValidationError](err)
	if !ok {
		return fmt.Errorf("schema %s: %w", schema, err)
	}
	found := all.problemsOf(invalid, x.raw)
	slices.SortStableFunc(found, func(a, b problemAt) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), slices.Compare(a.at, b.at))
	})
	return found[0].fault(x.raw)
}

// document returns the object as the validator takes it. Texts need no second pass of the decoder.
func (o Object) document() (doc map[string]any, err error) {
	doc = make(map[string]any, len(o))
	for name, value := range o {
		if value[0] == '"' {
			doc[name] = textOf(value)
		} else if doc[name], err = jsonschema.UnmarshalJSON(bytes.NewReader(value)); err != nil {
			return nil, err
		}
	}
	return doc, nil
}

// Ranks of violations, in the order in which Python's jsonschema finds them.
const (
	rankOfType = iota
	rankOfLength
	rankOfValue
	rankOfObject
	rankOfExtras
)

// problemAt is one violation of a schema and its location.
type problemAt struct {
	at      []string
	rank    int // order in which Python's jsonschema would find it
	message string
	isWhole bool     // the message needs no prefix with the field and its value
	allowed []string // permitted fields, if the object has an unexpected one
}

func (p problemAt) fault(raw json.RawMessage) error {
	value, field := valueAt(raw, p.at), ""
	if len(p.at) > 0 {
		field = p.at[len(p.at)-1]
	}
	if p.isWhole {
		return FieldFault(field, PyStr(value), p.message)
	}
	return SchemaFault(field, value, p.message, p.allowed...)
}

// anyOfFirst ends the $comment of a schema for which Cinder checks the alternatives before it looks for unexpected
// fields. Cinder checks the keywords in the order of its source code.
const anyOfFirst = "anyOf first"

// problemsOf returns the violations in an error. Failed alternatives count as one
// violation because the intended one is unknown.
func (all *Schemas) problemsOf(err *jsonschema.ValidationError, raw json.RawMessage) []problemAt {
	_, anyOf := err.ErrorKind.(*kind.AnyOf)
	_, oneOf := err.ErrorKind.(*kind.OneOf)
	names, badNames := err.ErrorKind.(*kind.PropertyNames)
	if badNames {
		err.InstanceLocation = pathToKey(raw, len(err.InstanceLocation), names.Property)
	}

	// This error is a single violation. Give it the message that Python's jsonschema would.
	if len(err.Causes) == 0 || anyOf || oneOf || badNames {
		value := valueAt(raw, err.InstanceLocation)
		problem := problemAt{at: err.InstanceLocation}
		problem.rank, problem.message = pyMessage(err.ErrorKind, value)
		switch k := err.ErrorKind.(type) {
		case *kind.PropertyNames:
			problem.message = badKey(k.Property, err.Causes)
		case *kind.Type:
			problem.message = PyRepr(value) + " is not of type " + PyQuoteAll(all.typesAt(err.SchemaURL))
		case *kind.Format:
			if own := all.formats[k.Want].Message; own != "" {
				problem.message = own
				problem.isWhole = true
			}
		case *kind.AnyOf:
			if comment, _ := all.writtenAt(err.SchemaURL)["$comment"].(string); strings.HasSuffix(comment, anyOfFirst) {
				problem.rank = rankOfObject
			}
		case *kind.AdditionalProperties:
			fields, _ := all.writtenAt(err.SchemaURL)["properties"].(map[string]any)
			problem.allowed = slices.Sorted(maps.Keys(fields))
		}
		return []problemAt{problem}
	}

	var found []problemAt
	for _, cause := range err.Causes {
		found = append(found, all.problemsOf(cause, raw)...)
	}
	return found
}

// pathToKey returns the path of the first object at a depth that has a key. The validator's own
// path to an object with a bad key can end in the name of another field.
func pathToKey(raw json.RawMessage, depth int, key string) []string {
	var fields Object
	if json.Unmarshal(raw, &fields) != nil {
		return nil
	}
	if depth == 0 {
		if _, ok := fields[key]; ok {
			return []string{}
		}
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if rest := pathToKey(fields[name], depth-1, key); rest != nil {
			return append([]string{name}, rest...)
		}
	}
	return nil
}

// typesAt returns the types that a schema allows, in the schema's order. The validator
// does not preserve that order.
func (all *Schemas) typesAt(location string) (types []string) {
	switch t := all.writtenAt(location)["type"].(type) {
	case string:
		return []string{t}
	case []any:
		for _, name := range t {
			types = append(types, fmt.Sprint(name))
		}
	}
	return types
}

// writtenAt returns the source of the schema at a URL.
func (all *Schemas) writtenAt(location string) map[string]any {
	base, pointer, _ := strings.Cut(location, "#")
	at := all.written[base]
	for step := range strings.SplitSeq(strings.TrimPrefix(pointer, "/"), "/") {
		step, _ = url.PathUnescape(step)
		if obj, ok := at.(map[string]any); ok && step != "" {
			at = obj[strings.NewReplacer("~1", "/", "~0", "~").Replace(step)]
		}
	}
	obj, _ := at.(map[string]any)
	return obj
}

// pyMessage returns the message of Python's jsonschema for a violation.
func pyMessage(k jsonschema.ErrorKind, value json.RawMessage) (rank int, message string) {
	shown := PyRepr(value)
	switch k := k.(type) {
	case *kind.Type:
		return rankOfType, "" // the caller adds the types from the schema
	case *kind.MinLength, *kind.MinItems:
		return rankOfLength, shown + " is too short"
	case *kind.MaxLength, *kind.MaxItems:
		return rankOfLength, shown + " is too long"
	case *kind.Pattern:
		return rankOfValue, shown + " does not match " + PyQuote(k.Want)
	case *kind.Format:
		return rankOfValue, fmt.Sprintf("%s is not a '%s'", shown, k.Want)
	case *kind.Enum:
		all, _ := json.Marshal(k.Want) // values from JSON always encode
		return rankOfValue, shown + " is not one of " + PyRepr(all)
	case *kind.Minimum:
		return rankOfValue, fmt.Sprintf("%s is less than the minimum of %s", shown, k.Want.RatString())
	case *kind.Maximum:
		return rankOfValue, fmt.Sprintf("%s is greater than the maximum of %s", shown, k.Want.RatString())
	case *kind.MinProperties:
		return rankOfValue, shown + " does not have enough properties"
	case *kind.UniqueItems:
		return rankOfValue, shown + " has non-unique elements"
	case *kind.MaxProperties:
		return rankOfValue, shown + " has too many properties"
	case *kind.Required:
		return rankOfObject, fmt.Sprintf("'%s' is a required property", k.Missing[0])
	case *kind.AnyOf, *kind.OneOf:
		return rankOfExtras, shown + " is not valid under any of the given schemas"
	case *kind.AdditionalProperties:
		return rankOfExtras, additional(slices.Sorted(slices.Values(k.Properties)))
	}
	return rankOfExtras, shown + " is not valid"
}

// additional returns the message for unexpected fields.
func additional(extra []string) string {
	verb := "was"
	if len(extra) > 1 {
		verb = "were"
	}
	return fmt.Sprintf("Additional properties are not allowed (%s %s unexpected)", PyQuoteAll(extra), verb)
}

// badKey returns the message for a key that violates its pattern.
func badKey(key string, causes []*jsonschema.ValidationError) string {
	pattern := `^[\S\s]{1,255}$`
	for _, cause := range causes {
		if k, ok := cause.ErrorKind.(*kind.Pattern); ok {
			pattern = k.Want
		}
	}
	return fmt.Sprintf("%s does not match any of the regexes: %s", Cut(PyQuote(key)), PyQuote(pattern))
}

// valueAt returns the part of a JSON value at a path.
func valueAt(raw json.RawMessage, at []string) json.RawMessage {
	for _, step := range at {
		var obj map[string]json.RawMessage
		var list []json.RawMessage
		i, err := strconv.Atoi(step)
		switch {
		case json.Unmarshal(raw, &obj) == nil:
			raw = obj[step]
		case err == nil && json.Unmarshal(raw, &list) == nil && i < len(list):
			raw = list[i]
		default:
			return json.RawMessage("null")
		}
	}
	return bytes.TrimSpace(raw)
}
