package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// ComputeHost is a compute host, as Nova shows it.
type ComputeHost struct {
	Name       string `json:"name" see:"all"`
	BackendID  string `json:"backend_id,omitempty" see:"all"` // its site; empty unless it is at exactly one of the cluster's
	Up         bool   `json:"up" see:"all"`                   // also for a minute after its nova-compute has ended
	Disabled   bool   `json:"disabled" see:"all"`
	ForcedDown bool   `json:"forced_down" see:"all"`
	Reporting  bool   `json:"reporting" see:"all"` // UpdatedAt is less than a minute old

	// UpdatedAt is, by Nova's clock, the last heartbeat or change of the flags.
	UpdatedAt time.Time `json:"updated_at,omitzero" see:"all"`
}

// ComputeHostList has all compute hosts, by name.
type ComputeHostList struct {
	Hosts []ComputeHost `json:"hosts" see:"all"`
}

// ComputeHosts asks Nova for all compute hosts, sorted by name, and tells their sites in a cluster.
func (c *Client) ComputeHosts(ctx context.Context, cluster string) ([]ComputeHost, error) {
	query := url.Values{"cluster": {cluster}}
	list, err := ask[ComputeHostList](ctx, c, request{method: http.MethodGet, path: "/v1/compute-hosts", query: query, wait: novaWait})
	return list.Hosts, err
}

// ForcedDownHost is a compute host that is forced down in Nova, as a failover leaves a lost host.
type ForcedDownHost struct {
	Name      string `json:"name" see:"all"`
	Reporting bool   `json:"reporting" see:"all"` // its nova-compute sends heartbeats again
}

// ForcedDownHostList has the compute hosts that are forced down, by name.
type ForcedDownHostList struct {
	Hosts []ForcedDownHost `json:"hosts" see:"all"`
}

// ForcedDownHosts asks Nova for the compute hosts that are forced down, sorted by name.
func (c *Client) ForcedDownHosts(ctx context.Context) ([]ForcedDownHost, error) {
	list, err := ask[ForcedDownHostList](ctx, c, request{method: http.MethodGet, path: "/v1/forced-down-hosts", wait: novaWait})
	return list.Hosts, err
}

// MarkHostUp clears the forced-down flag of a compute host. It is refused unless the host sends heartbeats.
// For a host that is not forced down, it changes nothing.
func (c *Client) MarkHostUp(ctx context.Context, host string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/forced-down-hosts/" + segment(host), wait: novaWait}, nil)
}
