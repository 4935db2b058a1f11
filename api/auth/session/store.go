package session

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Lifetime bounds a session whose token lives longer.
const Lifetime = 12 * time.Hour

// ErrEnded means that a cookie belongs to no session: it has expired, was logged out, or is invented.
var ErrEnded = errors.New("the session has ended")

// ErrUnknownKey wraps [ErrEnded] for a session that may live on at nodes which this one has not reached.
var ErrUnknownKey = fmt.Errorf("%w, or has begun at a node that is cut off", ErrEnded)

// Config connects a [Store] to its node. The zero value keeps the sessions of one node in memory.
type Config struct {
	Peers  func() []Peer              // the other nodes of the deployment
	Save   func(content []byte) error // writes what [Store.Load] reads; the content is secret
	Logger hclog.Logger
}

// Store begins, checks and ends sessions.
type Store struct {
	cfg Config

	mu      sync.Mutex
	keys    keyring
	serial  int64             // of the last session that began here
	version uint64            // counts the changes of keys
	saved   uint64            // the version that is on disk
	shared  map[string]uint64 // by peer: the version that it has got
	changed chan struct{}     // closes at a change of version, saved or catchUpUntil

	// Until then, a node that has restarted waits for the logouts that it may have missed.
	catchUpUntil time.Time
}

// New returns a store without sessions.
func New(cfg Config) *Store {
	if cfg.Peers == nil {
		cfg.Peers = func() []Peer { return nil }
	}
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	return &Store{cfg: cfg, keys: keyring{}, shared: map[string]uint64{}, changed: make(chan struct{})}
}

// Session is the content of a cookie.
type Session struct {
	User    string `json:"u"`
	Token   string `json:"t"`
	Serial  int64  `json:"n"` // higher for a later session; two of one user in the same microsecond may end together
	Expires int64  `json:"e"` // in Unix seconds

	keyID string
}

func (s Session) userID() string { return digest([]byte(s.User)) }

// Begin returns the cookie of a new session. It first gives the key to the nodes that answer, so that
// the browser's next request may go to any of them.
func (s *Store) Begin(ctx context.Context, user, token string) (cookie string, err error) {
	now := time.Now()
	session := Session{User: user, Token: token, Expires: now.Add(Lifetime).Unix()}
	k := s.assign(&session, now)

	aead, err := k.aead()
	if err != nil {
		return "", fmt.Errorf("begin a session: %w", err)
	}
	content, err := json.Marshal(session)
	if err != nil {
		return "", fmt.Errorf("begin a session: %w", err)
	}
	s.share(ctx)
	return k.id() + "." + base64.RawURLEncoding.EncodeToString(aead.Seal(nil, nil, content, nil)), nil
}

// assign gives a new session its serial, and returns a key that outlives it.
func (s *Store) assign(session *Session, now time.Time) *key {
	s.mu.Lock()
	defer s.mu.Unlock()
	var k *key
	for _, known := range s.keys.newestFirst() {
		if !known.Retired && known.isCurrent(now) && known.Expires >= session.Expires {
			k = known
			break
		}
	}
	if k == nil {
		k = newKey(now)
		s.merge(k)
	}

	// The serial exceeds the user's logouts even if another node's clock is ahead.
	s.serial = max(s.serial+1, now.UnixMicro())
	session.Serial = s.serial
	for _, ended := range k.Logouts[session.userID()] {
		session.Serial = max(session.Serial, ended+1)
	}
	return k
}

// Open returns the session of a cookie, or [ErrEnded]. In the first seconds after a restart, it waits
// until the other nodes have reported their logouts.
func (s *Store) Open(ctx context.Context, cookie string) (Session, error) {
	s.catchUp(ctx)
	keyID, text, _ := strings.Cut(cookie, ".")
	sealed, err := base64.RawURLEncoding.DecodeString(text)

	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.keys[keyID]
	if err != nil || len(sealed) == 0 {
		return Session{}, ErrEnded
	}
	if k == nil {
		return Session{}, ErrUnknownKey
	}

	aead, err := k.aead()
	if err != nil {
		return Session{}, fmt.Errorf("open a session: %w", err)
	}
	content, err := aead.Open(nil, nil, sealed, nil)
	session := Session{keyID: keyID}
	if err != nil || json.Unmarshal(content, &session) != nil {
		return Session{}, ErrEnded
	}

	if s.hasEnded(session) { //mutant:cookie-outlives-its-logout
		return Session{}, ErrEnded
	}
	return session, nil
}

// hasEnded needs s.mu.
func (s *Store) hasEnded(session Session) bool {
	k := s.keys[session.keyID]
	return k == nil || time.Now().Unix() >= session.Expires || k.hasEnded(session.userID(), session.Serial)
}

// Logout says what [Store.End] has left for [Store.Run].
type Logout struct {
	Unreached []string // the nodes that do not know of it yet
	Unsaved   bool     // it is not on this node's disk yet
}

// End ends a session on this node at once, and within seconds on the nodes that answer.
func (s *Store) End(ctx context.Context, session Session) Logout {
	s.mu.Lock()
	if k := s.keys[session.keyID]; k != nil {
		s.merge(&key{Secret: k.Secret, Logouts: map[string][]int64{session.userID(): {session.Serial}}})
	}
	version := s.version
	s.mu.Unlock()

	deadline := time.Now().Add(patience)
	unreached := s.share(ctx)
	isSaved := func() bool { return s.cfg.Save == nil || s.saved >= version }
	return Logout{Unreached: unreached, Unsaved: !s.await(ctx, deadline, isSaved)}
}

// AwaitEnd returns when a session or ctx has ended.
func (s *Store) AwaitEnd(ctx context.Context, session Session) {
	s.await(ctx, time.Unix(session.Expires, 0), func() bool { return s.hasEnded(session) })
}

// await reports whether a condition has come true before a deadline. It calls holds with s.mu.
func (s *Store) await(ctx context.Context, deadline time.Time, holds func() bool) bool {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for {
		s.mu.Lock()
		done := holds()
		changed := s.changed
		s.mu.Unlock()
		if done {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// merge adds keys and logouts. It needs s.mu.
func (s *Store) merge(keys ...*key) {
	if s.keys.merge(keys, time.Now()) {
		s.version++
		s.signal()
	}
}

// signal needs s.mu.
func (s *Store) signal() {
	close(s.changed)
	s.changed = make(chan struct{})
}
