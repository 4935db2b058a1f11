package cinderconf

import (
	"cmp"
	"maps"
	"regexp"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/cinderoptions"
)

// Backend is one section of enabled_backends.
type Backend struct {
	Name    string            `yaml:"name"`
	Cluster string            `yaml:"cluster,omitempty"`
	Driver  string            `yaml:"driver"`
	Targets []string          `yaml:"targets,omitempty"`
	Zone    string            `yaml:"availability_zone,omitempty"`
	Cache   config.ImageCache `yaml:"image_cache,omitempty"`
	Secrets map[string]string `yaml:"secrets,omitempty"`
	Options map[string]any    `yaml:"options"`
}

const (
	// defaultDriver is Cinder's default for volume_driver.
	defaultDriver = "cinder.volume.drivers.lvm.LVMVolumeDriver"
	// zoningSection configures the zoning of Fibre Channel switches.
	zoningSection = "fc-zone-manager"
	// maxName bounds the names in a node's configuration, in bytes.
	maxName = 128
)

var (
	// notInName matches what the names in a node's configuration cannot have.
	notInName = regexp.MustCompile(`[^\w.-]`)
	// commonOption matches the options of [DEFAULT] that drivers read, or that their defaults refer to.
	commonOption = regexp.MustCompile(`^(my_ip|state_path|rootwrap_config|image_conversion_dir|zoning_mode|` +
		`(volume|snapshot)_name_template|volume_copy_(bps_limit|blkio_cgroup_name))$`)
	// zoningOption matches the options that the zoning takes from [backend_defaults].
	zoningOption = regexp.MustCompile(`^(fc_|zone_|zoning_|brcd_|cisco_|enable_unsupported_driver$)`)
)

// validName returns the nearest name that a node's configuration allows.
func validName(name string) string {
	name = notInName.ReplaceAllString(name, "-")
	return name[:min(len(name), maxName)]
}

// sanitizeName is validName with a warning if the name changes.
func (c *converter) sanitizeName(what, name string) string {
	valid := validName(name)
	if valid != name {
		c.warn("%s %.128q is now called %s: a name has up to %d letters, digits, '.', '-' and '_'",
			what, name, valid, maxName)
	}
	return valid
}

// convertBackend converts one section of enabled_backends.
func (c *converter) convertBackend(name string) Backend {
	b := Backend{Name: c.sanitizeName("backend", name), Driver: c.driver, Secrets: map[string]string{}}
	options := c.optionsWithDefaults(c.all.find(name))

	// Convert the options that Lockstep reads itself.
	b.Cluster = c.clusterOf(name, options)
	commonZone := c.all.find(commonSection).options["storage_availability_zone"]
	b.Zone = cmp.Or(c.zone(options["backend_availability_zone"]), c.zone(commonZone))
	b.Cache = c.imageCache(options)
	c.dropReservedOptions(options)
	var devices []map[string]any
	if o := options["replication_device"]; o != nil {
		devices = c.convertDevices(&b, o)
		delete(options, o.name)
	}

	// Pass all others on to the driver.
	b.Options = c.driverOptions(&b, "", options)
	if len(devices) > 0 {
		b.Options["replication_device"] = devices
	}
	if options["volume_driver"] == nil {
		b.Options["volume_driver"] = defaultDriver
	}
	if b.Options["volume_driver"] == cinderoptions.Class && c.completeCephBackend(&b) {
		return b
	}

	// Any other driver needs the identities of its sites, and may read further sections.
	c.addIdentities(&b, devices)
	more := c.referencedSections(b, name)
	more[commonSection] = c.common
	c.addRootSections(&b, more)
	c.addSections(&b, more)
	return b
}

// dropReservedOptions removes the options whose names the host of the drivers uses for itself.
func (c *converter) dropReservedOptions(options map[string]*option) {
	for _, name := range []string{"identities", "pool", "sections"} {
		if o := options[name]; o != nil {
			o.used = true
			c.warn("%s is left out: the name has another meaning in Lockstep", o)
			delete(options, name)
		}
	}
}

// referencedSections returns the sections that a backend's driver looks up by name: one for each target, as
// NetApp's does, and those of the zoning.
func (c *converter) referencedSections(b Backend, own string) map[string]map[string]*option {
	found := map[string]map[string]*option{}
	for _, id := range b.Targets {
		if c.all.has(id) && sectionKey(id) != sectionKey(own) && c.work <= maxWork {
			found[id] = c.optionsWithDefaults(c.all.find(id))
		}
	}

	// With Fibre Channel zoning, the driver also reads the zone manager's section, and one for each fabric.
	if c.globalSetting("zoning_mode") != "fabric" && b.Options["zoning_mode"] != "fabric" {
		return found
	}
	found[zoningSection] = c.zoningOptions(zoningSection)
	if o := found[zoningSection]["fc_fabric_names"]; o != nil {
		for _, fabric := range splitList(c.setting(o.section, o.name)) {
			if !c.all.has(fabric) {
				c.warn("%s: the fabric %.128q has no section%s: add it, or name the file that has it",
					o, fabric, c.paddedHeadingHint(fabric))
			} else if c.work <= maxWork {
				found[fabric] = c.zoningOptions(fabric)
			}
		}
	}
	return found
}

// zoningOptions returns the options of the zoning's section, or of a fabric's.
func (c *converter) zoningOptions(name string) map[string]*option {
	s := c.all.find(name)
	options := c.optionsWithDefaults(s)
	maps.DeleteFunc(options, func(name string, o *option) bool {
		return o.section != s && !zoningOption.MatchString(name)
	})
	return options
}

// addSections gives a backend the options of other sections.
func (c *converter) addSections(b *Backend, more map[string]map[string]*option) {
	carried := map[string]any{}
	for _, name := range sortedKeys(more) {
		if len(more[name]) > 0 || name != commonSection {
			carried[name] = c.driverOptions(b, "sections."+name+".", more[name])
		}
	}
	if len(carried) > 0 {
		b.Options["sections"] = carried
	}
}

// addIdentities guesses what identifies the storage of each site, and warns where the operator must say it.
func (c *converter) addIdentities(b *Backend, devices []map[string]any) {
	identities := map[string]string{"default": guessIdentity(b.Options)}
	for i, device := range devices {
		identities[b.Targets[i]] = guessIdentity(device)
	}
	b.Options["identities"] = identities
	for _, id := range sortedKeys(identities) {
		if identities[id] == "" {
			c.warn("backend %s: set identities.%s, for example to the serial number of that storage", b.Name, id)
		}
	}
}

// guessIdentity returns what distinguishes the storage of a site in its options, or "".
func guessIdentity(options map[string]any) string {
	for _, name := range []string{"san_ip", "mvip", "nas_host", "rbd_ceph_conf", "conf"} {
		if text, ok := options[name].(string); ok && text != "" && !strings.Contains(text, "$") {
			return text
		}
	}
	return ""
}
