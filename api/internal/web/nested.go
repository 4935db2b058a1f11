package web

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

// Nested returns an exchange for a further request of the same caller, who need not
// authenticate again. Its owner must call [Exchange.Release] at the end. Several may run at once.
func (x *Exchange) Nested(w http.ResponseWriter, r *http.Request) *Exchange {
	r.RemoteAddr = x.Request.RemoteAddr
	inner := x.mw.Exchange(w, r)
	inner.User, inner.UserName, inner.Project, inner.Admin, inner.origin = x.User, x.UserName, x.Project, x.Admin, x.origin
	inner.known, inner.shown, inner.until, inner.roles, inner.rights = x.known, x.shown, x.until, x.roles, x.rights
	if !inner.reads() {
		x.passed.Add(1)
		inner.onLook = sync.OnceFunc(func() { x.passed.Add(-1) })
	}
	return inner
}

// Outlast calls do with a context that ends only after limit, even if the client leaves. It is for
// nested requests that belong together. Before the first change, do must ask whether the client has left (G20).
func (x *Exchange) Outlast(limit time.Duration, do func(left func() bool) error) error {
	whole, conn := x.Request, x.Conn()
	defer func() { x.Request = whole }()
	x.Request = whole.WithContext(context.WithValue(context.WithoutCancel(whole.Context()), connKey{}, nil)) //mutant:closed-tab-halves-a-site
	return x.Within(limit, func() error {
		return do(func() bool {
			return errors.Is(whole.Context().Err(), context.Canceled) || conn != nil && hungUp(conn.Conn)
		})
	})
}

// OnlyLooks says that this request changes nothing, although its method could. It then
// needs no record.
func (x *Exchange) OnlyLooks() {
	x.looks = true
	if x.onLook != nil {
		x.onLook()
	}
}

// Hold reserves one of a budget until the request ends, or returns a refusal.
func (x *Exchange) Hold(of *Shares) error { return x.hold(of, 1) }
