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
	one, last := d.nodes[0], d.nodes[2]
	d.replicated(one)
	d.volume(one, "gone")
	file := filepath.Join(d.dir, "east.snapshot")
	d.run(one, "snapshot", "save", file)
	d.run(one, "volume", "delete", "gone", "--wait")
	d.kill(last)

	d.post("/v1/restores/died/parts", `{"offset": 0, "part": "`+base64.StdEncoding.EncodeToString([]byte("the first part"))+`"}`)
	d.kill(one)
	d.start(one)
	d.allCurrent(d.nodes[:2]...)
	d.refused(one, 3, "no volume has", "volume", "show", "gone")

	restore := []string{"snapshot", "restore", file, "--yes", "--reason", "a script deleted all"}
	if out := d.run(one, restore...); !strings.Contains(out, "Deleted or forgotten since: 1 volume (") || !strings.Contains(out, "restored east") {
		t.Errorf("the command does not say what it does:\n%s", out)
	}
	d.start(last) // it follows the log, and is not taken for a node of the past
	d.allCurrent(d.nodes...)
	for _, n := range d.nodes {
		d.has(n, kept)
		if out := d.run(n, "volume", "show", "gone"); !strings.Contains(out, "error") {
			t.Errorf("%s shows a volume without data:\n%s", n.name, out)
		}
	}
	if out := d.run(last, "status"); !strings.Contains(out, "(a script deleted all)") {
		t.Errorf("the status does not show who restored the deployment and why:\n%s", out)
	}
	if out := d.run(one, "audit", "tail", filepath.Join(one.data, "audit")); !strings.Contains(out, "/v1/restores/") || !strings.Contains(out, "a script deleted all") {
		t.Errorf("the audit does not show the restore:\n%s", out)
	}
	d.run(one, "volume", "delete", "gone", "--wait") // its data are gone
	d.volume(one, "new")

	// After a failover, the same snapshot is older than the storage.
	d.run(one, "failover", cluster, "site-b", "--yes", "--wait")
	if out := d.run(one, restore...); !strings.Contains(out, "next: lockstep cluster adopt "+cluster) {
		t.Errorf("no advice to adopt the storage:\n%s", out)
	}
	d.refused(one, 3, "lockstep cluster adopt", "failover", cluster, "default", "--yes")
	if code, out := d.lockstep(one, "volume", "create", "--size", "1", "--wait"); code == 0 {
		t.Errorf("a volume was created before the storage was adopted:\n%s", out)
	}
	d.run(one, "cluster", "adopt", cluster, "--yes")
	d.allCurrent(d.nodes...)
	if out := d.run(one, "cluster", "show", cluster); !strings.Contains(out, "site-b") {
		t.Errorf("the cluster is not on the site that has the data:\n%s", out)
	}
	d.run(one, "cluster", "enable", cluster)
	d.has(one, kept, d.volume(one, "newer"))
}
