package web

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/auth"
)

// Sees reports whether the caller may see a project's records. A caller without a
// project sees none, not even those of another such caller.
func (x *Exchange) Sees(project string) bool {
	return x.Admin || project == x.Project && project != ""
}

// AllowedForAll is like [Exchange.Allowed] for a request that acts on all projects.
func (x *Exchange) AllowedForAll(policies ...string) error {
	for _, policy := range policies {
		if x.rights != nil && !x.rights.AllowsForAll(policy) {
			return forbidden(policy)
		}
	}
	return nil
}

// judge applies the policies of a route, except those that its handler answers for.
func (x *Exchange) judge(a Access, policies []string) error {
	x.guards = policies
	for _, policy := range policies {
		if a.Judges && x.rights.Late(policy) {
			continue
		}
		if err := x.Allowed(policy); err != nil {
			return err
		}
	}
	return nil
}

// Guards returns the policies of the route.
func (x *Exchange) Guards() []string { return x.guards }

// HasRules reports whether rules of oslo.policy apply to the caller.
func (x *Exchange) HasRules() bool { return x.rights != nil && x.rights.HasRules() }

// Allowed returns an error that names the first policy that rejects the caller. Rules see the
// record in ActsOn. Without policies the caller may do everything.
func (x *Exchange) Allowed(policies ...string) error {
	return permitted(x.rights, x.ActsOn, policies)
}

// Also is [Exchange.Allowed] for a policy that Cinder asks beside that of the route, about a record
// or else about the caller. It ignores a list of roles that guards routes of its own.
func (x *Exchange) Also(policy string, record *auth.Target) error {
	if x.rights == nil || !x.rights.Everywhere(policy) {
		return nil
	}
	return permitted(x.rights, record, []string{policy})
}

// AlsoAsInCinder is [Exchange.Also] for a route of Lockstep's own, which does what the policy
// guards in Cinder. It applies only what a file has changed. No cloud's file knows of operators,
// so they pass.
func (x *Exchange) AlsoAsInCinder(policy string, record *auth.Target) error {
	if x.rights == nil || !x.rights.Changed(policy) || slices.Contains(x.roles, auth.RoleOperator) {
		return nil
	}
	return x.Also(policy, record)
}

// permitted returns an error that names the first policy that the rights do not satisfy. A nil
// record is one of the caller's own.
func permitted(rights *auth.Rights, record *auth.Target, policies []string) error {
	if rights == nil {
		return nil
	}
	target := rights.Own()
	if record != nil {
		target = *record
	}
	for _, policy := range policies {
		if !rights.Allows(policy, target) {
			return forbidden(policy)
		}
	}
	return nil
}

func forbidden(policy string) error {
	return &Fault{Status: http.StatusForbidden, Code: codeForbidden, Message: fmt.Sprintf("Policy doesn't allow %s to be performed.", policy)}
}
