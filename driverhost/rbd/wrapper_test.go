//go:build ceph

package rbd_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// readSites asks a program about its sites, as an agent does before it opens the driver.
func (l *lab) readSites(p program) ([]driverhost.SiteReport, error) {
	l.Helper()
	read, err := process.NewReader(process.Config{
		Command: []string{l.path(p.path)}, Options: p.options(l.dir), Lock: filepath.Join(l.TempDir(), "lock"), Kill: 2 * time.Second,
	})
	if err != nil {
		l.Fatal(err)
	}
	reports, err := read(l.Context())
	slices.SortFunc(reports, func(a, b driverhost.SiteReport) int { return strings.Compare(a.BackendID, b.BackendID) })
	return reports, err
}

func (c *cloneLab) connectionOf(v driverhost.Volume) object {
	c.Helper()
	raw, err := c.d.InitializeConnection(c.leased(), driverhost.ConnectionRequest{Token: c.token(), Volume: v, Connector: []byte("{}")})
	c.must(nil, err)
	var info struct{ Data object }
	c.must(nil, json.Unmarshal(raw, &info))
	return info.Data
}

// Operators name their keyrings after the cluster, as in /etc/ceph/site-b.client.cinder.keyring.
func TestWrapperFindsKeyringsByTheNameOfTheCluster(t *testing.T) {
	l := newLab(t)
	dir := t.TempDir()
	for cluster, site := range map[string]string{"east": "a", target: "b"} {
		conf, err := os.ReadFile(filepath.Join(l.dir, site, "ceph.conf"))
		if err != nil {
			t.Fatal(err)
		}
		conf = regexp.MustCompile(`(?m)^keyring = .*`).ReplaceAllLiteral(conf, []byte("keyring = "+dir+"/$cluster.keyring"))
		if err := os.WriteFile(filepath.Join(dir, site+".conf"), conf, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(filepath.Join(l.dir, site, "keyring"), filepath.Join(dir, cluster+".keyring")); err != nil {
			t.Fatal(err)
		}
	}
	p := hosted
	p.options = func(string) []byte {
		return fmt.Appendf(nil, `{"rbd_pool": "volumes", "rbd_cluster_name": "east", "rbd_ceph_conf": "%[1]s/a.conf",
			"replication_device": [{"backend_id": %[2]q, "conf": "%[1]s/b.conf", "user": "lockstep"}]}`, dir, target)
	}
	reports, err := l.readSites(p)
	if err != nil || len(reports) != 2 || reports[0].Identity == "" || reports[1].Identity == "" {
		t.Fatalf("got %+v, %v; want the identities of both sites", reports, err)
	}

	// Without rbd_user, compute hosts use their own credentials.
	c := newCloneLab(t, p)
	v := c.original()
	info := c.connectionOf(v)
	got := []any{info["cluster_name"], info["auth_enabled"], info["auth_username"]}
	if want := []any{"east", false, nil}; !reflect.DeepEqual(got, want) {
		t.Errorf("got the connection %v, want %v in it", info, want)
	}
	c.deleteVolumes(v)
}

func TestWrapperHonoursTheOptionsOfRBDDriver(t *testing.T) {
	c := newCloneLab(t, withOption(hosted, `"rbd_max_clone_depth": 1, "rbd_flatten_volume_from_snapshot": true,
		"rbd_store_chunk_size": 8, "rbd_exclusive_cinder_pool": false, "disk_geometry": "512e"`))
	root := c.original()
	snapshot := c.snapshot(root)
	child := c.fromVolume(root)
	copies := []driverhost.Volume{c.fromVolume(child), c.fromSnapshot(snapshot)}
	c.wantClones(child)
	c.wantFullCopies(copies...)
	if info := c.tool("rbd", "info", "volumes/"+imageName(root)); !strings.Contains(info, "order 23") {
		t.Errorf("got %s, want objects of 8 MiB", info)
	}
	if info := c.connectionOf(root); info["physical_block_size"] != "4096" || info["logical_block_size"] != "512" {
		t.Errorf("got the connection %v, want the block sizes 4096 and 512", info)
	}

	provisioned := func() float64 {
		stats, err := c.d.Stats(c.leased())
		c.must(nil, err)
		return stats.Pools[0].ProvisionedGiB
	}
	before := provisioned()
	c.tool("rbd", "create", "--size", "7G", "volumes/other-"+root.ID)
	if got := provisioned() - before; got != 7 {
		t.Errorf("another user's image adds %v GiB to the provisioned capacity, want 7", got)
	}
	c.tool("rbd", "rm", "volumes/other-"+root.ID)
	c.deleteSnapshot(snapshot)
	c.deleteVolumes(append(copies, child, root)...)
	c.wantNothingLeft()
}

func TestWrapperRefusesSeveralTargets(t *testing.T) {
	p := hosted
	p.options = func(dir string) []byte {
		return bytes.Replace(hosted.options(dir), []byte("[{"), []byte(`[{"backend_id": "site-c"}, {`), 1)
	}
	const want = "replication_device has 2 targets, but rbddriver.py supports only one"
	if _, err := newLab(t).readSites(p); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// These two run without the flag -wrapper, so that the whole suite always covers rbddriver.py.
func TestWrapperLosesASite(t *testing.T)       { deployment(t, hosted) }
func TestWrapperKeepsTheContract(t *testing.T) { contract(t, hosted) }
