package ui

import (
	"cmp"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// cookieName is the name of the cookie that holds the user's token. Browsers send it only
// to the pages, and not to the API. So no other site can use it to make a request to /v1.
const cookieName = "lockstep_session"

const (
	headerToken = "X-Auth-Token"

	// sessionTime bounds a session whose token lives longer.
	sessionTime = 12 * time.Hour

	// maxCookie is the largest token in bytes that fits into a cookie of every browser. A
	// signed token of Keystone can be longer.
	maxCookie = 2900
)

// TakeSession turns the session of a browser into the token that the API expects.
func TakeSession(x *web.Exchange) {
	if !Owns(x.Request.URL.Path) || x.Request.Header.Get(headerToken) != "" { //mutant:session-opens-the-api
		return
	}
	cookie, err := x.Request.Cookie(cookieName)
	if err != nil {
		return
	}
	if token, err := base64.RawURLEncoding.DecodeString(cookie.Value); err == nil {
		x.Request.Header.Set(headerToken, string(token))
	}
}

// setSession sets the cookie of a session. An empty token ends it.
func setSession(x *web.Exchange, token string) {
	cookie := &http.Cookie{
		Name: cookieName, Value: base64.RawURLEncoding.EncodeToString([]byte(token)), Path: x.Prefix() + root,
		MaxAge: int(sessionTime.Seconds()), Secure: x.Secure(), HttpOnly: true, SameSite: http.SameSiteStrictMode,
	}
	if token == "" {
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

// logIn answers POST /ui/login. It keeps the token only if it is valid.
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
	if err := x.Authenticate(); err != nil {
		return err
	}
	setSession(x, token)
	return redirect(x, own(x.Query.Get("next")))
}

// own returns a path if it leads to a page of this node, and else the first page.
func own(path string) string {
	if u, err := url.Parse(path); err != nil || u.Host != "" || u.Scheme != "" || !Owns(u.Path) || strings.Contains(path, `\`) { //mutant:login-leads-elsewhere
		return root
	}
	return path
}

// logOut answers POST /ui/logout.
func (h *Handlers) logOut(x *web.Exchange, _ url.Values) error {
	setSession(x, "")
	return redirect(x, root)
}
