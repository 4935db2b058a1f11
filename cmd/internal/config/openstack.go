package config

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// FromCatalog stands for the URL that Keystone's catalog has for a service.
const FromCatalog = "catalog"

// OpenStack configures the other services of a cloud. A node logs in to them with the account
// of [Keystone].
type OpenStack struct {
	Glance      string  `yaml:"glance"`                    // FromCatalog or a URL; empty: no images
	Nova        string  `yaml:"nova"`                      // FromCatalog or a URL; empty: no Nova
	Placement   string  `yaml:"placement"`                 // a URL; empty or FromCatalog: that of the catalog
	Barbican    string  `yaml:"barbican"`                  // likewise
	Neutron     string  `yaml:"neutron"`                   // likewise
	NovaDisks   string  `yaml:"nova_disks"`                // where Nova keeps the disks that are not volumes
	Region      string  `yaml:"region"`                    // in the catalog; empty: any
	Interface   string  `yaml:"interface"`                 // in the catalog
	CA          string  `yaml:"ca"`                        // CA of their certificates; empty: as for Keystone
	DefaultZone string  `yaml:"default_availability_zone"` // of a volume that asks for none; empty: any
	Staging     Staging `yaml:"staging"`

	// ImageStores names a store of Glance at each site, or a single one that survives the loss of either.
	ImageStores []string `yaml:"image_stores"`

	// PriorityProjects has the ids of the projects whose instances recover before all others, in that order.
	PriorityProjects []string `yaml:"priority_projects"`
	// VerifySignatures refuses a signed image unless its signature is right.
	VerifySignatures bool `yaml:"verify_signatures"`
	// CheckCatalog reports volume endpoints in Keystone's catalog that do not lead to this deployment.
	CheckCatalog bool `yaml:"check_catalog"`
	// ZoneFallback lets a request for an unknown zone go to the default zone.
	ZoneFallback bool `yaml:"allow_availability_zone_fallback"`
}

// Staging configures where images wait on their way between Glance and a volume.
type Staging struct {
	Directory string `yaml:"directory"` // absolute after loading; empty: staging in DataDir
	Size      int    `yaml:"size"`      // GiB that all copies may take together
	QemuImg   string `yaml:"qemu_img"`  // name or path of the program
	RawOnly   bool   `yaml:"raw_only"`  // refuse images that need a conversion
}

// ImageCache bounds the images that a backend keeps as volumes, at each site.
type ImageCache struct {
	Images int `yaml:"images"` // 0: none
	Size   int `yaml:"size"`   // GiB; 0: any
}

// StagingDir returns the directory in which images are staged.
func (c Config) StagingDir() string {
	return cmp.Or(c.OpenStack.Staging.Directory, filepath.Join(c.DataDir, "staging"))
}

// ValidZone reports whether a name may be that of an availability zone. A volume type separates
// zones by commas, and a colon separates a zone from a host.
func ValidZone(name string) bool { return validInNova(name) && !strings.ContainsAny(name, ",:") }

func validInNova(name string) bool {
	strange := func(r rune) bool { return !unicode.IsPrint(r) }
	return name != "" && len(name) <= maxName && name == strings.TrimSpace(name) && !strings.ContainsFunc(name, strange)
}

// ValidService reports whether text is a URL at which a node can ask Glance or Nova.
func ValidService(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https") && !strings.ContainsAny(text, "@?#$ ")
}

func (v *validation) openStack(c Config) {
	o := c.OpenStack
	v.service("openstack.glance", o.Glance, "https://glance.example.org:9292", c.Auth)
	v.service("openstack.nova", o.Nova, "https://nova.example.org:8774/v2.1", c.Auth)
	v.service("openstack.barbican", o.Barbican, "https://barbican.example.org:9311", c.Auth)
	v.service("openstack.placement", o.Placement, "https://placement.example.org:8778", c.Auth)
	v.checkSecret(o.Placement == "" || o.Nova != "", "openstack.placement", "leave it out, or also set openstack.nova")
	v.service("openstack.neutron", o.Neutron, "https://neutron.example.org:9696", c.Auth)
	v.checkSecret(o.Neutron == "" || o.Nova != "", "openstack.neutron", "leave it out, or also set openstack.nova")
	v.choice("openstack.nova_disks", o.NovaDisks)

	// Image stores and priority projects are lists without duplicates.
	for i, store := range o.ImageStores {
		isValid := validInNova(store) && !strings.Contains(store, ",") && !slices.Contains(o.ImageStores[:i], store)
		v.check(isValid, "openstack.image_stores", store, "different names from enabled_backends in glance-api.conf, as in [ceph-a, ceph-b]")
	}
	v.check(len(o.ImageStores) == 0 || o.Nova != "", "openstack.image_stores", strings.Join(o.ImageStores, ", "), "none, unless openstack.nova is set")
	for i, project := range o.PriorityProjects {
		isValid := project != "" && !slices.Contains(o.PriorityProjects[:i], project)
		v.check(isValid, "openstack.priority_projects", project, "different ids from `openstack project list`")
	}

	v.choice("openstack.interface", o.Interface)
	if o.DefaultZone != "" {
		v.zone("openstack.default_availability_zone", o.DefaultZone)
	}
	v.between("openstack.staging.size", o.Staging.Size, 1, 1_000_000)
	v.check(o.Staging.QemuImg != "", "openstack.staging.qemu_img", "", "the name or the path of qemu-img")
}

func (v *validation) service(field, value, example string, a Auth) {
	if value == "" {
		return
	}
	v.checkSecret(value == FromCatalog || ValidService(value), field, FromCatalog+", or a URL without a user, as in "+example)
	v.checkSecret(a.Mode == ModeKeystone, field, "leave it out, or set auth.mode to keystone: the node logs in with the account of auth.keystone")
}

func (v *validation) zone(field, name string) {
	v.check(ValidZone(name), field, name, fmt.Sprintf("the name of an availability zone: 1 to %d bytes, without ',' and ':'", maxName))
}

func (v *validation) zones(field string, b Backend) {
	if b.Zone != "" {
		v.zone(field+".availability_zone", b.Zone)
	}
	targets, err := b.ReplicationTargets()
	if err != nil {
		return // reported by driver
	}
	for _, target := range slices.Sorted(maps.Keys(b.TargetZones)) {
		at := field + ".target_zones." + target
		v.check(slices.Contains(targets, target), at, target, "a replication target of the backend, which has "+cmp.Or(strings.Join(targets, ", "), "none"))
		v.zone(at, b.TargetZones[target])
	}
	v.computeHosts(field+".compute_hosts", b.ComputeHosts, append([]string{"default"}, targets...))
}

// maxHostSets is how many zones and aggregates the log takes for one backend.
const maxHostSets = 128

// computeHosts requires hosts for all sites or for none. A missing site would default to its zone, which may
// contain every host.
func (v *validation) computeHosts(field string, bySite map[string][]string, sites []string) {
	names := 0
	for _, site := range slices.Sorted(maps.Keys(bySite)) {
		v.check(slices.Contains(sites, site), field+"."+site, site, "a site of the backend, which has "+strings.Join(sites, ", "))
		for _, name := range bySite[site] {
			names++
			v.check(validInNova(name), field+"."+site, name, fmt.Sprintf("the name of a zone or an aggregate: 1 to %d bytes, without spaces around it", maxName))
		}
	}
	for _, site := range sites {
		v.check(len(bySite) == 0 || len(bySite[site]) > 0, field+"."+site, "", "the zones or aggregates whose hosts use this site, as in [az1]")
	}
	v.check(names <= maxHostSets, field, strconv.Itoa(names)+" names", fmt.Sprintf("up to %d: put the hosts of a site into one aggregate", maxHostSets))
}
