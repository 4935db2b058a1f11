package convert

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	volumeBinary    = "cinder-volume"
	defaultDownTime = time.Minute // Cinder's service_down_time
	// retiredAfter distinguishes a retired backend from one that was stopped with the other services. No node
	// would serve a retired backend, so importing it would block `lockstep import finish`.
	retiredAfter = 24 * time.Hour

	maxNodes = 7 + 64 // the voters and the spares of a deployment
)

// backend is what fails over as one: a cluster, or a service outside clusters.
type backend struct {
	plan.Backend

	section string     // of cinder.conf
	state   dump.Row   // the row of its cluster, or else of its first service
	members []dump.Row // the rows of its services
	zones   []string
	used    bool // a volume or a group is on it

	downFor time.Duration // from its last heartbeat to the last one of any service
}

// findBackends groups Cinder's volume services into backends.
func (c *converter) findBackends() {
	c.noteServicesUp()

	for _, row := range c.rows["services"] {
		name := cmp.Or(row.Text("cluster_name"), row.Text("host"))
		prefix, section, ok := strings.Cut(name, "@")
		if !ok || row.Text("binary") != volumeBinary { // Cinder runs no backend without a section
			continue
		}

		b := c.backends[name]
		if b == nil {
			b = &backend{section: section, state: row}
			b.Cinder = name
			b.Cluster = cinderconf.ClusterName(prefix, section)
			b.Site = siteOf(row)
		}
		b.members = append(b.members, row)
		b.zones = append(b.zones, row.Text("availability_zone"))
		b.Services++
		c.backends[name] = b
		c.hosts[row.Text("host")] = b
	}

	// A cluster's own row decides the state and the site of its backend.
	for _, row := range c.rows["clusters"] {
		b := c.backends[row.Text("name")]
		if b != nil && row.Text("binary") == volumeBinary && b.state.Text("cluster_name") != "" {
			b.state = row
			b.Site = siteOf(row)
		}
	}

	// Measure each backend's last heartbeat against the newest of any service.
	latest := lastHeartbeat(c.rows["services"]...)
	for _, b := range c.backends {
		b.downFor = latest.Sub(lastHeartbeat(b.members...))
	}

	// A backend whose volumes the deployment has is not retired: release 0.3.0 imported such backends. See [Reread].
	for _, v := range c.inOrder {
		if b := c.backendOf(v.at); b != nil && c.held[v.ID] {
			b.downFor = 0
		}
	}
}

func siteOf(row dump.Row) string { return cmp.Or(row.Text("active_backend_id"), fsm.DefaultBackendID) }

// lastHeartbeat returns the latest heartbeat of some services.
func lastHeartbeat(services ...dump.Row) time.Time {
	var last fsm.Time
	for _, row := range services {
		last = max(last, timeOf(row, "created_at"), timeOf(row, "updated_at"))
	}
	return last.Time()
}

// noteServicesUp names the services that Cinder counted as up when the dump was made.
func (c *converter) noteServicesUp() {
	c.downAfter = defaultDownTime
	if seconds, set := c.number("service_down_time"); set {
		c.downAfter = time.Duration(seconds) * time.Second
	}

	for _, row := range c.rows["services"] {
		age := c.header.At.Sub(lastHeartbeat(row))
		if age <= c.downAfter {
			c.notes.Addf(plan.ServicesUp, "%s on %s: last heartbeat %s ago, timeout %s",
				row.Text("binary"), row.Text("host"), age.Truncate(time.Second), c.downAfter)
		}
	}
}

// place is where Cinder has a volume or a group.
type place struct{ host, cluster, pool, zone string }

func (c *converter) placeOf(row dump.Row) place {
	host, pool, _ := strings.Cut(c.shared(row, "host"), "#")
	cluster, clusterPool, _ := strings.Cut(c.shared(row, "cluster_name"), "#")
	return place{
		host:    cmp.Or(host, cluster),
		cluster: cluster,
		pool:    cmp.Or(pool, clusterPool),
		zone:    c.shared(row, "availability_zone"),
	}
}

// backendOf returns the backend at a place, or nil. Rows can lag behind a service that has joined
// or left a cluster, and can name a host that has left for good.
func (c *converter) backendOf(at place) *backend {
	return cmp.Or(c.backends[at.cluster], c.hosts[at.host])
}

// backendAt returns the backend with which a record is migrated. Without one, it adds a finding and returns nil.
func (c *converter) backendAt(at place, record string) *backend {
	b := c.backendOf(at)
	if b == nil {
		c.notes.Addf(plan.UnknownBackend, "%s on %s", record, at.host)
		return nil
	}

	b.used = true
	if b.downFor > retiredAfter {
		lastHeard := lastHeartbeat(b.members...).UTC().Format(time.DateTime)
		c.notes.Addf(plan.DeadBackends, "%s on %s, last heard at %s", record, b.Cinder, lastHeard)
		return nil
	}

	if at.zone != "" && !slices.Contains(b.zones, at.zone) {
		c.notes.Addf(plan.Zones, "%s is in %s, and %s in %s", record, at.zone, b.Cinder, b.zones[0])
	}
	return b
}

// providerData returns the pool and the geometry in the form that the process for Cinder drivers stores.
func providerData(pool, geometry string) string {
	if pool == "" && geometry == "" {
		return ""
	}
	return jsonOf(struct {
		Pool     string `json:"pool,omitempty"`
		Geometry string `json:"provider_geometry,omitempty"`
	}{pool, geometry})
}

// addBackends adds a record for each backend that is migrated, and a finding for each other one.
func (c *converter) addBackends() {
	cinderNames := map[string]string{} // by Lockstep's cluster name
	sections := map[string][]*backend{}
	for _, name := range slices.Sorted(maps.Keys(c.backends)) {
		b := c.backends[name]
		switch {
		case b.downFor > retiredAfter && b.used: // backendAt has already named it
		case b.downFor > retiredAfter:
			c.notes.Addf(plan.RetiredBackends, "%s", name)
		case cinderNames[b.Cluster] != "":
			c.notes.Addf(plan.SameCluster, "%s and %s", cinderNames[b.Cluster], name)
		default:
			cinderNames[b.Cluster] = name
			sections[b.section] = append(sections[b.section], b)
			c.noteFailoverProblems(b)
			c.noteUnserved(b)
			c.moving = append(c.moving, b.Backend)
			c.add(fsm.Record{Backend: b.record()})
		}
	}

	for _, backends := range sections {
		c.noteSection(backends)
	}
	c.noteBackendNames(sections)
	c.noteNodeLimit()
	if len(c.moving) == 0 {
		c.notes.Addf(plan.NoBackend, "database %s", c.header.Database)
	}
}

// noteNodeLimit counts the hosts that have a backend of their own. A cluster needs only one of its members.
func (c *converter) noteNodeLimit() {
	hosts := map[string]bool{}
	for _, b := range c.moving {
		host, _, _ := strings.Cut(b.Cinder, "@")
		hosts[host] = true
	}
	if len(hosts) > maxNodes {
		c.notes.Addf(plan.NodeLimit, "the backends are on %d hosts, and a deployment has at most %d nodes", len(hosts), maxNodes)
	}
}

// noteUnserved names a backend that the nodes may lack, or may be unable to work with.
func (c *converter) noteUnserved(b *backend) {
	if b.downFor > c.downAfter {
		c.notes.Addf(plan.BackendsDown, "%s, for %s", b.Cinder, b.downFor.Truncate(time.Second))
	}

	options, enabled := c.header.Config[b.section]
	if !enabled {
		c.notes.Addf(plan.BackendsElsewhere, "%s", b.Cinder)
		return
	}
	driver := cmp.Or(options["volume_driver"], c.header.Config["backend_defaults"]["volume_driver"])
	if cinderconf.NeedsRoot(driver) {
		c.notes.Addf(plan.Root, "%s", b.Cinder)
	}
}

// noteSection checks that a backend's site is a replication target of its section. That is impossible if several
// backends have the same section name: each has its own cinder.conf, and the dump has only one.
func (c *converter) noteSection(backends []*backend) {
	for _, b := range backends {
		targets, known := c.targets(b.section)
		if len(backends) > 1 {
			c.notes.Addf(plan.SameSection, "%s", b.Cinder)
		} else if known && b.Site != fsm.DefaultBackendID && !slices.Contains(targets, b.Site) {
			c.notes.Addf(plan.UnknownSite, "%s is at %s, and its targets are %q", b.Cinder, b.Site, targets)
		}
	}
}

// record returns the backend's record, without the fields that Lockstep derives.
func (b *backend) record() *fsm.Backend {
	r := &fsm.Backend{Cluster: b.Cluster, Site: b.Site, Frozen: b.state.Bool("frozen")}
	r.Enabled = b.Site != fsm.DefaultBackendID && !b.state.Bool("disabled")
	if disabledByOperator(b.state) {
		r.Disabled = true
		r.DisabledReason = b.state.Text("disabled_reason")
	}
	return r
}

// disabledByOperator is false for a service or a cluster that Cinder itself has disabled, in a failover or a freeze.
func disabledByOperator(row dump.Row) bool {
	reason := row.Text("disabled_reason")
	byCinder := reason == fsm.ReasonFailedOver || reason == fsm.ReasonFrozen || replicationOf(row) == fsm.ReplicationError
	return row.Bool("disabled") && !byCinder
}

// addInitiators gives each backend all rows, as Cinder does: only a driver knows its namespace.
func (c *converter) addInitiators() {
	initiators := map[string]map[string]map[string]string{} // values by initiator, namespace and key
	for _, row := range c.rows["driver_initiator_data"] {
		namespaces := inner(initiators, row.Text("initiator"))
		values := inner(namespaces, row.Text("namespace"))
		values[row.Text("key")] = row.Text("value")
	}

	for name, namespaces := range initiators {
		data := jsonOf(namespaces)
		for _, b := range c.moving {
			c.add(fsm.Record{Initiator: &fsm.Initiator{Cluster: b.Cluster, Name: name, Data: data}})
		}
	}
}

// inner returns the map at a key, and makes it if needed.
func inner[T any](outer map[string]map[string]T, key string) map[string]T {
	if outer[key] == nil {
		outer[key] = map[string]T{}
	}
	return outer[key]
}
