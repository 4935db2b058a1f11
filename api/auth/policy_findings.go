package auth

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// FindingKind says what a [Finding] means for the cloud.
type FindingKind string

// The kinds of findings.
const (
	Refused  FindingKind = "refused"   // the rule cannot be honoured, so a node does not take the files
	NoEffect FindingKind = "no_effect" // Lockstep never asks the rule
	Warning  FindingKind = "warning"   // the rule applies, perhaps not as its author expects
)

// Finding is an error or a warning about one rule of a policy file.
type Finding struct {
	Kind FindingKind `json:"kind"`
	Rule string      `json:"rule"`
	File string      `json:"file"`
	Line int         `json:"line"`
	Why  string      `json:"why"`

	order int
}

// String returns the finding as one line. It has text from the file.
func (f Finding) String() string {
	if f.Kind == NoEffect {
		return fmt.Sprintf("%s:%d: %.80s has no effect: %s", f.File, f.Line, f.Rule, f.Why)
	}
	return fmt.Sprintf("%s:%d: %.80s: %s", f.File, f.Line, f.Rule, f.Why)
}

// maxFindingsOfOne bounds the findings of one kind about one rule.
const maxFindingsOfOne = 3

// note adds a finding about an entry, unless it is a duplicate or the entry has enough of that kind.
func (c *compiler) note(kind FindingKind, e *entry, format string, args ...any) {
	why := fmt.Sprintf(format, args...)
	key := noted{e, kind}
	earlier := c.noted[key]
	if len(earlier) >= maxFindingsOfOne || slices.Contains(earlier, why) {
		return
	}

	c.noted[key] = append(earlier, why)
	c.findings = append(c.findings, Finding{Kind: kind, Rule: e.name, File: e.file, Line: e.line, Why: why, order: e.order})
}

// noted is the key under which a compiler remembers the texts of its findings.
type noted struct {
	about *entry
	kind  FindingKind
}

// review adds the findings that need all policies, and sorts them.
func (c *compiler) review(p *Policies, entries []*entry) {
	for _, e := range entries {
		switch last := c.set[e.name]; {
		case last != e:
			c.note(NoEffect, e, "%s replaces it", last.place())
		case !c.used[e]:
			c.reviewUnused(e)
		case e.wasEmpty && e.form == formText:
			c.note(Warning, e, `an empty list allows everybody, as in oslo.policy: write "@" to confirm that, or "!" for no caller`)
		case e.wasEmpty && e.mistake == "" && !isOwnPolicy(e.name):
			c.note(Warning, e, `an empty list allows no caller, but in oslo.policy everybody: write "!" to confirm that, or "@" for everybody`)
		}
	}

	if p.HasRules() {
		c.reviewLosses(p, RoleAdmin, "give those who fail over the role operator, or set these policies in a file", isOwnPolicy)
		c.reviewLosses(p, RoleOperator, "add 'or role:lockstep_operator' if operators need that", isNeededByOperators)
		c.reviewFailover(p)
	}

	slices.SortStableFunc(c.findings, func(a, b Finding) int { return cmp.Compare(a.order, b.order) })
}

// isOwnPolicy reports whether a policy is one that Lockstep has added to Cinder's.
func isOwnPolicy(name string) bool { return strings.HasPrefix(name, ownPrefix) }

// isNeededByOperators reports whether an operator needs a policy to run and monitor the deployment.
func isNeededByOperators(name string) bool {
	if name == PolicyAllProjects || name == "volume:get_all" {
		return true
	}
	return slices.Contains(operation(), name) || slices.Contains(observation(), name)
}

// reviewUnused reports an entry that no policy uses. An entry that was written for Lockstep must be misspelt, and is
// refused. Any other is harmless: existing policy files have many names that Cinder itself no longer checks.
func (c *compiler) reviewUnused(e *entry) {
	_, isCinderPolicy := cinderPolicies()[e.name]
	isUnknownRoleList := e.form == formRoles && !isCinderPolicy
	if isUnknownRoleList || isOwnPolicy(e.name) {
		c.note(Refused, e, "policy %.80q is not known; there are %s", e.name, strings.Join(PolicyNames(), ", "))
		return
	}
	c.note(NoEffect, e, "%s", unused(e.name))
}

// reviewLosses warns about each oslo.policy rule that denies a role a policy which it has by default, and needs.
func (c *compiler) reviewLosses(p *Policies, role, advice string, needs func(name string) bool) {
	lost := map[*entry][]string{} // the names of the policies, by the entry that causes their loss
	for _, name := range PolicyNames() {
		e := p.byName[name].from
		if e == nil {
			continue // the default applies
		}
		isDeliberate := (e.form == formRoles && e.name == name) || isOwnPolicy(e.name)
		if isDeliberate {
			continue
		}
		if needs(name) && slices.Contains(c.roles[name], role) && !p.Allows(name, []string{role}) {
			lost[e] = append(lost[e], name)
		}
	}

	for e, names := range lost {
		const failover = "lockstep:failovers:create"
		what := names[0] // the example for the message; the loss of the failover matters most
		if slices.Contains(names, failover) {
			what = failover
		}
		if len(names) > 1 {
			what += fmt.Sprintf(" and %d more policies", len(names)-1)
		}
		c.note(Warning, e, "a caller with only the role %s loses %s: %s", role, what, advice)
	}
}

// reviewFailover warns if a file keeps operators from Cinder's failover, but not from Lockstep's.
func (c *compiler) reviewFailover(p *Policies) {
	const ours, theirs = "lockstep:failovers:create", "volume:failover_host"
	operator := []string{RoleOperator}
	if e := c.set[theirs]; e != nil && c.set[ours] == nil && !p.Allows(theirs, operator) {
		c.note(Warning, e, "the role operator can still fail over with the CLI and the web UI: set %s to change that", ours)
	}
}
