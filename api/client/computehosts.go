package client

import (
	"context"
	"net/http"
)

// ForcedDownHost is a compute host that is forced down in Nova, as a failover leaves a lost host.
type ForcedDownHost struct {
	Name      string `json:"name"`
	Reporting bool   `json:"reporting"` // its nova-compute sends heartbeats again
}

// ForcedDownHosts asks Nova for the compute hosts that are forced down, sorted by name.
func (c *Client) ForcedDownHosts(ctx context.Context) ([]ForcedDownHost, error) {
	return askField[[]ForcedDownHost](ctx, c, "hosts", request{method: http.MethodGet, path: "/v1/forced-down-hosts", wait: novaWait})
}

// MarkHostUp clears the forced-down flag of a compute host. It is refused unless the host sends heartbeats.
// For a host that is not forced down, it changes nothing.
func (c *Client) MarkHostUp(ctx context.Context, host string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/forced-down-hosts/" + segment(host), wait: novaWait}, nil)
}
