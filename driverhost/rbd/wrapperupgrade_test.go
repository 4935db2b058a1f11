//go:build ceph

package rbd_test

import (
	"bytes"
	"fmt"
	"math"
	"net/http"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

const (
	// pythonRelease is 0.6.0, the last release in which rbddriver.py ran Cinder's RBDDriver.
	pythonRelease  = "2084af5c"
	pythonFolder   = "release-" + pythonRelease // in the folder of the programs
	pythonLockstep = pythonFolder + "/lockstep"
)

// pythonWrapper returns the rbddriver.py of [pythonRelease]. The first call unpacks and builds that release.
func (l *lab) pythonWrapper() program {
	l.Helper()
	if _, err := os.Stat(l.path(pythonLockstep)); err != nil {
		const script = `set -e
			git archive "$2" | tar -x -C "$3"
			mkdir -p "$1/driverhost"
			cd "$3"
			cp -r driverhost/cinder driverhost/python "$1/driverhost"
			touch "$1/go.mod" # so that Go's tools skip the folder
			CGO_ENABLED=0 go build -o "$1/lockstep" ./cmd/lockstep`
		cmd := exec.CommandContext(l.Context(), "sh", "-c", script, "sh", l.path(pythonFolder), pythonRelease, l.TempDir())
		cmd.Dir = l.path("..")
		if out, err := cmd.CombinedOutput(); err != nil {
			l.Fatalf("build %s: %v\n%s", pythonRelease, err, out)
		}
	}
	return program{name: "rbddriver.py of 0.6.0", path: pythonFolder + "/driverhost/cinder/rbddriver.py", options: hosted.options}
}

// reconfigure restarts a node with this release, and with some texts in its configuration replaced.
func (n *nodes) reconfigure(one *node, oldAndNew ...string) {
	n.Helper()
	one.end(n.lab)
	config, err := os.ReadFile(one.path + ".yaml")
	if err == nil {
		err = os.WriteFile(one.path+".yaml", []byte(strings.NewReplacer(oldAndNew...).Replace(string(config))), 0o600)
	}
	if err != nil {
		n.Fatal(err)
	}
	one.program = n.path("lockstep")
	one.start(n.lab)
}

func TestUpgradedWrapperReportsWhatThePythonOneDid(t *testing.T) {
	const options = `"volume_backend_name": "fast-$rbd_pool", "reserved_percentage": 5, "max_over_subscription_ratio": "2.5",
		"filter_function": "volume.size < 9", "goodness_function": "40", "extra_capabilities": "{\"tier\": {\"gold\": true}}"`
	earlier := withOption(newLab(t).pythonWrapper(), options)
	c := newCloneLab(t, earlier)
	v := c.original()
	report := func(p program) ([]driverhost.SiteReport, driverhost.Stats, object) {
		sites, err := c.readSites(p)
		c.must(nil, err)
		stats, err := c.d.Stats(c.leased())
		c.must(nil, err)
		return sites, stats, c.connectionOf(v)
	}
	wantSites, wantStats, wantInfo := report(earlier)
	c.use(withOption(hosted, options))
	sites, stats, info := report(hosted)

	for i, want := range wantSites {
		if got := sites[i]; got.Identity == "" || got.BackendID != want.BackendID || got.Identity != want.Identity || got.InUse != want.InUse {
			t.Errorf("got the site %+v, want %+v", got, want)
		}
	}
	for key, want := range wantStats.Offers {
		if got := stats.Offers[key]; !slices.Equal(got, want) {
			t.Errorf("capability %s: got %q, want %q", key, got, want)
		}
	}
	got := stats.Pools[0]
	want := wantStats.Pools[0]
	sameSpace := math.Abs(got.TotalCapacityGiB-want.TotalCapacityGiB) < 1 && got.ProvisionedGiB == want.ProvisionedGiB && got.Thin == want.Thin
	if !sameSpace || got.Name != want.Name || got.PoolSettings != want.PoolSettings {
		t.Errorf("got the pool %+v, want %+v", got, want)
	}

	// The agent sets the access mode, and Ceph's clients have no multipath.
	delete(wantInfo, "access_mode")
	delete(wantInfo, "enforce_multipath")
	if !reflect.DeepEqual(info, wantInfo) {
		t.Errorf("got the connection %v, want %v", info, wantInfo)
	}
	c.deleteVolumes(v)
}

func TestUpgradedWrapperContinuesWithThePool(t *testing.T) {
	c := newCloneLab(t, newLab(t).pythonWrapper())
	earlier := c.d
	upgraded := c.blockDriver(hosted)

	// The earlier release leaves a clone of format 1, a protected snapshot, a running drill, and a backup's mark.
	image := c.glanceImage(1 << 20)
	c.tool("rbd", "config", "pool", "set", "volumes", "rbd_default_clone_format", "1")
	boot := c.fromImage(image)
	c.tool("rbd", "config", "pool", "remove", "volumes", "rbd_default_clone_format")
	snapshot := c.snapshot(boot)
	mirrored := c.original()
	c.replicate(&mirrored, rbd.Journal)
	all := []driverhost.Volume{mirrored}
	c.replicated(c.client("b"), all, c.sums(c.pool, all))
	drill := &drilled{lab: c.lab, driver: earlier}
	c.must(drill.driller().BeginDrill(c.leased(), drill.request(all, time.Minute)))
	if len(c.leftovers()) == 0 {
		t.Fatal("the drill has made no copy")
	}

	blocks, _ := earlier.(blockDriver)
	backups := c.chain(t, blocks)
	c.must(earlier.CreateVolume(c.leased(), backups.request()))
	backups.restore()
	backups.backUp("a restore")

	// A mark is valid within one epoch, so the backup comes before the lab takes another token.
	c.d = upgraded
	backups.d = upgraded
	if n := backups.backUp("the upgrade"); n > 4096 {
		t.Errorf("after the upgrade, %d bytes count as changed", n)
	}
	drill.driver = upgraded
	drill.end()
	restored := c.fromSnapshot(snapshot)
	newer := c.snapshot(restored)
	child := c.fromVolume(restored)
	c.wantClones(boot, restored, child)

	// A member that is not upgraded yet works with what this release has made.
	c.d = earlier
	c.tool("rbd", "config", "pool", "set", "volumes", "rbd_default_clone_format", "1")
	copied := c.fromSnapshot(newer)
	c.tool("rbd", "config", "pool", "remove", "volumes", "rbd_default_clone_format")
	c.deleteSnapshot(newer)
	c.deleteVolumes(restored)
	c.wantFullCopies(copied)
	c.inspect(child)

	c.d = upgraded
	c.must(c.d.RetypeVolume(c.leased(), driverhost.RetypeVolumeRequest{Token: c.token(), Volume: mirrored}))
	mirrored.Replicated = false
	c.deleteSnapshot(snapshot)
	c.deleteVolumes(boot, child, copied, mirrored, backups.v)
	c.wantNothingLeft()
	c.deleteGlanceImage(image)
}

// The nodes are upgraded one by one, while the primary site is lost.
func TestUpgradedWrapperFailsBack(t *testing.T) {
	l := newLab(t)
	a := l.client("a")
	b := l.client("b")
	const templates = `"sections": {"DEFAULT": {"snapshot_name_template": "at-%s"}}`
	earlier := withOption(l.pythonWrapper(), templates)
	n := l.startDeployment(pythonLockstep, earlier, 2)
	n.stopRetaining()
	all := n.create(2)
	l.writeAll(a, all, "before the disaster")
	var made map[string]struct{ ID, Status string }
	n.ask(http.MethodPost, "snapshots", object{"snapshot": object{"volume_id": all[0].ID}}, &made)
	snapshot := made["snapshot"].ID
	inSnapshot := l.sums(a, all[:1])
	l.eventually(2*time.Minute, "snapshot replicated", func() error {
		if got := l.listImagesAndSnapshots("b"); !strings.Contains(got, "at-"+snapshot) {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
	l.replicated(b, all, l.sums(a, all))
	l.control("kill a")
	if f := n.requestFailover(target, client.Forced); f.Phase != client.PhaseDone || f.Partial() {
		t.Fatalf("got %+v, want a complete failover", f)
	}
	if err := n.api.EnableCluster(t.Context(), clusterName); err != nil {
		t.Fatal(err)
	}

	for _, one := range n.all {
		n.reconfigure(one, l.path(earlier.path), l.path(hosted.path))
		n.settled(target)
		all = append(all, n.create(1)...)
	}
	n.leadsTo(target, all[0])
	l.writeAll(b, all, "after the upgrade")
	n.ask(http.MethodPost, "volumes", object{"volume": object{"size": 1, "snapshot_id": snapshot}}, &made)
	restored := []driverhost.Volume{{ID: made["volume"].ID}}
	n.available(restored)
	if got := l.sums(b, restored); got != inSnapshot {
		t.Errorf("the copy of the earlier snapshot has %s, want %s", got, inSnapshot)
	}
	all = append(all, restored...)
	want := l.sums(b, all)

	l.control("start a")
	n.reprotectSite("default", all[:2])
	n.switchOver("default")
	n.available(all)
	if got := l.sums(a, all); got != want {
		t.Errorf("after the failback, site a has\n%s\nwant\n%s", got, want)
	}
	l.writeAll(a, all, "after the failback")
}

// The error of a backend that the Ceph driver cannot serve offers two steps. This test takes both.
func TestUpgradedWrapperRefusesWithStepsThatWork(t *testing.T) {
	l := newLab(t)
	const unserved = `"enable_deferred_deletion": true`
	earlier := withOption(l.pythonWrapper(), unserved)
	n := l.startDeployment(pythonLockstep, earlier, 1)
	group := n.group()
	all := n.createIn(group, 1)
	l.writeAll(l.client("a"), all, uuid.NewString())
	want := l.sums(l.client("a"), all)
	l.replicated(l.client("b"), all, want)
	record := l.tool("rados", "--pool=volumes", "get", "lockstep", "-")

	n.reconfigure(n.all[0], l.path(earlier.path), l.path(hosted.path))
	n.shows(time.Minute, "change the driver to driver.py, and add the option identities", "cluster", "show", clusterName)
	if got := l.tool("rados", "--pool=volumes", "get", "lockstep", "-"); got != record {
		t.Errorf("the refused member has changed the pool's record from %s to %s", record, got)
	}

	cl, err := n.api.Cluster(t.Context(), clusterName)
	if err != nil {
		t.Fatal(err)
	}
	var identities bytes.Buffer
	for _, site := range cl.Sites {
		fmt.Fprintf(&identities, "%q: %q, ", site.BackendID, site.Identity)
	}
	plain := l.path(cinderAlone().path)
	n.reconfigure(n.all[0], l.path(hosted.path), plain, unserved, `"identities": {`+identities.String()+`}, `+unserved)
	n.settled("default")
	n.create(1)
	n.leadsTo("default", all[0])

	// Without the option, the group that the earlier release has filled can fail over alone.
	n.reconfigure(n.all[0], plain, l.path(hosted.path), unserved+", ", "")
	n.settled("default")
	l.mayTurnRound(all)
	n.eventually(time.Minute, "group failed over", func() error {
		_, err := n.command("failover", clusterName, target, "--group", group, "--mode", "planned", "--yes", "--wait")
		return err
	})
	if got := l.sums(l.client("b"), all); got != want {
		t.Errorf("site b has %s, want %s", got, want)
	}
	l.writeAll(l.client("b"), all, "after the group's failover")
}
