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
	// retiredAfter tells a backend that is gone from one that was stopped with the others. No node
	// would serve it, so it would hold up the finish.
	retiredAfter = 24 * time.Hour

	maxNodes = 7 + 64 // the voters and the spares of a deployment
)

// backend is what fails over as one: a cluster, or a service outside clusters.
type backend struct {
	plan.Backend

	section string
	state   dump.Row // of its cluster, or else of its first service
	members []dump.Row
	zones   []string
	used    bool

	silence time.Duration // from its last heartbeat to the last one of any service
}

func (c *converter) findBackends() {
	c.noteServicesUp()

	for _, row := range c.rows["services"] {
		name := cmp.Or(row.Text("cluster_name"), row.Text("host"))
		left, section, ok := strings.Cut(name, "@")
		if !ok || row.Text("binary") != volumeBinary { // Cinder runs no backend without a section
			continue
		}
		b := c.backends[name]
		if b == nil {
			b = &backend{section: section, state: row}
			b.Cinder, b.Cluster, b.Site = name, cinderconf.ClusterName(left, section), siteOf(row)
		}
		b.members, b.zones = append(b.members, row), append(b.zones, row.Text("availability_zone"))
		b.Services++
		c.backends[name], c.hosts[row.Text("host")] = b, b
	}

	// A cluster's own row decides the state and the site of its backend.
	for _, row := range c.rows["clusters"] {
		if b := c.backends[row.Text("name")]; b != nil && row.Text("binary") == volumeBinary && b.state.Text("cluster_name") != "" {
			b.state, b.Site = row, siteOf(row)
		}
	}

	// Measure each backend's last heartbeat against the newest of any service.
	latest := lastHeard(c.rows["services"]...)
	for _, b := range c.backends {
		b.silence = latest.Sub(lastHeard(b.members...))
	}

	for _, v := range c.inOrder {
		if b := c.backendOf(v.at); b != nil && c.held[v.ID] {
			b.silence = 0 // 0.3.0 imported it
		}
	}
}

func siteOf(row dump.Row) string { return cmp.Or(row.Text("active_backend_id"), fsm.DefaultBackendID) }

// lastHeard returns the latest heartbeat of some services.
func lastHeard(services ...dump.Row) time.Time {
	var last fsm.Time
	for _, row := range services {
		last = max(last, timeOf(row, "created_at"), timeOf(row, "updated_at"))
	}
	return last.Time()
}

func (c *converter) noteServicesUp() {
	c.downAfter = defaultDownTime
	if seconds, set := c.number("service_down_time"); set {
		c.downAfter = time.Duration(seconds) * time.Second
	}
	down := c.downAfter
	for _, row := range c.rows["services"] {
		if silent := c.header.At.Sub(lastHeard(row)); silent <= down {
			c.notes.Addf(plan.ServicesUp, "%s on %s: last heartbeat %s ago, timeout %s", row.Text("binary"), row.Text("host"), silent.Truncate(time.Second), down)
		}
	}
}

// place is where Cinder has a volume or a group.
type place struct{ host, cluster, pool, zone string }

func (c *converter) placeOf(row dump.Row) place {
	host, pool, _ := strings.Cut(c.shared(row, "host"), "#")
	cluster, clusterPool, _ := strings.Cut(c.shared(row, "cluster_name"), "#")
	return place{host: cmp.Or(host, cluster), cluster: cluster, pool: cmp.Or(pool, clusterPool), zone: c.shared(row, "availability_zone")}
}

// backendOf returns the backend at a place, or nil. Rows can lag behind a service that has joined
// or left a cluster, and can name a host that has left for good.
func (c *converter) backendOf(at place) *backend {
	return cmp.Or(c.backends[at.cluster], c.hosts[at.host])
}

// backendAt returns the backend with which a record moves, or nil.
func (c *converter) backendAt(at place, record string) *backend {
	b := c.backendOf(at)
	if b == nil {
		c.notes.Addf(plan.UnknownBackend, "%s on %s", record, at.host)
		return nil
	}
	if b.used = true; b.silence > retiredAfter {
		c.notes.Addf(plan.DeadBackends, "%s on %s, last heard at %s", record, b.Cinder, lastHeard(b.members...).UTC().Format(time.DateTime))
		return nil
	}
	if at.zone != "" && !slices.Contains(b.zones, at.zone) {
		c.notes.Addf(plan.Zones, "%s is in %s, and %s in %s", record, at.zone, b.Cinder, b.zones[0])
	}
	return b
}

// providerData returns what the host of Cinder's drivers keeps with a record.
func providerData(pool, geometry string) string {
	if pool == "" && geometry == "" {
		return ""
	}
	return jsonOf(struct {
		Pool     string `json:"pool,omitempty"`
		Geometry string `json:"provider_geometry,omitempty"`
	}{pool, geometry})
}

func (c *converter) addBackends() {
	clusters, sections := map[string]string{}, map[string][]*backend{}
	for _, name := range slices.Sorted(maps.Keys(c.backends)) {
		switch b := c.backends[name]; {
		case b.silence > retiredAfter && b.used: // the finding about its records names it
		case b.silence > retiredAfter:
			c.notes.Addf(plan.RetiredBackends, "%s", name)
		case clusters[b.Cluster] != "":
			c.notes.Addf(plan.SameCluster, "%s and %s", clusters[b.Cluster], name)
		default:
			clusters[b.Cluster], sections[b.section] = name, append(sections[b.section], b)
			c.noteSigns(b)
			c.noteUnserved(b)
			c.moving = append(c.moving, b.Backend)
			c.add(fsm.Record{Backend: b.record()})
		}
	}

	for _, namesakes := range sections {
		c.noteSection(namesakes)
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
	if b.silence > c.downAfter {
		c.notes.Addf(plan.BackendsDown, "%s, for %s", b.Cinder, b.silence.Truncate(time.Second))
	}
	if options, enabled := c.header.Config[b.section]; !enabled {
		c.notes.Addf(plan.BackendsElsewhere, "%s", b.Cinder)
	} else if cinderconf.NeedsRoot(cmp.Or(options["volume_driver"], c.header.Config["backend_defaults"]["volume_driver"])) {
		c.notes.Addf(plan.Root, "%s", b.Cinder)
	}
}

// noteSection judges the backends of one section. If there are several, each has its own
// cinder.conf, and the dump knows only one.
func (c *converter) noteSection(namesakes []*backend) {
	for _, b := range namesakes {
		targets, known := c.targets(b.section)
		if len(namesakes) > 1 {
			c.notes.Addf(plan.SameSection, "%s", b.Cinder)
		} else if known && b.Site != fsm.DefaultBackendID && !slices.Contains(targets, b.Site) {
			c.notes.Addf(plan.UnknownSite, "%s is at %s, and its targets are %q", b.Cinder, b.Site, targets)
		}
	}
}

// record leaves out what Lockstep derives.
func (b *backend) record() *fsm.Backend {
	r := &fsm.Backend{Cluster: b.Cluster, Site: b.Site, Frozen: b.state.Bool("frozen")}
	r.Enabled = b.Site != fsm.DefaultBackendID && !b.state.Bool("disabled")
	if disabledByOperator(b.state) {
		r.Disabled, r.DisabledReason = true, b.state.Text("disabled_reason")
	}
	return r
}

func disabledByOperator(row dump.Row) bool {
	reason := row.Text("disabled_reason")
	return row.Bool("disabled") && reason != fsm.ReasonFailedOver && reason != fsm.ReasonFrozen && replicationOf(row) != fsm.ReplicationError
}

// addInitiators gives each backend all rows, as Cinder does: only a driver knows its namespace.
func (c *converter) addInitiators() {
	initiators := map[string]map[string]map[string]string{} // values by initiator, namespace and key
	for _, row := range c.rows["driver_initiator_data"] {
		inner(inner(initiators, row.Text("initiator")), row.Text("namespace"))[row.Text("key")] = row.Text("value")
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
