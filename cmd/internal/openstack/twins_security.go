package openstack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

const (
	// securityGroupPrefix and the id of a test network name its security group.
	securityGroupPrefix = "lockstep-drill-"
	// concurrentCreation is the wait after which a new group is older than any that Neutron does not list yet.
	// Neutron's times are whole seconds, and it takes about one to create a group.
	concurrentCreation = 2 * time.Second
)

// securityGroup is a security group in Neutron's JSON.
type securityGroup struct {
	ID, Name  string
	CreatedAt string         `json:"created_at"`
	Rules     []securityRule `json:"security_group_rules"`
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

	// The test instances of a drill boot at once, so they take turns here.
	select {
	case n.securityGroupTurn <- struct{}{}:
		defer func() { <-n.securityGroupTurn }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	group, err := n.findOrCreateSecurityGroup(ctx, securityGroupPrefix+network)
	if err != nil {
		return "", fmt.Errorf("create the security group of the test instances: %w", err)
	}

	// An operator may have replaced the rules.
	if slices.Contains(group.Rules, securityRule{Direction: "ingress"}) {
		return group.ID, nil
	}
	if err := n.admitNetwork(ctx, group.ID, network); err != nil && Status(err) != http.StatusConflict { // another node has added them
		return "", fmt.Errorf("add rules to security group %s: %w", group.ID, err)
	}
	return group.ID, nil
}

// findOrCreateSecurityGroup returns a group of the node's own project. A tenant may have one of the same name.
func (n *Nova) findOrCreateSecurityGroup(ctx context.Context, name string) (securityGroup, error) {
	groups, err := n.uniqueSecurityGroups(ctx)
	if group, exists := groups[name]; exists || err != nil {
		return group, err
	}
	fields := map[string]string{"name": name, "description": "Opens the test instances of drills to their network."}
	create := request{method: http.MethodPost, path: "/security-groups", json: map[string]any{"security_group": fields}}
	if err := n.askNeutron(ctx, create, nil); err != nil {
		return securityGroup{}, err
	}

	// Another node may just have done the same. Both then choose the same group, and remove the other.
	if err := ticks.Sleep(ctx, concurrentCreation); err != nil {
		return securityGroup{}, err
	}
	groups, err = n.uniqueSecurityGroups(ctx)
	group, exists := groups[name]
	if err == nil && !exists {
		return group, errors.New("the new group is not listed: check that the account of auth.keystone may list its security groups")
	}
	return group, err
}

// uniqueSecurityGroups returns the oldest group of drills for each name, and removes the others. Neutron allows
// duplicates, but Nova 31.0.0 builds no instance with a security group while its project has any.
func (n *Nova) uniqueSecurityGroups(ctx context.Context) (map[string]securityGroup, error) {
	project, err := n.neutron.ownProject(ctx)
	if err != nil {
		return nil, err
	}
	var found struct {
		Groups []securityGroup `json:"security_groups"`
	}
	if err := n.listInNeutron(ctx, "security-groups", url.Values{"project_id": {project}}, &found); err != nil {
		return nil, err
	}
	slices.SortFunc(found.Groups, func(a, b securityGroup) int {
		return cmp.Or(cmp.Compare(a.CreatedAt, b.CreatedAt), cmp.Compare(a.ID, b.ID))
	})

	byName := map[string]securityGroup{}
	for _, group := range found.Groups {
		if !strings.HasPrefix(group.Name, securityGroupPrefix) {
			continue
		}
		if _, isDuplicate := byName[group.Name]; !isDuplicate {
			byName[group.Name] = group
		} else if err := n.removeDuplicate(ctx, group); err != nil {
			return nil, fmt.Errorf("remove its duplicate %s: %w", group.ID, err)
		}
	}
	return byName, nil
}

// removeDuplicate deletes a group. It renames one that a port uses, such as that of a kept test instance.
func (n *Nova) removeDuplicate(ctx context.Context, group securityGroup) error {
	path := "/security-groups/" + url.PathEscape(group.ID)
	err := n.askNeutron(ctx, request{method: http.MethodDelete, path: path}, nil)
	if Status(err) == http.StatusConflict {
		fields := map[string]string{"name": group.Name + "-" + group.ID}
		err = n.askNeutron(ctx, request{method: http.MethodPut, path: path, json: map[string]any{"security_group": fields}}, nil)
	}
	if Status(err) == http.StatusNotFound { // another node was faster
		return nil
	}
	return err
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
