package client

import (
	"context"
	"net/http"
	"time"
)

// LagHistory says how far the sites of a cluster were behind in each minute of the last day.
type LagHistory struct {
	Until   time.Time `json:"until"`              // start of the newest minute, which has not ended
	MaxLoss string    `json:"max_loss,omitempty"` // as promised now
	Sites   []SiteLag `json:"sites"`              // the targets, and the site in use if it was one
}

// SiteLag is the history of one site.
type SiteLag struct {
	BackendID string `json:"backend_id"`

	// Seconds is the longest lag in each minute since the first measured one, the newest last. It is
	// nil for a minute without a measurement.
	Seconds []*float64 `json:"seconds"`
}

// LagHistory returns what the answering node remembers of a cluster's lag.
func (c *Client) LagHistory(ctx context.Context, cluster string) (LagHistory, error) {
	return ask[LagHistory](ctx, c, request{method: http.MethodGet, path: "/v1/clusters/" + segment(cluster) + "/lag"})
}
