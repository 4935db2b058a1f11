package auth

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/auth/internal/rule"
)

// Target is the owner of what a request acts on.
type Target struct {
	Project string
	User    string // empty if the request acts on the project itself, as on its quota
}

// Rights are the policies as they apply to one caller.
type Rights struct {
	policies *Policies
	caller   rule.Credentials
}

// RightsOf returns what a caller may do.
func (p *Policies) RightsOf(c Caller) *Rights {
	if c.insteadOfRules != nil && p.HasRules() {
		return c.insteadOfRules.RightsOf(c)
	}

	r := &Rights{policies: p}
	if c.claims != nil {
		r.caller = *c.claims
	} else if p.HasRules() {
		r.caller.Own.Roles = inKeystone(c.Roles)
	}
	r.caller.Granted = c.Roles
	r.caller.Own.User = c.User
	r.caller.Own.Project = c.Project

	if p.HasRules() {
		r.caller.IsAdmin = rule.Bool(p.isAdmin.Holds(&r.caller, r.itself()))
	}
	return r
}

// inKeystone returns the roles that a caller from a file of tokens would have in Keystone, where
// admin implies member, and member implies reader.
func inKeystone(roles []string) (names []string) {
	for _, role := range roles {
		switch role {
		case RoleAdmin:
			names = append(names, "admin", "member", "reader")
		case RoleOperator:
			names = append(names, role, "lockstep_operator", "member", "reader")
		case RoleMember:
			names = append(names, "member", "reader")
		case RoleReader:
			names = append(names, "lockstep_reader", "reader")
		case RoleViewer:
			names = append(names, role, "reader")
		}
	}
	return names
}

// allProjects is a target that matches no caller. The empty ID would match a token without a project.
const allProjects = "(all projects)"

// itself returns the target of [PolicyAllProjects], for which Cinder passes the credentials.
func (r *Rights) itself() *rule.Target {
	return &rule.Target{Project: r.caller.Own.Project, User: r.caller.Own.User, Domain: r.caller.Domain, HasDomain: true}
}

// Own returns the target of a request that acts on no record.
func (r *Rights) Own() Target { return Target{Project: r.caller.Own.Project, User: r.caller.Own.User} }

// Allows reports whether a policy lets the caller act on a record. A policy that Cinder asks
// without a record sees [Rights.Own] instead. An unknown policy allows nothing.
func (r *Rights) Allows(policy string, record Target) bool {
	pol := r.policies.byName[policy]
	if pol == nil {
		return false
	}
	if pol.use != useRecord {
		record = r.Own()
	}

	caller := r.caller
	target := rule.Target{Project: record.Project, User: record.User, NoUser: record.User == ""}
	switch policy {
	case PolicyAllProjects: // this policy defines is_admin, so it cannot depend on it
		caller.IsAdmin = ""
		target = *r.itself()
	case policyAdminMetadata: // Cinder checks it with an elevated context
		caller.IsAdmin = rule.Bool(true)
		caller.Own.Roles = append(slices.Clip(caller.Own.Roles), "admin")
	}
	return pol.rule.Holds(&caller, &target)
}

// AllowsForAll reports whether a policy lets the caller act on the records of all projects at once. A check of the
// target's project or user does not hold for that.
func (r *Rights) AllowsForAll(policy string) bool {
	pol := r.policies.byName[policy]
	return pol != nil && pol.rule.Holds(&r.caller, &rule.Target{Project: allProjects, NoUser: true})
}

// Everywhere reports whether a policy applies wherever Cinder asks it. A list of roles guards only
// the routes that name its policy.
func (r *Rights) Everywhere(policy string) bool {
	pol := r.policies.byName[policy]
	return pol == nil || pol.everywhere
}

// Late reports whether a route cannot judge a policy by the caller alone, because it depends on a
// record, or only hides fields.
func (r *Rights) Late(policy string) bool {
	pol := r.policies.byName[policy]
	return pol != nil && pol.everywhere && (pol.use == useRecord || pol.use == useField)
}

// Changed reports whether a file sets a policy, or a rule that its default refers to.
func (r *Rights) Changed(policy string) bool {
	pol := r.policies.byName[policy]
	return pol == nil || pol.from != nil
}

// HasRules is [Policies.HasRules].
func (r *Rights) HasRules() bool { return r.policies.HasRules() }
