package main

import (
	"go/ast"
	"slices"
	"strings"
)

// This file makes the JSON Schemas of request bodies. Each is complete in itself.

// maxText is the most characters of a text in a request, unless its field says otherwise.
const maxText = 255

// request makes the schema of one body.
type request struct {
	*source

	takesNull bool // in place of each optional field
}

// requestSchemas returns the schemas of all request bodies, by name.
func (s *source) requestSchemas() map[string]object {
	schemas := map[string]object{}
	for _, decl := range s.types {
		if words := directive(decl.doc, "request"); len(words) > 0 {
			r := request{source: s, takesNull: slices.Contains(words[1:], "nullable")}
			schemas[words[0]] = r.record(decl)
		}
	}
	return schemas
}

func (r request) record(decl *declaration) object {
	properties := object{}
	var required []any
	fields := r.fieldsOf(decl.Name.Name)
	for _, f := range fields {
		if f.has("request", "-") {
			continue
		}
		schema, item := r.value(f, f.typ)
		f.addKeywords("request", schema, item)
		r.describeField(schema, f, fields)
		properties[f.name] = schema

		if f.has("request", "required") {
			required = append(required, f.name)
		} else if r.takesNull {
			allowNull(schema)
		}
	}

	schema := object{"type": "object", "properties": properties, "additionalProperties": false, "description": r.describeType(decl)}
	if required != nil {
		schema["required"] = required
	}
	return schema
}

// uncheckedEnum is a keyword that validators ignore, and that the OpenAPI document shows as enum.
const uncheckedEnum = "x-lockstep-enum"

func allowNull(schema object) {
	schema["type"] = []any{schema["type"], "null"}
	for _, keyword := range []string{"enum", uncheckedEnum} {
		if values, ok := schema[keyword].([]any); ok {
			schema[keyword] = slices.Concat(values, []any{nil})
		}
	}
}

// value returns the schema for a field's type, and the schema of its items if it is a list.
func (r request) value(f field, typ ast.Expr) (whole, item object) {
	if list, ok := typ.(*ast.ArrayType); ok && nameOf(list) != "[]byte" {
		item = r.item(f, nameOf(list.Elt))
		return object{"type": "array", "items": item}, item
	}
	item = r.item(f, strings.TrimPrefix(nameOf(typ), "*"))
	return item, item
}

func (r request) item(f field, typeName string) object {
	switch typeName {
	case "string":
		return r.text(f)
	case "time.Time": // the handler checks the format, and so can show an example
		return object{"type": "string", "maxLength": maxText}
	case "[]byte": // the size of a body bounds it, because the error of a schema would repeat secrets
		return object{"type": "string"}
	case "bool":
		return object{"type": "boolean"}
	case "int", "int64":
		return object{"type": "integer"}
	case "uint8", "uint64":
		return object{"type": "integer", "minimum": 0}
	}
	if decl := r.types[typeName]; decl != nil {
		return r.record(decl)
	}
	r.complain(f, "has the type "+typeName+", for which requests have no schema")
	return object{}
}

func (r request) text(f field) object {
	values := f.listedValues()
	if e := r.enums[f.namedSchema()]; e != nil {
		values = e.values
	}

	switch {
	case values != nil && f.has("request", "unchecked"):
		return object{"type": "string", "maxLength": maxText, uncheckedEnum: slices.Concat(values, []any{""})}
	case values != nil:
		return object{"type": "string", "enum": values}
	case f.has("request", "unbounded"):
		return object{"type": "string"}
	}
	return object{"type": "string", "maxLength": maxText}
}
