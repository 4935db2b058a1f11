package cinderconf

import "cmp"

// MoveIn makes a conversion one for a deployment that imports Cinder's records.
type MoveIn struct {
	Hostname string // of this machine, which is Cinder's default for the option host
}

// ClusterName returns the cluster of the backend that Cinder calls owner@section. The owner is a
// cluster or a host of Cinder.
func ClusterName(owner, section string) string { return validName(owner) + "@" + validName(section) }

// clusterOf returns the cluster of a backend with the given options, or "". Imported volumes need
// one, because the nodes have other names than Cinder's hosts.
func (c *converter) clusterOf(section string, options map[string]*option) string {
	common := c.all.find(commonSection)
	owner := strip(c.setting(common, "cluster"))

	// The cluster is named after Cinder's cluster. An import falls back on backend_host, and then on the host.
	if o := options["backend_host"]; o != nil {
		if owner == "" && c.moveIn != nil {
			owner = strip(c.setting(o.section, o.name))
		} else {
			c.warn("%s has no effect: a service is called NODE@BACKEND, "+
				"and those with the same cluster share their volumes", o)
		}
	}
	if owner == "" && c.moveIn != nil {
		host := strip(c.setting(common, "host"))
		owner = cmp.Or(host, c.moveIn.Hostname)
		if host == "" {
			c.warn("clusters are named after this machine, %s: "+
				"if cinder-volume runs on another, use the names that 'lockstep import FILE --dry-run' lists", owner)
		}
	}

	if owner == "" {
		return ""
	}
	return ClusterName(c.sanitizeName("cluster", owner), section)
}
