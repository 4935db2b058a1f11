package auth

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack"
	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/lockstep-storage/lockstep/api/auth/internal/rule"
)

const (
	// keystoneTimeout bounds a question to Keystone, and the wait of a request for its answers.
	keystoneTimeout = 20 * time.Second
	// hurriedTimeout bounds the wait of a hurried request. It is shorter than the 5 s that our
	// client gives a node, so that users hear of Keystone, and not of a silent node.
	hurriedTimeout = 4 * time.Second
	// keystoneAtOnce bounds the concurrent requests to Keystone, so that a flood of
	// invalid tokens cannot overload it.
	keystoneAtOnce = 32
	// keystoneOfOne and keystoneQueue bound the running and waiting checks of one token.
	// With a cache, one request answers all of them.
	keystoneOfOne = 4
	keystoneQueue = 64
	keystoneMost  = 256
	// maxKeystoneToken is the maximum length of a token in bytes. Fernet tokens have
	// about 250 bytes, signed ones a few thousand.
	maxKeystoneToken = 16 << 10
)

// Keystone authenticates callers by asking a Keystone server (API v3).
type Keystone struct {
	cfg  KeystoneConfig
	asks *checkLimiter

	mu         sync.Mutex
	service    *gophercloud.ServiceClient // nil until the service account has logged in
	cache      map[[sha256.Size]byte]answer
	accountErr error // see [Keystone.AccountError]
	outageErr  error // see [Keystone.OutageError]
}

// question asks Keystone about a token.
type question struct {
	token        string
	mayBeExpired bool // Keystone then accepts it within its allow_expired_window
}

// answer is Keystone's verdict on a token.
type answer struct {
	caller  Caller
	claims  rule.Credentials
	scoped  bool // the token is for a project, a domain or the system
	rules   accessRules
	service bool  // valid as the token of a service, which needs no project
	err     error // why it is not valid as the token of a user
	until   time.Time
}

var _ Authenticator = (*Keystone)(nil)

// NewKeystone returns an authenticator without contacting Keystone, so that a node can
// start while Keystone is down.
func NewKeystone(cfg KeystoneConfig) (*Keystone, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	return &Keystone{
		cfg: cfg, asks: newCheckLimiter(keystoneAtOnce, keystoneOfOne, keystoneQueue, keystoneMost, keystoneTimeout),
		cache: make(map[[sha256.Size]byte]answer),
	}, nil
}

// Challenge implements [Authenticator] in the format of keystonemiddleware.
func (k *Keystone) Challenge() string { return fmt.Sprintf("Keystone uri=%q", k.cfg.PublicURL) }

// Authenticate implements [Authenticator]. A revoked token stays valid here until its
// cached answer expires. A token with access rules is valid only through [Identify].
func (k *Keystone) Authenticate(ctx context.Context, token string) (Caller, error) {
	return k.identify(ctx, Request{Token: token})
}

// check returns the answer to a question, from the cache or from Keystone.
func (k *Keystone) check(ctx context.Context, q question) answer {
	if q.token == "" || len(q.token) > maxKeystoneToken || strings.ContainsFunc(q.token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return answer{err: ErrUnauthorized}
	}

	sum := sha256.Sum256(fmt.Appendf(nil, "%t %s", q.mayBeExpired, q.token)) //mutant:expired-token-from-the-cache
	if a, ok := k.remembered(sum); ok {
		return a
	}

	leave, err := k.asks.enter(ctx, string(sum[:]))
	if err != nil {
		return answer{err: err}
	}

	// The question outlasts a request that gives up, so that its repeat finds the answer. Otherwise
	// a slow Keystone would never let that caller in. The limiter owns the goroutine.
	answered := make(chan answer, 1)
	go func() {
		defer leave()
		answered <- k.fetch(context.WithoutCancel(ctx), q, sum)
	}()

	select {
	case a := <-answered:
		return a
	case <-ctx.Done():
		return answer{err: fmt.Errorf("%w: validate a token: %w", ErrUnavailable, ctx.Err())}
	}
}

// fetch asks Keystone, and remembers its answer under sum.
func (k *Keystone) fetch(ctx context.Context, q question, sum [sha256.Size]byte) answer {
	if a, ok := k.remembered(sum); ok { // another request has fetched the answer meanwhile
		return a
	}
	ctx, cancel := context.WithTimeout(ctx, keystoneTimeout)
	defer cancel()
	a, err := k.ask(ctx, q)
	if err != nil {
		return answer{err: fmt.Errorf("%w: %w", ErrUnavailable, err)}
	}
	k.setAccountError(nil)
	k.remember(sum, a)
	return a
}

// ask returns Keystone's answer about a token. An error means that Keystone or the
// service account failed, not the token.
func (k *Keystone) ask(ctx context.Context, q question) (answer, error) {
	service, err := k.login(ctx)
	if err != nil {
		return answer{}, err
	}
	result := q.send(ctx, service)
	switch {
	case gophercloud.ResponseCodeIs(result.Err, http.StatusNotFound):
		return answer{err: ErrUnauthorized, until: time.Now().Add(k.cfg.TTL)}, nil
	case result.Err != nil:
		// A proxy refuses a token that is too long. A stranger must not force a new login that way.
		tooLong := gophercloud.ResponseCodeIs(result.Err, http.StatusBadRequest) || gophercloud.ResponseCodeIs(result.Err, http.StatusRequestHeaderFieldsTooLarge)
		if _, unheard := errors.AsType[*url.Error](result.Err); !unheard && !tooLong {
			k.logout(service) // the password or the server may have changed: log in again next time
		}
		return answer{}, fmt.Errorf("validate a token: %w", k.classifyFailure(result.Err))
	}
	return k.read(q, result)
}

// send asks for the description of a token. Keystone describes one with access rules only to
// a service that promises to enforce them.
func (q question) send(ctx context.Context, service *gophercloud.ServiceClient) (result tokens.GetResult) {
	target := service.ServiceURL("auth", "tokens")
	if q.mayBeExpired {
		target += "?allow_expired=1"
	}
	_, result.Err = service.Get(ctx, target, &result.Body, &gophercloud.RequestOpts{ //nolint:bodyclose // gophercloud closes it
		MoreHeaders: map[string]string{"X-Subject-Token": q.token, "OpenStack-Identity-Access-Rules": "1"},
		OkCodes:     []int{http.StatusOK, http.StatusNonAuthoritativeInfo},
	})
	return result
}

// described is Keystone's description of a token.
type described struct {
	Expires time.Time      `json:"expires_at"`
	User    tokens.User    `json:"user"`
	Project tokens.Project `json:"project"` // empty for a token of the whole system
	System  struct {
		All bool `json:"all"`
	} `json:"system"`
	Domain         tokens.Domain `json:"domain"`
	InAdminProject *bool         `json:"is_admin_project"` // absent unless Keystone has an admin project
	Roles          []tokens.Role `json:"roles"`
	Credential     struct {
		Rules accessRules `json:"access_rules"`
	} `json:"application_credential"`
}

func (d *described) has(role string) bool {
	return slices.ContainsFunc(d.Roles, func(r tokens.Role) bool { return strings.EqualFold(r.Name, role) })
}

// claims returns what rules of oslo.policy see of the token.
func (d *described) claims() rule.Credentials {
	c := rule.Credentials{
		Own:    rule.Identity{User: d.User.ID, UserDomain: d.User.Domain.ID, Project: d.Project.ID, ProjectDomain: d.Project.Domain.ID},
		Domain: d.Domain.ID, System: d.System.All, OtherProject: d.InAdminProject != nil && !*d.InAdminProject,
	}
	for _, role := range d.Roles {
		c.Own.Roles = append(c.Own.Roles, role.Name)
	}
	return c
}

// read returns the caller that Keystone's description of a token identifies.
func (k *Keystone) read(q question, result tokens.GetResult) (answer, error) {
	var token described
	if err := result.ExtractInto(&token); err != nil {
		return answer{}, fmt.Errorf("read the description of a token: %w", err)
	}

	// The answer is cached for the TTL, but a valid token never beyond its expiry.
	now := time.Now()
	until := now.Add(k.cfg.TTL)
	expired := !now.Before(token.Expires)
	if token.User.ID == "" || expired && !q.mayBeExpired {
		return answer{err: ErrUnauthorized, until: until}, nil
	}
	if !expired && token.Expires.Before(until) {
		until = token.Expires
	}

	a := answer{
		caller: Caller{User: token.User.ID, Name: token.User.Name, Project: token.Project.ID, Roles: k.rolesOf(&token), Until: token.Expires},
		rules:  token.Credential.Rules, service: slices.ContainsFunc(k.cfg.ServiceRoles, token.has), until: until,
		claims: token.claims(), scoped: token.Project.ID != "" || token.Domain.ID != "" || token.System.All,
	}
	if a.caller.Project == "" && a.caller.Roles == nil {
		a.err = ErrUnauthorized
	}
	return a, nil
}

// rolesOf returns the roles here that a token's roles in Keystone stand for. A token for
// neither a project nor the whole system grants no role.
func (k *Keystone) rolesOf(token *described) (roles []string) {
	var known map[string][]string //mutant:domain-token-taken
	switch {
	case token.Project.ID != "":
		known = k.cfg.Roles
	case token.System.All:
		known = k.cfg.SystemRoles
	}
	for _, role := range token.Roles {
		for _, ours := range known[strings.ToLower(role.Name)] {
			if !slices.Contains(roles, ours) {
				roles = append(roles, ours)
			}
		}
	}
	return roles
}

// login returns a client that is logged in as the service account. The client logs in
// again when its own token expires.
func (k *Keystone) login(ctx context.Context) (*gophercloud.ServiceClient, error) {
	k.mu.Lock()
	service := k.service
	k.mu.Unlock()
	if service != nil {
		return service, nil
	}

	password, err := k.cfg.Password()
	if err != nil {
		return nil, fmt.Errorf("log in as %q: %w", k.cfg.account(), k.accountFailed(err))
	}

	provider, err := openstack.NewClient(k.cfg.AuthURL)
	if err != nil {
		return nil, fmt.Errorf("keystone at %s: %w", k.cfg.AuthURL, err)
	}
	provider.HTTPClient = *k.cfg.HTTP
	err = openstack.Authenticate(ctx, provider, k.cfg.login(password))
	if err != nil {
		return nil, fmt.Errorf("log in as %q: %w", k.cfg.account(), k.classifyFailure(err))
	}

	service, err = openstack.NewIdentityV3(provider, gophercloud.EndpointOpts{})
	if err != nil {
		return nil, fmt.Errorf("keystone at %s: %w", k.cfg.AuthURL, err)
	}
	// Use the configured address: this node may not reach the one in the catalog.
	service.Endpoint = strings.TrimSuffix(strings.TrimRight(k.cfg.AuthURL, "/"), "/v3") + "/v3/"

	k.mu.Lock()
	defer k.mu.Unlock()
	k.service = service
	k.accountErr = nil
	return service, nil
}

func (k *Keystone) logout(service *gophercloud.ServiceClient) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.service == service {
		k.service = nil
	}
}

// unsaid removes Keystone's response from an error because it may repeat secrets from
// the request. Network errors stay as they are.
func unsaid(err error) error {
	if answered, ok := errors.AsType[gophercloud.ErrUnexpectedResponseCode](err); ok {
		return fmt.Errorf("keystone answered %d", answered.Actual)
	}
	if network, ok := errors.AsType[*url.Error](err); ok {
		return network
	}
	return errors.New("keystone does not let the service account in")
}

func (k *Keystone) remembered(sum [sha256.Size]byte) (answer, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	a, ok := k.cache[sum]
	if ok && !time.Now().Before(a.until) {
		delete(k.cache, sum)
		return answer{}, false
	}
	return a, ok
}

// remember caches an answer. If the cache is full, it first drops expired answers and
// refusals, and then arbitrary ones. An invented token never displaces a valid one.
func (k *Keystone) remember(sum [sha256.Size]byte, a answer) {
	now := time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	if !now.Before(a.until) {
		return
	}

	if len(k.cache) >= k.cfg.Size {
		for other, old := range k.cache {
			if !now.Before(old.until) || old.err != nil {
				delete(k.cache, other)
			}
		}
	}
	if len(k.cache) >= k.cfg.Size && a.err != nil { //mutant:invented-tokens-evict
		return
	}

	for other := range k.cache {
		if len(k.cache) < k.cfg.Size {
			break
		}
		delete(k.cache, other)
	}
	k.cache[sum] = a
}
