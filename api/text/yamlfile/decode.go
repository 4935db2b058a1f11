package yamlfile

import (
	"encoding/json"
	"math"
	"reflect"
	"regexp"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// Decode decodes a node from [Parse] into a pointer. An unknown key is an error. A text
// gets the characters that were typed, and a whole number refuses a fraction. A null node
// leaves the target as it is.
func Decode(node ast.Node, into any) error {
	if node.Type() == ast.NullType {
		return nil
	}
	fitted, err := fit(node, reflect.TypeOf(into))
	if err != nil {
		return err
	}
	return yaml.NodeToValue(fitted, into, yaml.Strict())
}

// fit returns a copy of a node whose scalars the library decodes into a type without
// changing them. It leaves other mismatches for the library to report.
func fit(node ast.Node, into reflect.Type) (ast.Node, error) {
	if into == nil || node.Type() == ast.NullType || reflect.PointerTo(into).Implements(reflect.TypeFor[yaml.NodeUnmarshaler]()) {
		return node, nil
	}
	if into.Kind() == reflect.Pointer {
		return fit(node, into.Elem())
	}
	if _, scalar := node.(ast.ScalarNode); scalar || into == reflect.TypeFor[time.Duration]() {
		return fitScalar(node, into)
	}
	if list, ok := node.(*ast.SequenceNode); ok && into.Kind() == reflect.Slice {
		return withItems(list, func(item ast.Node) (ast.Node, error) { return fit(item, into.Elem()) })
	}
	if mapping, ok := node.(*ast.MappingNode); ok {
		return fitMapping(mapping, into)
	}
	return node, nil
}

func fitMapping(mapping *ast.MappingNode, into reflect.Type) (ast.Node, error) {
	copied := *mapping
	copied.Values = nil
	for _, pair := range mapping.Values {
		key := pair.Key.GetToken()
		value, err := fit(pair.Value, typeAt(into, key.Value))
		if err != nil {
			return nil, err
		}
		copied.Values = append(copied.Values, ast.MappingValue(pair.Start, ast.String(key), value))
	}
	return &copied, nil
}

// typeAt returns the type of a key's value in a map or a struct, or nil if it has no such key.
func typeAt(t reflect.Type, key string) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	for field := range t.Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("yaml"), ","); name == key {
			return field.Type
		}
	}
	return nil
}

func fitScalar(node ast.Node, into reflect.Type) (ast.Node, error) {
	typed, zero := node.GetToken(), reflect.Zero(into)
	switch {
	case into == reflect.TypeFor[time.Duration]():
		text := ast.String(typed)
		text.Value = strings.TrimSpace(text.Value)
		if _, err := time.ParseDuration(text.Value); err != nil {
			return nil, mistake(typed, "%.40s is not a duration: use a number and a unit, as in 300ms, 3s or 10m", text.Value)
		}
		return text, nil
	case into.Kind() == reflect.String:
		return ast.String(typed), nil //mutant:name-read-as-a-number
	case zero.CanInt() || zero.CanUint() || zero.CanFloat():
		return fitNumber(typed, into)
	}
	return node, nil
}

// padded matches a number with zeros before it. It is decimal, as in YAML 1.2.
var padded = regexp.MustCompile(`^([-+]?)0[0_]*([0-9][0-9_]*)$`)

func fitNumber(typed *token.Token, into reflect.Type) (ast.Node, error) {
	number := *typed
	number.Value = padded.ReplaceAllString(typed.Value, "$1$2")
	var node ast.Node = ast.String(&number) // the library reads 1e3 from a text
	if n := token.ToNumber(number.Value); n != nil && n.Type == token.NumberTypeFloat {
		node = ast.Float(&number)
	} else if n != nil {
		node = ast.Integer(&number)
	}
	var value float64
	err := yaml.NodeToValue(node, &value)
	fraction := value != math.Trunc(value) && !reflect.Zero(into).CanFloat()
	if err != nil || fraction || math.IsNaN(value) || math.IsInf(value, 0) {
		return nil, &yaml.TypeError{DstType: into, SrcType: reflect.TypeFor[string](), Token: typed}
	}
	return node, nil
}

// Value returns a node from [Parse] as maps, slices and scalars, for a reader whose types
// are unknown. A number is a [json.Number] with the digits that were typed. A number that
// JSON cannot spell that way, such as 0123 or 0x1F, is text.
func Value(node ast.Node) any {
	switch n := node.(type) {
	case *ast.MappingNode:
		values := make(map[string]any, len(n.Values))
		for _, pair := range n.Values {
			values[pair.Key.GetToken().Value] = Value(pair.Value)
		}
		return values
	case *ast.SequenceNode:
		items := make([]any, len(n.Values))
		for i, item := range n.Values {
			items[i] = Value(item)
		}
		return items
	case *ast.NullNode:
		return nil
	case *ast.BoolNode:
		return n.Value
	case *ast.IntegerNode, *ast.FloatNode:
		if typed := n.GetToken().Value; json.Valid([]byte(typed)) {
			return json.Number(typed)
		}
	}
	return node.GetToken().Value
}
