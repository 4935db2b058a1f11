package openstack

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// neutronAgent is an agent in Neutron's JSON. With OVN, a chassis appears as one.
type neutronAgent struct {
	ID, Host  string
	Type      string `json:"agent_type"`
	Alive     bool
	Zones     string `json:"availability_zone"` // OVN joins several with commas
	Heartbeat string `json:"heartbeat_timestamp"`
	Settings  struct {
		Chassis *string        `json:"bridge-mappings"` // as in physnet1:br-ex,physnet2:br-vlan
		Bridges map[string]any `json:"bridge_mappings"`
		Mode    string         `json:"agent_mode"`
	} `json:"configurations"`
}

// kind reports false for an agent that neither connects ports nor runs gateways.
func (a *neutronAgent) kind() (instances.AgentKind, bool) {
	switch a.Type {
	case "Open vSwitch agent", "Linux bridge agent":
		return instances.SwitchAgent, true
	case "OVN Controller agent":
		return instances.Chassis, true
	case "OVN Controller Gateway agent":
		return instances.GatewayChassis, true
	case "L3 agent": // on a compute host, that of a distributed router runs no gateway
		return instances.L3Agent, a.Settings.Mode != "dvr" && a.Settings.Mode != "dvr_no_external"
	case "NIC Switch agent":
		return instances.DeviceAgent, true
	case "DHCP agent", "Metadata agent", "Metering agent", "OVN Metadata agent", "OVN Neutron agent",
		"BGP dynamic routing agent", "VPN Agent":
		return 0, false
	}
	return instances.OtherAgent, true
}

// physnets returns nil if the agent does not tell.
func (a *neutronAgent) physnets() []string {
	names := []string{}
	switch {
	case a.Settings.Chassis != nil:
		for _, mapping := range splitList(*a.Settings.Chassis) {
			name, _, _ := strings.Cut(mapping, ":")
			names = append(names, name)
		}
		return names
	case a.Type == "Open vSwitch agent" && a.Settings.Bridges != nil:
		return append(names, slices.Sorted(maps.Keys(a.Settings.Bridges))...)
	}
	return nil
}

// silence returns the age of the agent's heartbeat at a time of Neutron's clock, or 0 if Neutron omits it.
func (a *neutronAgent) silence(now time.Time) time.Duration {
	seconds := a.Heartbeat[:min(len(a.Heartbeat), len(time.DateTime))] // in UTC, but its end differs between releases
	at, err := time.Parse(time.DateTime, strings.Replace(seconds, "T", " ", 1))
	if err != nil {
		return 0
	}
	return max(now.Sub(at), 0)
}

func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })
}

// Agents implements [instances.NetworkChecker].
func (n *Nova) Agents(ctx context.Context) ([]instances.Agent, error) {
	var found struct{ Agents []neutronAgent }
	now := time.Now()
	err := n.askNeutron(ctx, request{method: http.MethodGet, path: "/agents", date: &now}, &found)
	if Status(err) == http.StatusNotFound { // some of Neutron's plugins have no agents
		return nil, nil
	}
	var agents []instances.Agent
	for i := range found.Agents {
		a := &found.Agents[i]
		if kind, matters := a.kind(); matters {
			agents = append(agents, instances.Agent{
				ID: a.ID, Host: a.Host, Kind: kind, Alive: a.Alive, Silent: a.silence(now), Zones: splitList(a.Zones), Physnets: a.physnets(),
			})
		}
	}
	return agents, classify(err)
}
