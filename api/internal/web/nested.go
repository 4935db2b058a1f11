package web

import "net/http"

// Nested returns an exchange for a further request of the same caller, who need not
// authenticate again. Its owner must call [Exchange.Release] at the end.
func (x *Exchange) Nested(w http.ResponseWriter, r *http.Request) *Exchange {
	r.RemoteAddr = x.Request.RemoteAddr
	inner := x.mw.Exchange(w, r)
	inner.User, inner.Project, inner.Admin, inner.origin = x.User, x.Project, x.Admin, x.origin
	inner.known, inner.shown, inner.until, inner.roles, inner.rules = x.known, x.shown, x.until, x.roles, x.rules
	before := x.passed
	x.passed = x.passed || !inner.reads()
	inner.onLook = func() { x.passed = before }
	return inner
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
