package cinderconf

import (
	"cmp"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Ceph says how Cinder's RBDDriver reaches the images of a backend.
type Ceph struct {
	Pool             string
	VolumeTemplate   string              // has %s in place of the id
	SnapshotTemplate string              // likewise
	Sites            map[string]CephSite // by backend id
}

// CephSite has the arguments of a connection to one Ceph cluster.
type CephSite struct{ Cluster, Conf, User string }

// IsCeph reports whether a value of volume_driver names Cinder's RBDDriver.
func IsCeph(driver string) bool { return driver == rbdDriver }

// ReadCeph returns the Ceph settings of a backend's section, with RBDDriver's defaults. Unlike
// [Convert], it does not fail because of options that it does not need.
func ReadCeph(files []File, section string) (Ceph, error) {
	all, err := parse(files)
	if err != nil {
		return Ceph{}, err
	}
	c := converter{files: files, all: all, warned: map[string]bool{}}
	common := all.find(commonSection)
	options := c.optionsWithDefaults(all.find(section))
	if !IsCeph(c.valueOf(options["volume_driver"])) {
		return Ceph{}, fmt.Errorf("no file configures Ceph in the section [%s]: "+
			"pass the cinder.conf of its cinder-volume", section)
	}

	user := c.valueOf(options["rbd_user"])
	primary := CephSite{
		Cluster: cmp.Or(c.valueOf(options["rbd_cluster_name"]), "ceph"),
		Conf:    c.valueOf(options["rbd_ceph_conf"]),
		User:    cmp.Or(user, "admin"),
	}
	ceph := Ceph{
		Pool:             cmp.Or(c.valueOf(options["rbd_pool"]), "rbd"),
		VolumeTemplate:   cmp.Or(c.setting(common, "volume_name_template"), "volume-%s"),
		SnapshotTemplate: cmp.Or(c.setting(common, "snapshot_name_template"), "snapshot-%s"),
		Sites:            map[string]CephSite{fsm.DefaultBackendID: primary},
	}
	devices := options["replication_device"]
	if devices == nil {
		return ceph, c.err
	}
	for _, line := range devices.values {
		parts, err := c.parseDevice(devices, line)
		if err != nil {
			return Ceph{}, fmt.Errorf("%s: replication_device: %w", line.place, err)
		}
		if id := parts["backend_id"].plain; id != "" {
			ceph.Sites[id] = CephSite{
				Cluster: id,
				Conf:    cmp.Or(parts["conf"].plain, "/etc/ceph/"+id+".conf"),
				User:    cmp.Or(parts["user"].plain, user, "cinder"),
			}
		}
	}
	return ceph, c.err
}
