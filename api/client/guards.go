package client

import (
	"context"
	"net/http"
	"net/url"
)

// Guard is the self-fencing guard of a compute host.
type Guard struct {
	Naming

	Host      string `json:"host" see:"all"`
	Site      string `json:"site" see:"all"`
	Mode      string `json:"mode" see:"all" enum:"observe,enforce,fenced"`
	Confirmed bool   `json:"confirmed" see:"all"` // the guard has carried out its latest order
	Enforcing bool   `json:"enforcing" see:"all"` // the built-in fence can rely on it
	Problem   string `json:"problem,omitempty" see:"censored"`

	StartsCompute bool `json:"starts_compute,omitempty" see:"all"` // it is fenced, and has the order to start nova-compute
	Down          bool `json:"down,omitempty" see:"all"`           // it has not asked this node for 40 s; only a voter can tell
}

// GuardCounts sums up the guards. A fenced guard is never enforcing, and faulty only if it reports a problem.
type GuardCounts struct {
	Enforcing int `json:"enforcing" see:"all"`
	Fenced    int `json:"fenced" see:"all"`
	Faulty    int `json:"faulty" see:"all"` // these have a problem, and may also be enforcing
}

// UnguardedHost is a host with a replicated volume or disk that the built-in fence would not stop.
type UnguardedHost struct {
	Cluster string `json:"cluster" see:"all"`
	Host    string `json:"host" see:"all"`
	Reason  string `json:"reason" see:"all" enum:"no-guard,other-site,not-enforcing,exempt-volume,ignores-disks"`
}

// Guards lists the guards, and what they cover. Without guards, the first three lists are empty.
type Guards struct {
	Guards    []Guard         `json:"guards" see:"all"`
	Covered   []string        `json:"covered_clusters" see:"all"` // their forced failovers use the built-in fence
	Unguarded []UnguardedHost `json:"unguarded_hosts" see:"all"`

	// HarmfulQueues names the compute hosts, with or without a guard, whose queue in Nova may have a request that
	// would harm a recovered instance.
	HarmfulQueues []string `json:"harmful_queues,omitempty" see:"all"`
}

// GuardRegistration describes a new guard.
//
//openapi:request guard_add
type GuardRegistration struct {
	Site      string `json:"site" request:"required,minLength=1"`
	TokenHash string `json:"token_sha256" request:"required,maxLength=64,pattern=^[0-9a-f]{64}$"` // in hex
}

func guardPath(host string) string { return "/v1/guards/" + url.PathEscape(host) }

// Guards returns all guards.
func (c *Client) Guards(ctx context.Context) (Guards, error) {
	return ask[Guards](ctx, c, request{method: http.MethodGet, path: "/v1/guards"})
}

// AddGuard registers the guard of a host. Repeating it changes nothing.
func (c *Client) AddGuard(ctx context.Context, host string, as GuardRegistration) error {
	return c.do(ctx, request{method: http.MethodPut, path: guardPath(host), body: as}, nil)
}

// EnforceGuard orders a guard to pause guests when its lease expires.
func (c *Client) EnforceGuard(ctx context.Context, host string) error {
	return c.do(ctx, request{method: http.MethodPost, path: guardPath(host) + "/enforce"}, nil)
}

// ReleaseGuard orders a guard to only observe. It may enforce until it is [Guard.Confirmed].
func (c *Client) ReleaseGuard(ctx context.Context, host string) error {
	return c.do(ctx, request{method: http.MethodPost, path: guardPath(host) + "/release"}, nil)
}

// StartCompute orders the guard of a fenced host to start nova-compute again. The host stays fenced.
func (c *Client) StartCompute(ctx context.Context, host string) error {
	return c.do(ctx, request{method: http.MethodPost, path: guardPath(host) + "/start-compute"}, nil)
}

// ReadmitGuard lets a fenced host run guests again. It is refused for a host in [Guards].HarmfulQueues.
func (c *Client) ReadmitGuard(ctx context.Context, host string) error {
	return c.do(ctx, request{method: http.MethodPost, path: guardPath(host) + "/readmit"}, nil)
}

// ReadmitGuardWithEmptyQueue is [Client.ReadmitGuard] for a host whose queue was emptied, or executed while it was fenced.
func (c *Client) ReadmitGuardWithEmptyQueue(ctx context.Context, host string) error {
	return c.do(ctx, request{method: http.MethodPost, path: guardPath(host) + "/readmit", query: given("queue_empty", "true")}, nil)
}

// RemoveGuard removes a guard that has confirmed its release.
func (c *Client) RemoveGuard(ctx context.Context, host string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: guardPath(host)}, nil)
}

// ForgetGuard removes the guard of a host that is gone. A guard that still enforces pauses its guests.
func (c *Client) ForgetGuard(ctx context.Context, host string) error {
	return c.do(ctx, request{method: http.MethodPost, path: guardPath(host) + "/forget"}, nil)
}
