package config

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
)

// choices returns the allowed values of each key that has a fixed list of them.
func choices() map[string][]string {
	return map[string][]string{
		"log_level":            LogLevels(),
		"log_format":           {LogText, LogJSON},
		"auth.mode":            {ModeNoAuth, ModeTokens, ModeKeystone},
		"raft.log_store":       {"wal", "boltdb"},
		"openstack.interface":  {"internal", "public", "admin"},
		"openstack.nova_disks": {"unknown", "files", "rbd", "shared"},
		"hooks[0].when":        {"before", "fence", "after", "drill"},
	}
}

// Schema returns a JSON Schema (draft 2020-12) of the configuration, for editors. Keys,
// types and defaults come from [Config] and [Default], and the descriptions from the
// comments in [Example]. Only [Config.Validate] checks ranges.
func Schema() (map[string]any, error) {
	comments := yaml.CommentMap{}
	var example any
	if err := yaml.UnmarshalWithOptions([]byte(withEntries(Example())), &example, yaml.CommentToMap(comments)); err != nil {
		return nil, fmt.Errorf("example: %w", err)
	}
	s := schemaOf(reflect.ValueOf(Default()), "", comments)
	if keys, ok := s["properties"].(map[string]any); ok {
		for key, alias := range aliases() {
			keys[alias] = keys[key]
		}
	}
	s["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	s["title"] = "Configuration of a Lockstep node"
	s["required"] = []string{"node", "deployment", "data_dir"}
	return s, nil
}

// withEntries moves the entries that the example shows in comments into their lists.
func withEntries(example string) string {
	for _, list := range []string{"hooks", "stores"} {
		_, entry, _ := strings.Cut(example, "# An entry of "+list+":\n#")
		entry, _, _ = strings.Cut(entry, "\n\n")
		empty := regexp.MustCompile(`\b` + list + `: \[\]`)
		example = empty.ReplaceAllLiteralString(example, list+":"+strings.ReplaceAll(entry, "\n# ", "\n"))
	}
	return example
}

// schemaOf returns the schema of the key at a path, which is empty for the whole file.
func schemaOf(v reflect.Value, path string, comments yaml.CommentMap) map[string]any {
	s := map[string]any{}
	if text := describe(comments["$."+path]); text != "" {
		s["description"] = text
	}

	// These types are not written in the file as their Go kind suggests.
	switch value := v.Interface().(type) {
	case time.Duration:
		s["type"], s["pattern"] = "string", `^([0-9.]+(ns|us|µs|ms|s|m|h))+$|^0$`
		s["default"] = value.String()
		return s
	case Options:
		s["type"] = "object"
		return s
	}

	switch v.Kind() { //nolint:exhaustive // the configuration has no other kinds
	case reflect.Struct:
		keys := map[string]any{}
		for field, value := range v.Fields() {
			if key := field.Tag.Get("yaml"); key != "" {
				keys[key] = schemaOf(value, strings.TrimPrefix(path+"."+key, "."), comments)
			}
		}
		s["type"], s["properties"], s["additionalProperties"] = "object", keys, false
	case reflect.Slice:
		s["type"], s["items"] = "array", schemaOf(reflect.Zero(v.Type().Elem()), path+"[0]", comments)
	case reflect.Map:
		s["type"], s["additionalProperties"] = "object", schemaOf(reflect.Zero(v.Type().Elem()), path+".*", comments)
	default:
		s["type"] = map[reflect.Kind]string{
			reflect.String: "string", reflect.Bool: "boolean", reflect.Float64: "number",
			reflect.Int: "integer", reflect.Int64: "integer", reflect.Uint64: "integer",
		}[v.Kind()]
		if !v.IsZero() {
			s["default"] = v.Interface()
		}
		if allowed := choices()[path]; allowed != nil {
			s["enum"] = allowed
		}
	}
	return s
}

// describe joins the comments of one key.
func describe(comments []*yaml.Comment) string {
	var words []string
	for _, c := range comments {
		if c.Position == yaml.CommentFootPosition {
			continue // it shows a further example
		}
		for _, text := range c.Texts {
			words = append(words, strings.Fields(text)...)
		}
	}
	return strings.Join(words, " ")
}
