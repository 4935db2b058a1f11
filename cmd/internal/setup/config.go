package setup

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// configuration returns the file of a node. It has only the keys that differ from the defaults.
func (d *Deployment) configuration(n Node) []byte {
	home, data := ConfigDir, dataDir
	if d.Local {
		home, data = filepath.Join(d.dir, n.Name), "data"
	}
	in := func(name string) string { return filepath.Join(home, name) }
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
	if slices.Contains(founders, n) {
		line("bootstrap_expect: %d", len(founders))
	}
	line("tls: {ca: %q, cert: %q, key: %q}", in("ca.pem"), in(n.Name+".pem"), in(n.Name+"-key.pem"))
	line("auth: {mode: tokens, tokens: %q}", in(tokensFile))
	line("api: {listen: %q}", n.api())
	line("raft: {listen: %q}", n.raft())
	line("gossip: {listen: %q, key_file: %q, join: [%s]}", n.gossip(), in("gossip.key"), strings.Join(join, ", "))
	if n.Witness {
		return text
	}
	var sites []string
	for _, site := range slices.Sorted(maps.Keys(d.Storage)) {
		sites = append(sites, fmt.Sprintf("%q: %q", site, d.Storage[site]))
	}
	line("backends:\n  - name: files\n    cluster: prod@files\n    driver: file")
	line("    options: {sites: {%s}}", strings.Join(sites, ", "))
	return text
}
