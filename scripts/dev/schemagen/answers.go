package main

import (
	"fmt"
	"go/ast"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

// This file makes the schemas of answers, in the short notation of package openapi.

// namesInOperations returns the names of the schemas to which the hand-written files in a folder refer.
func namesInOperations(dir string) (map[string]bool, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	if err != nil {
		return nil, err
	}

	names := map[string]bool{}
	for _, file := range files {
		if filepath.Base(file) == filepath.Base(answersFile) {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		var part object
		if err := yaml.Unmarshal(text, &part); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		collectNames(part, "", names)
	}
	return names, nil
}

func collectNames(part object, parent string, names map[string]bool) {
	for key, value := range part {
		switch value := value.(type) {
		case object:
			collectNames(value, key, names)
		case string:
			if parent == "answers" || key == "schema" || key == "$ref" {
				names[strings.TrimPrefix(value, "#/components/schemas/")] = true
			}
		}
	}
}

// answerSchemas returns the enumerations, the schemas of the types whose names are used, and those of their parts.
func (s *source) answerSchemas(used map[string]bool) object {
	schemas := object{}
	for name, e := range s.enums {
		schemas[name] = object{"type": "string", "enum": e.values, "description": s.describeEnum(e)}
	}
	for _, decl := range s.types {
		if decl.Name.IsExported() && used[decl.schemaName()] {
			s.addRecord(schemas, decl)
		}
	}
	return schemas
}

// addRecord adds the schema of a struct, unless it is there already, and returns its name.
func (s *source) addRecord(schemas object, decl *declaration) string {
	name := decl.schemaName()
	if schemas[name] != nil {
		return name
	}
	record := object{}
	schemas[name] = object{"record": record, "description": s.describeType(decl)}

	fields := s.fieldsOf(decl.Name.Name)
	for _, f := range fields {
		if f.has("schema", "-") {
			continue
		}
		s.checkVisibility(f)
		schema, item := s.answerValue(schemas, f, f.typ)
		f.addKeywords("schema", schema, item)
		s.describeField(schema, f, fields)

		key := f.name
		if f.isOmitted && !f.has("schema", "required") && !f.has("schema", "nullable") {
			key += "?"
		}
		record[key] = schema
	}
	return name
}

// checkVisibility requires that a field of an answer says who may see it.
func (s *source) checkVisibility(f field) {
	audiences := []string{"all", "censored", "id", "reference", "owner", "operator"}
	if !slices.Contains(audiences, f.tag.Get("see")) {
		s.complain(f, "must say who may see it: give it the tag see, with one of "+strings.Join(audiences, ", "))
	}
	if owner, isSet := f.tag.Lookup("owner"); isSet && owner != "project" && owner != "record" {
		s.complain(f, "has the owner "+owner+": use project or record")
	}
}

// answerValue returns the schema for a field's type or for a part of that type, and the schema of its innermost items.
func (s *source) answerValue(schemas object, f field, typ ast.Expr) (whole, item object) {
	switch typ := typ.(type) {
	case *ast.ArrayType:
		if nameOf(typ) != "[]byte" {
			element, item := s.answerValue(schemas, f, typ.Elt)
			return object{"type": "array", "items": element}, item
		}
	case *ast.MapType:
		element, item := s.answerValue(schemas, f, typ.Value)
		return object{"type": "object", "additionalProperties": element}, item
	case *ast.StarExpr:
		if f.isOmitted { // so it is never null
			return s.answerValue(schemas, f, typ.X)
		}
	}
	item = s.answerItem(schemas, f, nameOf(typ))
	return item, item
}

func (s *source) answerItem(schemas object, f field, typeName string) object {
	switch {
	case f.namedSchema() != "":
		return object{"is": f.namedSchema()}
	case f.listedValues() != nil:
		return object{"type": "string", "enum": f.listedValues()}
	case f.has("schema", "signed"):
		return object{"type": "integer"}
	case f.has("schema", "nullable") && typeName == "time.Time":
		return object{"is": "nullable_time"}
	case s.types[typeName] != nil:
		return object{"is": s.addRecord(schemas, s.types[typeName])}
	}

	switch typeName {
	case "string", "[]byte":
		return object{"is": "text"}
	case "bool":
		return object{"is": "boolean"}
	case "*bool":
		return object{"is": "nullable_boolean"}
	case "int", "int64", "uint8", "uint64":
		return object{"is": "number"}
	case "float64":
		return object{"type": "number"}
	case "*float64":
		return object{"type": []any{"number", "null"}}
	case "time.Time":
		return object{"is": "instant"}
	case "json.RawMessage":
		return object{"type": "object"}
	}
	s.complain(f, "has the type "+typeName+", for which answers have no schema")
	return object{}
}
