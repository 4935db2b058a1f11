package web

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/julienschmidt/httprouter"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Content types of answers.
const (
	TypeJSON = "application/json"
	TypeHTML = "text/html; charset=UTF-8"
	TypeText = "text/plain; charset=UTF-8"
)

// Headers of answers on every surface.
const (
	HeaderRequestID = "X-Openstack-Request-Id"
	HeaderFailover  = "X-Lockstep-Failover-Id"
)

// maxBody is the usual size limit for request bodies in bytes: that of a log entry.
const maxBody = 1 << 20

// MaxLimit is the largest page of a list.
const MaxLimit = 1000

// writeTimeout bounds each write. The server drops a client that reads more slowly.
const writeTimeout = 10 * time.Second

// Exchange is one request and its response on their way through a handler. It is the
// [http.ResponseWriter] that the router passes on.
type Exchange struct {
	http.ResponseWriter

	Request *http.Request
	Params  httprouter.Params
	Query   url.Values
	Path    string // as the client sent it
	Route   string // pattern of the matching route, or empty
	Status  int    // of the response; 0 until the header is written
	ID      string // request ID for logs and headers

	Refused  fsm.Code // code of the error in the response, if there is one
	FromNode bool     // the caller is a node of the deployment, and not a user

	User     string // from the token
	UserName string // empty unless User is an id
	Project  string // from the token
	Admin    bool   // may do everything and sees every project

	// ActsOn is the owner of the record that the request acts on, once rules need it. Nil is the caller.
	ActsOn *auth.Target

	// State is the replicated state. EnsureFresh sets it, and Commit renews it. Requests
	// share it, so a handler must not change it.
	State *fsm.State

	// Repeated is true if an earlier attempt with the same idempotency key succeeded.
	// The handler then repeats the original answer.
	Repeated bool

	// Step names the next command of a request that commits several. A retry then
	// continues where the first attempt ended. It is empty for the first command.
	Step string

	// PathProject is the project that the path names, on surfaces whose paths have one.
	PathProject string

	MaxBody   int64 // size limit of the request's body in bytes
	NeedsType bool  // a body without a content type counts as missing

	// Restrict returns a body of [Exchange.JSON] as the caller may see it. It may be nil.
	Restrict func(body any) any

	// OnAnswer is called once Status is set, before the client can get any part of the response. It may be nil.
	OnAnswer func()

	mw        *Middleware
	origin    origin
	unchecked error // why the token could not be checked; a second try would double the wait

	naming *client.Naming // for the errors of a request about sites; nil unless SiteID was called

	presence *earlyPresence // nil unless AskPresence was called

	ids     identities      // from the idempotency key
	content []byte          // the body, once read; nil before
	raw     json.RawMessage // the body, once it has parsed as JSON
	object  Object          // its fields

	known  bool         // the caller is authenticated
	shown  auth.Request // what authenticated the caller
	until  time.Time    // expiry of the token; zero means none
	roles  []string     // roles of the caller
	rights *auth.Rights // what the caller may do; nil allows everything
	guards []string     // policies of the route
	bodies *Shares      // byte budget that the body counts against
	held   []func()     // releases what the request holds of the shared budgets
	wrote  bool         // a command of the request is committed
	passed atomic.Int32 // nested requests that ask for a change, and give the decision
	begins bool         // see MayBegin
	looks  bool         // see OnlyLooks
	onLook func()       // tells the outer exchange; nil without one
}

// Exchange returns a new exchange. Its owner must call [Exchange.Release] at the end.
func (m *Middleware) Exchange(w http.ResponseWriter, r *http.Request) *Exchange {
	return &Exchange{
		ResponseWriter: w, Request: r, Path: r.URL.Path, Query: r.URL.Query(), ID: uuid.NewString(), MaxBody: maxBody,
		mw: m, origin: m.originOf(r),
	}
}

// Context returns the context of the request.
func (x *Exchange) Context() context.Context { return x.Request.Context() }

// Param returns a parameter of the route's path.
func (x *Exchange) Param(name string) string { return x.Params.ByName(name) }

// Within calls do with a deadline on the request's context.
func (x *Exchange) Within(limit time.Duration, do func() error) error {
	whole := x.Request
	defer func() { x.Request = whole }()
	ctx, cancel := context.WithTimeout(whole.Context(), limit)
	defer cancel()
	x.Request = whole.WithContext(ctx)
	return do()
}

// WriteHeader implements [http.ResponseWriter].
func (x *Exchange) WriteHeader(status int) {
	x.settle(status)
	x.ResponseWriter.WriteHeader(status)
}

// settle sets the status of the response, unless it has one.
func (x *Exchange) settle(status int) {
	if x.Status != 0 {
		return
	}
	x.Status = status
	if x.OnAnswer != nil {
		x.OnAnswer()
	}
}

// Write implements [http.ResponseWriter]. It drops the body of a response to HEAD.
func (x *Exchange) Write(p []byte) (int, error) {
	x.settle(http.StatusOK)
	if x.Request.Method == http.MethodHead {
		return len(p), nil
	}
	return x.ResponseWriter.Write(p)
}

// LimitWrite sets a deadline for the next writes, so that a slow reader cannot hold the
// handler. Writers without deadlines, as in tests, have no slow readers.
func (x *Exchange) LimitWrite() {
	_ = http.NewResponseController(x.ResponseWriter).SetWriteDeadline(time.Now().Add(writeTimeout))
}

// JSON answers with body encoded as JSON.
func (x *Exchange) JSON(status int, body any) error {
	if x.Restrict != nil {
		body = x.Restrict(body)
	}
	return x.Encode(status, TypeJSON, body)
}

// Show answers with what view returns, as JSON.
func (x *Exchange) Show(view func(*Exchange) (any, error)) error {
	shown, err := view(x)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, shown)
}

// Encode answers with body encoded as JSON, under a content type of its own.
func (x *Exchange) Encode(status int, contentType string, body any) error {
	return encode(&answer{x, status, contentType}, body)
}

func encode(w io.Writer, body any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(body); err != nil {
		return fmt.Errorf("encode answer: %w", err)
	}
	return nil
}

// answer sends a JSON text straight from the encoder's buffer, which requests reuse. The
// encoder writes once, and only after it has succeeded.
type answer struct {
	x           *Exchange
	status      int
	contentType string
}

// Write implements [io.Writer].
func (a *answer) Write(text []byte) (int, error) {
	a.x.Bytes(a.status, a.contentType, text)
	return len(text), nil
}

// Bytes answers with body. It ignores write errors because the client has gone.
func (x *Exchange) Bytes(status int, contentType string, body []byte) {
	x.Header().Set("Content-Type", contentType)
	if len(body) > 0 { // net/http would send a long one in chunks, with one more write
		x.Header().Set("Content-Length", strconv.Itoa(len(body)))
	}
	x.LimitWrite()
	x.WriteHeader(status)
	_, _ = x.Write(body)
}

// BeginEvents sets the headers of a stream of server-sent events.
func (x *Exchange) BeginEvents() {
	x.Header().Set("Content-Type", "text/event-stream")
	x.Header().Set("Cache-Control", "no-store")
	x.Header().Set("X-Accel-Buffering", "no") // nginx would wait until its buffer is full
}

// Number returns a query parameter that is a whole number, or def if it is missing.
func (x *Exchange) Number(name string, def int) (int, error) {
	text := x.Query.Get(name)
	if !x.Query.Has(name) {
		return def, nil
	}
	n, err := strconv.Atoi(text)
	switch {
	case err != nil:
		return 0, FieldFault(name, text, name+" param must be an integer")
	case n < 0:
		return 0, FieldFault(name, text, name+" param must be positive")
	}
	return n, nil
}

// Flag returns a query parameter that is true or false, which is the default.
func (x *Exchange) Flag(name string) (bool, error) {
	switch text := x.Query.Get(name); text {
	case "", "false":
		return false, nil
	case "true":
		return true, nil
	default:
		return false, FieldFault(name, text, fmt.Sprintf("%s %q must be true or false.", name, Cut(text)), "true", "false")
	}
}
