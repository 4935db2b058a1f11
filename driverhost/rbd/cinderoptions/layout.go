// Package cinderoptions reads the options of Cinder's RBDDriver. It is the only place that knows their
// meaning and their defaults. The Ceph driver uses it when rbddriver.py has started the driver, and so do
// the commands that read a cinder.conf or check a configuration. It needs no cgo.
package cinderoptions

import "cmp"

const (
	// Class is the volume_driver whose options these are.
	Class = "cinder.volume.drivers.rbd.RBDDriver"
	// Wrapper is the file name of the driver program that takes them.
	Wrapper = "rbddriver.py"

	primary = "default" // backend id of the primary site
)

// Layout says where the images of a backend are, and what they are called.
type Layout struct {
	Pool             string
	VolumeTemplate   string          // has %s in place of the id
	SnapshotTemplate string          // likewise
	Sites            map[string]Site // by backend id
}

// Site has the arguments of a connection to one Ceph cluster.
type Site struct {
	Cluster    string // the value of $cluster, by which Ceph finds its default files
	Conf       string // empty for Ceph's default
	User       string // without "client."
	SecretUUID string // empty for the cluster's fsid

	// Anonymous means that the options name no user. Compute hosts then use their own settings.
	Anonymous bool
}

// Section returns the value of an option, or "" if the option is not set.
type Section func(name string) string

// ReadLayout reads the backend's own section, the section DEFAULT, and each replication_device.
// It skips a device without a backend_id.
func ReadLayout(own, common Section, devices []Section) Layout {
	user := own("rbd_user")
	secretUUID := own("rbd_secret_uuid")
	sites := map[string]Site{primary: {
		Cluster:    cmp.Or(own("rbd_cluster_name"), "ceph"),
		Conf:       own("rbd_ceph_conf"),
		User:       cmp.Or(user, "admin"),
		SecretUUID: secretUUID,
		Anonymous:  user == "",
	}}

	for _, device := range devices {
		if id := device("backend_id"); id != "" {
			sites[id] = Site{
				Cluster:    id,
				Conf:       cmp.Or(device("conf"), "/etc/ceph/"+id+".conf"),
				User:       cmp.Or(device("user"), user, "cinder"),
				SecretUUID: cmp.Or(device("secret_uuid"), secretUUID),
			}
		}
	}

	return Layout{
		Pool:             cmp.Or(own("rbd_pool"), "rbd"),
		VolumeTemplate:   cmp.Or(common("volume_name_template"), "volume-%s"),
		SnapshotTemplate: cmp.Or(common("snapshot_name_template"), "snapshot-%s"),
		Sites:            sites,
	}
}
