package ui

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// patience bounds one request to the API of this node. It exceeds the time that the API
// itself gives a request, so that the API's own answer arrives.
const patience = time.Minute

// transport carries the requests of a client to a handler of this process.
type transport struct {
	handler http.Handler
	key     string       // replaces the idempotency keys of the client, unless it is empty
	contact atomic.Int64 // nanoseconds since the node heard from a leader, by its last answer; negative if unknown
}

// RoundTrip implements [http.RoundTripper].
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.key != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Idempotency-Key", t.key)
	}
	a := &answer{header: http.Header{}}
	t.handler.ServeHTTP(a, r)
	if since, err := time.ParseDuration(a.header.Get("X-Lockstep-Last-Contact")); err == nil {
		t.contact.Store(int64(since))
	}
	return &http.Response{
		StatusCode: a.status, Header: a.header, Body: io.NopCloser(&a.body), Request: r,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, ContentLength: int64(a.body.Len()),
	}, nil
}

// answer is an answer in memory.
type answer struct {
	header http.Header
	status int
	body   bytes.Buffer
}

// Header implements [http.ResponseWriter].
func (a *answer) Header() http.Header { return a.header }

// WriteHeader implements [http.ResponseWriter].
func (a *answer) WriteHeader(status int) {
	if a.status == 0 {
		a.status = status
	}
}

// Write implements [http.ResponseWriter].
func (a *answer) Write(p []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	return a.body.Write(p)
}

// connect returns a client that asks this node as the caller of x.
func (h *Handlers) connect(x *web.Exchange) (*client.Client, *transport, error) {
	return h.connectFor(x, "", "")
}

// connectFor is like connect, for the one change that a form asks for.
func (h *Handlers) connectFor(x *web.Exchange, key, reason string) (*client.Client, *transport, error) {
	t := &transport{handler: h.Inside(x), key: key}
	t.contact.Store(-1)
	c, err := client.New([]string{"http://this-node"}, client.Options{HTTP: &http.Client{Transport: t}, Patience: -1, Attempt: patience, Reason: reason})
	return c, t, err
}

// faultOf returns the fault behind an error of the client, so that the page repeats what
// the API has said.
func faultOf(err error) error {
	if cause := whyUnanswered(err); cause != "" {
		return web.NewFault(http.StatusServiceUnavailable, "%s Go back, and reload the page before you try again.", cause)
	}
	refused, ok := errors.AsType[*client.Error](err)
	if !ok {
		return err
	}
	return &web.Fault{
		Status: refused.Status, Code: fsm.Code(refused.Code), Message: refused.Message, Field: refused.Field, Value: refused.Value, Allowed: refused.Allowed,
	}
}

// keepGoodView keeps a view for the callers who see the same projects as that of x.
func (h *Handlers) keepGoodView(x *web.Exchange, v *goodView) {
	if x.Sees("") {
		h.lastGood.Store(v)
		return
	}
	v.project = x.Project
	h.lastGoodOfProject.Store(v)
}

// goodViewFor returns the last view that the caller may see, or nil.
func (h *Handlers) goodViewFor(x *web.Exchange) *goodView {
	if x.Sees("") {
		return h.lastGood.Load()
	}
	if v := h.lastGoodOfProject.Load(); v != nil && v.project == x.Project {
		return v
	}
	return nil
}
