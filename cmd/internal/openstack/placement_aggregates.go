package openstack

import (
	"context"
	"errors"
	"fmt"
	"net/url"
)

// providersOf returns the id of each host's resource provider, by the name of the host. It omits hosts with several.
func providersOf(nodes []hypervisor) map[string]string {
	count := map[string]int{}
	for _, node := range nodes {
		count[node.Service.Host]++
	}
	providers := map[string]string{}
	for _, node := range nodes {
		if count[node.Service.Host] == 1 {
			providers[node.Service.Host] = node.ID
		}
	}
	return providers
}

// aggregateMembers returns the hosts that Placement has in each aggregate that guides Nova's scheduler, by its UUID.
// After an error it returns those that it has read.
func (n *Nova) aggregateMembers(ctx context.Context, providers map[string]string) (map[string]map[string]bool, error) {
	aggregates, err := n.Aggregates(ctx)
	if err != nil {
		return nil, fmt.Errorf("list aggregates: %w", err)
	}
	hostOf := map[string]string{}
	for host, id := range providers {
		hostOf[id] = host
	}

	members := map[string]map[string]bool{}
	for _, a := range aggregates {
		if a.UUID == "" || !a.GuidesScheduler() {
			continue
		}

		var found struct {
			Providers []struct{ UUID string } `json:"resource_providers"`
		}
		if err := n.askPlacement(ctx, "/resource_providers?member_of="+url.QueryEscape(a.UUID), &found); err != nil {
			return members, err
		}
		if found.Providers == nil { // it must not pass for an empty aggregate
			return members, errors.New("the answer of Placement names no providers")
		}

		members[a.UUID] = map[string]bool{}
		for _, p := range found.Providers {
			if host, isComputeNode := hostOf[p.UUID]; isComputeNode {
				members[a.UUID][host] = true
			}
		}
	}
	return members, nil
}
