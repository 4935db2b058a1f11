//go:build disaster

package disaster_test

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// All nodes are lost, and the last snapshot is older than the storage: since then the
// cluster has failed over. The restored deployment must not work on the old site.
func TestSnapshotIsOlderThanTheStorage(t *testing.T) {
	t.Parallel()
	d := found(t, 3)
	one := d.Nodes[0]
	saved := d.volume(one, "saved")
	file := d.Path("east.backup")
	d.Run(one, "state", "save", file)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the snapshot has mode %v, %v", info, err)
	}
	if out := d.Run(one, "state", "inspect", file, "-o", "json"); !strings.Contains(out, `"name": "saved"`) {
		t.Errorf("the snapshot shows no volume:\n%s", out)
	}
	d.volume(one, "later")
	d.Run(one, "failover", cluster, "site-b", "--allow-working-site", "--yes", "--wait")
	for i, refusal := range []string{"leads: the deployment works", "node node3 has data of the deployment"} {
		d.Lose(d.Nodes[i])
		d.Await("the refusal says: "+refusal, func() error { // the others may still be electing a leader, or losing one
			code, out := d.Try(one, "state", "restore", file, one.Config, "--yes")
			if code != 3 {
				t.Fatalf("a snapshot was restored beside a node with data: exit code %d\n%s", code, out)
			}
			if !strings.Contains(out, refusal) {
				return errors.New(out)
			}
			return nil
		})
	}
	d.Lose(d.Nodes[2])
	d.Run(one, "state", "restore", file, one.Config, "--yes", "--reason", "all disks are lost")
	d.refused(one, 3, "the data directory holds a deployment", "state", "restore", file, one.Config, "--yes")
	d.Start(d.Nodes...)
	d.AwaitOutput(one, 0, "lockstep cluster adopt", "cluster", "show", cluster)
	if code, out := d.Try(one, "volume", "create", "--size", "1", "--wait"); code == 0 {
		t.Errorf("a volume was created before the storage was adopted:\n%s", out)
	}
	d.adopt(one)
	d.allCurrent(d.Nodes...)
	if out := d.Run(one, "cluster", "show", cluster); !strings.Contains(out, "site-b") {
		t.Errorf("the cluster is not on the site that has the data:\n%s", out)
	}
	d.has(one, saved)
	d.refused(one, 3, "lockstep state confirm", "volume", "delete", "saved")
	d.Run(one, "state", "confirm", "--all", "--yes")
	d.Run(one, "cluster", "enable", cluster)
	d.volume(one, "new")
}
