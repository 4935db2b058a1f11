package auth

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth/internal/rule"
)

// Roles of a caller. Someone with several roles may do whatever any of them allows.
const (
	RoleAdmin    = "admin"    // may do everything
	RoleOperator = "operator" // runs the deployment: fails over, freezes and enables; reads and changes the volumes of all projects
	RoleReader   = "reader"   // reads everything about the deployment and the volumes of its own project
	RoleMember   = "member"   // reads and changes the volumes of its own project
	RoleViewer   = "viewer"   // reads the volumes of its own project
)

// Roles returns all roles.
func Roles() []string { return []string{RoleAdmin, RoleOperator, RoleReader, RoleMember, RoleViewer} }

// Caller is the authenticated user behind a request.
type Caller struct {
	User    string // recorded with the caller's requests
	Project string // owner of the caller's volumes; empty if the token has no project
	Roles   []string
	Until   time.Time // expiry of the token; zero means none

	ByService bool // a service, such as Nova, acts for the user and has proved it by its own token

	Name string // of the user, for people; empty unless User is an id

	claims *rule.Credentials // what Keystone says, if a [Request] asks for it

	// insteadOfRules, if set, replaces policies that have rules of oslo.policy.
	insteadOfRules *Policies
}

// Authenticator identifies callers by their tokens.
type Authenticator interface {
	// Authenticate returns the caller that a token belongs to. The error wraps
	// [ErrUnauthorized] if the token is invalid, and [ErrUnavailable] or [ErrBusy] if it
	// cannot be checked now. Errors never contain the token.
	Authenticate(ctx context.Context, token string) (Caller, error)

	// Challenge returns the value of WWW-Authenticate (RFC 9110, 11.6.1), which tells a
	// client without a valid token how to get one.
	Challenge() string
}

var (
	// ErrUnauthorized means that a token is unknown, revoked or expired.
	ErrUnauthorized = errors.New("the token is not known or no longer good")
	// ErrUnavailable means that the service that checks tokens does not answer.
	ErrUnavailable = errors.New("the identity service does not answer")
	// ErrBusy means that this node has too many other tokens to check.
	ErrBusy = errors.New("too many tokens are being checked")
)
