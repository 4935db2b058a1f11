package fsm

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Every text and every list in a command has these bounds, unless a tag of its field raises one:
//
//	chars:"N"  characters of a text, or of each text in a list
//	bytes:"N"  bytes of a text, in place of its characters
//	items:"N"  elements of a list
//
// A tag cannot name a constant such as [MaxConnector], so TestEveryFieldHasABound compares them.
const (
	defaultText  = 255 // Cinder's bound of names and descriptions
	defaultItems = 128
)

// tagged returns the number that a tag gives for a key, or else the fallback.
func tagged(tag reflect.StructTag, key string, fallback int) int {
	if text, ok := tag.Lookup(key); ok {
		if n, err := strconv.Atoi(text); err == nil {
			return n
		}
	}
	return fallback
}

// maxShown is how many characters of an overlong value an error repeats.
const maxShown = 64

// Check rejects a command or a request id with a field over its bound, because every node
// keeps what enters the log. [Encode] checks what this node proposes. A leader checks
// what other nodes ask it to commit.
func Check(m Meta, cmd Command) error {
	if err := CheckText("request", m.Request); err != nil {
		return err
	}
	return checkBounds(reflect.ValueOf(cmd), "", "", "")
}

// CheckText rejects a text of more than 255 characters, with Cinder's message.
func CheckText(field, value string) error { return checkText(field, value, defaultText) }

func checkText(field, value string, most int) error {
	if len(value) <= most {
		return nil // every character takes at least one byte
	}
	n := utf8.RuneCountInString(value)
	if n <= most {
		return nil
	}
	return refuseField(ErrInvalid, TextTooLong, field, shown(value), n, most).allowing(fmt.Sprint("..", most))
}

// checkSpan rejects a duration that is neither zero nor within its bounds.
func checkSpan(field string, d, least, most time.Duration) error {
	if d != 0 && (d < least || d > most) {
		allowed := fmt.Sprintf("%gs to %gh", least.Seconds(), most.Hours())
		return refuseField(ErrInvalid, RuleInvalid, field, d).allowing(allowed)
	}
	return nil
}

func shown(value string) string {
	n := 0
	for i := range value {
		if n == maxShown {
			return value[:i] + "..."
		}
		n++
	}
	return value
}

// checkBounds checks v, the value of the given field. In names the list that holds v, and
// is empty outside lists.
func checkBounds(v reflect.Value, field, in string, tag reflect.StructTag) error {
	switch k := v.Kind(); {
	case isPlain(k), k == reflect.Array && isPlain(v.Type().Elem().Kind()):
		return nil
	case k == reflect.String:
		if v.Len() <= defaultText { //mutant:bounds-not-checked-when-encoded
			return nil
		}
		return checkLongText(nameOf(field, in), v.String(), tag)
	case k == reflect.Slice:
		return checkItems(v, field, tag)
	case k == reflect.Pointer:
		if v.IsNil() {
			return nil
		}
		return checkBounds(v.Elem(), field, in, tag)
	case k == reflect.Struct && v.Type() == reflect.TypeFor[Record]():
		return checkRecordBounds(v)
	case k == reflect.Struct:
		return checkFields(v, in)
	default:
		return refuseField(ErrInvalid, FieldUnbounded, nameOf(field, in), k)
	}
}

func checkLongText(name, text string, tag reflect.StructTag) error {
	most := tagged(tag, "bytes", 0)
	if most == 0 {
		return checkText(name, text, tagged(tag, "chars", defaultText))
	}
	if len(text) > most {
		return refuseField(ErrInvalid, TextTooLarge, name, shown(text), len(text), most)
	}
	return nil
}

func checkFields(v reflect.Value, in string) error {
	t := v.Type()
	for i := range v.NumField() {
		if f := v.Field(i); isPlain(f.Kind()) || f.Kind() == reflect.Pointer && f.IsNil() {
			continue // skip early: the lookup of a field's name costs time
		}
		field := t.Field(i)
		if err := checkBounds(v.Field(i), field.Name, in, field.Tag); err != nil {
			return err
		}
	}
	return nil
}

func checkItems(v reflect.Value, field string, tag reflect.StructTag) error {
	if most := tagged(tag, "items", defaultItems); v.Len() > most { //mutant:lists-without-bound
		name := nameOf(field, "")
		return refuseField(ErrInvalid, TooManyItems, name, v.Len(), most).allowing(fmt.Sprint("..", most))
	}
	if isPlain(v.Type().Elem().Kind()) {
		return nil
	}
	for i := range v.Len() {
		if err := checkBounds(v.Index(i), field, field, tag); err != nil {
			return err
		}
	}
	return nil
}

// isPlain reports whether all values of a kind have the same size.
func isPlain(k reflect.Kind) bool { return k >= reflect.Bool && k <= reflect.Float64 }

// nameOf returns the name that a field has in the API.
func nameOf(field, in string) string {
	name := snake(field)
	if in != "" && in != field {
		return snake(in) + "." + name
	}
	return name
}

// snake turns VolumeID into volume_id.
func snake(name string) string {
	var b strings.Builder
	lower := false
	for _, r := range name {
		if unicode.IsUpper(r) && lower {
			b.WriteByte('_')
		}
		lower = unicode.IsLower(r)
		b.WriteRune(unicode.ToLower(r))
	}
	return b.String()
}

// MaxEntry is the maximum size of a log entry in bytes. A larger entry would hold up
// replication, and the log could not read back one over 64 MiB.
const MaxEntry = 1 << 20
