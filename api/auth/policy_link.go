package auth

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/auth/internal/rule"
)

// link returns the rule of a name with its references resolved, or nil if it is not defined.
func (c *compiler) link(name string) *linked {
	if l, done := c.linked[name]; done {
		return l
	}
	l := c.define(name)
	if l == nil {
		return nil
	}

	// Resolve the references. The chain lets follow detect cycles and excessive depth.
	outline := l.rule.Outline()
	l.size = outline.Size
	c.chain = append(c.chain, name)
	l.rule.Link(func(other string) *rule.Rule { return c.follow(l, other) })
	if l.size > maxChecks {
		c.refuseChain(l.from, "it has more than %d checks, with the rules that it refers to: simplify it", maxChecks)
		l.rule = rule.Any() // never holds
		l.size = 1
	}
	c.chain = c.chain[:len(c.chain)-1]

	// A check of is_admin depends on the rule that defines administrators, which a file may have changed.
	if e := c.set[PolicyAllProjects]; outline.IsAdmin && e != nil && e.form != formRoles {
		l.from = cmp.Or(l.from, e)
	}
	if l.own != nil && len(outline.Unknown) > 0 {
		c.note(Warning, l.own, "its check of %.60s never holds, as Cinder has no such credential", outline.Unknown[0])
	}

	c.linked[name] = l
	return l
}

// define returns the rule of a name before it is linked, or nil.
func (c *compiler) define(name string) *linked {
	if e := c.entryOf(name); e != nil {
		return &linked{rule: c.parse(e), text: e.text, own: e, from: e}
	}
	if cp, ok := cinderPolicies()[name]; ok {
		// With the old defaults, a policy holds if either its present or its deprecated default does.
		hasOldRule := cp.oldRule != "" && cp.oldRule != cp.rule
		l := &linked{text: cp.rule, widened: c.oldDefaults && hasOldRule}
		if l.widened {
			l.text += " or " + cp.oldRule
		}
		l.rule, _ = rule.Parse(l.text) // a test parses all defaults
		return l
	}
	if roles, ok := c.roles[name]; ok {
		return &linked{rule: rule.Granted(roles...), text: listed(roles)}
	}
	return nil
}

// parse returns the rule of an entry. One with a mistake is refused, and never holds.
func (c *compiler) parse(e *entry) *rule.Rule {
	c.used[e] = true
	r, err := e.parse()
	if err != nil {
		c.note(Refused, e, "%v", err)
		return rule.Any()
	}
	return r
}

// follow returns the rule that a reference in l names, or nil if the reference never holds.
func (c *compiler) follow(l *linked, name string) *rule.Rule {
	// As in oslo.policy, the rule "default" replaces an undefined one.
	_, ofCinder := cinderPolicies()[name]
	_, ofLockstep := c.roles[name]
	if !ofCinder && !ofLockstep && c.set[name] == nil {
		if c.set[ruleDefault] == nil {
			c.note(Warning, l.own, "rule:%.80s is not defined, so that check never holds", name)
			return nil
		}
		c.note(Warning, l.own, "rule:%.80s is not defined, so the rule default stands in for it", name)
		name = ruleDefault
	}

	if i := slices.Index(c.chain, name); i >= 0 {
		cycle := strings.Join(append(slices.Clone(c.chain[i:]), name), ", ")
		c.refuseChain(l.from, "rules refer to each other in a circle (%.200s): remove one reference", cycle)
		return nil
	}

	// If the chain is already too long, do not descend further: the placeholder fails the depth check.
	named := &linked{depth: maxReferences}
	if len(c.chain) <= maxReferences {
		named = c.link(name)
	}
	if named.depth >= maxReferences {
		c.refuseChain(named.from, "more than %d rules refer to each other in a chain: shorten it", maxReferences)
		return nil
	}

	// The referring rule inherits the properties of the named one.
	l.size += named.size
	l.depth = max(l.depth, named.depth+1)
	l.from = cmp.Or(l.from, named.from)
	l.widened = l.widened || named.widened
	return named.rule
}

// refuseChain refuses the innermost rule of a file among those that are being linked. If they are
// all defaults, it refuses the rule of a file that they depend on.
func (c *compiler) refuseChain(depends *entry, format string, args ...any) {
	for _, name := range c.chain {
		depends = cmp.Or(c.entryOf(name), depends)
	}
	c.note(Refused, depends, format, args...)
}
