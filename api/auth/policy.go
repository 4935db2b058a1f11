package auth

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/api/auth/internal/rule"
)

// Policies that do not belong to a single route.
const (
	// PolicyAllProjects is Cinder's name for access to the records of all projects.
	PolicyAllProjects = "context_is_admin"
	// PolicyAny allows every caller that has a role.
	PolicyAny = "lockstep:authenticated"

	// policyAdminMetadata is the one policy that Cinder asks in the name of an administrator.
	policyAdminMetadata = "volume:update_volume_admin_metadata"
)

// maxMistakes bounds the mistakes that one error lists. Each may name all policies.
const maxMistakes = 10

// Policies say who may do what. The names are those of Cinder's oslo.policy, plus lockstep:* for
// Lockstep's own features. They never change once they are read.
type Policies struct {
	byName   map[string]*policy
	isAdmin  *rule.Rule // decides the credential is_admin; nil without rules of oslo.policy
	findings []Finding
	digest   string
}

// policy is one compiled policy.
type policy struct {
	rule  *rule.Rule
	text  string   // the rule, for people
	roles []string // nil unless the rule is a list of Lockstep's roles
	from  *entry   // the rule of a file that sets or changes it; nil for a default
	use   string   // as in cinder.txt

	// everywhere says that the policy applies wherever Cinder asks it. Otherwise it guards only
	// its own routes, as lists of roles always have.
	everywhere bool
}

// PolicyFiles names the files whose rules override the defaults. Later rules win.
type PolicyFiles struct {
	File string   // in YAML or JSON; may be empty
	More []string // further files, which follow it
	Dirs []string // their files follow, each directory's in the order of their names

	// OldDefaults also allows what Cinder's deprecated defaults do, as with
	// [oslo_policy] enforce_new_defaults = false.
	OldDefaults bool
}

//nolint:gochecknoglobals // a table of constants, which Go cannot have
var defaultPolicies = sync.OnceValue(func() *Policies { return compile(nil, PolicyFiles{}) })

// DefaultPolicies returns the policies that apply unless a file overrides them.
func DefaultPolicies() *Policies { return defaultPolicies() }

// PolicyNames returns the names of all policies, sorted.
func PolicyNames() []string {
	return slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(defaults())), maps.Keys(details()))))
}

// LoadPolicies returns the default policies with the overrides from files. It fails if a rule
// cannot be honoured.
func LoadPolicies(files PolicyFiles, read ReadFile) (*Policies, error) {
	entries, err := files.entries(read)
	if err != nil {
		return nil, err
	}
	p := compile(entries, files)
	var errs []error
	for _, f := range p.findings {
		if f.Kind == Refused && len(errs) < maxMistakes { //mutant:unhonoured-rule-accepted
			errs = append(errs, errors.New(f.String()))
		}
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	return p, nil
}

// CheckPolicies returns all that is to say about the rules in files, in their order. The error
// is for a file that cannot be read as names with rules. [LoadPolicies] accepts the files unless
// there is an error, or a finding of the kind [Refused].
func CheckPolicies(files PolicyFiles, read ReadFile) ([]Finding, error) {
	entries, err := files.entries(read)
	if err != nil {
		return nil, err
	}
	return compile(entries, files).findings, nil
}

// ReadPolicies is [LoadPolicies] for one file.
func ReadPolicies(path string, read ReadFile) (*Policies, error) {
	return LoadPolicies(PolicyFiles{File: path}, read)
}

// ParsePolicies is like [ReadPolicies] for content in memory. Errors mention path.
func ParsePolicies(path string, content []byte) (*Policies, error) {
	if path == "" {
		path = "policies"
	}
	return ReadPolicies(path, func(string) ([]byte, error) { return content, nil })
}

// Known reports whether a policy exists.
func (p *Policies) Known(name string) bool { return p.byName[name] != nil }

// HasRules reports whether rules of oslo.policy apply, and not only lists of roles.
func (p *Policies) HasRules() bool { return p.isAdmin != nil }

// Findings returns the rules without effect, and the warnings.
func (p *Policies) Findings() []Finding { return slices.Clone(p.findings) }

// Digest returns a short text that is the same for the same rules, wherever their files are. It
// is empty for the defaults.
func (p *Policies) Digest() string { return p.digest }

// Rules returns the roles that satisfy each policy, as [Policies.Allows] judges them.
func (p *Policies) Rules() map[string][]string {
	rules := make(map[string][]string, len(p.byName))
	for name, pol := range p.byName {
		rules[name] = slices.Clone(pol.roles)
		if pol.roles == nil {
			rules[name] = slices.DeleteFunc(Roles(), func(role string) bool { return !p.Allows(name, []string{role}) })
		}
	}
	return rules
}

// Applied is the rule of one policy, for people.
type Applied struct {
	Policy string `json:"policy"`
	Rule   string `json:"rule"`           // a list in brackets stands for Lockstep's roles
	From   string `json:"from,omitempty"` // file and line of the rule that sets or changes it
}

// Applied returns the rules of all policies, sorted.
func (p *Policies) Applied() []Applied {
	var all []Applied
	for _, name := range slices.Sorted(maps.Keys(p.byName)) {
		pol := p.byName[name]
		all = append(all, Applied{Policy: name, Rule: pol.text, From: pol.from.place()})
	}
	return all
}

// Allows reports whether a policy lets a caller with Lockstep's roles, and without others, act on
// a record of their own. No role satisfies an unknown policy.
func (p *Policies) Allows(policy string, roles []string) bool {
	r := p.RightsOf(Caller{User: "user", Project: "project", Roles: roles})
	return r.Allows(policy, r.Own())
}
