package openstack

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// evacuation is a migration record in Nova's JSON.
type evacuation struct {
	UUID, Status string
	Source       string `json:"source_compute"`
	Destination  string `json:"dest_compute"`
}

// evacuations returns the records of a server, the newest first.
func (n *Nova) evacuations(ctx context.Context, server string) ([]evacuation, error) {
	var found struct{ Migrations []evacuation }
	_, err := n.readAllCells(ctx, computeVersion, "/os-migrations?migration_type=evacuation&instance_uuid="+url.QueryEscape(server), &found)
	return found.Migrations, err
}

// unsuccessful returns the newest records that have tried in vain to leave one host.
func unsuccessful(all []evacuation) []evacuation {
	for i, e := range all {
		if e.Status == "done" || e.Status == "completed" || e.Source != all[0].Source {
			return all[:i]
		}
	}
	return all
}

// Evacuation implements [instances.Compute].
func (n *Nova) Evacuation(ctx context.Context, server string) (instances.Evacuation, error) {
	all, err := n.evacuations(ctx, server)
	if len(all) == 0 {
		return instances.Evacuation{}, err
	}
	newest := all[0]
	failed := newest.Status == "failed" || newest.Status == "error"

	// The conductor continues any record that is still accepted, so a repetition may advance an older one.
	building := slices.ContainsFunc(unsuccessful(all), func(e evacuation) bool { return e.Status == "pre-migrating" })
	return instances.Evacuation{ID: newest.UUID, Host: newest.Destination, Building: building && !failed, Failed: failed}, err
}

// consumer is the allocations of a server in Placement's JSON. The generation makes a write a compare-and-set.
type consumer struct {
	Allocations map[string]json.RawMessage `json:"allocations"` // by provider
	Generation  int64                      `json:"consumer_generation"`
	Project     string                     `json:"project_id"`
	User        string                     `json:"user_id"`
}

// releaseAbandonedClaims frees what unsuccessful evacuations of an idle server still hold on their destinations.
// Nova never does, and refuses to force a server that has allocations on several providers. It returns how
// many providers are left, or 0 if Placement does not tell.
func (n *Nova) releaseAbandonedClaims(ctx context.Context, server string) (providers int, err error) {
	var held consumer
	path := "/allocations/" + url.PathEscape(server)
	_ = n.askPlacement(ctx, path, &held) // Nova may reach a Placement that this node does not
	providers = len(held.Allocations)
	if providers <= 1 {
		return providers, nil
	}

	abandoned, err := n.abandonedProviders(ctx, server)
	if err != nil {
		return 0, err
	}
	for _, id := range abandoned {
		delete(held.Allocations, id)
	}
	if len(held.Allocations) == providers || len(held.Allocations) == 0 {
		return providers, nil
	}
	update := request{method: http.MethodPut, path: path, microversion: placementVersion, json: held}
	return len(held.Allocations), n.placement.ask(ctx, update, nil)
}

// abandonedProviders returns the compute nodes to which evacuations have failed to take a server from its host.
func (n *Nova) abandonedProviders(ctx context.Context, server string) (ids []string, err error) {
	all, err := n.evacuations(ctx, server)
	attempts := unsuccessful(all)
	if len(attempts) == 0 {
		return nil, err
	}
	current, err := n.Server(ctx, server)
	if err != nil || current.Host != attempts[0].Source {
		return nil, err
	}
	nodes, err := n.hypervisors(ctx)
	for _, node := range nodes {
		if slices.ContainsFunc(attempts, func(e evacuation) bool { return e.Destination == node.Service.Host }) {
			ids = append(ids, node.ID)
		}
	}
	return ids, err
}
