package fsm

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Code is the reason for a refusal. It is the error itself, its name on the wire and its
// name in the log. A caller can therefore test it with errors.Is, whichever node refused
// the command. Codes are part of the API: never rename one.
type Code string

// The reasons for a refusal.
const (
	ErrInvalid     Code = "invalid"         // can never succeed
	ErrNotFound    Code = "not_found"       // names an object that does not exist
	ErrExists      Code = "exists"          // names an object that exists already
	ErrConflict    Code = "conflict"        // not allowed in the current state
	ErrStale       Code = "stale"           // superseded by a later decision
	ErrFailingOver Code = "failing_over"    // a failover of the cluster is unfinished
	ErrFrozen      Code = "frozen"          // the cluster is frozen
	ErrDisabled    Code = "disabled"        // the cluster or service is disabled
	ErrHeld        Code = "held"            // a failed failover may have promoted something
	ErrBehind      Code = "behind"          // the driver has not been told the committed site
	ErrForeign     Code = "foreign_storage" // the member found storage other than its cluster's
	ErrAhead       Code = "storage_ahead"   // the storage has seen a later fencing token than the log
	ErrNotLeader   Code = "not_leader"      // ask the leader
	ErrNoLeader    Code = "no_leader"       // no node leads; try again
	ErrTooLarge    Code = "too_large"       // over a limit of the log
	ErrNoSpace     Code = "no_space"        // a node has no space left for the log
	ErrOverQuota   Code = "over_quota"      // over a limit of the project
	ErrInternal    Code = "internal"        // a bug in Lockstep
	ErrReused      Code = "key_reused"      // the idempotency key belongs to another request

	// ErrNotFinalized refuses a command or field of a log format that a previous release
	// may still have to read.
	ErrNotFinalized Code = "not_finalized"

	// ErrMoving refuses a change while the deployment moves in from Cinder, or out.
	ErrMoving Code = "moving"
)

// codes lists all codes. Snapshots store a code as its position, counted from 1: append
// only.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var codes = [...]Code{
	ErrInternal, ErrInvalid, ErrNotFound, ErrExists, ErrConflict, ErrStale, ErrFailingOver, ErrFrozen, ErrDisabled, ErrHeld, ErrBehind,
	ErrForeign, ErrAhead, ErrNotLeader, ErrNoLeader, ErrTooLarge, ErrNoSpace, ErrOverQuota, ErrReused,
	ErrNotFinalized, ErrMoving,
}

// numberOfCode returns the number of a code. A code without a number gets the number of
// [ErrInternal].
func numberOfCode(c Code) uint8 {
	return uint8(max(slices.Index(codes[:], c), 0)) + 1 //nolint:gosec // there are few
}

// codeOfNumber is the inverse of numberOfCode.
func codeOfNumber(n uint8) Code {
	if n == 0 || int(n) > len(codes) {
		return ErrInternal
	}
	return codes[n-1]
}

// Error implements error.
func (c Code) Error() string { return strings.ReplaceAll(string(c), "_", " ") }

// CodeOf returns the code that err wraps, or [ErrInternal].
func CodeOf(err error) Code {
	if c, ok := errors.AsType[Code](err); ok {
		return c
	}
	return ErrInternal
}

// Refusal says why [State.Apply] rejected a command, or why something failed, as facts:
// the package explain makes the sentence. If one field is at fault, the refusal has the
// field's name, its value and the allowed values.
type Refusal struct {
	Code    Code     `cbor:"1,keyasint" json:"code"`
	Reason  Reason   `cbor:"2,keyasint,omitempty" json:"reason,omitempty"`
	Field   string   `cbor:"3,keyasint,omitempty" json:"field,omitempty"`
	Value   string   `cbor:"4,keyasint,omitempty" json:"value,omitempty"`
	Allowed []string `cbor:"5,keyasint,omitempty" json:"allowed,omitempty"`
	Args    []string `cbor:"6,keyasint,omitempty" json:"args,omitempty" chars:"4096"` // more facts, in an order that depends on the reason
	Cause   *Refusal `cbor:"7,keyasint,omitempty" json:"cause,omitempty"`

	// Message is text from outside the state machine, and takes the place of a reason. It
	// is never replicated.
	Message string `cbor:"8,keyasint,omitempty" json:"message,omitempty"`
}

// Error returns the facts in a compact form for logs, or the message.
func (r *Refusal) Error() string {
	if r.Message != "" {
		return r.Message
	}
	text := string(r.Code) + ": " + string(r.Reason)
	if r.Field != "" {
		text += fmt.Sprintf(" %s=%q", r.Field, r.Value)
	}
	if len(r.Args) > 0 {
		text += fmt.Sprintf(" %q", r.Args)
	}
	if r.Cause != nil {
		text += ": " + r.Cause.Error()
	}
	return text
}

// Unwrap makes errors.Is(err, code) true.
func (r *Refusal) Unwrap() error { return r.Code }

func refuse(code Code, reason Reason, args ...any) *Refusal {
	return refuseField(code, reason, "", "", args...)
}

func refuseField(code Code, reason Reason, field string, value any, args ...any) *Refusal {
	r := &Refusal{Code: code, Reason: reason, Field: field, Value: fmt.Sprint(value)}
	for _, a := range args {
		r.Args = append(r.Args, fmt.Sprint(a))
	}
	return r
}

// allowing adds the allowed values to a new refusal.
func (r *Refusal) allowing(values ...string) *Refusal {
	r.Allowed = values
	return r
}

// because adds the cause to a new refusal.
func (r *Refusal) because(cause *Refusal) *Refusal {
	r.Cause = cause
	return r
}

// driverError returns what a driver said, or nil if it said nothing.
func driverError(text string) *Refusal {
	if text == "" {
		return nil
	}
	return refuse(ErrConflict, DriverError, text)
}

// overtaken rejects a command that the leader decided on outdated state. Either the
// entry's term is not the one in which the leader looked, or the executor has claimed
// since.
func overtaken() error { return refuse(ErrStale, DecisionOvertaken) }
