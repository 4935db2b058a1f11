//go:build compat

package compat_test

import (
	"regexp"
	"slices"
	"strings"
)

// description is a decoded OpenAPI document.
type description struct {
	root  any
	offer offer
}

// routes returns the routes that the nodes describe, with their parameters, and the headers and
// fields of their requests and successes.
func (d *deployment) routes() (offer, error) {
	root, err := d.read("/v1/openapi.json")
	spec := description{root, offer{}}
	parameter := regexp.MustCompile(`\{\w+\}`) // its name is not on the wire
	for path, item := range fields(root, "paths") {
		if strings.Contains(path, "/internal/") { // only nodes use these, and the upgrades try them
			continue
		}
		item = spec.resolve(item)
		for _, method := range []string{"get", "head", "post", "put", "patch", "delete"} {
			if operation := at(item, method); operation != nil {
				spec.operation(strings.ToUpper(method)+" "+parameter.ReplaceAllString(path, "{}"), item, operation)
			}
		}
	}
	return spec.offer, err
}

func (s description) resolve(node any) any {
	if ref := text(node, "$ref"); ref != "" {
		unescape := strings.NewReplacer("~1", "/", "~0", "~")
		node = s.root
		for _, key := range strings.Split(ref, "/")[1:] {
			node = at(node, unescape.Replace(key))
		}
		return s.resolve(node)
	}
	return node
}

func (s description) operation(route string, item, operation any) {
	s.offer.add("%s", route)
	for _, p := range slices.Concat(list(item, "parameters"), list(operation, "parameters")) {
		if p = s.resolve(p); text(p, "in") != "path" {
			s.offer.add("%s: %s parameter %s", route, text(p, "in"), strings.ToLower(text(p, "name")))
		}
	}
	s.message(route+": request", at(operation, "requestBody"))
	for status, response := range fields(operation, "responses") {
		if status[0] == '2' {
			s.message(route+": answer "+status, response)
		}
	}
}

func (s description) message(name string, message any) {
	if message = s.resolve(message); message == nil {
		return
	}
	s.offer.add("%s", name)
	for header := range fields(message, "headers") {
		s.offer.add("%s, header %s", name, strings.ToLower(header))
	}
	for _, content := range fields(message, "content") {
		s.schema(name+", field ", at(content, "schema"), nil)
	}
}

// schema adds the fields below a path. It skips the references in within, which lead back up.
func (s description) schema(path string, schema any, within []string) {
	if schema == nil {
		return
	}
	if ref := text(schema, "$ref"); ref != "" && !slices.Contains(within, ref) {
		s.schema(path, s.resolve(schema), append(within, ref))
	}
	for name, field := range fields(schema, "properties") {
		s.offer.add("%s.%s", path, name)
		s.schema(path+"."+name, field, within)
	}
	s.schema(path+"[]", at(schema, "items"), within)
	s.schema(path+".*", at(schema, "additionalProperties"), within)
	for _, part := range slices.Concat(list(schema, "allOf"), list(schema, "anyOf"), list(schema, "oneOf")) {
		s.schema(path, part, within)
	}
}
