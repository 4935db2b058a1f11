package auth

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/api/text/yamlfile"
)

const (
	// tokenPrefix lets secret scanners recognise a leaked token.
	tokenPrefix  = "lockstep_"
	tokenIDSize  = 8
	tokenSecret  = 32
	maxToken     = 256
	maxTokens    = 10_000
	maxRecent    = 4096
	maxAuthNames = 255

	// A token's ID is not secret, and any client that sends one makes this node compute
	// a hash. These limits allow one hash at a time per token and a short queue.
	hashesAtOnce  = 2
	checksOfOne   = 8
	checksWaiting = 256
	checkPatience = 5 * time.Second
)

// Entry is one token in a file. It holds only a hash, from which the token cannot be
// recovered.
type Entry struct {
	ID      string   `json:"id"                yaml:"id"`                // public part of the token
	User    string   `json:"user"              yaml:"user"`              // name of the user
	Project string   `json:"project"           yaml:"project"`           // project that owns the user's volumes
	Roles   []string `json:"roles"             yaml:"roles"`             // at least one
	Hash    string   `json:"hash"              yaml:"hash"`              // argon2id hash of the whole token
	Expires string   `json:"expires,omitempty" yaml:"expires,omitempty"` // RFC 3339; empty means never
}

// NewToken generates a token and its entry. The caller must pass the token on, because
// it is stored nowhere.
func NewToken(user, project string, roles []string, expires time.Time) (token string, e Entry, err error) {
	id, secret := make([]byte, tokenIDSize), make([]byte, tokenSecret)
	_, _ = rand.Read(id) // never fails, according to its documentation
	_, _ = rand.Read(secret)
	e = Entry{ID: hex.EncodeToString(id), User: user, Project: project, Roles: roles}
	if !expires.IsZero() {
		e.Expires = expires.UTC().Format(time.RFC3339)
	}
	token = tokenPrefix + e.ID + "_" + hex.EncodeToString(secret)
	e.Hash = hash(token)
	return token, e, e.validate()
}

func (e Entry) validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}

	raw, err := hex.DecodeString(e.ID)
	check(err == nil && len(raw) == tokenIDSize, "id %q: must be %d hexadecimal digits", shown(e.ID), 2*tokenIDSize)
	checkName := func(field, value string) {
		isValid := value != "" && len(value) <= maxAuthNames && !strings.ContainsAny(value, "\x00\r\n/:")
		check(isValid, "%s %q: must be 1 to %d bytes without '/' and ':'", field, shown(value), maxAuthNames)
	}
	checkName("user", e.User)
	checkName("project", e.Project)
	check(len(e.Roles) > 0, "roles: one at least of %s", strings.Join(Roles(), ", "))
	for _, role := range e.Roles {
		check(slices.Contains(Roles(), role), "roles: %q is not known; there are %s", shown(role), strings.Join(Roles(), ", "))
	}

	if _, err := parseHash(e.Hash); err != nil {
		errs = append(errs, fmt.Errorf("hash: %w", err))
	}
	_, err = e.until()
	check(err == nil, "expires %q: must be a time with its zone, as in 2027-01-31T00:00:00Z", shown(e.Expires))
	return errors.Join(errs...)
}

// shown truncates a value for an error message, because a hash or a token may be in the
// wrong field.
func shown(value string) string {
	if len(value) > 2*tokenIDSize {
		return value[:2*tokenIDSize] + "..."
	}
	return value
}

func (e Entry) until() (time.Time, error) {
	if e.Expires == "" {
		return time.Time{}, nil
	}
	// YAML allows a space for the T, and date +%z prints no colon.
	typed := strings.Replace(strings.ToUpper(e.Expires), " ", "T", 1)
	if at, err := time.Parse("2006-01-02T15:04:05Z0700", typed); err == nil {
		return at, nil
	}
	return time.Parse(time.RFC3339, typed)
}

func (e Entry) isValidAt(now time.Time) bool {
	until, err := e.until()
	return err == nil && (until.IsZero() || now.Before(until))
}

// ParseTokens parses a file of tokens. Errors mention path but never contain a hash.
func ParseTokens(path string, content []byte) ([]Entry, error) {
	var file struct {
		Tokens []Entry `yaml:"tokens"`
	}
	if err := yamlfile.Unmarshal(path, content, &file); err != nil {
		if _, named := errors.AsType[*yamlfile.Error](err); named || bytes.Contains(content, []byte("tokens:")) {
			return nil, err
		}
		return nil, fmt.Errorf("%w: must begin with the line \"tokens:\", with the lines of 'lockstep security token create' below it", err)
	}

	if len(file.Tokens) > maxTokens {
		return nil, fmt.Errorf("%s: has %d tokens, at most %d are allowed", path, len(file.Tokens), maxTokens)
	}

	seen := make(map[string]bool)
	for i, e := range file.Tokens {
		e.ID = strings.ToLower(e.ID) // as in the token
		file.Tokens[i] = e
		err := e.validate()
		if seen[e.ID] {
			err = errors.Join(err, fmt.Errorf("id %q: is there twice", e.ID))
		}
		if err != nil {
			return nil, fmt.Errorf("%s: tokens[%d]: %w", path, i, err)
		}
		seen[e.ID] = true
	}
	return file.Tokens, nil
}

// RevocationLine returns the comment that replaces the entry of a revoked token in a file.
func RevocationLine(id string) string { return "# revoked: " + id + "\n" }

var revocationLine = regexp.MustCompile(`(?m)^\s*# revoked: ([0-9a-f]{16})\s*$`)

// Tokens authenticates callers by the tokens in a file.
type Tokens struct {
	path    string
	read    ReadFile
	current atomic.Pointer[tokenSet]
	checks  *checkLimiter // bounds concurrent hashes, which are expensive in memory and CPU time

	isRevoked atomic.Pointer[func(id string) bool]
}

type tokenSet struct {
	byID    map[string]Entry
	revoked []string // by [RevocationLine]

	mu     sync.Mutex
	recent map[[sha256.Size]byte]string // IDs of tokens that passed the check, by the token's digest
}

var _ Authenticator = (*Tokens)(nil)

// OpenTokens reads a file of tokens. Each [Tokens.Load] reads it again.
func OpenTokens(path string, read ReadFile) (*Tokens, error) {
	t := &Tokens{path: path, read: read, checks: newCheckLimiter(hashesAtOnce, 1, checksOfOne, checksWaiting, checkPatience)}
	return t, t.Load()
}

// Load reads the file again. On an error the previous tokens stay valid.
func (t *Tokens) Load() error {
	content, err := t.read(t.path)
	if err != nil {
		return err
	}
	entries, err := ParseTokens(t.path, content)
	if err != nil {
		return err
	}
	next := &tokenSet{byID: make(map[string]Entry, len(entries)), recent: make(map[[sha256.Size]byte]string)}
	for _, e := range entries {
		next.byID[e.ID] = e
	}
	for _, line := range revocationLine.FindAllSubmatch(content, maxTokens) {
		next.revoked = append(next.revoked, string(line[1]))
	}
	t.current.Store(next)
	return nil
}

// Revoked returns the IDs that the file names as revoked.
func (t *Tokens) Revoked() []string { return slices.Clone(t.current.Load().revoked) }

// ObeyRevocations makes the tokens invalid that were revoked elsewhere, even if the file has them.
func (t *Tokens) ObeyRevocations(isRevoked func(id string) bool) { t.isRevoked.Store(&isRevoked) }

// isUsable reports whether an entry of the file has neither expired nor been revoked.
func (t *Tokens) isUsable(e Entry) bool {
	isRevoked := t.isRevoked.Load()
	return e.isValidAt(time.Now()) && (isRevoked == nil || !(*isRevoked)(e.ID)) //mutant:revoked-token-works-elsewhere
}

// Challenge implements [Authenticator].
func (*Tokens) Challenge() string { return `Bearer realm="lockstep"` }

// Authenticate implements [Authenticator]. It remembers the digest of each valid token
// until the next [Tokens.Load], because the hash in the file is slow on purpose.
func (t *Tokens) Authenticate(ctx context.Context, token string) (Caller, error) {
	set := t.current.Load()
	id, ok := idOf(token)
	e, known := set.byID[id]
	if !ok || !known || !t.isUsable(e) {
		return Caller{}, ErrUnauthorized
	}
	if err := t.check(ctx, set, e, token); err != nil {
		return Caller{}, err
	}
	until, _ := e.until() // isValidAt has parsed it
	return Caller{User: e.User, Project: e.Project, Roles: e.Roles, Until: until}, nil
}

// check compares a token with its hash. It skips the hash if this or a concurrent check
// has already verified the token.
func (t *Tokens) check(ctx context.Context, set *tokenSet, e Entry, token string) error {
	sum := sha256.Sum256([]byte(token))
	if set.remembers(sum, e.ID) {
		return nil
	}
	leave, err := t.checks.enter(ctx, e.ID) //mutant:token-checks-in-one-queue
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBusy, err)
	}
	defer leave()
	if set.remembers(sum, e.ID) {
		return nil
	}
	if !verify(e.Hash, token) {
		return ErrUnauthorized
	}
	set.remember(sum, e.ID)
	return nil
}

func (s *tokenSet) remembers(sum [sha256.Size]byte, id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	seen, ok := s.recent[sum]
	return ok && seen == id
}

func (s *tokenSet) remember(sum [sha256.Size]byte, id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.recent) >= maxRecent {
		clear(s.recent)
	}
	s.recent[sum] = id
}

// idOf returns the public part of a token.
func idOf(token string) (id string, ok bool) {
	rest, ok := strings.CutPrefix(token, tokenPrefix)
	if !ok || len(token) > maxToken {
		return "", false
	}
	id, _, ok = strings.Cut(rest, "_")
	return id, ok
}
