package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Messages of faults that concern no single field.
const (
	MsgMalformed  = "The server could not comply with the request since it is either malformed or otherwise incorrect."
	MsgNoResource = "The resource could not be found."
	MsgInternal   = "The server has either erred or is incapable of performing the requested operation."

	// MsgNoLeader begins each message about a request that no leader has answered.
	MsgNoLeader = "No leader could be reached in time."

	msgNoLeader = MsgNoLeader + " Whether anything has changed is not known: look, or repeat the request with the same Idempotency-Key."
	msgBody     = "Malformed request body"
)

// Fault is an error that says what the client may learn.
type Fault struct {
	Status  int // 0 lets the surface choose it by Code, as for a [*fsm.Refusal]
	Code    fsm.Code
	Message string
	Field   string
	Value   string
	Allowed []string
	Cause   Cause

	Violation string // see [SchemaFault]
	ExpiresIn string // a duration; see [Exchange.Fault]
}

// Error implements error.
func (f *Fault) Error() string { return f.Message }

// Unwrap makes errors.Is(err, code) true.
func (f *Fault) Unwrap() error { return f.Code }

// NewFault returns a fault that concerns the whole request.
func NewFault(status int, format string, args ...any) error {
	return &Fault{Status: status, Code: codeOfStatus(status), Message: fmt.Sprintf(format, args...)}
}

// BadRequest returns a fault with status 400 that concerns the whole request.
func BadRequest(format string, args ...any) error {
	return NewFault(http.StatusBadRequest, format, args...)
}

// FieldFault returns a fault with status 400 that concerns one field.
func FieldFault(field, value, message string, allowed ...string) error {
	return &Fault{Status: http.StatusBadRequest, Code: fsm.ErrInvalid, Message: message, Field: field, Value: value, Allowed: allowed}
}

func codeOfStatus(status int) fsm.Code {
	switch status {
	case http.StatusNotFound:
		return fsm.ErrNotFound
	case http.StatusConflict:
		return fsm.ErrConflict
	case http.StatusRequestEntityTooLarge:
		return fsm.ErrTooLarge
	case http.StatusServiceUnavailable:
		return fsm.ErrNoLeader
	case http.StatusInternalServerError:
		return fsm.ErrInternal
	default:
		return fsm.ErrInvalid
	}
}

// StatusOf maps the code of a refusal to an HTTP status.
func StatusOf(code fsm.Code) int {
	switch code {
	case fsm.ErrInvalid:
		return http.StatusBadRequest
	case fsm.ErrNotFound:
		return http.StatusNotFound
	case fsm.ErrExists, fsm.ErrStale, fsm.ErrReused,
		fsm.ErrConflict, fsm.ErrFailingOver, fsm.ErrFrozen, fsm.ErrDisabled, fsm.ErrHeld, fsm.ErrBehind, fsm.ErrForeign, fsm.ErrAhead,
		fsm.ErrNotFinalized:
		return http.StatusConflict
	case fsm.ErrNotLeader, fsm.ErrNoLeader, fsm.ErrMoving:
		return http.StatusServiceUnavailable
	case fsm.ErrTooLarge, fsm.ErrOverQuota:
		return http.StatusRequestEntityTooLarge
	case fsm.ErrNoSpace:
		return http.StatusInsufficientStorage
	case fsm.ErrInternal:
		return http.StatusInternalServerError
	}
	return http.StatusInternalServerError
}

// FaultOf returns what the client may learn about err.
func FaultOf(err error) Fault { return namedFault(err, explain.IDs{}) }

func namedFault(err error, naming explain.Naming) Fault {
	if f, ok := errors.AsType[*Fault](err); ok {
		return *f
	}
	if tooBig, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return Fault{
			Status: http.StatusRequestEntityTooLarge, Code: fsm.ErrTooLarge,
			Message: fmt.Sprintf("The request body is too large: at most %d bytes are allowed.", tooBig.Limit),
		}
	}
	if r, ok := errors.AsType[*fsm.Refusal](err); ok {
		return Fault{
			Code: r.Code, Message: explain.NamedRefusal(r, naming), Field: r.Field, Value: r.Value, Allowed: r.Allowed,
			Cause: Cause{Subject: subjectOfRefusal(r)},
		}
	}

	// Any other error has only a code and a text. The text of an internal error is hidden from the client.
	code, message := fsm.CodeOf(err), err.Error()
	if code == fsm.ErrInternal && errors.Is(err, context.DeadlineExceeded) {
		code = fsm.ErrNoLeader
	}
	if code == fsm.ErrNoLeader || code == fsm.ErrNotLeader {
		return Fault{Code: code, Message: msgNoLeader, Cause: Cause{Subject: client.SubjectUnanswered}}
	}
	if code == fsm.ErrInternal {
		message = MsgInternal
	}
	return Fault{Code: code, Message: message}
}

// RefusedFor returns the refusal of the state machine in err and whether it has one of
// the codes.
func RefusedFor(err error, codes ...fsm.Code) (*fsm.Refusal, bool) {
	r, ok := errors.AsType[*fsm.Refusal](err)
	if !ok {
		return nil, false
	}
	return r, slices.Contains(codes, r.Code)
}

// maxShown is the maximum number of bytes of a value that an error message repeats.
const maxShown = 2048

// Cut shortens a text to what an error message repeats of a value.
func Cut(text string) string {
	if len(text) <= maxShown {
		return text
	}
	return strings.ToValidUTF8(text[:maxShown], "") + "..."
}
