package api

import (
	"context"
	"errors"
	"net/http"
	"runtime/debug"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cinder"
	"github.com/lockstep-storage/lockstep/api/internal/ui"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// serve answers one request.
func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	x := s.web.Exchange(w, r)
	start := time.Now()
	x.OnAnswer = func() { s.record(x) } // first, so that a crash loses no record of a request that was answered
	defer x.Release()
	defer func() {
		if p := recover(); p != nil {
			s.panicked(x, p)
		}
		s.metrics.observe(x, time.Since(start))
		if s.log.IsDebug() {
			s.log.Debug("answered", "method", r.Method, "path", r.URL.Path, "status", x.Status, "request", x.ID, "took", time.Since(start))
		}
		if x.Status == 0 {
			s.record(x)
		}
	}()

	if r.ContentLength != 0 {
		// The read deadline keeps a slow client from holding a handler or the connection
		// forever, even if the handler ignores the body. After the handler returns,
		// net/http still reads the rest, and no budget counts the request any more.
		rc := http.NewResponseController(w)
		_ = rc.SetReadDeadline(time.Now().Add(s.cfg.RequestTimeout))
		defer func() { _ = rc.SetReadDeadline(time.Now().Add(restTimeout)) }()
	}

	if s.wasRelayed(r) {
		x.Relayed()
	}
	s.ui.TakeSession(x)
	cinder.Normalise(x)
	s.confirmDeployment(x)

	if cinder.Owns(x.Request.URL.Path) && r.ContentLength > x.MaxBody { // even if the handler ignores the body //mutant:long-bodies-of-cinder
		s.refuse(x, &http.MaxBytesError{Limit: x.MaxBody})
		return
	}
	if x.Ambiguous() {
		s.refuse(x, x.Unauthorized())
		return
	}

	// Without an authenticator, the token has the form "user:project", as with Cinder's noauth.
	if s.cfg.Authenticator == nil {
		x.User, x.Project, _ = strings.Cut(r.Header.Get("X-Auth-Token"), ":")
	}
	cinder.TakeProject(x)
	s.router.ServeHTTP(x, x.Request)
}

// record logs the answer to a user who asked for a change, or whom the node refused.
func (s *Server) record(x *web.Exchange) {
	d, ok := s.decisions.Of(x, time.Now())
	if !ok {
		return
	}
	s.log.Info("audited request", "user", d.User, "roles", d.Roles, "from", d.From, "method", d.Method, "path", d.Path, "asked", d.Asked,
		"reason", d.Reason, "status", d.Status, "code", d.Code, "failover", d.Failover, "request", d.Request, "suppressed", d.Suppressed)
	s.cfg.Audit(d)
}

// panicked logs a handler's panic and answers with status 500 if nothing was sent yet.
func (s *Server) panicked(x *web.Exchange, p any) {
	if p == http.ErrAbortHandler { //nolint:errorlint // a panic value is not an error chain
		panic(p)
	}
	s.log.Error("handler panicked", "method", x.Request.Method, "path", x.Request.URL.Path, "request", x.ID,
		"panic", p, "stack", string(debug.Stack()))
	if x.Status == 0 {
		s.refuse(x, web.NewFault(http.StatusInternalServerError, web.MsgInternal))
	}
}

// statusClientGone is the status in the metrics for a request whose client disconnected.
const statusClientGone = 499

// refuse answers with an error in the format of the surface that the client called.
func (s *Server) refuse(x *web.Exchange, err error) {
	f := x.Fault(err)
	x.Refused = f.Code
	if f.Code == web.CodeTooMany {
		s.metrics.tooMany.Inc()
	}

	if f.Status == 0 && errors.Is(x.Context().Err(), context.Canceled) {
		x.WriteHeader(statusClientGone) // if the client is still there, it must not read a success
		return
	}

	path := x.Request.URL.Path
	inCinder := path == "/" || cinder.Owns(path)
	switch {
	case f.Status != 0:
	case inCinder:
		cinder.Settle(&f)
	default:
		f.Status = web.StatusOf(f.Code)
	}

	if f.Status >= http.StatusInternalServerError && path != "/readyz" { // a node that is not ready is no failure
		s.log.Warn("request failed", "method", x.Request.Method, "path", path, "status", f.Status, "request", x.ID, "error", err)
	}
	if f.Status == http.StatusServiceUnavailable || f.Status == http.StatusTooManyRequests {
		x.Header().Set("Retry-After", "1") // in seconds
	}
	f.SetCauseHeaders(x.Header())

	if inCinder {
		cinder.Refuse(x, &f)
		return
	}
	if ui.Owns(path) {
		s.ui.Refuse(x, &f)
		return
	}
	_ = x.Encode(f.Status, "application/problem+json", client.Problem{
		Type: "about:blank", Title: http.StatusText(f.Status), Status: f.Status, Detail: f.Message,
		Code: string(f.Code), Field: f.Field, Value: f.Value, Allowed: f.Allowed, Violation: f.Violation, ExpiresIn: f.ExpiresIn,
	})
}
