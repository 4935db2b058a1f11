// Package rule parses and evaluates the rules of oslo.policy. It knows neither Cinder's names
// nor files.
package rule

import (
	"slices"
	"strings"
)

// Credentials are what a rule sees of a caller. An empty text is Python's None.
type Credentials struct {
	Granted []string // Lockstep's roles, which only [Granted] sees

	Own, Service Identity // of the user's token, and of the service token beside it
	Domain       string   // ID of the domain that the token is for
	System       bool     // the token is for the whole system
	OtherProject bool     // Keystone has an admin project, and the token is not for it
	IsAdmin      string   // "True" or "False"; empty while context_is_admin decides it
}

// Identity is whom a token names.
type Identity struct {
	User, UserDomain, Project, ProjectDomain string   // IDs
	Roles                                    []string // as Keystone spells them
}

// Target is what a rule sees of the thing that a request acts on. An empty text is Python's None.
type Target struct {
	Project, User, Domain string

	// A check that names a missing attribute is false.
	NoUser, HasDomain bool
}

// Rule is a parsed rule. It can be evaluated once [Rule.Link] has resolved its references.
type Rule struct {
	op    op
	terms []*Rule // of a reference: the rule that it names, once it is linked
	name  string  // of a reference, of an unknown credential, or the text of a constant
	match text
	roles []string

	credential func(c *Credentials, want string) bool
}

type op uint8

const (
	opAny op = iota // false without terms
	opAll           // true without terms
	opNot
	opReference
	opRole
	opGranted
	opConstant
	opCredential
	opUnknown
)

// Any returns a rule that holds if one of the terms does. Without terms it never holds.
func Any(terms ...*Rule) *Rule { return join(opAny, terms) }

// All returns a rule that holds if all terms do. Without terms it always holds.
func All(terms ...*Rule) *Rule { return join(opAll, terms) }

func join(by op, terms []*Rule) *Rule {
	if len(terms) == 1 {
		return terms[0]
	}
	return &Rule{op: by, terms: terms}
}

// Granted returns a rule that holds for callers with one of Lockstep's roles.
func Granted(roles ...string) *Rule { return &Rule{op: opGranted, roles: roles} }

// Holds reports whether the rule allows a caller to act on a target.
func (r *Rule) Holds(c *Credentials, t *Target) bool {
	switch r.op {
	case opAny, opAll:
		decisive := r.op == opAny
		for _, term := range r.terms {
			if term.Holds(c, t) == decisive {
				return decisive
			}
		}
		return !decisive
	case opNot:
		return !r.terms[0].Holds(c, t)
	case opReference:
		return len(r.terms) > 0 && r.terms[0].Holds(c, t)
	case opGranted:
		return slices.ContainsFunc(r.roles, func(role string) bool { return slices.Contains(c.Granted, role) })
	case opRole:
		want, ok := r.match.fill(t)
		return ok && slices.ContainsFunc(c.Own.Roles, func(role string) bool { return strings.EqualFold(role, want) })
	case opConstant:
		want, ok := r.match.fill(t)
		return ok && want == r.name
	case opCredential:
		want, ok := r.match.fill(t)
		return ok && r.credential(c, want)
	case opUnknown:
	}
	return false
}

// Link resolves each reference through find. If that returns nil, the reference never holds.
// The caller must keep out cycles.
func (r *Rule) Link(find func(name string) *Rule) {
	r.walk(func(check *Rule) {
		if check.op != opReference {
			return
		}
		if named := find(check.name); named != nil {
			check.terms = []*Rule{named}
		}
	})
}

// Outline describes a rule without the rules that it refers to.
type Outline struct {
	Size    int      // checks and operators
	IsAdmin bool     // a check reads is_admin
	Unknown []string // credentials that Cinder never has, so that their checks never hold
}

// Outline returns the outline of the rule.
func (r *Rule) Outline() (o Outline) {
	r.walk(func(check *Rule) {
		o.Size++
		o.IsAdmin = o.IsAdmin || check.op == opCredential && check.name == "is_admin"
		if check.op == opUnknown {
			o.Unknown = append(o.Unknown, check.name)
		}
	})
	return o
}

func (r *Rule) walk(visit func(*Rule)) {
	visit(r)
	if r.op != opReference {
		for _, term := range r.terms {
			term.walk(visit)
		}
	}
}
