package ui

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// lookPolicies returns the policies for what every page shows of the deployment.
func lookPolicies() []string {
	return []string{"lockstep:status", "lockstep:clusters:get", "lockstep:peers:get", "lockstep:failovers:get"}
}

// isTenant reports whether the caller may not see the deployment, like a member or a viewer.
func isTenant(x *web.Exchange) bool { return x.Allowed(lookPolicies()...) != nil }

// refusal is what the page of a refused request shows.
type refusal struct {
	Say   advice.Sentence
	LogIn bool // a token would help, so the page has the form

	Next      string // where to go after a login
	Problem   string // why the last login or the session does not work
	Names     bool   // the node trusts the name that a user gives
	Password  bool   // the node can ask Keystone for a token
	Emergency bool   // Keystone does not answer
}

// loginForm returns the page that asks for a login.
func (h *Handlers) loginForm(x *web.Exchange, next string) refusal {
	return refusal{
		Say: advice.Sentence{Level: advice.Good, Text: "Log in"}, LogIn: true, Next: next, Names: x.TrustsClients(), Password: h.LogIn != nil,
	}
}

// Refuse answers a request for a page with an error. A caller without a valid session gets
// the form to log in, and any other the navigation.
func (h *Handlers) Refuse(x *web.Exchange, f *web.Fault) {
	if err := h.refuse(x, f); err != nil {
		http.Error(x, f.Message, f.Status)
	}
}

func (h *Handlers) refuse(x *web.Exchange, f *web.Fault) error {
	r := h.explainRefusal(x, f)
	s, loggedIn := sessionOf(x)
	isKnown := loggedIn || x.User != "" || x.TrustsClients()
	if !isKnown || f.Status == http.StatusUnauthorized || x.Request.URL.Path == loginPath {
		return h.renderPart(x, f.Status, "refused", "stranger", r)
	}

	// A path without a route has not identified the caller yet. If that fails, the navigation is complete.
	_ = x.Authenticate()
	if loggedIn && x.Request.URL.Path == root && isTenant(x) && x.Allowed("volume:get_all") == nil {
		return redirect(x, root+"/volumes")
	}
	page := sheet{
		Title: http.StatusText(f.Status), Say: r.Say, Body: r,
		At: time.Now(), User: cmp.Or(x.UserName, x.User, s.User), LogOut: loggedIn, Tenant: isTenant(x), MayAct: x.Allowed(mayFailOver) == nil,
	}
	return h.render(x, f.Status, "refused", page)
}

// explainRefusal says why a request was refused, and whether a login would help.
func (h *Handlers) explainRefusal(x *web.Exchange, f *web.Fault) refusal {
	r := h.loginForm(x, root)
	r.Emergency = f.Status == http.StatusServiceUnavailable
	atLogin := x.Request.URL.Path == loginPath
	if atLogin {
		r.Next = own(x.Query.Get("next"))
	} else if x.Request.Method == http.MethodGet {
		r.Next = x.Request.URL.RequestURI()
	}

	switch {
	case f.Status == http.StatusUnauthorized:
		r.Problem = h.whyUnauthorized(x)
	case atLogin || f.Code == client.CodeIdentity: // the session is of no use now, but an emergency token would be
		r.Problem = f.Message
	case f.Code == client.CodeForbidden:
		r.Say = advice.Sentence{
			Level: advice.Warn, Text: "Your role does not allow this.",
			More: f.Message + " Ask an administrator for a role with that policy, or log in as another user.",
		}
	default:
		r.Say = advice.Sentence{Level: advice.Bad, Text: f.Message}
		r.LogIn = false
	}
	return r
}

// whyUnauthorized returns nothing for a browser that has shown neither a token nor a session.
func (h *Handlers) whyUnauthorized(x *web.Exchange) string {
	_, noCookie := x.Request.Cookie(cookieName)
	atLogin := x.Request.URL.Path == loginPath
	switch {
	case atLogin && h.LogIn != nil:
		return "This user, password or token is not valid."
	case atLogin:
		return "This token is unknown, revoked or expired."
	case noCookie == nil:
		return "Your session has ended. Log in again."
	}
	return ""
}

// NotFound answers a request for an unknown path below the pages. It drops a slash at the end.
func NotFound(x *web.Exchange) error {
	asked := x.Request.URL
	if path := strings.TrimRight(asked.Path, "/"); path != asked.Path && x.Request.Method == http.MethodGet {
		page := url.URL{Path: path, RawQuery: asked.RawQuery}
		return redirect(x, own(page.String()))
	}
	fault := web.NewFault(http.StatusNotFound, "There is no page %s.", web.Cut(asked.Path))
	return web.WithCause(fault, web.Cause{Code: client.CodeUnknownRoute})
}

// OnlyAForm returns the refusal for a browser that opens the address to which a form is sent.
func OnlyAForm() error {
	return web.NewFault(http.StatusMethodNotAllowed, "This address takes a form, and has no page. Nothing was done.")
}
