package fsm

import (
	"reflect"
	"slices"
)

// additions lists the fields of a struct that were added after log format 1, or that contain such a field.
// It caches the struct tags, because reading them for each result of a failover would take longer than
// applying the result.
type additions []addition

// addition is one field in [additions].
type addition struct {
	name   string
	index  int        // in its struct
	since  uint8      // the log format that added it
	inside *additions // those of its own type; nil if that is unchanged since format 1
}

// additionsOf returns the additions of a struct type, or of the element type of a pointer or a slice. It returns
// nil for a type that is unchanged since format 1. Known has the types seen so far, because a type can contain itself.
func additionsOf(t reflect.Type, known map[reflect.Type]*additions) *additions {
	t = behind(t)
	if !isExtended(t) {
		return nil
	}
	if all, ok := known[t]; ok {
		return all
	}

	all := new(additions)
	known[t] = all
	for field := range t.Fields() {
		since := sinceOf(field)
		inside := additionsOf(field.Type, known)
		if since > 1 || inside != nil {
			*all = append(*all, addition{name: field.Name, index: field.Index[0], since: since, inside: inside})
		}
	}
	return all
}

// behind returns the innermost element type of pointers and slices, such as T for []*T.
func behind(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return t
}

// sinceOf returns the format that added a field.
func sinceOf(field reflect.StructField) uint8 { return uint8(tagged(field.Tag, "since", 1)) }

// isExtended reports whether t has a field, at any depth, that was added after format 1. Enclosing lists
// the types that contain t, so that a recursive type ends the search.
func isExtended(t reflect.Type, enclosing ...reflect.Type) bool {
	t = behind(t)
	if t.Kind() != reflect.Struct || slices.Contains(enclosing, t) {
		return false
	}
	for field := range t.Fields() {
		if sinceOf(field) > 1 || isExtended(field.Type, append(enclosing, t)...) {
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
