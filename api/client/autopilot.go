package client

import (
	"context"
	"net/http"
)

// AutopilotRules are the rules by which the leader changes the votes and the members of the
// deployment by itself.
type AutopilotRules struct {
	Voters            int    `json:"voters" see:"all"`                                // how many nodes vote at most
	ReplaceVoterAfter string `json:"replace_voter_after" see:"all" schema:"duration"` // a voter's silence after which a spare takes its vote
	RemoveNodeAfter   string `json:"remove_node_after" see:"all" schema:"duration"`   // silence after which a node without a vote is removed; 0s: never
}

// Autopilot holds the rules in force, and where they come from.
type Autopilot struct {
	AutopilotRules

	Set        []string       `json:"set" see:"all"`        // names of the rules that operators have set for all nodes
	Node       string         `json:"node" see:"all"`       // the leading node, whose configuration gives the other rules
	Configured AutopilotRules `json:"configured" see:"all"` // the rules in the configuration of that node
}

// AutopilotChange sets and unsets rules for all nodes. Rules that it does not name stay.
//
//openapi:request autopilot_set
type AutopilotChange struct {
	Voters            *int     `json:"voters,omitempty"`                                    // 1 to 7
	ReplaceVoterAfter string   `json:"replace_voter_after,omitempty" request:"minLength=1"` // 1s to 24h
	RemoveNodeAfter   string   `json:"remove_node_after,omitempty" request:"minLength=1"`   // 0s: never; or 1h to 8760h
	Unset             []string `json:"unset,omitempty" request:"maxItems=3"`                // names of rules that the configuration gives again
	Reason            string   `json:"reason,omitempty"`                                    // for the audit records
}

// Autopilot returns the rules by which the leader changes the votes and members.
func (c *Client) Autopilot(ctx context.Context) (Autopilot, error) {
	return ask[Autopilot](ctx, c, request{method: http.MethodGet, path: "/v1/autopilot"})
}

// SetAutopilot changes the rules for all nodes, and returns those in force afterwards.
func (c *Client) SetAutopilot(ctx context.Context, change AutopilotChange) (Autopilot, error) {
	return ask[Autopilot](ctx, c, request{method: http.MethodPut, path: "/v1/autopilot", body: change})
}
