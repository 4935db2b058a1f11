package yamlfile

import "github.com/goccy/go-yaml/token"

// The library's parser needs time or memory by the square of each of these numbers, so they
// are checked before it runs. docs/reference/configuration.md states them.
const (
	maxTokens = 250_000 // words and signs; 1 MiB of tokens has about half as many
	maxDepth  = 32      // levels of lists and mappings
	maxKeys   = 4096    // of one mapping
	maxEmpty  = 4096    // keys and list entries without a value
	maxPath   = 512     // bytes of all keys that lead to a value
)

// level is a list or a mapping that has not ended yet.
type level struct {
	column int // of its keys or dashes; 0 within brackets
	list   bool
	keys   int
	key    int // length of its latest key
}

// nesting follows the levels of a document, the outermost first.
type nesting []level

// checkLimits refuses tokens that the parser would need too long for.
func checkLimits(tokens token.Tokens) error {
	if len(tokens) > maxTokens {
		return mistake(tokens[maxTokens], "more than %d words and signs, which is the limit", maxTokens)
	}
	var open nesting
	empty := 0
	for i, t := range tokens {
		before, after := tokens[max(i-1, 0)], tokens[min(i+1, len(tokens)-1)]
		open = open.follow(before, t)
		if err := open.check(t); err != nil {
			return err
		}
		if open.lacksValue(before, t, after) {
			empty++
		}
		if empty > maxEmpty {
			return mistake(t, "more than %d keys and list entries without a value, which is the limit", maxEmpty)
		}
	}
	return nil
}

// follow returns the levels that are open after t.
func (n nesting) follow(before, t *token.Token) nesting {
	switch t.Type { //nolint:exhaustive // the others open and close nothing
	case token.SequenceStartType, token.MappingStartType:
		return append(n, level{list: t.Type == token.SequenceStartType})
	case token.SequenceEndType, token.MappingEndType:
		n = n.leave(0)
		return n[:max(len(n)-1, 0)]
	case token.CollectEntryType:
		return n.leave(0)
	case token.SequenceEntryType:
		return n.enter(level{column: t.Position.Column, list: true})
	case token.MappingValueType:
		// The first key after a brace or a comma belongs to the braces.
		if last := len(n) - 1; last < 0 || n[last].column > 0 || n[last].list || !startsEntry(before) {
			n = n.enter(level{column: max(before.Position.Column, 1)})
		}
		n[len(n)-1].keys++
		n[len(n)-1].key = len(before.Value)
	}
	return n
}

func startsEntry(key *token.Token) bool {
	return key.Prev != nil && (key.Prev.Type == token.MappingStartType || key.Prev.Type == token.CollectEntryType)
}

// leave ends the levels that are indented beyond a column.
func (n nesting) leave(column int) nesting {
	for len(n) > 0 && n[len(n)-1].column > column {
		n = n[:len(n)-1]
	}
	return n
}

// enter continues an indented level, or begins it. A list may have the column of its key.
func (n nesting) enter(l level) nesting {
	n = n.leave(l.column)
	if last := len(n) - 1; last >= 0 && n[last].column == l.column && n[last].list && !l.list {
		n = n[:last]
	}
	if last := len(n) - 1; last >= 0 && n[last].column == l.column && n[last].list == l.list {
		return n
	}
	return append(n, l)
}

func (n nesting) check(t *token.Token) error {
	if len(n) > maxDepth {
		return tooDeep(t)
	}
	path := 0
	for _, l := range n {
		if l.keys > maxKeys {
			return mistake(t, "more than %d keys in one section, which is the limit", maxKeys)
		}
		path += l.key
	}
	if path > maxPath {
		return mistake(t, "this key and the keys above it are longer than %d bytes, which is the limit", maxPath)
	}
	return nil
}

func tooDeep(at *token.Token) error {
	return mistake(at, "nested deeper than %d levels, which is the limit", maxDepth)
}

// lacksValue reports whether t ends a key or begins a list entry that has no value.
func (n nesting) lacksValue(before, t, after *token.Token) bool {
	below := after.Position.Line > t.Position.Line
	ends := after.Type == token.CollectEntryType || after.Type == token.MappingEndType
	switch t.Type { //nolint:exhaustive // the others take no value
	case token.MappingKeyType: // a key after ? needs no colon, and is rare
		return true
	case token.CollectEntryType: // as in {a, b}
		return len(n) > 0 && !n[len(n)-1].list && startsEntry(before)
	case token.SequenceEntryType:
		return below && after.Position.Column <= t.Position.Column
	case token.MappingValueType:
		listed := after.Type == token.SequenceEntryType && after.Position.Column == before.Position.Column
		return ends || below && !listed && after.Position.Column <= before.Position.Column
	}
	return false
}
