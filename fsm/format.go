package fsm

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm/internal/build"
)

// newestFormat is the newest log format that this source knows. To add a command or a
// field after a release, raise it, and name the new format where the command or field is
// declared: in the table of commands, or in the tag "since" of the field.
const newestFormat uint8 = 3

// Format is the newest log and snapshot format that this build reads. What it writes is in
// the format that the deployment has finalized, see [State.Format].
const Format = newestFormat - build.FormatsBehind

// FormatError is the error for a log entry or a snapshot in a format that this build does
// not read.
type FormatError struct {
	Found uint8
	Reads uint8 // the newest format that this build reads
}

// Error implements error.
func (e *FormatError) Error() string {
	return fmt.Sprintf("log format %d is newer than format %d, the newest that this release reads: start the release that the other nodes run", e.Found, e.Reads)
}

// Unwrap makes errors.Is(err, ErrInvalid) true.
func (*FormatError) Unwrap() error { return ErrInvalid }

// Format returns the finalized format. Every node of the deployment reads it, and the log
// contains no newer one. So an earlier release can continue with the same data directory
// if it reads this format.
func (s *State) Format() uint8 { return s.format }

// Supports returns an error if cmd, or a field that it uses, is newer than the finalized
// format.
func (s *State) Supports(cmd Command) error {
	if _, raises := cmd.(FinalizeFormat); raises {
		return nil
	}
	if format, field := needs(cmd); format > s.format { //mutant:newer-field-proposed
		what := cmp.Or(field, reflect.TypeOf(cmd).Name())
		return refuseField(ErrNotFinalized, FormatNotFinalized, field, "", what, format, s.format)
	}
	return nil
}

// FinalizeFormat allows commands and fields of a newer format. The leader proposes it once
// every node reads that format. A release that does not read it stops at this entry.
type FinalizeFormat struct {
	Format uint8 `cbor:"1,keyasint"`
}

func (c FinalizeFormat) apply(s *State, m Meta) error {
	if c.Format <= s.format {
		return refuseField(ErrStale, FormatFinalized, "format", c.Format, s.format)
	}
	if c.Format < 3 || s.recordsSites() {
		s.format = c.Format
		return nil
	}
	s.recordSites(m)
	s.format = c.Format
	s.placeStaged()
	return nil
}

// needs returns the oldest format that expresses cmd. If a field needs that format, it also
// returns the field's name in the API.
func needs(cmd Command) (format uint8, field string) {
	d := declared(kindOf(cmd))
	format = d.since
	if c, ok := cmd.(FinalizeFormat); ok {
		format = max(format, c.Format)
	}
	if d.extended {
		eachNewer(reflect.ValueOf(cmd), d.since, func(f reflect.StructField, _ reflect.Value) {
			if since := sinceOf(f); since > format {
				format, field = since, snake(f.Name)
			}
		})
	}
	return format, field
}

// sinceOf returns the format that added a field.
func sinceOf(field reflect.StructField) uint8 {
	since, err := strconv.ParseUint(field.Tag.Get("since"), 10, 8)
	if err != nil {
		return 1 // no tag
	}
	return uint8(since)
}

// eachNewer calls fn for every field in v that is set and that the format lacks.
func eachNewer(v reflect.Value, format uint8, fn func(reflect.StructField, reflect.Value)) {
	switch k := v.Kind(); {
	case k == reflect.Pointer && !v.IsNil():
		eachNewer(v.Elem(), format, fn)
	case k == reflect.Slice && !isPlain(v.Type().Elem().Kind()):
		for i := range v.Len() {
			eachNewer(v.Index(i), format, fn)
		}
	case k == reflect.Struct:
		for field, value := range v.Fields() {
			if sinceOf(field) > format && !value.IsZero() {
				fn(field, value)
			}
			eachNewer(value, format, fn)
		}
	}
}

// dropNewer clears the fields in v that the format lacks. An earlier release ignores them
// in an entry of its format, so this one must, too.
func dropNewer(v reflect.Value, format uint8) {
	eachNewer(v, format, func(_ reflect.StructField, field reflect.Value) { field.SetZero() })
}

// isExtended reports whether a format after the first one has added a field to t. In
// lists the types that contain t, because a type can contain itself.
func isExtended(t reflect.Type, in ...reflect.Type) bool {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || slices.Contains(in, t) {
		return false
	}
	for field := range t.Fields() {
		if sinceOf(field) > 1 || isExtended(field.Type, append(in, t)...) {
			return true
		}
	}
	return false
}

// MaxEntry is the maximum size of a log entry in bytes. A larger entry would hold up
// replication, and the log could not read back one over 64 MiB.
const MaxEntry = 1 << 20

// header precedes the command in an entry.
type header struct {
	Request string `cbor:"1,keyasint,omitempty"`
	At      Time   `cbor:"2,keyasint,omitempty"`
}

// Encode returns the log entry of cmd: format, kind, header and body. The format is the
// oldest one that expresses cmd, so that earlier releases can read what they know. Header
// and body are CBOR (RFC 8949). Of m, the entry holds only Request and At, because the log knows the
// rest. Encode returns [ErrTooLarge] for an entry over [MaxEntry], and the error of
// [Check] for a field over its bound.
func Encode(m Meta, cmd Command) ([]byte, error) {
	if err := Check(m, cmd); err != nil {
		return nil, err
	}
	kind := kindOf(cmd)
	if kind == 0 {
		return nil, fmt.Errorf("%T is not declared: %w", cmd, ErrInternal)
	}
	format, _ := needs(cmd)
	if format > Format {
		return nil, &FormatError{Found: format, Reads: Format}
	}
	head, err := cbor.Marshal(header{Request: m.Request, At: m.At})
	if err != nil {
		return nil, fmt.Errorf("encode header: %w", err)
	}
	body, err := cbor.Marshal(cmd)
	if err != nil {
		return nil, fmt.Errorf("encode %T: %w", cmd, err)
	}
	entry := make([]byte, 0, 2+len(head)+len(body))
	entry = append(entry, format, byte(kind))
	entry = append(append(entry, head...), body...)
	if len(entry) > MaxEntry {
		return nil, refuse(ErrTooLarge, EntryTooLarge, len(entry), MaxEntry)
	}
	return entry, nil
}

// Decode is the inverse of [Encode]. It returns the command and the parts of its Meta
// that the entry holds. It accepts any bytes, and returns [ErrInvalid] if it cannot read
// them. For an entry of a newer format than [Format], that is a [*FormatError].
func Decode(entry []byte) (Meta, Command, error) { return decode(entry, Format) }

// decode decodes an entry like a release whose newest format is reads.
func decode(entry []byte, reads uint8) (Meta, Command, error) {
	if len(entry) < 2 || len(entry) > MaxEntry {
		return Meta{}, nil, fmt.Errorf("entry of %d bytes: %w", len(entry), ErrInvalid)
	}
	format, d := entry[0], declared(Kind(entry[1]))
	if format > reads {
		return Meta{}, nil, &FormatError{Found: format, Reads: reads}
	}
	if d.decode == nil || d.since > format {
		return Meta{}, nil, fmt.Errorf("entry of format %d, kind %d: %w", format, entry[1], ErrInvalid)
	}
	var head header
	body, err := cbor.UnmarshalFirst(entry[2:], &head)
	if err != nil {
		return Meta{}, nil, fmt.Errorf("header of an entry of kind %d: %w: %w", entry[1], ErrInvalid, err)
	}
	cmd, err := d.decode(body, format)
	if err != nil {
		return Meta{}, nil, fmt.Errorf("body of an entry of kind %d: %w: %w", entry[1], ErrInvalid, err)
	}
	if needed, _ := needs(cmd); needed > format {
		return Meta{}, nil, fmt.Errorf("entry of format %d with %T, which needs format %d: %w", format, cmd, needed, ErrInvalid)
	}
	return Meta{Request: head.Request, At: head.At}, cmd, nil
}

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
