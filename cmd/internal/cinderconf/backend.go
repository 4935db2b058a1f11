package cinderconf

import (
	"cmp"
	"maps"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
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
	// rbdDriver is the driver that has a host program of its own, beside the one for all drivers.
	rbdDriver = "cinder.volume.drivers.rbd.RBDDriver"
	// zoningSection configures the zoning of Fibre Channel switches.
	zoningSection = "fc-zone-manager"
	// maxName bounds the names in a node's configuration, in bytes.
	maxName = 128
)

var (
	// notInName matches what the names in a node's configuration cannot have.
	notInName = regexp.MustCompile(`[^\w.-]`)
	// commonOption matches the options of [DEFAULT] that drivers read, or that their defaults refer to.
	commonOption = regexp.MustCompile(`^(my_ip|state_path|rootwrap_config|image_conversion_dir|zoning_mode|(volume|snapshot)_name_template|volume_copy_(bps_limit|blkio_cgroup_name))$`)
	// zoningOption matches the options that the zoning takes from [backend_defaults].
	zoningOption = regexp.MustCompile(`^(fc_|zone_|zoning_|brcd_|cisco_|enable_unsupported_driver$)`)
)

// validName returns the nearest name that a node's configuration allows.
func validName(name string) string {
	name = notInName.ReplaceAllString(name, "-")
	return name[:min(len(name), maxName)]
}

// rename is validName with a warning if the name changes.
func (c *converter) rename(what, name string) string {
	valid := validName(name)
	if valid != name {
		c.warn("%s %.128q is now called %s: a name has up to %d letters, digits, '.', '-' and '_'", what, name, valid, maxName)
	}
	return valid
}

func (c *converter) backend(name string) Backend {
	b := Backend{Name: c.rename("backend", name), Driver: c.driver, Secrets: map[string]string{}}
	options := c.inherited(c.all.find(name))
	b.Cluster = c.cluster(name, options)
	b.Zone = cmp.Or(c.zone(options["backend_availability_zone"]), c.zone(c.all.find(commonSection).options["storage_availability_zone"]))
	b.Cache = c.imageCache(options)
	c.withoutEffect(options)
	var devices []map[string]any
	if o := options["replication_device"]; o != nil {
		devices = c.devices(&b, o)
		delete(options, o.name)
	}
	b.Options = c.carry(&b, "", options)
	if len(devices) > 0 {
		b.Options["replication_device"] = devices
	}
	if options["volume_driver"] == nil {
		b.Options["volume_driver"] = defaultDriver
	}
	if b.Options["volume_driver"] == rbdDriver {
		c.ceph(&b)
		return b
	}
	c.identities(&b, devices)
	more := c.referred(b, name)
	more[commonSection] = c.common
	c.rootWork(&b, more)
	c.otherSections(&b, more)
	return b
}

// ceph completes a backend of RBDDriver. Its program reads the identities from Ceph.
func (c *converter) ceph(b *Backend) {
	b.Driver = filepath.Join(filepath.Dir(c.driver), "rbddriver.py")
	c.otherSections(b, map[string]map[string]*option{commonSection: c.common})
}

// withoutEffect removes the options whose names the host of the drivers uses for itself.
func (c *converter) withoutEffect(options map[string]*option) {
	for _, name := range []string{"identities", "pool", "sections"} {
		if o := options[name]; o != nil {
			o.used = true
			c.warn("%s is left out: the name has another meaning in Lockstep", o)
			delete(options, name)
		}
	}
}

// referred returns the sections that a backend's driver looks up by name: one for each target, as
// NetApp's does, and those of the zoning.
func (c *converter) referred(b Backend, own string) map[string]map[string]*option {
	found := map[string]map[string]*option{}
	for _, id := range b.Targets {
		if c.all.has(id) && sectionKey(id) != sectionKey(own) && c.work <= maxWork {
			found[id] = c.inherited(c.all.find(id))
		}
	}
	if c.setting(c.all.find(commonSection), "zoning_mode") != "fabric" && b.Options["zoning_mode"] != "fabric" {
		return found
	}
	found[zoningSection] = c.zoning(zoningSection)
	if o := found[zoningSection]["fc_fabric_names"]; o != nil {
		for _, fabric := range splitList(c.setting(o.section, o.name)) {
			if !c.all.has(fabric) {
				c.warn("%s: the fabric %.128q has no section%s: add it, or name the file that has it", o, fabric, c.padded(fabric))
			} else if c.work <= maxWork {
				found[fabric] = c.zoning(fabric)
			}
		}
	}
	return found
}

// zoning returns the options of the zoning's section, or of a fabric's.
func (c *converter) zoning(name string) map[string]*option {
	s := c.all.find(name)
	options := c.inherited(s)
	maps.DeleteFunc(options, func(name string, o *option) bool { return o.section != s && !zoningOption.MatchString(name) })
	return options
}

// otherSections gives a backend the options of other sections.
func (c *converter) otherSections(b *Backend, more map[string]map[string]*option) {
	carried := map[string]any{}
	for _, name := range sortedKeys(more) {
		if len(more[name]) > 0 || name != commonSection {
			carried[name] = c.carry(b, "sections."+name+".", more[name])
		}
	}
	if len(carried) > 0 {
		b.Options["sections"] = carried
	}
}

func (c *converter) identities(b *Backend, devices []map[string]any) {
	identities := map[string]string{"default": identity(b.Options)}
	for i, device := range devices {
		identities[b.Targets[i]] = identity(device)
	}
	b.Options["identities"] = identities
	for _, id := range sortedKeys(identities) {
		if identities[id] == "" {
			c.warn("backend %s: set identities.%s, for example to the serial number of that storage", b.Name, id)
		}
	}
}

// identity returns what distinguishes the storage of a site in its options, or "".
func identity(options map[string]any) string {
	for _, name := range []string{"san_ip", "mvip", "nas_host", "rbd_ceph_conf", "conf"} {
		if text, ok := options[name].(string); ok && text != "" && !strings.Contains(text, "$") {
			return text
		}
	}
	return ""
}
