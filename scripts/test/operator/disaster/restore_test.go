//go:build disaster

package disaster_test

import (
	"encoding/base64"
	"path/filepath"
	"strings"
	"testing"
)

// A script deletes everything while all nodes work, and the operator returns to the last
// snapshot with one command. His first attempt dies with the leader. One node is down the
// whole time.
func TestRestoreIntoTheRunningDeployment(t *testing.T) {
	t.Parallel()
	d := found(t, 3)
	one, last := d.Nodes[0], d.Nodes[2]
	d.replicated(one)
	d.Run(one, "volume", "retention", "set", "--scope", "none")
	d.volume(one, "gone")
	file := d.Path("east.backup")
	d.Run(one, "state", "save", file)
	d.Run(one, "volume", "delete", "gone", "--wait")
	since := d.volume(one, "since")
	d.Kill(last)

	d.post("/v1/restores/died/parts", `{"offset": 0, "part": "`+base64.StdEncoding.EncodeToString([]byte("the first part"))+`"}`)
	d.Kill(one)
	d.Start(one)
	d.allCurrent(d.Nodes[:2]...)
	d.refused(one, 3, "no volume has", "volume", "show", "gone")

	restore := []string{"state", "restore", file, "--yes", "--reason", "a script deleted all"}
	if out := d.Run(one, restore...); !strings.Contains(out, "Deleted or forgotten since: 1 volume (") || !strings.Contains(out, "restored east") {
		t.Errorf("the command does not say what it does:\n%s", out)
	}
	d.Start(last) // it follows the log, and is not taken for a node of the past
	d.allCurrent(d.Nodes...)
	for _, n := range d.Nodes {
		d.has(n, kept, since)
		if out := d.Run(n, "volume", "show", "gone"); !strings.Contains(out, "error") {
			t.Errorf("%s shows a volume without data:\n%s", n.Name, out)
		}
	}
	if out := d.Run(last, "status", "--verbose"); !strings.Contains(out, "(a script deleted all)") {
		t.Errorf("the status does not show who restored the deployment and why:\n%s", out)
	}
	if out := d.Run(one, "security", "audit", "tail", filepath.Join(one.Data, "audit")); !strings.Contains(out, "/v1/restores/") || !strings.Contains(out, "a script deleted all") {
		t.Errorf("the audit does not show the restore:\n%s", out)
	}
	d.Run(one, "volume", "delete", "gone", "--wait") // its data are gone
	d.volume(one, "new")

	// After a failover, the same snapshot is older than the storage.
	d.Run(one, "failover", cluster, "site-b", "--allow-working-site", "--yes", "--wait")
	if out := d.Run(one, restore...); !strings.Contains(out, "next: lockstep cluster adopt "+cluster) {
		t.Errorf("no advice to adopt the storage:\n%s", out)
	}
	d.refused(one, 3, "lockstep cluster adopt", "failover", cluster, "default", "--allow-working-site", "--yes")
	if code, out := d.Try(one, "volume", "create", "--size", "1", "--wait"); code == 0 {
		t.Errorf("a volume was created before the storage was adopted:\n%s", out)
	}
	d.adopt(one)
	d.allCurrent(d.Nodes...)
	if out := d.Run(one, "cluster", "show", cluster); !strings.Contains(out, "site-b") {
		t.Errorf("the cluster is not on the site that has the data:\n%s", out)
	}
	d.Run(one, "cluster", "enable", cluster)
	d.has(one, kept, d.volume(one, "newer"))
}
