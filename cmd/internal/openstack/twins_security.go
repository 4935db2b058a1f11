package openstack

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
)

// securityGroup is a security group in Neutron's JSON.
type securityGroup struct {
	ID    string
	Rules []securityRule `json:"security_group_rules"`
}

type securityRule struct{ Direction string }

// testSecurityGroup returns the id of the security group that opens test instances to their network, and creates
// it on first use. The project's default group would admit only other test instances. The id is empty if the
// network takes no security groups.
func (n *Nova) testSecurityGroup(ctx context.Context, network string) (string, error) {
	var shown struct {
		Network struct {
			Secured bool `json:"port_security_enabled"`
		}
	}
	shown.Network.Secured = true // without Neutron's extension, the field is missing
	err := n.askNeutron(ctx, request{method: http.MethodGet, path: "/networks/" + url.PathEscape(network)}, &shown)
	switch {
	case errors.Is(err, errors.ErrUnsupported), err == nil && !shown.Network.Secured:
		return "", nil
	case err != nil:
		return "", fmt.Errorf("read network %s: %w", network, err)
	}

	group, err := n.findOrCreateSecurityGroup(ctx, "lockstep-drill-"+network)
	if err != nil {
		return "", fmt.Errorf("create the security group of the test instances: %w", err)
	}

	// An operator may have replaced the rules.
	if slices.Contains(group.Rules, securityRule{Direction: "ingress"}) {
		return group.ID, nil
	}
	if err := n.admitNetwork(ctx, group.ID, network); err != nil {
		return "", fmt.Errorf("add rules to security group %s: %w", group.ID, err)
	}
	return group.ID, nil
}

// findOrCreateSecurityGroup returns a group of the node's own project. A tenant may have one of the same name.
func (n *Nova) findOrCreateSecurityGroup(ctx context.Context, name string) (securityGroup, error) {
	project, err := n.neutron.ownProject(ctx)
	if err != nil {
		return securityGroup{}, err
	}
	var found struct {
		Groups []securityGroup `json:"security_groups"`
	}
	if err := n.listInNeutron(ctx, "security-groups", url.Values{"name": {name}, "project_id": {project}}, &found); err != nil {
		return securityGroup{}, err
	}
	if len(found.Groups) > 0 {
		return found.Groups[0], nil
	}

	var created struct {
		Group securityGroup `json:"security_group"`
	}
	fields := map[string]string{"name": name, "description": "Opens the test instances of drills to their network."}
	create := request{method: http.MethodPost, path: "/security-groups", json: map[string]any{"security_group": fields}}
	err = n.askNeutron(ctx, create, &created)
	return created.Group, err
}

// admitNetwork lets all addresses of a network into a security group, in one transaction.
func (n *Nova) admitNetwork(ctx context.Context, group, network string) error {
	var found struct {
		Subnets []struct {
			CIDR    string
			Version int `json:"ip_version"`
		}
	}
	if err := n.listInNeutron(ctx, "subnets", url.Values{"network_id": {network}}, &found); err != nil {
		return err
	}
	var rules []map[string]string
	for _, subnet := range found.Subnets {
		rules = append(rules, map[string]string{
			"security_group_id": group,
			"direction":         "ingress",
			"ethertype":         fmt.Sprint("IPv", subnet.Version),
			"remote_ip_prefix":  subnet.CIDR,
		})
	}
	if len(rules) == 0 {
		return nil
	}
	create := request{method: http.MethodPost, path: "/security-group-rules", json: map[string]any{"security_group_rules": rules}}
	return n.askNeutron(ctx, create, nil)
}
