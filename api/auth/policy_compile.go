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
	routed := defaults()
	if c.oldDefaults || slices.ContainsFunc(entries, func(e *entry) bool {
		return c.set[e.name] == e && (e.form != formRoles || routed[e.name] == nil)
	}) {
		p.isAdmin = c.link(PolicyAllProjects).rule
	}

	p.byName[PolicyAllProjects] = c.policy(p, PolicyAllProjects) // others may stand for it
	for _, name := range PolicyNames() {
		pol := c.policy(p, name)
		pol.use = cinderPolicies()[name].use
		own := c.entryOf(name)
		pol.everywhere = p.HasRules() && (own == nil || own.form != formRoles || routed[name] == nil)
		p.byName[name] = pol
	}

	c.review(p, entries)
	p.findings = c.findings
	return p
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
	case !p.HasRules():
	case name == policyAdminMetadata: // it sees an administrator, whoever calls
		return changed(name, c.link(name), roles)
	case ofCinder:
		if l := c.link(name); l.from != nil || l.widened { //mutant:base-rule-reaches-nothing
			return changed(name, l, roles)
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
	return granted(roles)
}

func granted(roles []string) *policy {
	return &policy{rule: rule.Granted(roles...), text: listed(roles), roles: roles}
}

// onOwnRecords confines the roles of a project to its records, as Cinder's defaults do. A file may
// let such callers see all projects.
func onOwnRecords(name string, roles []string) *policy {
	everywhere := kept(name, roles)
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

// kept returns the roles that no cloud's file knows of. They keep a policy unless a file names it.
func kept(name string, roles []string) (ours []string) {
	if roles == nil || slices.Contains(roles, RoleOperator) {
		ours = append(ours, RoleOperator)
	}
	if slices.Contains(observation(), name) {
		ours = append(ours, RoleReader)
	}
	return ours
}

// changed returns a policy of Cinder whose default a file has changed through a base rule.
func changed(name string, l *linked, roles []string) *policy {
	pol := &policy{rule: l.rule, text: l.text, from: l.from}
	// A group's replication concerns the whole cluster, so members get it only by name.
	if cinderPolicies()[name].rule == ruleMember && !slices.Contains(roles, RoleMember) {
		pol.rule, pol.text = rule.All(rule.Granted(RoleAdmin), pol.rule), "([admin] and ("+pol.text+"))"
	}
	if ours := kept(name, roles); len(ours) > 0 {
		pol.rule, pol.text = rule.Any(rule.Granted(ours...), pol.rule), pol.text+" or "+listed(ours)
	}
	return pol
}

// ownPolicy returns one of Lockstep's own policies. An administrator must also pass each of its
// counterparts that a file has changed.
func (c *compiler) ownPolicy(name string, roles []string) *policy {
	pol, admin, text := granted(roles), []*rule.Rule{rule.Granted(RoleAdmin)}, "[admin]"
	for _, other := range counterparts(name) {
		_, isPolicy := c.roles[other]
		if l := c.link(other); l.from != nil && (!isPolicy || l.own == nil || l.own.form != formRoles) {
			admin, text = append(admin, l.rule), text+" and rule:"+other //mutant:v1-ignores-cinders-rules
			pol.from = cmp.Or(l.own, pol.from, l.from)
		}
	}
	if pol.from == nil {
		return pol
	}
	others := slices.DeleteFunc(slices.Clone(roles), func(role string) bool { return role == RoleAdmin })
	if len(others) > 0 {
		text = "(" + text + ") or " + listed(others)
	}
	return &policy{rule: rule.Any(rule.Granted(others...), rule.All(admin...)), text: text, from: pol.from}
}
