package web

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
)

// Refusal codes for authentication and authorization.
const (
	codeUnauthorized fsm.Code = "unauthorized"         // missing or invalid token
	codeForbidden    fsm.Code = "forbidden"            // a policy rejects the caller
	codeIdentity     fsm.Code = "identity_unavailable" // the token cannot be checked now
)

// Access holds the access rules of a route.
type Access struct {
	Public   bool                // open to everyone, without authentication
	Policies []string            // every one must allow the caller, checked in this order
	List     []string            // replaces Policies if the path says detail instead of an ID
	InPath   map[string][]string // policies by the action in the path
	InBody   map[string][]string // policies by the action that the body names

	// Judges says that the handler applies those of [Exchange.Guards] that depend on a record.
	Judges bool
}

// Anyone returns the rules of a route that is open to everyone.
func Anyone() Access { return Access{Public: true} }

// Needs returns the rules of a route whose policies must all allow the caller.
func Needs(policies ...string) Access { return Access{Policies: policies} }

// CheckAccess returns an error for each route without policies and for each unknown
// policy.
func CheckAccess(routes []Route) error {
	var errs []error
	known := auth.DefaultPolicies()
	for _, rt := range routes {
		policies := rt.policies()
		if !rt.Public && len(policies) == 0 {
			errs = append(errs, fmt.Errorf("route %s %s: no policy says who may use it", rt.Method, rt.Path))
		}
		for _, policy := range policies {
			if !known.Known(policy) {
				errs = append(errs, fmt.Errorf("route %s %s: policy %q is not known", rt.Method, rt.Path, policy))
			}
		}
	}
	return errors.Join(errs...)
}

// policies returns every policy that the route can require.
func (a Access) policies() []string {
	all := slices.Concat(a.Policies, a.List)
	for _, by := range []map[string][]string{a.InPath, a.InBody} {
		for _, policies := range by {
			all = append(all, policies...)
		}
	}
	return all
}

// unnamedAction returns the policies for an action that the route does not list. The handler should reject such an
// action. If it does not, only an administrator is allowed.
func unnamedAction() []string { return []string{auth.PolicyAllProjects} }

// Authenticate identifies the caller, once per request.
func (x *Exchange) Authenticate() error {
	if x.known || x.unchecked != nil {
		return x.unchecked
	}
	if x.mw.Authenticator == nil {
		x.believe()
		return nil
	}

	token := x.Request.Header.Get("X-Auth-Token")
	if bearer, ok := bearerOf(x.Request); ok && token == "" {
		token = bearer
	}

	// Access rules see the path without the prefix of a proxy, which a client may have chosen.
	policies := x.mw.Policies()
	shown := auth.Request{
		Token: token, ServiceToken: x.Request.Header.Get("X-Service-Token"), Method: x.Request.Method, Path: x.Path, ForRules: policies.HasRules(),
		Hurried: x.Request.UserAgent() == client.UserAgent,
	}
	caller, err := x.callerOf(shown)
	if errors.Is(err, auth.ErrUnavailable) || errors.Is(err, auth.ErrBusy) {
		x.mw.Log.Warn("authentication unavailable", "request", x.ID, "error", err)
		x.unchecked = unavailable(err)
		return x.unchecked
	}
	if err != nil {
		return x.Unauthorized()
	}

	x.User, x.UserName, x.Project = caller.User, caller.Name, caller.Project
	if !caller.ByService { //mutant:unproven-service-counts
		shown.ServiceToken = ""
	}
	x.shown, x.until = shown, caller.Until
	x.is(caller, policies)

	// Operators have no limit on concurrent requests, so that users cannot lock them out.
	if x.Operates() {
		return nil
	}
	err = x.hold(x.mw.running, 1) //mutant:requests-under-way-without-bound
	x.known = err == nil
	return err
}

// callerOf returns the caller that the token of a request identifies. The holder of this node's key may read /v1
// without a token, because it can read the data directory anyway. So diagnostics work without Keystone.
func (x *Exchange) callerOf(shown auth.Request) (auth.Caller, error) {
	switch {
	case x.reads() && strings.HasPrefix(x.Path, "/v1/") && x.mw.FromItself != nil && x.mw.FromItself(x.Request):
		return auth.Caller{User: "lockstep-doctor", Roles: []string{auth.RoleReader}}, nil
	case shown.Token != "":
		return auth.Identify(x.Waiting(), x.mw.Authenticator, shown)
	}
	return auth.Caller{}, errors.New("there is no token")
}

// Credential returns the X-Auth-Token with which other OpenStack services are asked for the caller. They
// get an invalid one in place of an emergency token, because an empty one selects the node's own account.
func (x *Exchange) Credential() string {
	if auth.IsLocalToken(x.shown.Token) {
		return "none"
	}
	return x.RelayCredential()
}

// RelayCredential returns what authenticated the caller, as the X-Auth-Token for another node.
func (x *Exchange) RelayCredential() string {
	if x.TrustsClients() && x.User != "" {
		return x.User + ":" + x.Project
	}
	return x.shown.Token
}

// ByService reports whether a service acts for the caller, whose own token may then have expired.
func (x *Exchange) ByService() bool { return x.shown.ServiceToken != "" }

// KnowsServices reports whether a service could prove that it acts for a user.
func (x *Exchange) KnowsServices() bool {
	_, ok := x.mw.Authenticator.(*auth.Keystone)
	return ok
}

// TrustsClients reports whether the server believes the name that a client gives.
func (x *Exchange) TrustsClients() bool { return x.mw.Authenticator == nil }

// Ambiguous reports whether the headers carry more than one identity. A proxy in front
// may have checked a different one than this node would use, so the server rejects them
// all.
func (x *Exchange) Ambiguous() bool {
	for _, name := range []string{"X-Auth-Token", "X-Service-Token", "Authorization"} {
		if len(x.Request.Header.Values(name)) > 1 { //mutant:first-of-two-tokens
			return true
		}
	}
	token := x.Request.Header.Get("X-Auth-Token")
	bearer, ok := bearerOf(x.Request)
	return ok && token != "" && bearer != token
}

// bearerOf returns the token in the header Authorization. The scheme ignores case (RFC 9110,
// section 11.1).
func bearerOf(r *http.Request) (token string, ok bool) {
	scheme, token, ok := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimLeft(token, " "), ok && strings.EqualFold(scheme, "Bearer")
}

// is records the caller's roles and the policies that apply.
func (x *Exchange) is(caller auth.Caller, policies *auth.Policies) {
	x.Conn().Prove(connlimit.User)
	x.known, x.roles, x.rights = true, caller.Roles, policies.RightsOf(caller)
	x.Admin = x.rights.Allows(auth.PolicyAllProjects, x.rights.Own())
}

// believe accepts the identity that the caller claims, as noauth does. Without an Admin function, every caller counts
// as an administrator. With one, users who are not administrators get the role member.
func (x *Exchange) believe() {
	policies, caller := x.mw.Policies(), auth.Caller{User: x.User, Project: x.Project, Roles: []string{auth.RoleMember}}
	switch {
	case x.mw.Admin == nil && !policies.HasRules():
		x.Conn().Prove(connlimit.User)
		x.known, x.Admin = true, true
		return
	case x.mw.Admin == nil || x.mw.Admin(x.User):
		caller.Roles = []string{auth.RoleAdmin}
	}
	x.is(caller, policies)
}

// Unauthorized returns the refusal of a caller without a valid token, and tells the client
// how to authenticate.
func (x *Exchange) Unauthorized() error {
	if x.mw.Authenticator != nil {
		x.Header().Set("WWW-Authenticate", x.mw.Authenticator.Challenge())
	}
	return unauthorized()
}

func unauthorized() error {
	return &Fault{Status: http.StatusUnauthorized, Code: codeUnauthorized, Message: "Authentication required"}
}

// unavailable returns the refusal for a token that cannot be checked now.
func unavailable(why error) error {
	message := "Keystone is temporarily unavailable." // scripts match these words of keystonemiddleware
	if errors.Is(why, auth.ErrBusy) {                 // the request never reached Keystone
		message = "Too many tokens are being checked. Repeat the request in a few seconds."
	}
	if errors.Is(why, auth.ErrServiceAccount) {
		message = "Keystone does not accept Lockstep's service account, so no token can be checked. " +
			"An operator must correct its password, its roles or auth.keystone: see the node's log."
	}
	return &Fault{Status: http.StatusServiceUnavailable, Code: codeIdentity, Message: message}
}

// authorize returns the policies that allow the request, or an error if one rejects it.
func (x *Exchange) authorize(a Access) (policies []string, err error) {
	if a.Public {
		return nil, nil
	}
	if err := x.Authenticate(); err != nil {
		return nil, err
	}
	if x.rights == nil { // without policies every caller may do everything
		return nil, nil
	}

	// Choose the policies that apply: some routes have others for a detailed list, or for each action.
	policies = a.Policies
	id := x.Param("id") + x.Param("name")
	switch {
	case a.List != nil && id == "detail":
		policies = a.List
	case a.InPath != nil:
		policies, _ = byAction(a.InPath, []string{x.Param("action")})
	case a.InBody != nil:
		actions, err := x.actions()
		if err != nil {
			return nil, err
		}
		var named bool
		policies, named = byAction(a.InBody, actions)
		if !named && x.Allowed(policies...) != nil {
			return nil, x.noSuchAction() // every caller may learn this
		}
	case len(policies) == 0: // an unknown route
		policies = []string{auth.PolicyAny}
	}

	err = x.judge(a, policies)
	if err != nil && !x.reads() {
		_, _ = x.Read() // the record of the refusal says what the caller wanted
	}
	return policies, err
}

// byAction returns the policies of all named actions. It reports whether there is at
// least one action and the table has them all.
func byAction(table map[string][]string, actions []string) (policies []string, named bool) {
	if len(actions) == 0 {
		return unnamedAction(), false
	}
	named = true
	for _, action := range actions {
		of, ok := table[action]
		if !ok {
			of, named = unnamedAction(), false
		}
		policies = append(policies, of...)
	}
	return policies, named
}

// noSuchAction returns the error for a body that names no action or an unknown one.
func (x *Exchange) noSuchAction() error {
	name, _, err := x.Action()
	return cmp.Or(err, NoAction(name))
}

// actions returns the names of all fields in the body, sorted.
func (x *Exchange) actions() ([]string, error) {
	raw, err := x.Read()
	if err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(raw, &fields) // the handler reports malformed JSON
	var names []string
	for name := range fields {
		names = append(names, name)
	}
	slices.Sort(names)
	return names, nil
}
