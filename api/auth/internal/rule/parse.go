package rule

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// Limits of one rule. docs/reference/policy.md states them.
const (
	maxText  = 16 << 10 // bytes
	maxDepth = 32       // parentheses and negations within each other
)

// Parse parses a rule such as "role:admin or project_id:%(project_id)s". An empty one always
// holds. It refuses what oslo.policy would log and then treat as false.
func Parse(source string) (*Rule, error) {
	if source == "" {
		return All(), nil
	}
	if len(source) > maxText {
		return nil, fmt.Errorf("the rule is longer than %d bytes: split it into several", maxText)
	}
	words, err := split(source)
	if err != nil {
		return nil, err
	}
	p := parser{words}
	r, err := p.alternatives(0)
	if err == nil && len(p.words) > 0 {
		return nil, fmt.Errorf("%.60q is unexpected: join checks with and or or, and pair the parentheses", p.words[0])
	}
	return r, err
}

// ParseLists parses the old syntax. The rule holds if all checks of one list do. Without a list it
// always holds, but an empty list does not count.
func ParseLists(lists [][]string) (*Rule, error) {
	if len(lists) == 0 {
		return All(), nil
	}
	var alternatives []*Rule
	for _, list := range lists {
		checks := make([]*Rule, len(list))
		for i, word := range list {
			var err error
			if checks[i], err = parseCheck(word); err != nil {
				return nil, err
			}
		}
		if len(checks) > 0 {
			alternatives = append(alternatives, All(checks...))
		}
	}
	return Any(alternatives...), nil
}

// split returns the parentheses, operators and checks of a rule. A parenthesis counts only at an
// end of a word.
func split(source string) (words []string, err error) {
	space := func(r rune) bool { return unicode.IsSpace(r) || r >= 0x1c && r <= 0x1f } // as in Python
	for field := range strings.FieldsFuncSeq(source, space) {
		rest := strings.TrimLeft(field, "(")
		word := strings.TrimRight(rest, ")")
		if quoted(rest) {
			return nil, fmt.Errorf("%.60q is a text in quotes, and not a check: remove the quotes after the colon, or all of them", rest)
		}
		words = append(words, strings.Split(field[:len(field)-len(rest)], "")...)
		if word != "" {
			words = append(words, word)
		}
		words = append(words, strings.Split(rest[len(word):], "")...)
	}
	return words, nil
}

func quoted(word string) bool {
	return len(word) >= 2 && word[0] == word[len(word)-1] && (word[0] == '"' || word[0] == '\'')
}

// parser holds the words that are left. Not binds tighter than and, and that tighter than or.
type parser struct{ words []string }

func (p *parser) take(word string) bool {
	if len(p.words) == 0 || !strings.EqualFold(p.words[0], word) {
		return false
	}
	p.words = p.words[1:]
	return true
}

func (p *parser) alternatives(depth int) (*Rule, error) {
	var alternatives, conditions []*Rule
	for {
		term, err := p.term(depth)
		if err != nil {
			return nil, err
		}
		conditions = append(conditions, term)
		if p.take("and") {
			continue
		}
		alternatives = append(alternatives, All(conditions...))
		conditions = nil
		if !p.take("or") {
			return Any(alternatives...), nil
		}
	}
}

func (p *parser) term(depth int) (*Rule, error) {
	switch {
	case depth > maxDepth:
		return nil, fmt.Errorf("the rule is nested deeper than %d levels: simplify it", maxDepth)
	case len(p.words) == 0:
		return nil, errors.New("the rule ends where a check must follow: add one, such as role:admin")
	case p.take("not"):
		negated, err := p.term(depth + 1)
		return &Rule{op: opNot, terms: []*Rule{negated}}, err
	case p.take("("):
		inner, err := p.alternatives(depth + 1)
		if err == nil && !p.take(")") {
			return nil, errors.New("a parenthesis is not closed: add it, or join the checks before it with and or or")
		}
		return inner, err
	}
	word := p.words[0]
	p.words = p.words[1:]
	return parseCheck(word)
}
