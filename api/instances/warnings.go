package instances

import "strings"

// The codes of the warnings about a whole [Plan].
const (
	warnAlwaysIsolated = "always_isolated"
	warnCellDown       = "cell_down"
	warnEmptyAggregate = "compute_hosts"
	warnShares         = "shares"
	warnHostsOff       = "hosts_off"
	warnNeverIsolated  = "never_isolated"
	warnNoSites        = "no_sites"
	warnNoVolumes      = "no_volumes"
	warnProperty       = "bad_property"
	warnStandbyOpen    = "standby_open"
	warnTestInstances  = "twins"

	warnAggregateMissing = "aggregate_missing"
	warnAggregateStale   = "aggregate_stale"
	warnAggregatesUnread = "aggregates_unread"
	warnGatewayChassis   = "gateway_chassis"
	warnGatewaySite      = "gateway_site"
	warnNoAgent          = "no_agent"
)

// newWarning returns a warning whose message ends with the remedy for its code.
func newWarning(code, problem string) Note {
	warning := Note{Code: code}
	warning.Message = problem + ": " + warning.Remedy()
	return warning
}

// Remedy returns the part of a warning's message that says what to do. It is empty for other codes.
func (n Note) Remedy() string {
	remedies := map[string]string{
		warnAlwaysIsolated: "remove it from the aggregate of the other site",
		warnCellDown:       "repair the database of the cell that is down",
		warnEmptyAggregate: "take the name from `openstack aggregate list`",
		warnShares:         "ask again, because an instance with a share cannot be recovered",
		warnHostsOff:       "name them with --lost-host, and set compute_hosts of the backend",
		warnNeverIsolated:  "add it to the aggregate of its site",
		warnNoSites:        "set compute_hosts or target_zones of the backend, or use --lost-host",
		warnNoVolumes:      "see `openstack server list --all-projects --long`",
		warnProperty:       "correct it with `openstack server set --property`",
		warnTestInstances:  "end it with `lockstep history drills cancel`",
		warnStandbyOpen: "set " + standbyKey + "=" + standbyIsolate + " on the sites' aggregates, " +
			"and keep all clusters at one site (docs/sites.md)",

		warnAggregateMissing: syncAggregatesRemedy,
		warnAggregateStale: "list the provider's aggregates with `openstack resource provider aggregate list`, " +
			"and keep only the others with `openstack resource provider aggregate set`",
		warnAggregatesUnread: "check that the account of auth.keystone may run `openstack resource provider list`",
		warnGatewayChassis:   "see `ovn-nbctl lrp-get-gateway-chassis lrp-PORT`, and keep at most four gateway chassis at each site",
		warnGatewaySite:      "put each network node into an availability zone of Neutron that is named like its site (docs/sites.md)",
		warnNoAgent:          startAgentRemedy,
	}
	return remedies[n.Code]
}

func hostsOffWarning() Note {
	return newWarning(warnHostsOff, "--hosts-off names no host, because the site has no hosts of its own")
}

// Problem returns the message without the remedy that belongs to the note's code, for a caller that gives its
// own advice. Only warnings and the blocker no_room have such a remedy. Other messages are returned whole.
func (n Note) Problem() string {
	remedy := n.Remedy()
	if n.Code == "no_room" {
		remedy = noRoomRemedy
	}
	if remedy == "" {
		return n.Message
	}
	return strings.TrimSuffix(n.Message, ": "+remedy)
}
