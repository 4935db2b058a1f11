package ui

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/auth/session"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// cookieName is the name of the cookie that holds a session. Browsers send it only
// to the pages, and not to the API. So no other site can use it to make a request to /v1.
// A cookie of another format needs another name, or nodes overwrite each other's during an upgrade.
const cookieName = "lockstep_login"

const (
	headerToken = "X-Auth-Token"
	loginPath   = root + "/login"

	// maxCookie is the largest token in bytes that fits into a cookie of every browser. A
	// signed token of Keystone can be longer.
	maxCookie = 2900
)

// sessionKey is the key of a valid session in the context of its request.
type sessionKey struct{}

// sessionOf returns the session that [Handlers.TakeSession] has found.
func sessionOf(x *web.Exchange) (session.Session, bool) {
	s, ok := x.Context().Value(sessionKey{}).(session.Session)
	return s, ok
}

// TakeSession turns the session of a browser into the token that the API expects.
func (h *Handlers) TakeSession(x *web.Exchange) {
	if !Owns(x.Request.URL.Path) || x.Request.Header.Get(headerToken) != "" { //mutant:session-opens-the-api
		return
	}
	cookie, err := x.Request.Cookie(cookieName)
	if err != nil {
		return
	}
	s, err := h.Sessions.Open(x.Context(), cookie.Value)
	if err != nil {
		return // the caller is a stranger
	}
	x.Request = x.Request.WithContext(context.WithValue(x.Context(), sessionKey{}, s))
	x.Request.Header.Set(headerToken, s.Token)
}

// stream returns the handler that keeps a view current while its user is logged in.
func (h *Handlers) stream(v view) web.Handler {
	return func(x *web.Exchange) error {
		return h.whileLoggedIn(x, func() error { return h.follow(x, v) })
	}
}

// whileLoggedIn calls do, and cancels the request's context when its session ends. The browser then
// asks again, and gets the form to log in.
func (h *Handlers) whileLoggedIn(x *web.Exchange, do func() error) error {
	s, ok := sessionOf(x)
	if !ok {
		return do()
	}
	whole := x.Request
	defer func() { x.Request = whole }()
	ctx, cancel := context.WithCancel(whole.Context())
	x.Request = whole.WithContext(ctx)

	var watch sync.WaitGroup
	defer watch.Wait()
	defer cancel()
	watch.Go(func() {
		h.Sessions.AwaitEnd(ctx, s)
		cancel() //mutant:live-page-outlives-its-session
	})
	return do()
}

// setCookie sets the cookie of a session. An empty value deletes it.
func setCookie(x *web.Exchange, value string) {
	cookie := &http.Cookie{
		Name: cookieName, Value: value, Path: x.Prefix() + root,
		MaxAge: int(session.Lifetime.Seconds()), Secure: x.Secure(), HttpOnly: true, SameSite: http.SameSiteStrictMode,
	}
	if value == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(x, cookie)
}

// change wraps the handler of a form. It refuses a form that another site has sent, even
// if the node trusts every client and needs no cookie.
func change(handle func(x *web.Exchange, form url.Values) error) web.Handler {
	return func(x *web.Exchange) error {
		sent := new(*x.Request)
		sent.Host = x.Authority()                                           // a proxy may have replaced the host that the browser knows
		if err := http.NewCrossOriginProtection().Check(sent); err != nil { //mutant:form-of-another-site
			return web.NewFault(http.StatusForbidden, "Another site has sent this form, so nothing was done.")
		}
		raw, err := x.Read()
		if err != nil {
			return err
		}
		form, err := url.ParseQuery(string(raw))
		if err != nil {
			return web.BadRequest("This form cannot be read.")
		}
		return handle(x, form)
	}
}

// redirect sends the browser to another page.
func redirect(x *web.Exchange, path string) error {
	protect(x)
	x.Header().Set("Location", x.Prefix()+path)
	x.WriteHeader(http.StatusSeeOther)
	return nil
}

// logIn answers POST /ui/login. It begins a session only if the token is valid.
func (h *Handlers) logIn(x *web.Exchange, form url.Values) error {
	token := strings.TrimSpace(form.Get("token"))
	if password := form.Get("password"); token == "" && password != "" && h.LogIn != nil {
		var err error
		token, err = h.LogIn(x.Waiting(), auth.Login{
			User: form.Get("user"), UserDomain: form.Get("domain"), Password: password,
			Project: form.Get("project"), ProjectDomain: cmp.Or(form.Get("project_domain"), form.Get("domain")),
		})
		if errors.Is(err, auth.ErrUnauthorized) {
			return x.Unauthorized()
		}
		if err != nil {
			return web.NewFault(http.StatusServiceUnavailable, "Keystone does not answer. Log in with an emergency token.")
		}
	}

	switch {
	case token == "":
		return web.BadRequest("Nothing was filled in.")
	case len(token) > maxCookie:
		return web.BadRequest("This token is too long for a browser: it has %d bytes, and %d fit.", len(token), maxCookie)
	}

	x.Request.Header.Set(headerToken, token)
	if x.TrustsClients() {
		x.User, x.Project, _ = strings.Cut(token, ":")
	}
	if err := x.Authenticate(); err != nil {
		return err
	}

	// The browser forgets its former cookie, and could not end that session later.
	if former, ok := sessionOf(x); ok {
		h.Sessions.End(x.Context(), former)
	}
	cookie, err := h.Sessions.Begin(x.Context(), x.User, token)
	if err != nil {
		return err
	}
	setCookie(x, cookie)
	return redirect(x, own(x.Query.Get("next")))
}

// own returns a path if it leads to a page of this node, and else the first page.
func own(path string) string {
	if u, err := url.Parse(path); err != nil || u.Host != "" || u.Scheme != "" || !Owns(u.Path) || strings.Contains(path, `\`) { //mutant:login-leads-elsewhere
		return root
	}
	return path
}

// showLogin answers GET /ui/login.
func (h *Handlers) showLogin(x *web.Exchange) error {
	return h.renderPart(x, http.StatusOK, "refused", "stranger", h.loginForm(x, own(x.Query.Get("next"))))
}

// logOut answers POST /ui/logout. It does not check the token, because Keystone may be down.
func (h *Handlers) logOut(x *web.Exchange, _ url.Values) error {
	setCookie(x, "")
	cookie, err := x.Request.Cookie(cookieName)
	if err != nil {
		return redirect(x, loginPath)
	}
	s, err := h.Sessions.Open(x.Context(), cookie.Value)
	if errors.Is(err, session.ErrUnknownKey) {
		return h.showLoggedOut(x, advice.Sentence{
			Level: advice.Warn, Text: "You are logged out in this browser only.",
			More: "This node does not know your session, so a copy of your cookie may still work on other nodes. " + revokeIfCopied,
		})
	}
	if err != nil {
		return redirect(x, loginPath) // it has ended already
	}

	x.User = s.User // for the audit
	left := h.Sessions.End(x.Context(), s)
	if len(left.Unreached) == 0 && !left.Unsaved {
		return redirect(x, loginPath)
	}
	return h.showLoggedOut(x, unfinishedLogout(left))
}

const revokeIfCopied = "If someone may have copied your cookie, revoke your token."

// showLoggedOut answers a logout that is not complete.
func (h *Handlers) showLoggedOut(x *web.Exchange, say advice.Sentence) error {
	page := h.loginForm(x, root)
	page.Say = say
	return h.renderPart(x, http.StatusAccepted, "refused", "stranger", page)
}

// unfinishedLogout says what a logout has not done yet.
func unfinishedLogout(left session.Logout) advice.Sentence {
	say := advice.Sentence{Level: advice.Warn, Text: "You are logged out."}
	var more []string
	if len(left.Unreached) > 0 {
		say.Text = "You are logged out here, but not yet on every node."
		more = append(more, "No answer came from "+strings.Join(left.Unreached, ", ")+".",
			"The logout is passed on as soon as the nodes reach each other. Until then, a copy of your cookie may still work there.")
	}
	if left.Unsaved {
		more = append(more, "This node has not saved the logout to its disk yet, and may forget it in a restart.")
	}
	say.More = strings.Join(append(more, revokeIfCopied), " ")
	return say
}
