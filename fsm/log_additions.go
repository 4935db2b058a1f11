package fsm

import (
	"reflect"
	"slices"
)

// additions lists the fields of a struct that a format after the first one has added, or that
// contain such a field. Reading the tags for each result of a failover would take longer than to
// apply it.
type additions []addition

type addition struct {
	name   string
	index  int
	since  uint8
	inside *additions // nil for a type of the first format
}

// additionsOf returns those of a struct, or of what a pointer or a slice leads to. It returns nil
// for a type of the first format. Known has the types that were seen, because a type can contain itself.
func additionsOf(t reflect.Type, known map[reflect.Type]*additions) *additions {
	if t = behind(t); !isExtended(t) {
		return nil
	}
	if all, ok := known[t]; ok {
		return all
	}
	all := new(additions)
	known[t] = all
	for field := range t.Fields() {
		if since, inside := sinceOf(field), additionsOf(field.Type, known); since > 1 || inside != nil {
			*all = append(*all, addition{field.Name, field.Index[0], since, inside})
		}
	}
	return all
}

// behind returns the type that pointers and slices lead to.
func behind(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return t
}

// sinceOf returns the format that added a field.
func sinceOf(field reflect.StructField) uint8 { return uint8(tagged(field.Tag, "since", 1)) }

// isExtended reports whether a format after the first one has added a field to t. In
// lists the types that contain t.
func isExtended(t reflect.Type, in ...reflect.Type) bool {
	if t = behind(t); t.Kind() != reflect.Struct || slices.Contains(in, t) {
		return false
	}
	for field := range t.Fields() {
		if sinceOf(field) > 1 || isExtended(field.Type, append(in, t)...) {
			return true
		}
	}
	return false
}

// eachNewer calls fn for every field in v that is set and that the format lacks.
func (all *additions) eachNewer(v reflect.Value, format uint8, fn func(addition, reflect.Value)) {
	switch k := v.Kind(); {
	case all == nil:
	case k == reflect.Pointer && !v.IsNil():
		all.eachNewer(v.Elem(), format, fn)
	case k == reflect.Slice:
		for i := range v.Len() {
			all.eachNewer(v.Index(i), format, fn)
		}
	case k == reflect.Struct:
		for _, field := range *all {
			value := v.Field(field.index)
			if field.since > format && !value.IsZero() {
				fn(field, value)
			}
			field.inside.eachNewer(value, format, fn)
		}
	}
}

// dropNewer clears the fields in v that the format lacks. An earlier release ignores them
// in an entry of its format, so this one must, too.
func (all *additions) dropNewer(v reflect.Value, format uint8) {
	all.eachNewer(v, format, func(_ addition, field reflect.Value) { field.SetZero() })
}
