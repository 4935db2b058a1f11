package client

import (
	"context"
	"iter"
)

// Group is a group of volumes.
type Group struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// Groups yields the groups of the caller's project, and those of all projects for an
// administrator. An error is the last value that it yields.
func (c *Client) Groups(ctx context.Context) iter.Seq2[Group, error] {
	return cinderList(ctx, c, "/v3/groups", "groups", "group_links", func(g Group) string { return g.ID }, "all_tenants", "true")
}
