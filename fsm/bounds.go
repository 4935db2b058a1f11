package fsm

import (
	"fmt"
	"reflect"
	"strings"
	"unicode"
	"unicode/utf8"
)

// These bounds apply to a field of a command unless maxText or maxItems names another
// one. They also cover a field that somebody forgot to bound.
const (
	defaultText  = 255 // characters of a string: Cinder's bound of names and descriptions
	defaultItems = 128 // elements of a list
	driverText   = 4096
)

// maxText returns how many characters a string field with the given name may have. The
// result is at least defaultText.
func maxText(field string) int {
	switch field {
	case "Error", "Args", "Note", "ProviderLocation", "ReplicationDriverData", "ReplicationExtendedStatus", "ProviderAuth", "ProviderData", "InitiatorData":
		return driverText
	case "Info":
		return MaxSealed
	case "Connector":
		return MaxConnector
	case "Reference":
		return maxReference
	case "API":
		return 2 * defaultText // a scheme, a host name and a port
	}
	return defaultText
}

// maxItems returns how many elements a list field with the given name may have. The
// result is at least defaultItems.
func maxItems(field string) int {
	switch field {
	case "Results", "Groups", "Volumes", "Snapshots":
		return MaxStagedResults
	case "Silent":
		return maxSilent
	case "Add", "Remove":
		return maxGroupVolumes
	case "Limits":
		return maxLimits
	case "Part":
		return MaxBackupPart
	}
	return defaultItems
}

// maxSilent bounds the members that a failover lists as silent.
const maxSilent = 1000

// maxShown is how many characters of an overlong value an error repeats.
const maxShown = 64

// Check rejects a command or a request id with a field over its bound, because every node
// keeps what enters the log. [Encode] checks what this node proposes. A leader checks
// what other nodes ask it to commit.
func Check(m Meta, cmd Command) error {
	if err := CheckText("request", m.Request); err != nil {
		return err
	}
	return checkBounds(reflect.ValueOf(cmd), "", "")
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
func checkBounds(v reflect.Value, field, in string) error {
	switch k := v.Kind(); {
	case isPlain(k):
		return nil
	case k == reflect.String:
		if v.Len() <= defaultText { //mutant:bounds-not-checked-when-encoded
			return nil
		}
		if field == "Connector" && v.Len() > MaxConnector { // a character can take four bytes
			return refuseField(ErrInvalid, TextTooLarge, nameOf(field, in), shown(v.String()), v.Len(), MaxConnector)
		}
		return checkText(nameOf(field, in), v.String(), maxText(field))
	case k == reflect.Slice:
		return checkItems(v, field)
	case k == reflect.Pointer:
		if v.IsNil() {
			return nil
		}
		return checkBounds(v.Elem(), field, in)
	case k == reflect.Struct:
		return checkFields(v, in)
	default:
		return refuseField(ErrInvalid, FieldUnbounded, nameOf(field, in), k)
	}
}

func checkFields(v reflect.Value, in string) error {
	t := v.Type()
	for i := range v.NumField() {
		if isPlain(v.Field(i).Kind()) {
			continue // skip early: the lookup of a field's name costs time
		}
		if err := checkBounds(v.Field(i), t.Field(i).Name, in); err != nil {
			return err
		}
	}
	return nil
}

func checkItems(v reflect.Value, field string) error {
	if most := maxItems(field); v.Len() > most { //mutant:lists-without-bound
		name := nameOf(field, "")
		return refuseField(ErrInvalid, TooManyItems, name, v.Len(), most).allowing(fmt.Sprint("..", most))
	}
	if isPlain(v.Type().Elem().Kind()) {
		return nil
	}
	for i := range v.Len() {
		if err := checkBounds(v.Index(i), field, field); err != nil {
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
