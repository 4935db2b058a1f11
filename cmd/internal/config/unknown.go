package config

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"

	"github.com/lockstep-storage/lockstep/api/text/spelling"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// unknownKey returns the message for a key that does not exist: with the key that was
// probably meant, or else with all keys that are allowed there.
func unknownKey(root ast.Node, err *yaml.UnknownFieldError) string {
	path := ""
	ast.Walk(visitor(func(node ast.Node) bool {
		if node.GetToken() == err.Token && path == "" {
			path = node.GetPath()
		}
		return path == ""
	}), root)
	is := err.Token.Value
	allowed := keysAt(strings.TrimSuffix(strings.TrimPrefix(path, "$."), is))
	if len(allowed) == 0 {
		return err.Message
	}
	if near := spelling.Nearest(strings.ToLower(is), allowed); near != "" {
		return fmt.Sprintf("%s: did you mean %q?", err.Message, near)
	}
	return fmt.Sprintf("%s: must be one of %s", err.Message, strings.Join(allowed, ", "))
}

// keysAt returns the keys that are allowed in a section, as in backends[0].options.
func keysAt(section string) []string {
	t := reflect.TypeFor[Config]()
	for _, key := range regexp.MustCompile(`\[\d+\]|[^.\[\]]+`).FindAllString(section, -1) {
		switch t.Kind() { //nolint:exhaustive // the others have no keys
		case reflect.Slice, reflect.Map:
			t = t.Elem()
		case reflect.Struct:
			t = keysOf(t)[key]
		}
		switch t {
		case nil:
			return nil
		case reflect.TypeFor[Options]():
			t = reflect.TypeFor[file.Config]() // the drivers check those of a program
		}
	}
	return slices.Sorted(maps.Keys(keysOf(t)))
}

// keysOf returns the type of each key of a section.
func keysOf(section reflect.Type) map[string]reflect.Type {
	keys := map[string]reflect.Type{}
	if section.Kind() == reflect.Struct {
		for field := range section.Fields() {
			if key := field.Tag.Get("yaml"); key != "" {
				keys[key] = field.Type
			}
		}
	}
	return keys
}
