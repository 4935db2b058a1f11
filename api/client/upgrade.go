package client

import (
	"context"
	"net/http"
)

// Upgrade says which log format the deployment uses, and whether it can use a newer one.
type Upgrade struct {
	Finalized   uint8        `json:"finalized" see:"all"`                      // the format that the deployment uses
	Next        uint8        `json:"next" see:"all"`                           // the newest format that a node reads; Finalized if there is no newer one
	CanFinalize bool         `json:"can_finalize" see:"all"`                   // whether Next can be finalized now
	AutomaticIn string       `json:"automatic_in" see:"all" schema:"duration"` // time until the leader finalizes Next by itself; empty if it does not
	Nodes       []NodeFormat `json:"nodes" see:"all"`
}

// NodeFormat says which log formats a node reads.
type NodeFormat struct {
	ID      string `json:"id" see:"all"`
	Version string `json:"version" see:"censored"`
	Format  uint8  `json:"format" see:"all"` // the newest format that it reads; 0 if the node has not answered yet
	Alive   bool   `json:"alive" see:"all"`
	Problem string `json:"problem" see:"censored"` // why Next cannot be finalized because of this node; empty if it can
}

// Upgrade returns which log formats the nodes read.
func (c *Client) Upgrade(ctx context.Context) (Upgrade, error) {
	return ask[Upgrade](ctx, c, request{method: http.MethodGet, path: "/v1/upgrade"})
}

// Finalization lets the deployment use a log format.
//
//openapi:request upgrade_finalize
type Finalization struct {
	Format uint8 `json:"format" request:"required,minimum=1,maximum=255"`
}

// FinalizeUpgrade lets the deployment use a log format. Afterwards a release that does not
// read the format cannot be started any more.
func (c *Client) FinalizeUpgrade(ctx context.Context, format uint8) (Upgrade, error) {
	return ask[Upgrade](ctx, c, request{
		method: http.MethodPost, path: "/v1/upgrade/finalize", body: Finalization{Format: format},
	})
}
