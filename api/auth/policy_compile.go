package auth

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/auth/internal/rule"
)

const (
	ownPrefix   = "lockstep:"
	ruleDefault = "default" // stands in for a rule that is not defined

	// Limits of a rule with all that it refers to. docs/reference/policy.md states them.
	maxReferences = 32   // in a chain
	maxChecks     = 4096 // with operators; a rule counts as often as it is referred to
)

// compiler turns the entries of files into policies.
type compiler struct {
	oldDefaults bool
	roles       map[string][]string // the defaults of Lockstep; see details for nil
	set         map[string]*entry   // the last entry of each name
	used        map[*entry]bool
	linked      map[string]*linked
	chain       []string // the names that are being linked
	noted       map[noted][]string
	findings    []Finding
}

// linked is what a reference to a name means: a file's rule, or else Cinder's default.
type linked struct {
	rule    *rule.Rule
	text    string
	own     *entry // that sets it
	from    *entry // own, or the first entry that it depends on
	size    int
	depth   int
	widened bool // by an old default
}

// compile returns the policies with the findings. They are of no use if a finding refuses a rule.
func compile(entries []*entry, files PolicyFiles) *Policies {
	c := &compiler{
		oldDefaults: files.OldDefaults, roles: defaults(),
		set: map[string]*entry{}, used: map[*entry]bool{}, linked: map[string]*linked{}, noted: map[noted][]string{},
	}
	maps.Copy(c.roles, details())
	for _, e := range entries {
		c.set[e.name] = e
	}

	p := &Policies{byName: map[string]*policy{}, digest: c.digest()}

	// The rules of oslo.policy apply with the old defaults, or if an effective entry is more than a list of roles
	// for a route's policy. Setting isAdmin makes [Policies.HasRules] true.
	routePolicies := defaults()
	needsRules := func(e *entry) bool {
		effective := c.set[e.name] == e // no later entry overrides it
		return effective && !isRouteRoleList(e, routePolicies[e.name])
	}
	if c.oldDefaults || slices.ContainsFunc(entries, needsRules) {
		p.isAdmin = c.link(PolicyAllProjects).rule
	}

	p.byName[PolicyAllProjects] = c.policy(p, PolicyAllProjects) // others may stand for it
	for _, name := range PolicyNames() {
		pol := c.policy(p, name)
		pol.use = cinderPolicies()[name].use
		own := c.entryOf(name)
		pol.everywhere = p.HasRules() && !isRouteRoleList(own, routePolicies[name])
		p.byName[name] = pol
	}

	c.review(p, entries)
	p.findings = c.findings
	return p
}

// isRouteRoleList reports whether an entry, which may be nil, is a plain list of roles for a route's policy.
// Only a route's policy has default roles.
func isRouteRoleList(e *entry, defaultRoles []string) bool {
	return e != nil && e.form == formRoles && defaultRoles != nil
}

func (c *compiler) digest() string {
	if len(c.set) == 0 && !c.oldDefaults {
		return ""
	}
	rules := fmt.Appendln(nil, c.oldDefaults)
	for _, name := range slices.Sorted(maps.Keys(c.set)) {
		rules = fmt.Appendf(rules, "%q %q\n", name, c.set[name].text)
	}
	return fmt.Sprintf("%.6x", sha256.Sum256(rules))
}

// entryOf returns the entry that sets a rule by its name, or else by its old name.
func (c *compiler) entryOf(name string) *entry {
	if e := c.set[name]; e != nil {
		return e
	}

	// An entry under the old name does not count if it only refers to the new name.
	old := cinderPolicies()[name].oldName
	if e := c.set[old]; old != "" && e != nil && strings.Trim(e.text, `()[]" `) != "rule:"+name { //mutant:old-policy-name-ignored
		return e
	}
	return nil
}

// policy returns the rule that decides on requests.
func (c *compiler) policy(p *Policies, name string) *policy {
	roles := c.roles[name]

	// A rule that a file sets for this policy takes precedence.
	if e := c.entryOf(name); e != nil {
		l := c.link(name)
		pol := &policy{rule: l.rule, text: l.text, from: e}
		if e.form == formRoles {
			pol.roles = e.roles
		}
		return pol
	}

	// With the rules of oslo.policy, a file can also change the policy through a rule that it refers to.
	_, ofCinder := cinderPolicies()[name]
	switch {
	case !p.HasRules(): // the default applies, see below
	case name == policyAdminMetadata: // it sees an administrator, whoever calls
		return inheritedPolicy(name, c.link(name), roles)
	case ofCinder:
		if l := c.link(name); l.from != nil || l.widened { //mutant:base-rule-reaches-nothing
			return inheritedPolicy(name, l, roles)
		}
	case slices.Contains(roles, RoleMember): // Cinder asks no policy here, and a cloud has its own roles
		return &policy{rule: rule.All(), text: "@"}
	default:
		return c.ownPolicy(name, roles)
	}

	// No file affects the policy, so Lockstep's default applies.
	if roles == nil {
		return &policy{rule: p.byName[PolicyAllProjects].rule, text: p.byName[PolicyAllProjects].text}
	}
	if p.HasRules() && cinderPolicies()[name].use == useRecord {
		return onOwnRecords(name, roles)
	}
	return rolePolicy(roles)
}

// rolePolicy returns a policy that allows the given roles.
func rolePolicy(roles []string) *policy {
	return &policy{rule: rule.Granted(roles...), text: listed(roles), roles: roles}
}

// onOwnRecords confines the roles of a project to its records, as Cinder's defaults do. A file may
// let such callers see all projects.
func onOwnRecords(name string, roles []string) *policy {
	everywhere := lockstepRoles(name, roles)
	if slices.Contains(roles, RoleAdmin) {
		everywhere = append(everywhere, RoleAdmin)
	}
	if cinderPolicies()[name].rule == ruleReader && !slices.Contains(roles, RoleViewer) {
		roles = Roles() // every caller reads the quota of their own project
	}

	owner, _ := rule.Parse("project_id:%(project_id)s") // it is valid
	confined := rule.All(rule.Granted(roles...), owner) //mutant:member-acts-on-all-that-it-sees
	return &policy{rule: rule.Any(rule.Granted(everywhere...), confined), text: listed(roles), roles: roles}
}

// lockstepRoles returns the roles of a policy that no cloud's file knows of. They keep their access unless a file
// sets the policy by name.
func lockstepRoles(name string, roles []string) (exempt []string) {
	if roles == nil || slices.Contains(roles, RoleOperator) {
		exempt = append(exempt, RoleOperator)
	}
	if slices.Contains(observation(), name) {
		exempt = append(exempt, RoleReader)
	}
	return exempt
}

// inheritedPolicy returns a policy of Cinder whose default a file has changed through a base rule.
func inheritedPolicy(name string, l *linked, roles []string) *policy {
	pol := &policy{rule: l.rule, text: l.text, from: l.from}

	// A group's replication concerns the whole cluster, so members get it only by name.
	stricterThanCinder := cinderPolicies()[name].rule == ruleMember && !slices.Contains(roles, RoleMember)
	if stricterThanCinder {
		pol.rule = rule.All(rule.Granted(RoleAdmin), pol.rule)
		pol.text = "([admin] and (" + pol.text + "))"
	}

	if exempt := lockstepRoles(name, roles); len(exempt) > 0 {
		pol.rule = rule.Any(rule.Granted(exempt...), pol.rule)
		pol.text += " or " + listed(exempt)
	}
	return pol
}

// ownPolicy returns one of Lockstep's own policies. An administrator must also pass each of its
// counterparts that a file has changed.
func (c *compiler) ownPolicy(name string, roles []string) *policy {
	pol := rolePolicy(roles)

	// Collect the rules that an administrator must pass.
	adminRules := []*rule.Rule{rule.Granted(RoleAdmin)}
	text := "[admin]"
	for _, other := range counterparts(name) {
		_, isPolicy := c.roles[other]
		l := c.link(other)
		isRoleList := isPolicy && l.own != nil && l.own.form == formRoles
		if l.from != nil && !isRoleList {
			adminRules = append(adminRules, l.rule) //mutant:v1-ignores-cinders-rules
			text += " and rule:" + other
			pol.from = cmp.Or(l.own, pol.from, l.from)
		}
	}
	if pol.from == nil { // no file has changed a counterpart
		return pol
	}

	// The other roles keep their access without those rules.
	others := slices.DeleteFunc(slices.Clone(roles), func(role string) bool { return role == RoleAdmin })
	if len(others) > 0 {
		text = "(" + text + ") or " + listed(others)
	}
	return &policy{rule: rule.Any(rule.Granted(others...), rule.All(adminRules...)), text: text, from: pol.from}
}
