package term

import (
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// The fewest characters of an id that a command takes. A change needs more, because a
// mistyped name such as db01 may well be the start of an id.
const (
	ToRead   = 4
	ToChange = 8
)

// shortened matches the start of an id, but no whole UUID.
var shortened = regexp.MustCompile(`^[0-9a-f]{4}[0-9a-f-]{0,31}$`)

// FullID returns the id that begins with typed, which must have minLength characters. If no id
// does, it returns typed, and the caller reports that as for any unknown id.
func FullID(noun, typed string, minLength int, ids []string) (string, error) {
	const shown = 10
	found := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !strings.HasPrefix(id, typed) })
	switch n := len(found); {
	case n == 0 || slices.Contains(found, typed) || !shortened.MatchString(typed):
		return typed, nil
	case n > 1: //mutant:ambiguous-id-taken
		if n > shown {
			found = append(found[:shown], fmt.Sprintf("and %d more", n-shown))
		}
		return "", Exit(ExitRefused, fmt.Errorf("the ids of %s begin with %q: name one of %s", explain.Count(n, noun), typed, strings.Join(found, ", ")))
	case len(typed) < minLength: //mutant:mistyped-name-taken-for-an-id
		return "", Exit(ExitRefused, fmt.Errorf("%q is too short for a change: if you mean %s %s, type at least %d characters of its id", typed, noun, found[0], minLength))
	}
	return found[0], nil
}

// FindID is like [FullID] for records that a node lists. It asks only if typed is shortened.
func FindID[T any](noun, typed string, minLength int, records iter.Seq2[T, error], idOf func(T) string) (string, error) {
	if !shortened.MatchString(typed) {
		return typed, nil
	}
	var ids []string
	for record, err := range records {
		if err != nil {
			return "", fmt.Errorf("look up the %s %s: %w", noun, typed, err)
		}
		ids = append(ids, idOf(record))
	}
	return FullID(noun, typed, minLength, ids)
}
