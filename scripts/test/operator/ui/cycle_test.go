//go:build ui

package ui_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

// TestCycle takes two clusters from a promise through the loss of their site and back home.
func TestCycle(t *testing.T) {
	cluster, tokens := start(t)
	kill(t, cluster)
	root := filepath.Join(cluster.Dir, "cycle")
	cluster.Sites = map[string]string{"default": filepath.Join(root, "default"), "site-b": filepath.Join(root, "site-b")}
	var backends []any
	for _, name := range []string{"db", "web"} {
		sites := map[string]string{}
		for site, dir := range cluster.Sites {
			sites[site] = filepath.Join(dir, name)
			if err := os.MkdirAll(sites[site], 0o700); err != nil {
				t.Fatal(err)
			}
		}
		backends = append(backends, map[string]any{
			"name": name, "cluster": "prod@" + name, "driver": "file", "options": map[string]any{"sites": sites, "replication_interval": "250ms"},
		})
	}
	setting, err := json.Marshal(backends)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range cluster.Nodes {
		if err := os.RemoveAll(filepath.Join(n.Dir, "data")); err != nil { // it knows the backend of lockstep dev
			t.Fatal(err)
		}
		restart(t, n, "backends: "+string(setting), "lease: {}") // the default lease outlasts a busy browser
	}
	tell(t, "cycle", cluster, tokens, "")
}
