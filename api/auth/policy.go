package auth

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/api/yamlfile"
)

// Policies that do not belong to a single route.
const (
	// PolicyAllProjects is Cinder's name for access to the records of all projects.
	PolicyAllProjects = "context_is_admin"
	// PolicyAny allows every caller that has a role.
	PolicyAny = "lockstep:authenticated"
)

// maxMistakes bounds the mistakes that one error lists. Each may name all policies.
const maxMistakes = 10

// Policies map each policy to the roles that satisfy it. The names are those of Cinder's
// oslo.policy, plus lockstep:* for Lockstep's own features.
type Policies struct {
	rules map[string][]string
}

// DefaultPolicies returns the policies that apply unless a file overrides them.
func DefaultPolicies() *Policies { return &Policies{rules: defaults()} }

// PolicyNames returns the names of all policies, sorted.
func PolicyNames() []string {
	return slices.Sorted(maps.Keys(defaults()))
}

// Known reports whether a policy exists.
func (p *Policies) Known(name string) bool {
	_, ok := p.rules[name]
	return ok
}

// Rules returns the roles that satisfy each policy.
func (p *Policies) Rules() map[string][]string { return maps.Clone(p.rules) }

// Allows reports whether one of the roles satisfies a policy. No role satisfies an
// unknown policy.
func (p *Policies) Allows(policy string, roles []string) bool {
	return slices.ContainsFunc(p.rules[policy], func(role string) bool { return slices.Contains(roles, role) })
}

// ReadFile returns the content of a file. It fails if other users could change the file,
// because they could then grant themselves access.
type ReadFile func(path string) ([]byte, error)

// ReadPolicies returns the default policies with the overrides from a file.
func ReadPolicies(path string, read ReadFile) (*Policies, error) {
	content, err := read(path)
	if err != nil {
		return nil, err
	}
	return ParsePolicies(path, content)
}

// ParsePolicies is like [ReadPolicies] for content in memory. Errors mention path.
func ParsePolicies(path string, content []byte) (*Policies, error) {
	var overrides map[string][]string
	if err := decode(path, content, &overrides); err != nil {
		if _, named := errors.AsType[*yamlfile.Error](err); named {
			return nil, err
		}
		if hasOsloRule(content) {
			return nil, fmt.Errorf("%w: the rules of oslo.policy are not read: give each policy a list of roles, such as [admin]", err)
		}
		return nil, fmt.Errorf("%w: must be names of policies with lists of roles", err)
	}
	p := DefaultPolicies()
	var errs []error
	for name, roles := range overrides {
		if !p.Known(name) {
			errs = append(errs, fmt.Errorf("%s: policy %q is not known; there are %s", path, name, strings.Join(PolicyNames(), ", ")))
			continue
		}
		for _, role := range roles {
			if !slices.Contains(Roles(), role) {
				errs = append(errs, fmt.Errorf("%s: %s: role %q is not known; there are %s", path, name, role, strings.Join(Roles(), ", ")))
			}
		}
		p.rules[name] = roles
	}
	if len(errs) > 0 {
		slices.SortFunc(errs, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
		return nil, errors.Join(errs[:min(len(errs), maxMistakes)]...)
	}
	return p, nil
}

// hasOsloRule reports whether a policy has a value such as "rule:admin_api".
func hasOsloRule(content []byte) bool {
	root, err := yamlfile.Parse(content)
	if err != nil {
		return false
	}
	values, _ := yamlfile.Value(root).(map[string]any)
	return slices.ContainsFunc(slices.Collect(maps.Values(values)), func(value any) bool {
		rule, _ := value.(string)
		return rule == "@" || rule == "!" || strings.Contains(rule, ":")
	})
}

// decode parses YAML strictly. The content may be empty. Errors give the line number but
// not the text, because lines near a mistake may contain hashes.
func decode(path string, content []byte, into any) error {
	root, err := yamlfile.Parse(content)
	if err == nil {
		err = yamlfile.Decode(root, into)
	}
	if err == nil {
		return nil
	}
	if mistake, ok := errors.AsType[*yamlfile.Error](err); ok {
		return fmt.Errorf("%s:%d: %w", path, max(mistake.Line, 1), mistake)
	}
	line, message := 0, "is not valid YAML"
	if located, ok := errors.AsType[yaml.Error](err); ok {
		message = located.GetMessage()
		if before, value, quotes := strings.Cut(message, `"`); quotes && strings.Contains(value, "lockstep_") {
			message = before + "(a token)" // it may be in the wrong place
		}
		if at := located.GetToken(); at != nil && at.Position != nil {
			line = at.Position.Line
		}
	}
	return fmt.Errorf("%s:%d: %s", path, line, message)
}
