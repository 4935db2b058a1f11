package cinderconf

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/cinderoptions"
)

// IsCeph reports whether a value of volume_driver names Cinder's RBDDriver.
func IsCeph(driver string) bool { return driver == cinderoptions.Class }

// ReadCeph returns the Ceph settings of a backend's section, with RBDDriver's defaults. Unlike
// [Convert], it does not fail because of options that it does not need.
func ReadCeph(files []File, section string) (cinderoptions.Layout, error) {
	all, err := parse(files)
	if err != nil {
		return cinderoptions.Layout{}, err
	}
	c := converter{files: files, all: all, warned: map[string]bool{}}
	options := c.optionsWithDefaults(all.find(section))
	own := func(name string) string { return c.valueOf(options[name]) }
	common := func(name string) string { return c.setting(all.find(commonSection), name) }
	if !IsCeph(own("volume_driver")) {
		return cinderoptions.Layout{}, fmt.Errorf("no file configures Ceph in the section [%s]: "+
			"pass the cinder.conf of its cinder-volume", section)
	}

	var devices []cinderoptions.Section
	if o := options["replication_device"]; o != nil {
		for _, line := range o.values {
			parts, err := c.parseDevice(o, line)
			if err != nil {
				return cinderoptions.Layout{}, fmt.Errorf("%s: replication_device: %w", line.place, err)
			}
			devices = append(devices, func(name string) string { return parts[name].plain })
		}
	}
	layout := cinderoptions.ReadLayout(own, common, devices)
	return layout, c.err
}

// completeCephBackend gives a backend of RBDDriver to rbddriver.py, which reads the identities from Ceph.
// It reports false if only Cinder's own driver can serve the backend.
func (c *converter) completeCephBackend(b *Backend) bool {
	c.addSections(b, map[string]map[string]*option{commonSection: c.common})
	options, err := json.Marshal(b.Options)
	if err == nil {
		_, err = cinderoptions.Parse(options)
	}
	if unserved, ok := errors.AsType[*cinderoptions.UnservedError](err); ok {
		reason := unserved.Reason
		if unserved.DefersDeletion {
			reason += " ('lockstep volume retention')"
		}
		c.warn("backend %s gets Cinder's plain RBDDriver, without planned failovers, drills, verification and backups: %s: "+
			"to get them, remove that setting and convert again", b.Name, reason)
		return false
	}
	if err != nil {
		c.warn("backend %s: %v", b.Name, err)
	}
	b.Driver = filepath.Join(filepath.Dir(c.driver), cinderoptions.Wrapper)
	return true
}
