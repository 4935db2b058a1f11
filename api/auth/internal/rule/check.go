package rule

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const none = "None" // as Python prints a missing value

var (
	identifier = regexp.MustCompile(`^[A-Za-z_][\w.-]*$`)
	// constant matches the literals of Python that print as they are typed, apart from quotes.
	constant = regexp.MustCompile(`^(True|False|None|0|-?[1-9]\d*|'[^'\\\n]*'|"[^"\\\n]*")$`)
)

// parseCheck parses a word such as role:admin.
func parseCheck(word string) (*Rule, error) {
	kind, match, ok := strings.Cut(word, ":")
	switch {
	case word == "@":
		return All(), nil
	case word == "!":
		return Any(), nil
	case !ok:
		return nil, fmt.Errorf("%.60q is not a check: write one such as role:admin, or a list of Lockstep's roles such as [admin]", word)
	case kind == "rule":
		return &Rule{op: opReference, name: match}, nil
	case kind == "http" || kind == "https": // the address may have a password
		return nil, fmt.Errorf("an %s: check asks another server, which Lockstep does not do: use roles instead", kind)
	}

	r := &Rule{op: opCredential, name: kind, credential: credential(kind)}
	first, _, _ := strings.Cut(kind, ".")
	switch {
	case r.credential != nil:
	case kind == "role":
		r.op = opRole
	case constant.MatchString(kind):
		r.op = opConstant
		if quoted(kind) {
			r.name = kind[1 : len(kind)-1]
		}
	case identifier.MatchString(kind) && credential(first) == nil:
		r.op = opUnknown
	default:
		return nil, fmt.Errorf("%.60q is not a kind of check: write role, rule, a credential such as project_id, or a text in quotes", kind)
	}

	var err error
	r.match, err = parseText(match)
	return r, err
}

// credential returns the test of one of the credentials that Cinder has, or nil.
func credential(name string) func(*Credentials, string) bool {
	is := func(value func(*Credentials) string) func(*Credentials, string) bool {
		return func(c *Credentials, want string) bool { return cmp.Or(value(c), none) == want }
	}
	switch name {
	case "domain_id":
		return is(func(c *Credentials) string { return c.Domain })
	case "is_admin":
		return is(func(c *Credentials) string { return c.IsAdmin })
	case "is_admin_project":
		return func(c *Credentials, want string) bool { return want == Bool(!c.OtherProject) }
	case "system_scope":
		return func(c *Credentials, want string) bool { return c.System && want == "all" || !c.System && want == none }
	case "system":
		return func(c *Credentials, want string) bool { return c.System && want == "all" }
	}

	// The remaining credentials describe the user's token, or with the prefix "service_" the service token.
	of := func(c *Credentials) *Identity { return &c.Own }
	name, ofService := strings.CutPrefix(name, "service_")
	if ofService {
		of = func(c *Credentials) *Identity { return &c.Service }
	}
	switch name {
	case "user_id":
		return is(func(c *Credentials) string { return of(c).User })
	case "user_domain_id":
		return is(func(c *Credentials) string { return of(c).UserDomain })
	case "project_id":
		return is(func(c *Credentials) string { return of(c).Project })
	case "project_domain_id":
		return is(func(c *Credentials) string { return of(c).ProjectDomain })
	case "roles": // unlike with role, the case counts
		return func(c *Credentials, want string) bool { return slices.Contains(of(c).Roles, want) }
	}
	return nil
}

// Bool returns a truth value as Python prints it.
func Bool(b bool) string { //nolint:revive // b is the value, and no flag
	if b {
		return "True"
	}
	return "False"
}

// text is the right side of a check.
type text []piece

// piece is a literal, or else an attribute of the target.
type piece struct{ literal, attribute string }

func parseText(source string) (t text, err error) {
	for source != "" {
		literal, rest, found := strings.Cut(source, "%")
		if literal != "" {
			t = append(t, piece{literal: literal})
		}

		name, after, closed := strings.Cut(strings.TrimPrefix(rest, "("), ")s")
		switch {
		case !found:
			return t, nil
		case strings.HasPrefix(rest, "%"):
			t, source = append(t, piece{literal: "%"}), rest[1:]
		case !strings.HasPrefix(rest, "(") || !closed:
			return nil, errors.New("a % must begin an attribute of the target: write it like %(project_id)s, or %% for the sign itself")
		case name != "project_id" && name != "user_id" && name != "domain_id":
			return nil, fmt.Errorf("the target has no attribute %.60q in Lockstep: use project_id or user_id", name)
		default:
			t, source = append(t, piece{attribute: name}), after
		}
	}
	return t, nil
}

// fill returns the text for a target, unless that lacks an attribute.
func (t text) fill(target *Target) (filled string, ok bool) {
	for _, p := range t {
		switch {
		case p.attribute == "":
			filled += p.literal
		case p.attribute == "project_id":
			filled += cmp.Or(target.Project, none)
		case p.attribute == "user_id" && !target.NoUser:
			filled += cmp.Or(target.User, none)
		case p.attribute == "domain_id" && target.HasDomain:
			filled += cmp.Or(target.Domain, none)
		default:
			return "", false
		}
	}
	return filled, true
}
