package cinderconf

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/fsm"
)

// OpenStack says how Cinder finds Glance and Nova, and which zone it prefers.
type OpenStack struct {
	Glance       string  `yaml:"glance,omitempty"`
	Nova         string  `yaml:"nova,omitempty"`
	Barbican     string  `yaml:"barbican,omitempty"`
	Signatures   *bool   `yaml:"verify_signatures,omitempty"`
	Region       string  `yaml:"region,omitempty"`
	Interface    string  `yaml:"interface,omitempty"`
	CA           string  `yaml:"ca,omitempty"`
	DefaultZone  string  `yaml:"default_availability_zone,omitempty"`
	ZoneFallback bool    `yaml:"allow_availability_zone_fallback,omitempty"`
	Staging      Staging `yaml:"staging,omitempty"`
}

// Staging is where Cinder converts images.
type Staging struct {
	Directory string `yaml:"directory,omitempty"`
	RawOnly   bool   `yaml:"raw_only,omitempty"`
}

// convertOpenStack converts the options about other services. With Keystone, Cinder uses Glance and
// Nova even if no option names them.
func (c *converter) convertOpenStack() OpenStack {
	common := c.all.find(commonSection)
	nova := c.all.find("nova")
	o := OpenStack{
		DefaultZone:  c.defaultZone(common),
		ZoneFallback: IsTrue(c.setting(common, "allow_availability_zone_fallback")),
	}
	if strings.EqualFold(c.setting(common, "verify_glance_signatures"), "disabled") {
		o.Signatures = new(false)
	}
	o.Staging.RawOnly = IsTrue(c.setting(common, "image_conversion_disable"))

	if c.Auth == nil {
		return o
	}

	o.Glance = c.glanceEndpoint(common)
	o.Nova = config.FromCatalog
	if at := c.setting(c.all.find("barbican"), "barbican_endpoint"); config.ValidService(at) {
		o.Barbican = at
	}

	middleware := c.all.find("keystone_authtoken")
	o.Region = c.valueOf(cmp.Or(nova.options["region_name"], middleware.options["region_name"]))
	o.Interface = c.catalogInterface(cmp.Or(nova.options["interface"], common.options["glance_catalog_info"]))
	o.CA = c.valueOf(cmp.Or(common.options["glance_ca_certificates_file"], nova.options["cafile"]))
	if dir := c.valueOf(common.options["image_conversion_dir"]); filepath.IsAbs(dir) {
		o.Staging.Directory = dir
	}

	if nova.options["auth_type"] != nil {
		c.warn("the login of [nova] is not converted: " +
			"a node uses the account of auth.keystone for Nova and Glance too, so give it the roles admin and service")
	}
	return o
}

// defaultZone returns the zone of a volume that asks for none. Without default_availability_zone, Cinder
// uses the storage_availability_zone of its API's machine. That option may differ between machines, so it becomes
// the default only if a backend in these files has another zone.
func (c *converter) defaultZone(common *section) string {
	if zone := c.zone(common.options["default_availability_zone"]); zone != "" {
		return zone
	}
	o := common.options["storage_availability_zone"]
	own := cmp.Or(c.zone(o), "nova")
	if slices.ContainsFunc(c.Backends, func(b Backend) bool { return cmp.Or(b.Zone, own) != own }) {
		return own
	}
	if own != "nova" {
		c.warn("%s is also Cinder's zone for a volume that asks for none: "+
			"if other machines have other zones, set openstack.default_availability_zone", o)
	}
	return ""
}

// valueOf returns the value of an option that may be nil.
func (c *converter) valueOf(o *option) string {
	if o == nil {
		return ""
	}
	return c.setting(o.section, o.name)
}

func (c *converter) glanceEndpoint(common *section) string {
	o := common.options["glance_api_servers"]
	servers := splitList(c.valueOf(o))
	switch {
	case len(servers) == 0:
		return config.FromCatalog
	case len(servers) > 1 || !config.ValidService(servers[0]):
		c.warn("%s is not converted, since it is not one URL: "+
			"the node takes Glance from Keystone's catalog, unless you set openstack.glance", o)
		return config.FromCatalog
	}
	return servers[0]
}

// catalogInterface converts a value such as internal, or image:glance:internalURL.
func (c *converter) catalogInterface(o *option) string {
	text := c.valueOf(o)
	name := strings.TrimSuffix(text[strings.LastIndex(text, ":")+1:], "URL")
	if slices.Contains([]string{"internal", "admin"}, name) {
		return name
	}
	return "public"
}

// zone returns the availability zone that an option names, or "". The option may be nil.
func (c *converter) zone(o *option) string {
	name := c.valueOf(o)
	if name != "" && !config.ValidZone(name) {
		c.warn("%s is not converted: the name of a zone has up to %d bytes, and no ',' or ':'", o, maxName)
		return ""
	}
	return name
}

// imageCache converts the options of the image cache, and removes them from those of the driver. Cinder's cache
// is unlimited by default, and Lockstep's always has a limit.
func (c *converter) imageCache(options map[string]*option) (cache config.ImageCache) {
	take := func(name string) string {
		defer delete(options, "image_volume_cache_"+name)
		return c.valueOf(options["image_volume_cache_"+name])
	}
	images, _ := strconv.Atoi(take("max_count")) // Cinder would not have started
	size, _ := strconv.Atoi(take("max_size_gb"))
	if !IsTrue(take("enabled")) {
		return cache
	}
	if images <= 0 || images > fsm.MaxCachedImages {
		images = fsm.MaxCachedImages
	}
	return config.ImageCache{Images: images, Size: max(size, 0)}
}
