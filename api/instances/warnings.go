package instances

// The codes of the warnings about a whole [Plan].
const (
	warnAlwaysIsolated = "always_isolated"
	warnCellDown       = "cell_down"
	warnEmptyAggregate = "compute_hosts"
	warnShares         = "shares"
	warnHostsOff       = "hosts_off"
	warnIncomplete     = "list_incomplete"
	warnPriority       = "priority_projects"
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
		warnIncomplete:     "if this lasts, look for errors of GET /servers/detail in the log of nova-api",
		warnPriority:       "take the ID, not the name, from `openstack project list`",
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

// GenericMessage returns a message that depends only on a warning's code, for a caller who may not see the instances
// and routers of all projects.
func (n Note) GenericMessage() string {
	problems := map[string]string{
		warnAlwaysIsolated: "a compute host is in the aggregates of both sites, so Nova never uses it",
		warnCellDown:       "a cell of Nova is down, so instances without volumes may be missing",
		warnEmptyAggregate: "compute_hosts names a zone or an aggregate without a compute host",
		warnShares:         "Nova has not listed the Manila shares of every instance",
		warnHostsOff:       "--hosts-off names no host, because the site has no hosts of its own",
		warnIncomplete:     "Nova's list is incomplete, so instances without volumes may be missing",
		warnPriority:       "openstack.priority_projects names a project without instances",
		warnNeverIsolated:  "a compute host is in neither site's aggregate, so Nova may use it at any time",
		warnNoSites:        "the sites have no compute hosts of their own, so the plan assumes that none is lost",
		warnNoVolumes:      "instances would stay on the hosts of the site, with no volume that fails over",
		warnProperty:       "an instance has a bad property, which blocks no recovery",
		warnTestInstances:  "the test instances of a drill use capacity until it ends",
		warnStandbyOpen:    "Nova may put instances on a compute host at another site than their volumes",

		warnAggregateMissing: "a compute host is in an aggregate of Nova, but not in Placement's",
		warnAggregateStale:   "a compute host is in an aggregate of Placement, but not in Nova's",
		warnAggregatesUnread: "Placement's aggregates were not compared with Nova's",
		warnGatewayChassis:   "all chassis of a router's gateway may be at one site",
		warnGatewaySite:      "the gateway of a router may be lost, because the site of a network node is unknown",
		warnNoAgent:          "a compute host has no live agent of Neutron, so no port can be bound there",
	}
	problem, ok := problems[n.Code]
	if !ok {
		return "the plan has the warning " + n.Code
	}
	return newWarning(n.Code, problem).Message
}

func hostsOffWarning() Note {
	return newWarning(warnHostsOff, "--hosts-off names no host, because the site has no hosts of its own")
}
