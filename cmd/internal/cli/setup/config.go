package setup

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// cephDriver is where its package installs the driver for Ceph.
const cephDriver = "/usr/libexec/lockstep/lockstep-driver-rbd"

// backupPool is the Ceph pool that the configuration suggests for backups.
const backupPool = "backups"

// InstalledTokens is the token file of a node whose folder has been installed.
const InstalledTokens = ConfigDir + "/" + tokensFile

// installed returns the path under which a node finds a file of its folder.
func (d *Deployment) installed(n Node, name string) string {
	if d.Local {
		return filepath.Join(d.dir, n.Name, name)
	}
	return filepath.Join(ConfigDir, name)
}

// configuration returns the file of a node. It has only the keys that differ from the defaults.
func (d *Deployment) configuration(n Node) []byte {
	data, backups := dataDir, BackupDir
	if d.Local {
		data, backups = "data", "backups"
	}
	in := func(name string) string { return d.installed(n, name) }
	var text []byte
	line := func(format string, values ...any) { text = fmt.Appendf(text, format+"\n", values...) }

	founders := d.founders()
	var join []string
	for _, founder := range founders {
		join = append(join, strconv.Quote(founder.gossip()))
	}

	line("# 'lockstep config example' explains these keys and all others.")
	line("node: %q", n.Name)
	line("deployment: %q", d.Name)
	if n.Site != "" {
		line("site: %q", n.Site)
	}
	line("data_dir: %q", data)
	line("state_backups: {directory: %q}", backups)
	if slices.Contains(founders, n) {
		line("bootstrap_expect: %d", len(founders))
	}

	line("tls: {ca: %q, cert: %q, key: %q}", in(caFile), in(n.Name+".pem"), in(n.Name+"-key.pem"))
	line("auth: {mode: tokens, tokens: %[1]q, emergency_tokens: %[1]q}", in(tokensFile))
	line("api: {listen: %q}", n.api())
	line("raft: {listen: %q}", n.raft())
	line("gossip: {listen: %q, key_file: %q, join: [%s]}", n.gossip(), in("gossip.key"), strings.Join(join, ", "))

	if len(d.Stores) > 0 && !n.Witness {
		line("volume_backups:\n  stores:")
		for _, site := range slices.Sorted(maps.Keys(d.Stores)) {
			line("    - {name: %q, site: %q, directory: %q}", site+storeSuffix, site, d.Stores[site])
		}
	}
	if len(d.Stores) == 0 && !n.Witness {
		line("%s", d.suggestedStores())
	}

	switch {
	case n.Witness:
	case d.CephPool != "":
		line("backends:\n%s", d.cephBackend())
	default:
		line("backends:\n%s", d.fileBackend())
	}
	return text
}

// suggestedStores returns a backup store for each site as a comment, because an operator must first create it.
func (d *Deployment) suggestedStores() string {
	first := "create these directories, and share them among the nodes"
	if d.CephPool != "" {
		first = "create the RBD pool " + backupPool + " at each site, and give client.lockstep 'profile rbd' on it"
	}
	lines := []string{
		"# To back up volumes to another site, " + first + ".",
		"# Then uncomment the next lines on every node, and restart the nodes.",
		"#volume_backups:",
		"#  stores:",
	}
	for _, site := range slices.Sorted(maps.Keys(d.Storage)) {
		place := fmt.Sprintf("directory: %q", d.Storage[site]+storeSuffix)
		if d.CephPool != "" {
			place = fmt.Sprintf("ceph: {conf: %q, keyring: %q, user: lockstep, pool: %s}", d.Storage[site], CephKeyring(site), backupPool)
		}
		lines = append(lines, fmt.Sprintf("#    - {name: %q, site: %q, %s}", site+storeSuffix, site, place))
	}
	return strings.Join(lines, "\n")
}

func (d *Deployment) fileBackend() string {
	var sites []string
	for _, site := range slices.Sorted(maps.Keys(d.Storage)) {
		sites = append(sites, fmt.Sprintf("%q: %q", site, d.Storage[site]))
	}
	return fmt.Sprintf(`  - name: files
    cluster: prod@files
    driver: file
    options: {sites: {%s}}`, strings.Join(sites, ", "))
}

func (d *Deployment) cephBackend() string {
	var targets, sites []string
	for _, site := range slices.Sorted(maps.Keys(d.Storage)) {
		if site != fsm.DefaultBackendID {
			targets = append(targets, strconv.Quote(site))
		}
		sites = append(sites, fmt.Sprintf("\n        %q: {conf: %q, keyring: %q, user: lockstep, pool: %q}", site, d.Storage[site], CephKeyring(site), d.CephPool))
	}
	return fmt.Sprintf(`  - name: ceph
    cluster: prod@ceph
    driver: %s
    targets: [%s]
    options:
      mirroring: journal
      sites:%s`, cephDriver, strings.Join(targets, ", "), strings.Join(sites, ""))
}

// CephKeyring returns where a node finds its key for the Ceph cluster of a site.
func CephKeyring(site string) string { return filepath.Join(cephDir, site+".keyring") }
