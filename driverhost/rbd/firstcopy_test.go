//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// syncPointPrefix begins the name of the snapshot that rbd-mirror keeps during a first copy.
const syncPointPrefix = ".rbd-mirror."

// snapshotNames returns the sorted names of the volume's snapshots in a pool.
func (g *guest) snapshotNames(pool *rados.IOContext) (names []string) {
	g.Helper()
	g.must(openAll(ceph.OpenImageReadOnly, pool, g.all(), func(i *ceph.Image) error {
		all, err := i.GetSnapshotNames()
		for _, s := range all {
			names = append(names, s.Name)
		}
		return err
	}))
	slices.Sort(names)
	return names
}

// No comparison runs before the first check, so the replica is what a site loss would leave.
func TestG17_ASnapshotDeletedDuringTheFirstCopyLeavesTheReplicaWhole(t *testing.T) {
	const snapshots = 8
	g := unlockedGuest(t, ours)

	// The snapshots share one version of an object, and the OSD keeps listing it under the deleted ones.
	g.write(0, bytes.Repeat([]byte("L"), 64<<10))
	var ids []string
	for range snapshots {
		ids = append(ids, g.snapshot())
	}
	g.write(1<<20, []byte("a later write"))
	kept := ids[:snapshots/2]
	deleted := ids[snapshots/2:]
	g.tool("ceph", "osd", "set", "nosnaptrim")
	defer g.tool("ceph", "osd", "unset", "nosnaptrim")

	// The daemon has listed the snapshots once the replica has the first of them.
	g.must(g.retypeToReplicated())
	g.volume.Replicated = true
	g.eventually(2*time.Minute, "copying", func() error {
		return openAll(ceph.OpenImageReadOnly, g.there, g.all(), func(i *ceph.Image) error {
			_, err := i.GetSnapID("snapshot-" + ids[0])
			return err
		})
	})
	resume := g.stall("b", "osd", time.Minute)
	defer resume()
	if !slices.ContainsFunc(g.snapshotNames(g.here), func(name string) bool { return strings.HasPrefix(name, syncPointPrefix) }) {
		t.Fatal("the first copy has ended before the test could delete a snapshot")
	}
	for _, id := range deleted {
		snapshot := driverhost.Snapshot{ID: id, Volume: g.volume}
		g.must(g.driver.DeleteSnapshot(g.leased(), driverhost.SnapshotRequest{Token: g.token(), Snapshot: snapshot}))
	}
	resume()

	g.flush()
	for _, id := range append([]string{""}, kept...) {
		if !g.sitesAgree(id) {
			t.Errorf("the replica has other bytes at snapshot %q", id)
		}
	}

	// Verification frees the space of the deleted snapshots.
	var want []string
	for _, id := range kept {
		want = append(want, "snapshot-"+id)
	}
	slices.Sort(want)
	g.pass(driverhost.VerifyRequest{})
	g.eventually(time.Minute, "removed", func() (err error) {
		for _, pool := range []*rados.IOContext{g.here, g.there} {
			if got := g.snapshotNames(pool); !slices.Equal(got, want) {
				err = errors.Join(err, fmt.Errorf("got the snapshots %q, want %q", got, want))
			}
		}
		return err
	})
}
