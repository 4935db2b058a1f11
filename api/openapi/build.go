package openapi

import (
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/api/internal/cinder"
)

//go:embed *.yaml
var files embed.FS

// Facts are the router's data about an operation.
type Facts struct {
	Since    string              // first microversion that has it; empty means all
	Public   bool                // open to everyone, without authentication
	Policies []string            // every one must allow the caller
	Actions  map[string][]string // policies by the action that the body names
	Roles    []string            // roles that may use it under the default policies
}

// Source holds the inputs of the document besides the YAML files.
type Source struct {
	// Requests holds the JSON Schemas of request bodies as NAME.json. They refer to others
	// by file name.
	Requests []fs.FS

	// Route returns the facts about an operation by method and OpenAPI path. It returns
	// false if no route serves it.
	Route func(method, path string) (Facts, bool)
}

// node is a JSON object of the document.
type node = map[string]any

// Build returns the OpenAPI document. An error means that the sources are inconsistent.
func Build(src Source) (map[string]any, error) {
	doc, err := read(append([]fs.FS{files}, cinder.Descriptions()...))
	if err != nil {
		return nil, err
	}

	schemas, err := section(doc, "components", "schemas")
	if err != nil {
		return nil, err
	}
	for _, requests := range src.Requests {
		if err := addRequests(schemas, requests); err != nil {
			return nil, err
		}
	}

	// Expand the short notation, first in the components and then in the paths.
	e := expander{schemas: schemas}
	for name, schema := range schemas {
		schemas[name] = e.schema(schema)
	}
	for _, response := range asNode(lookup(doc, "components", "responses")) {
		e.content(response)
	}
	for _, parameter := range asNode(lookup(doc, "components", "parameters")) {
		asNode(parameter)["schema"] = e.schema(asNode(parameter)["schema"])
	}

	paths, err := section(doc, "paths")
	if err != nil {
		return nil, err
	}
	for _, at := range slices.Sorted(maps.Keys(paths)) {
		if err := e.item(at, asNode(paths[at]), src.Route); err != nil {
			return nil, err
		}
		addProject(doc, paths, at)
	}

	if err := dangling(doc); err != nil {
		return nil, err
	}
	dropUnused(doc, schemas)
	return doc, nil
}

// item expands the operations of one path.
func (e expander) item(at string, item node, route func(method, at string) (Facts, bool)) error {
	for method, short := range item {
		facts, ok := route(strings.ToUpper(method), at)
		if !ok {
			return fmt.Errorf("%s %s: unknown route", method, at)
		}
		op, err := e.operation(method, at, short, facts)
		if err != nil {
			return fmt.Errorf("%s %s: %w", method, at, err)
		}
		item[method] = op
	}
	return nil
}

// read merges the files. It fails if two of them define the same thing.
func read(dirs []fs.FS) (node, error) {
	doc := node{}
	for _, dir := range dirs {
		names, err := fs.Glob(dir, "*.yaml")
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if err := addPart(doc, dir, name); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return doc, nil
}

func addPart(doc node, dir fs.FS, name string) error {
	content, err := fs.ReadFile(dir, name)
	if err != nil {
		return err
	}
	var part node
	if err := yaml.Unmarshal(content, &part); err != nil {
		return err
	}
	tag, _ := part["tag"].(string)
	delete(part, "tag")
	if paths, ok := part["paths"].(node); ok {
		tagAll(paths, tag)
	}
	return merge(doc, part, "")
}

// tagAll tags every operation with the name of its file.
func tagAll(paths node, tag string) {
	for _, item := range paths {
		operations, _ := item.(node)
		for _, op := range operations {
			if op, ok := op.(node); ok {
				op["tags"] = []any{tag}
			}
		}
	}
}

func merge(into, from node, at string) error {
	for key, value := range from {
		old, exists := into[key]
		if !exists {
			into[key] = value
			continue
		}
		both, ok := old.(node)
		more, isNode := value.(node)
		if !ok || !isNode || key == "record" { // two records with one name are two different types
			return fmt.Errorf("%s/%s is said twice", at, key)
		}
		if err := merge(both, more, at+"/"+key); err != nil {
			return err
		}
	}
	return nil
}

func lookup(doc any, keys ...string) any {
	for _, key := range keys {
		obj, _ := doc.(node)
		doc = obj[key]
	}
	return doc
}

func section(doc node, keys ...string) (node, error) {
	found, ok := lookup(doc, keys...).(node)
	if !ok {
		return nil, fmt.Errorf("there is no object %s", strings.Join(keys, "/"))
	}
	return found, nil
}

// requestPrefix separates the names of request schemas from those of response schemas.
const requestPrefix = "request."

// addRequests adds the schemas of request bodies to the document.
func addRequests(schemas node, requests fs.FS) error {
	names, err := fs.Glob(requests, "*.json")
	if err != nil {
		return err
	}

	for _, name := range names {
		content, err := fs.ReadFile(requests, name)
		if err != nil {
			return err
		}
		var schema any
		if err := json.Unmarshal(content, &schema); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}

		// Each definition within the file becomes a schema of its own, see defs.
		id := requestPrefix + strings.TrimSuffix(name, ".json")
		schemas[id] = moved(schema, name)
		for def, schema := range asNode(asNode(schema)[defs]) {
			schemas[id+"."+def] = schema
		}
		delete(asNode(schema), defs)
	}
	return nil
}

// defs is where a JSON Schema keeps its parts. They become components of their own,
// because many generators of clients follow references only to components.
const defs = "$defs"

// uncheckedEnum lists the values of a field whose handler refuses others with a better message than the validator.
const uncheckedEnum = "x-lockstep-enum"

// moved returns a schema from a file with its references rewritten for the document.
func moved(schema any, file string) any {
	switch v := schema.(type) {
	case []any:
		for i := range v {
			v[i] = moved(v[i], file)
		}
	case node:
		if values, ok := v[uncheckedEnum]; ok {
			v["enum"] = values
			delete(v, uncheckedEnum)
		}
		for key, value := range v {
			ref, isText := value.(string)
			if key != "$ref" || !isText {
				v[key] = moved(value, file)
				continue
			}

			other, fragment, _ := strings.Cut(ref, "#")
			if other == "" {
				other = file
			}
			part := strings.Replace(fragment, "/"+defs+"/", ".", 1)
			v[key] = "#/components/schemas/" + requestPrefix + strings.TrimSuffix(path.Base(other), ".json") + part
		}
	}
	return schema
}

func refTo(kind, name string) node {
	return node{"$ref": "#/components/" + kind + "/" + name}
}

// addProject adds the variant of a Cinder path that contains the project. Both variants
// share their operations through the components.
func addProject(doc, paths node, at string) {
	const v3 = "/v3/"
	rest, ok := strings.CutPrefix(at, v3)
	if !ok || rest == "" {
		return
	}

	item := node{}
	for method, v := range asNode(paths[at]) {
		op := asNode(v)
		id, _ := op["operationId"].(string)
		if body := asNode(op["requestBody"]); body != nil {
			op["requestBody"] = component(doc, "requestBodies", id, body)
		}
		responses := asNode(op["responses"])
		for code, response := range responses {
			responses[code] = component(doc, "responses", id+"_"+code, asNode(response))
		}

		// The variant needs its own operation ID, and the project as its first parameter.
		in := maps.Clone(op)
		in["operationId"] = id + "_in_project"
		params, _ := op["parameters"].([]any)
		in["parameters"] = slices.Concat([]any{refTo("parameters", "path_project_id")}, params)
		item[method] = in
	}

	paths[v3+"{project_id}/"+rest] = item
}

// component moves an object into the components and returns a reference to it. It
// returns an existing reference unchanged.
func component(doc node, kind, name string, v node) node {
	if v["$ref"] != nil {
		return v
	}
	components := asNode(doc["components"])
	if components[kind] == nil {
		components[kind] = node{}
	}
	asNode(components[kind])[name] = v
	return refTo(kind, name)
}

// dangling returns an error that lists the broken references.
func dangling(doc node) error {
	missing := slices.DeleteFunc(refsIn(doc), func(ref string) bool { return leads(doc, ref) })
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	return fmt.Errorf("there is no %s", strings.Join(slices.Compact(missing), ", "))
}

// refsIn returns all references in a part of the document.
func refsIn(v any) (refs []string) {
	switch v := v.(type) {
	case []any:
		for _, each := range v {
			refs = append(refs, refsIn(each)...)
		}
	case node:
		for key, value := range v {
			if ref, ok := value.(string); ok && key == "$ref" {
				refs = append(refs, ref)
			}
			refs = append(refs, refsIn(value)...)
		}
	}
	return refs
}

// dropUnused removes the schemas that only the handlers use, and those that only other
// schemas extend.
func dropUnused(doc, schemas node) {
	for {
		before, used := len(schemas), refsIn(doc)
		slices.Sort(used)
		maps.DeleteFunc(schemas, func(name string, _ any) bool {
			_, found := slices.BinarySearch(used, "#/components/schemas/"+name)
			return !found
		})
		if len(schemas) == before {
			return
		}
	}
}

// leads reports whether a reference has a target in the document.
func leads(doc node, ref string) bool {
	pointer, ok := strings.CutPrefix(ref, "#/")
	if !ok {
		return false
	}
	var at any = doc
	for step := range strings.SplitSeq(pointer, "/") {
		obj, _ := at.(node)
		if at, ok = obj[strings.ReplaceAll(strings.ReplaceAll(step, "~1", "/"), "~0", "~")]; !ok {
			return false
		}
	}
	return true
}
