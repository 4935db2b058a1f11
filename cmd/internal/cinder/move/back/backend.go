package back

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/fsm"
)

// backend is what Cinder has in place of one of Lockstep's clusters.
type backend struct {
	cluster  dump.Row // NULLs for a service outside clusters
	services []dump.Row
	service  dump.Row // the last that was heard of; it gets the new volumes
	sample   dump.Row // the newest volume that was created there
	section  string   // of cinder.conf
	rbd      bool
	pool     string // of a volume whose driver has named none
}

// clusterOf returns Lockstep's name for the backend of a service, a group or a volume.
func clusterOf(stored dump.Row) string {
	return clusterName(cmp.Or(stored.Text("cluster_name"), stored.Text("host")))
}

func clusterName(place string) string {
	place, _, _ = strings.Cut(place, "#")
	left, section, _ := strings.Cut(place, "@")
	return cinderconf.ClusterName(left, section)
}

func backendsOf(db *database) map[string]backend {
	all := map[string]backend{}
	for _, service := range db.all("services") {
		if service.Text("binary") != "cinder-volume" {
			continue
		}
		b := all[clusterOf(service)]
		b.services = append(b.services, service)
		if service.Text("updated_at") >= b.service.Text("updated_at") {
			b.service = service
		}
		all[clusterOf(service)] = b
	}

	clusters, samples := map[string]dump.Row{}, map[string]dump.Row{}
	for _, cluster := range db.all("clusters") {
		clusters[cluster.Text("name")] = cluster
	}
	for _, v := range db.all("volumes") {
		if name := clusterOf(v); v.Text("launched_at") > samples[name].Text("launched_at") {
			samples[name] = v
		}
	}

	// Complete each backend from its cluster, its newest volume and cinder.conf.
	for name, b := range all {
		b.cluster, b.sample = clusters[b.service.Text("cluster_name")], samples[name]
		_, b.section, _ = strings.Cut(b.service.Text("host"), "@")
		_, b.pool, _ = strings.Cut(b.sample.Text("host"), "#")
		b.rbd = strings.HasSuffix(db.backendOption(b.section, "volume_driver"), ".RBDDriver")
		if b.rbd {
			b.pool = cmp.Or(b.pool, db.backendOption(b.section, "volume_backend_name"), "RBD")
		}
		all[name] = b
	}
	return all
}

// place sets the columns that say where a volume or a group is. If no pool is known, Cinder asks
// its driver when it starts.
func (b backend) place(values columns, pool string) {
	pool = cmp.Or(pool, b.pool)
	for _, column := range []string{"host", "cluster_name"} {
		name := b.service.Text(column)
		if name != "" && pool != "" {
			name += "#" + pool
		}
		values[column] = optional(name)
	}
	values["availability_zone"] = optional(b.service.Text("availability_zone"))
}

// rows returns the cluster and its services. Cinder's scheduler obeys the cluster, so a member
// keeps what an operator has said about it alone.
func (b backend) rows(now *fsm.Backend) []row {
	var rows []row
	clustered := !b.cluster.Null("id")
	if clustered {
		rows = append(rows, row{table: "clusters", values: siteColumns(b.cluster, *now)})
	}
	for _, service := range b.services {
		member := *now
		if clustered {
			reason := service.Text("disabled_reason")
			isOperatorReason := reason != fsm.ReasonFailedOver && reason != fsm.ReasonFrozen
			member.Disabled = service.Bool("disabled") && isOperatorReason
			member.DisabledReason = reason
		}
		rows = append(rows, row{table: "services", values: siteColumns(service, member)})
	}
	return rows
}

// siteColumns returns the columns of a cluster or a service as Cinder's own failover and freeze
// would leave them.
func siteColumns(stored dump.Row, b fsm.Backend) columns {
	values := columns{"id": stored.Int("id"), "frozen": b.Frozen}

	// Compare the active site with the one in Cinder's database.
	storedSite := cmp.Or(stored.Text("active_backend_id"), fsm.DefaultBackendID)
	isFailedOver := b.Site != fsm.DefaultBackendID
	hasFailedBack := !isFailedOver && b.Site != storedSite
	switch {
	case isFailedOver:
		values["active_backend_id"] = b.Site
		values["replication_status"] = string(fsm.ReplicationFailedOver)
	case hasFailedBack:
		values["active_backend_id"] = ""
		values["replication_status"] = string(fsm.ReplicationEnabled)
	}

	// A freeze is the reason for disabling if Cinder already has that reason, if the freeze is
	// new to Cinder, or after a failback.
	storedReason := stored.Text("disabled_reason")
	isDisabledByFreeze := b.Frozen && (storedReason == fsm.ReasonFrozen || !stored.Bool("frozen") || hasFailedBack)
	disabled, reason := true, ""
	switch {
	case b.Disabled:
		reason = b.DisabledReason
	case isDisabledByFreeze:
		reason = fsm.ReasonFrozen
	case isFailedOver && !b.Enabled:
		reason = fsm.ReasonFailedOver
	default:
		disabled = false
	}

	// Set these two columns only if they change.
	hasNewReason := disabled && reason != storedReason
	if disabled != stored.Bool("disabled") || hasNewReason {
		values["disabled"] = disabled
		values["disabled_reason"] = optional(reason)
	}
	return values
}
