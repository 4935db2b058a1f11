package kit

import (
	"encoding/json"
	"iter"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A list can have a million records, of which a user sees only those of one project. A request that reads more than
// shortScan records must wait for a slot in turns, unless it is an administrator's. So users leave half of the
// processors to everything else.
const shortScan = 1 << 14

//nolint:gochecknoglobals // the processors belong to the process
var turns = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))

// turn waits for a slot in turns, unless the request ends first. It returns a function that releases the slot.
func (x *Exchange) turn() (end func()) {
	if x.Admin {
		return func() {}
	}
	select {
	case turns <- struct{}{}:
		return func() { <-turns }
	case <-x.Context().Done():
		return func() {}
	}
}

// During ends a sequence early when the request has ended.
func During[V any](x *Exchange, rows func(before uint64) iter.Seq[V]) func(before uint64) iter.Seq[V] {
	const step = 256 // records between two looks at the context
	return func(before uint64) iter.Seq[V] {
		return func(yield func(V) bool) {
			release := func() {}
			defer func() { release() }()

			n := 0
			for v := range rows(before) {
				n++
				if n == shortScan { //mutant:long-lists-without-turns
					release = x.turn()
				}
				if n%step == 0 && x.Context().Err() != nil {
					return
				}
				if !yield(v) {
					return
				}
			}
		}
	}
}

// Matching returns a function that compares records with the filters. An unknown filter
// matches nothing, as for an administrator of Cinder.
//
// The project comes first. A user can make the other filters slow, and must not do that for
// the records of everyone.
func (l Lister[V]) Matching(filters map[string]string) func(V) bool {
	var checks []func(V) bool
	for name, want := range filters {
		name, like := strings.CutSuffix(name, "~")
		value, ok := l.Filters[name]
		switch {
		case !ok, name == "project_id" && want == "": // a caller without a project owns nothing
			return func(V) bool { return false }
		case name == "project_id":
			checks = slices.Insert(checks, 0, matcher(value, want, like))
		default:
			checks = append(checks, matcher(value, want, like))
		}
	}
	return func(v V) bool {
		return !slices.ContainsFunc(checks, func(matches func(V) bool) bool { return !matches(v) })
	}
}

// matcher returns a function that applies one filter to a record. The type of the record's value decides how:
//   - A string must equal the wanted text, or with like contain it.
//   - Metadata must have all pairs of the wanted text, which is a Python dictionary.
//   - A func(string) bool makes the comparison itself.
//
// Any other value, such as nil, matches nothing.
func matcher[V any](value func(V) any, want string, like bool) func(V) bool {
	wanted := sync.OnceValues(func() (map[string]string, bool) { return pyDict(want) })
	return func(v V) bool {
		switch got := value(v).(type) {
		case func(string) bool:
			return got(want)
		case []fsm.KeyValue:
			pairs, ok := wanted() //mutant:filter-parsed-for-each-record
			return ok && hasAll(got, pairs)
		case string:
			if sameText(got, want) {
				return true
			}
			return like && strings.Contains(strings.ToLower(got), strings.ToLower(want))
		}
		return false
	}
}

// sameText ignores case, as Cinder's database does. Either comparison alone would treat some different letters as
// equal, such as ı and i. An index finds only what the second comparison matches.
func sameText(a, b string) bool { return strings.EqualFold(a, b) && fsm.CompareText(a, b) == 0 }

func hasAll(pairs []fsm.KeyValue, wanted map[string]string) bool {
	has := Metadata(pairs)
	for key, value := range wanted {
		if has[key] != any(value) {
			return false
		}
	}
	return true
}

// pyDict parses a Python dictionary of strings, the format in which clients send
// filters.
func pyDict(text string) (map[string]string, bool) {
	return pyValue[map[string]string](text)
}

// PyList parses a Python list of strings, with which a filter asks for any of them.
func PyList(text string) ([]string, bool) { return pyValue[[]string](text) }

func pyValue[V any](text string) (m V, ok bool) {
	if json.Unmarshal([]byte(text), &m) == nil {
		return m, true
	}

	// The text is not JSON. Convert Python's quotes to JSON's, and try again.
	var b strings.Builder
	var quote rune
	for _, r := range text {
		switch {
		case quote == 0 && (r == '\'' || r == '"'):
			quote = r
			b.WriteByte('"')
		case r == quote:
			quote = 0
			b.WriteByte('"')
		case r == '"':
			b.WriteString(`\"`)
		default:
			b.WriteRune(r)
		}
	}

	ok = json.Unmarshal([]byte(b.String()), &m) == nil
	return m, ok
}

// IsTrue reports whether a filter's value means true.
func IsTrue(want string) bool {
	yes, err := web.ParseBool("", want)
	return err == nil && yes
}
