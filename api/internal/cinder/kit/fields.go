package kit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// GiB returns a field with a size in GiB, given as a number or as digits.
func GiB(o web.Object, name string) (int64, error) {
	value := web.PyStr(o[name])
	size, err := strconv.ParseInt(value, 10, 64)
	switch {
	case err == nil && size < 1:
		return 0, web.SchemaFault(name, o[name], fmt.Sprintf("%d is less than the minimum of 1", size))
	case value != "" && strings.Trim(value, "0123456789") == "" && (err != nil || size > MaxSize):
		return 0, web.SchemaFault(name, o[name], fmt.Sprintf("%s is greater than the maximum of %d", cmp.Or(strings.TrimLeft(value, "0"), "0"), MaxSize))
	case err != nil:
		return 0, web.FieldFault(name, value, fmt.Sprintf("%s%s '%s' must be an integer from 1 to %d", PrefixInvalid, name, value, MaxSize))
	}
	return size, nil
}

// MaxSize is the largest volume size in GiB that Cinder's database can hold.
const MaxSize = 1<<31 - 1

// Pairs returns the entries of an object as key-value pairs, sorted by key. The values
// must be strings or null.
func Pairs(o web.Object) []fsm.KeyValue {
	var all []fsm.KeyValue
	for _, key := range slices.Sorted(maps.Keys(o)) {
		all = append(all, fsm.KeyValue{Key: key, Value: o.Text(key), Null: !o.Has(key)})
	}
	return all
}

// maxPairs is the maximum number of metadata entries per record.
const maxPairs = 128

// blank is how the state stores an empty name or description, because "" is null there.
const blank = " "

// Described returns a name or a description as the state stores it. It has no surrounding
// white space.
func Described(o web.Object, field string) string {
	if !o.Has(field) {
		return ""
	}
	return cmp.Or(strings.TrimSpace(o.Text(field)), blank)
}

// ShortText returns a name or a description like [Described]. It also accepts the field's older
// name, unless the object has both.
func ShortText(o web.Object, field string) (string, error) {
	name := field
	if _, ok := o[field]; !ok {
		name = "display_" + field
	}
	text := Described(o, name)
	if n := utf8.RuneCountInString(text); n > 255 {
		return "", web.FieldFault(field, web.Cut(text), fmt.Sprintf("%s%s has %d characters, more than 255.", PrefixInvalid, field, n), "up to 255 characters")
	}
	return text, nil
}

// PairsOf returns a field that maps keys to strings or null. A schema must have
// validated it.
func PairsOf(o web.Object, name string) ([]fsm.KeyValue, error) {
	if !o.Has(name) {
		return nil, nil
	}
	obj := o.Sub(name)
	if len(obj) > maxPairs {
		return nil, web.FieldFault(name, fmt.Sprint(len(obj)), fmt.Sprintf("%s%s has %d entries, more than %d.", PrefixInvalid, name, len(obj), maxPairs))
	}
	return Pairs(obj), nil
}

// Maybe returns a string field, or nil if it is missing.
func Maybe(o web.Object, name string) *string {
	if !o.Has(name) {
		return nil
	}
	return new(o.Text(name))
}
