package auth

import (
	"cmp"
	_ "embed"
	"strings"
	"sync"
)

//go:embed cinder.txt
var cinderTable string

// Uses of a policy in cinder.txt.
const (
	useRecord = "record"
	useField  = "field"
	useLacks  = "no-" // and the feature
)

// The base rules for the members and the readers of a project.
const (
	ruleMember = "rule:xena_system_admin_or_project_member"
	ruleReader = "rule:xena_system_admin_or_project_reader"
)

// cinderPolicy is a line of cinder.txt.
type cinderPolicy struct {
	use, rule        string
	oldRule, oldName string // empty unless they are deprecated
}

// cinderPolicies returns Cinder's policies by name. The caller must not change them.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var cinderPolicies = sync.OnceValue(func() map[string]cinderPolicy {
	short := map[string]string{"admin": "rule:admin_api", "owner": "rule:admin_or_owner", "member": ruleMember, "reader": ruleReader}
	all := map[string]cinderPolicy{}
	for line := range strings.Lines(cinderTable) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		f := append(strings.Split(strings.TrimSpace(line), " | "), "", "")
		all[f[0]] = cinderPolicy{use: f[1], rule: cmp.Or(short[f[2]], f[2]), oldRule: cmp.Or(short[f[3]], f[3]), oldName: f[4]}
	}
	return all
})

// unused returns why Lockstep never asks a rule with a name.
func unused(name string) string {
	c, known := cinderPolicies()[name]
	switch feature, lacks := strings.CutPrefix(c.use, useLacks); {
	case lacks && feature == "request":
		return "Lockstep serves no request that needs it"
	case lacks:
		return "Lockstep has no " + feature
	case name == ruleDefault:
		return "it applies only where a rule refers to one that is not defined"
	case known:
		return "no policy in use refers to it"
	}
	for _, c := range cinderPolicies() {
		if c.oldName == name {
			return "the policies that have replaced it have rules of their own"
		}
	}
	return "Cinder has no such policy, and no policy in use refers to it"
}
