package client

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Common values of [Error].Code. Nodes return others as well.
const (
	CodeInvalid     = "invalid"
	CodeNotFound    = "not_found"
	CodeExists      = "exists"
	CodeConflict    = "conflict"
	CodeFailingOver = "failing_over"
	CodeNoLeader    = "no_leader"
	CodeNotReady    = "not_ready" // from /readyz, for any other cause than a missing leader
	CodeMoving      = "moving"    // from Cinder or back, so users cannot write

	CodeUnauthorized = "unauthorized"         // missing or invalid token
	CodeForbidden    = "forbidden"            // a policy rejects the caller
	CodeIdentity     = "identity_unavailable" // the node cannot check the token now
	CodeNova         = "nova_unavailable"     // Nova does not answer the node
)

// Error is a node's refusal of a request.
type Error struct {
	Request    string        // method and path
	Status     int           // HTTP status
	Code       string        // reason for programs; empty if the node gave none
	Field      string        // the invalid field, if any
	Value      string        // its value
	Allowed    []string      // valid values
	Message    string        // reason for people
	Violation  string        // the part of Message that says how Field violates the schema of the request, if it does
	RetryAfter time.Duration // when to retry; 0 if the node did not say
	ExpiresIn  time.Duration // how long the failover or run may still begin; 0 if the node named no limit

	// Cause is like Code, but more exact. For example, Cinder's API refuses a change to a frozen cluster
	// as [CodeInvalid], with the cause [CodeFrozen].
	Cause string

	// Subject completes Cause, and may be empty. It is the cluster for [CodeFrozen] and [CodeDisabled], the
	// failover's ID for [CodeFailingOver], the owner's project for [CodeOwnerDiffers], and a kind such as
	// [SubjectVolume] for [CodeNotFound]. See also [SubjectUnanswered].
	Subject string
}

// Error implements error.
func (e *Error) Error() string {
	text := e.Message
	if text == "" || text == http.StatusText(e.Status) {
		text = fmt.Sprintf("%s: %d %s", e.Request, e.Status, http.StatusText(e.Status))
	}
	if len(e.Allowed) > 0 && !strings.Contains(text, e.Allowed[0]) {
		text += "; allowed: " + strings.Join(e.Allowed, ", ")
	}
	return text
}

// Temporary reports whether a retry may succeed soon, because there was no leader or the
// node was not ready. An unavailable identity service, Nova and a move do not count, since
// they may last for long.
func (e *Error) Temporary() bool {
	return e.Status == http.StatusServiceUnavailable && e.Code != CodeIdentity && e.Code != CodeNova && e.Code != CodeMoving
}

// ErrWantsTLS is wrapped by errors about nodes that expect HTTPS but got an HTTP
// request.
var ErrWantsTLS = errors.New("it speaks TLS and was asked without")

// wantsTLS reports whether a response is the one that Go's HTTPS server gives to plain
// HTTP.
func wantsTLS(status int, body []byte) bool {
	return status == http.StatusBadRequest && bytes.HasPrefix(body, []byte("Client sent an HTTP request to an HTTPS server"))
}

// UnreachableError means that no node answered.
type UnreachableError struct{ Err error }

// Error implements error.
func (e *UnreachableError) Error() string {
	_, mistrusted := errors.AsType[*tls.CertificateVerificationError](e.Err)
	if mistrusted || errors.Is(e.Err, ErrWantsTLS) || errors.Is(e.Err, http.ErrSchemeMismatch) {
		return fmt.Sprintf("no node could be asked: %v", e.Err)
	}
	return fmt.Sprintf("no node answers: %v", e.Err)
}

// Unwrap returns the network error.
func (e *UnreachableError) Unwrap() error { return e.Err }

// maxText is the maximum length of a plain-text refusal in bytes.
const maxText = 1000

// Problem is the body of an error of /v1, in the format of RFC 9457.
type Problem struct {
	Type   string `json:"type" see:"all" enum:"about:blank"`
	Title  string `json:"title" see:"all"`
	Status int    `json:"status" see:"all" schema:"signed,minimum=400,maximum=599"`
	Detail string `json:"detail" see:"all"`
	Code   string `json:"code" see:"all" schema:"problem_code"`

	Field   string   `json:"field,omitempty" see:"all"`   // the invalid field of the request
	Value   string   `json:"value,omitempty" see:"all"`   // its value
	Allowed []string `json:"allowed,omitempty" see:"all"` // its valid values

	Violation string `json:"violation,omitempty" see:"all"`                    // the part of Detail that says how Field violates the schema of the request
	ExpiresIn string `json:"expires_in,omitempty" see:"all" schema:"duration"` // with `no_leader`: how long the failover or run may still begin; absent if the request does not expire
}

// newError parses a refusal in the format of /v1 or of Cinder. Cinder's has a single
// key, such as badRequest, with a code and a message.
func newError(resp *http.Response, body []byte) *Error {
	e := &Error{Status: resp.StatusCode, RetryAfter: retryAfter(resp.Header)}
	if resp.Request != nil {
		e.Request = resp.Request.Method + " " + resp.Request.URL.Path
	}

	// Try the format of /v1 first.
	var p struct {
		Problem

		// A proxy may give these another type.
		Status any `json:"status"`
		Value  any `json:"value"`
	}
	if json.Unmarshal(body, &p) == nil && (p.Code != "" || p.Detail != "" || p.Title != "") {
		e.Code, e.Field, e.Allowed, e.Message = p.Code, p.Field, p.Allowed, p.Detail
		e.Violation = p.Violation
		e.ExpiresIn, _ = time.ParseDuration(p.ExpiresIn) // 0 if absent
		if p.Value != nil {
			e.Value = fmt.Sprint(p.Value)
		}
		e.Message = cmp.Or(e.Message, p.Title)
		e.readCause(resp.Header)
		return e
	}

	// Otherwise the body is in Cinder's format, or plain text. The code then follows from the HTTP status.
	var fault map[string]struct {
		Message string `json:"message"`
	}
	if json.Unmarshal(body, &fault) == nil {
		for _, name := range slices.Sorted(maps.Keys(fault)) {
			e.Message = fault[name].Message
		}
	} else if text := strings.TrimSpace(string(body)); len(text) < maxText {
		e.Message = text
	}

	e.Code = map[int]string{
		http.StatusBadRequest:         CodeInvalid,
		http.StatusUnauthorized:       CodeUnauthorized,
		http.StatusForbidden:          CodeForbidden,
		http.StatusNotFound:           CodeNotFound,
		http.StatusConflict:           CodeConflict,
		http.StatusServiceUnavailable: CodeNoLeader,
	}[resp.StatusCode]

	e.readCause(resp.Header)
	if e.Cause == CodeIdentity || e.Cause == CodeMoving { // a retry would not help, see [Error.Temporary]
		e.Code = e.Cause
	}
	return e
}
