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

	// Copy the caller's identity and authorization.
	inner.User = x.User
	inner.UserName = x.UserName
	inner.Project = x.Project
	inner.Admin = x.Admin
	inner.origin = x.origin
	inner.known = x.known
	inner.shown = x.shown
	inner.until = x.until
	inner.roles = x.roles
	inner.rights = x.rights

	// A nested change gets its own audit record, which replaces that of the outer request. The count is taken
	// back if the nested request calls OnlyLooks.
	if !inner.reads() {
		x.passed.Add(1)
		inner.onLook = sync.OnceFunc(func() { x.passed.Add(-1) })
	}
	return inner
}

// Outlast calls do with a context that ends only after limit, even if the client disconnects. It is for nested
// requests that must not stop halfway. Before its first change, do must call left to check that the client is
// still connected (G20).
func (x *Exchange) Outlast(limit time.Duration, do func(left func() bool) error) error {
	original := x.Request
	conn := x.Conn()
	defer func() { x.Request = original }()

	// Hide the connection too, or the nested requests would notice that it is closed.
	detached := context.WithoutCancel(original.Context())
	x.Request = original.WithContext(context.WithValue(detached, connKey{}, nil)) //mutant:closed-tab-halves-a-site

	clientLeft := func() bool {
		if errors.Is(original.Context().Err(), context.Canceled) {
			return true
		}
		return conn != nil && hungUp(conn.Conn)
	}
	return x.Within(limit, func() error { return do(clientLeft) })
}

// OnlyLooks says that this request changes nothing, although its method could. It then
// needs no audit record.
func (x *Exchange) OnlyLooks() {
	x.looks = true
	if x.onLook != nil {
		x.onLook()
	}
}

// Hold reserves one unit of a budget until the request ends, or returns a refusal.
func (x *Exchange) Hold(of *Shares) error { return x.hold(of, 1) }
