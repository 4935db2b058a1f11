package web

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	headerIdempotency = "Idempotency-Key"
	maxKey            = 255 // in bytes
)

// identities generates the IDs of a request and of the records that it creates. With an
// idempotency key the IDs are deterministic, so a retry refers to the same records.
// Record IDs also depend on the user and the path, so one user's key never yields
// another user's records.
type identities struct {
	key   string // idempotency key, or empty
	scope string // input for record IDs: user, project, method, path and key
	asked string // digest of the whole request
}

// identify reads the idempotency key of the request.
func (x *Exchange) identify() error {
	if _, err := x.Read(); err != nil { // the digest covers the body
		return err
	}
	keys := x.Request.Header.Values(headerIdempotency)
	key := keys[0]
	switch {
	case len(keys) > 1:
		return FieldFault(headerIdempotency, Cut(strings.Join(keys, ", ")), headerIdempotency+" must be given once.")
	case len(key) > maxKey:
		return FieldFault(headerIdempotency, Cut(key), fmt.Sprintf("%s must have at most %d bytes, not %d.", headerIdempotency, maxKey, len(key)))
	}
	body := sha256.Sum256(x.content)
	scope := strings.Join([]string{"lockstep", x.User, x.Project, x.Request.Method, x.Request.URL.Path, key}, "\x00") //mutant:request-of-any-user
	asked := sha256.Sum256([]byte(scope + "\x00" + x.Query.Encode() + "\x00" + string(body[:])))                      //mutant:request-of-any-body
	x.ids = identities{key: key, scope: scope, asked: hex.EncodeToString(asked[:16])}
	return nil
}

// NewID returns the ID for a record that the request creates. A retry with the same
// idempotency key gets the same one. The purpose tells the records of a request apart.
func (x *Exchange) NewID(purpose string) string {
	if x.ids.key == "" {
		return uuid.NewString()
	}
	return uuid.NewSHA1(uuid.NameSpaceURL, []byte(x.ids.scope+"\x00"+purpose)).String()
}

// request returns the request ID of a command for the log. Its first part depends on the
// key alone, so the log decides which request owns the key. Step names a later command of
// the same request; it is empty for the first.
func (i identities) request(step string) string {
	if i.key == "" {
		return uuid.NewString()
	}
	return fsm.RequestID(uuid.NewSHA1(uuid.NameSpaceURL, []byte("lockstep request\x00"+step+"\x00"+i.key)).String(), i.asked)
}

// repeated reports whether the local state shows that an earlier attempt at this step of
// the request succeeded. It returns an error if the key belongs to another request.
func (x *Exchange) repeated() (done bool, err error) {
	if x.ids.key == "" {
		return false, nil
	}
	if x.State == nil {
		x.State = x.Known()
	}
	seen, refusal := x.State.Repeated(x.ids.request(x.Step))
	if fsm.CodeOf(refusal) == fsm.ErrReused {
		return false, reused(refusal)
	}
	return seen && refusal == nil, nil
}

// Answered reports whether State has an answer for the key of the request, which Commit will
// return. A handler must then not call a driver: its call could undo a later request.
func (x *Exchange) Answered() bool {
	if x.ids.key == "" {
		return false
	}
	seen, _ := x.State.Repeated(x.ids.request(""))
	return seen //mutant:repeat-calls-the-driver
}

// once calls the handler of a route, unless the project writes too often. If the handler
// refuses a request that has a key, once checks in fresh state whether an earlier attempt
// succeeded. If so, it calls the handler again to repeat the original answer. Otherwise a
// retry could fail because the records have changed since or the project has used up its
// writes.
func (x *Exchange) once(rt Route) error {
	keyed := !x.reads() && strings.Join(x.Request.Header.Values(headerIdempotency), "") != ""
	if keyed {
		if err := x.identify(); err != nil {
			return err
		}
	}
	var refused error
	if x.reads() || x.Operates() || x.mw.writes.Allow(x.Project, time.Now()) {
		refused = rt.Handle(x)
	} else {
		refused = tooMany(http.StatusTooManyRequests, "This project writes too often: at most %d times a second, and %d at once. Try again later.",
			x.mw.WritesPerSecond, x.mw.WriteBurst)
	}
	if refused == nil || !keyed || !Final(refused) || x.mw.Node.Linearize(x.Context()) != nil { //mutant:repeat-refused-by-a-node-that-is-behind
		return refused
	}
	return x.repeat(rt, refused)
}

// repeat calls the handler of a route again if an earlier attempt at the request succeeded.
// Otherwise the refusal stands.
func (x *Exchange) repeat(rt Route, refused error) (err error) {
	x.State, x.Step = x.Known(), ""
	if x.Repeated, err = x.repeated(); err != nil || !x.Repeated { //mutant:repeat-is-refused
		return cmp.Or(err, refused)
	}
	err = rt.Handle(x)
	if err != nil && rt.Done != 0 {
		x.Bytes(rt.Done, TypeJSON, nil)
		return nil
	}
	return err
}

// Final reports whether an error is a definite refusal, rather than an unknown outcome.
func Final(err error) bool {
	return !slices.Contains([]fsm.Code{fsm.ErrNoLeader, fsm.ErrNotLeader, fsm.ErrInternal}, FaultOf(err).Code)
}

// reused returns the refusal of a key that belongs to another request.
func reused(err error) error {
	f := FaultOf(err)
	f.Status, f.Field = http.StatusConflict, headerIdempotency
	return &f
}
