package cinderconf

import (
	"cmp"
	"strings"
)

// NovaStorage is where a nova-compute keeps the disks that are not volumes.
type NovaStorage struct {
	ImagesType string // as in rbd or qcow2; empty unless the files configure the libvirt driver
	Pool       string // of Ceph; it only applies to rbd

	IsAssumed bool // no file sets images_type, so ImagesType is the default of libvirt
}

// ReadNovaStorage returns the settings in the files of a nova-compute, with Nova's defaults.
func ReadNovaStorage(files []File) (NovaStorage, error) {
	all, err := parse(files)
	if err != nil {
		return NovaStorage{}, err
	}
	c := converter{files: files, all: all, warned: map[string]bool{}}
	libvirt := all.find("libvirt")
	storage := NovaStorage{
		ImagesType: c.setting(libvirt, "images_type"),
		Pool:       cmp.Or(c.setting(libvirt, "images_rbd_pool"), "rbd"),
	}
	if driver := c.setting(all.find(commonSection), "compute_driver"); strings.Contains(driver, "libvirt") {
		storage.IsAssumed = storage.ImagesType == ""
		storage.ImagesType = cmp.Or(storage.ImagesType, "default")
	}
	return storage, c.err
}
