package cinderconf

import "regexp"

var (
	// rootDriver matches the classes of Cinder's drivers that cannot even create a volume without root.
	rootDriver = regexp.MustCompile(`(?i)lvm|nfs|remotefs|quobyte|vzstorage|gpfs|smbfs`)
	// rootSection matches the sections that say how a driver's helpers become root.
	rootSection = regexp.MustCompile(`^(cinder_sys_admin|privsep(_osbrick)?)$`)
)

// NeedsRoot reports whether a volume_driver runs programs as root for its everyday work. An empty
// one is Cinder's default.
func NeedsRoot(driver string) bool { return driver == "" || rootDriver.MatchString(driver) }

// addRootSections warns if a Cinder driver needs root, and adds the sections that it reads for such work.
// Those include [nova], because only Nova can take a snapshot of a file that an instance has open.
func (c *converter) addRootSections(b *Backend, into map[string]map[string]*option) {
	const how = `follow "Drivers that need root" in docs/cinder-drivers.md`
	for key, s := range c.all {
		if rootSection.MatchString(key) {
			into[key] = s.options
		}
	}

	driver, _ := b.Options["volume_driver"].(string)
	if !NeedsRoot(driver) && b.Options["nfs_shares_config"] == nil && b.Options["nas_share_path"] == nil {
		if c.Auth != nil {
			c.warn("backend %s needs root if its driver attaches a volume to copy an image, as most do: %s",
				b.Name, how)
		}
		return
	}

	c.warn("backend %s needs root, which the package's unit forbids: %s", b.Name, how)
	if nova := c.all.find("nova"); len(nova.options) > 0 {
		into["nova"] = nova.options
		if login := c.setting(nova, "auth_section"); c.all.has(login) {
			into[login] = c.all.find(login).options
		}
	}
}
