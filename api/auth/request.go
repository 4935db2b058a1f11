package auth

import (
	"context"
	"regexp"
	"slices"
	"strings"
)

// Request is what decides who the caller of an HTTP request is.
type Request struct {
	Token        string // of the user
	ServiceToken string // of a service that acts for the user; may be empty
	Method, Path string

	// ForRules says that rules of oslo.policy will judge the caller. They see the token's own roles
	// and scope, so a token for a domain or the system is valid without one of Lockstep's roles.
	ForRules bool

	// Hurried says that the client soon treats a node that has not answered as down, and repeats its request.
	Hurried bool
}

// Identify returns the caller of a request, with the errors of [Authenticator]. Only
// [Keystone] knows service tokens and access rules. Any other authenticator judges the user's
// token alone.
func Identify(ctx context.Context, a Authenticator, r Request) (Caller, error) {
	if k, ok := a.(*Keystone); ok {
		return k.identify(ctx, r)
	}
	return a.Authenticate(ctx, r.Token)
}

// identify checks both tokens of a request within one time limit. A second token must be
// valid, and grants nothing unless it has the role of a service.
func (k *Keystone) identify(ctx context.Context, r Request) (Caller, error) {
	if IsLocalToken(r.Token) {
		return k.identifyLocally(ctx, r.Token)
	}
	if IsLocalToken(r.ServiceToken) {
		return Caller{}, ErrUnauthorized
	}

	limit := keystoneTimeout
	if r.Hurried {
		limit = hurriedTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	// Check the service token first: with a valid one, the user's token may have expired.
	var second answer
	if r.ServiceToken != "" {
		second = k.check(ctx, question{token: r.ServiceToken})
	}
	byService := second.service && second.rules.allow(r) //mutant:any-token-is-a-service
	if !byService && second.err != nil {
		return Caller{}, second.err
	}

	user := k.check(ctx, question{token: r.Token, mayBeExpired: byService})
	if r.ForRules && user.scoped {
		claims := user.claims
		claims.Service = second.claims.Own
		user.caller.claims, user.err = &claims, nil
	}

	switch {
	case user.err != nil:
		return Caller{}, user.err
	case byService: // it has checked the user's expiry and access rules when its own work began
		user.caller.ByService, user.caller.Until = true, second.caller.Until
	case !user.rules.allow(r): //mutant:access-rules-ignored
		return Caller{}, ErrUnauthorized
	}
	return user.caller, nil
}

// accessRules are the requests to which an application credential is limited. Nil allows
// every request, and an empty list none.
type accessRules []accessRule

type accessRule struct {
	Service string `json:"service"`
	Method  string `json:"method"`
	Path    string `json:"path"`
}

func (rules accessRules) allow(r Request) bool {
	ours := []string{"block-storage", "block-store", "volume", "volumev3"} // the type in a catalog, and its aliases
	return rules == nil || slices.ContainsFunc(rules, func(rule accessRule) bool {
		return slices.Contains(ours, rule.Service) && rule.Method == r.Method && rule.covers(r.Path)
	})
}

// placeholder is a name in braces, which stands for one step of a path.
var placeholder = regexp.MustCompile(`\{[^}]*\}`)

// covers reports whether a path fits the rule, in which * is one step and ** is anything.
func (rule accessRule) covers(path string) bool {
	const step = `[^/]+`
	wildcards := strings.NewReplacer(`\*\*`, `.*`, `\*`, step)
	parts := placeholder.Split(rule.Path, -1)
	for i, part := range parts {
		parts[i] = wildcards.Replace(regexp.QuoteMeta(part))
	}
	fits, err := regexp.MatchString("^"+strings.Join(parts, step)+"$", path)
	return err == nil && fits
}
