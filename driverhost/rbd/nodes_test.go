//go:build ceph

package rbd_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// clusterName is the cluster of the three services.
const clusterName = "prod@ceph"

// nodes is a deployment, usually of three nodes. Their services run a real driver program.
type nodes struct {
	*lab

	api *client.Client
	all []*node
}

// poolsOf maps each backend id to the name of its site in the lab.
var poolsOf = map[string]string{"default": "a", target: "b"}

// node is one of them. It can be started again after a kill.
type node struct {
	name    string
	group   int    // group id of its processes, by which cutOff finds their traffic
	program string // path of lockstep
	path    string // of the configuration and the log, without extension
	cmd     *exec.Cmd
}

// startNodes starts three nodes, which end with the test, and creates the volume type
// "replicated".
func (l *lab) startNodes(driver program) *nodes {
	l.Helper()
	return l.startDeployment("lockstep", driver, 3)
}

// startDeployment is startNodes for any number of nodes, and any build of lockstep.
func (l *lab) startDeployment(lockstep string, driver program, size int) *nodes {
	l.Helper()
	for _, site := range poolsOf {
		// The tokens of other tests are from the future of a new deployment.
		pool := l.client(site)
		for _, record := range []string{"lockstep", "lockstep.groups", "lockstep.open"} {
			if err := pool.Delete(record); err != nil && !errors.Is(err, rados.ErrNotFound) {
				l.Fatal(err)
			}
		}
	}
	data, err := os.MkdirTemp(l.dir, "nodes-")
	if err != nil {
		l.Fatal(err)
	}
	// All of 127.0.0.0/8 is this machine, so the nodes need no search for free ports.
	network := fmt.Sprintf("127.%d.%d.", 1+rand.IntN(254), rand.IntN(256))
	n := &nodes{lab: l}
	var addrs []string
	for i := 1; i <= size; i++ {
		name, host := fmt.Sprintf("node%d", i), fmt.Sprint(network, i)
		config := fmt.Sprintf(`
node: %[1]s
deployment: ceph
data_dir: %[2]s/%[1]s
log_level: debug
bootstrap_expect: %[8]d
api: {listen: "%[3]s:9776"}
raft: {listen: "%[3]s:9777"}
gossip: {listen: "%[3]s:9778", join: ["%[4]s1:9778"]}
backends:
  - name: ceph
    cluster: %[5]s
    driver: %[6]s
    targets: [site-b]
    options: %[7]s
%[9]s
`, name, data, host, network, clusterName, l.path(driver.path), driver.options(l.dir), size, driver.nodeConfig)
		if err := os.WriteFile(filepath.Join(data, name+".yaml"), []byte(config), 0o600); err != nil {
			l.Fatal(err)
		}
		one := &node{name: name, group: 61_000 + i, program: l.path(lockstep), path: filepath.Join(data, name)}
		one.start(l)
		l.Cleanup(func() { one.end(l) })
		n.all = append(n.all, one)
		addrs = append(addrs, "http://"+host+":9776")
	}
	if n.api, err = client.New(addrs, client.Options{Patience: time.Minute}); err != nil {
		l.Fatal(err)
	}
	n.settled("default")
	if err := n.api.EnsureVolumeType(l.Context(), "replicated", map[string]string{"replication_enabled": "<is> True"}); err != nil {
		l.Fatal(err)
	}
	return n
}

func (o *node) start(l *lab) {
	l.Helper()
	log, err := os.OpenFile(o.path+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		l.Fatal(err)
	}
	// The node has its own descriptor.
	defer log.Close()
	o.cmd = exec.CommandContext(context.WithoutCancel(l.Context()), o.program, "agent", "--config", o.path+".yaml")
	o.cmd.Stdout, o.cmd.Stderr = log, log
	o.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Credential: &syscall.Credential{Uid: uint32(os.Getuid()), Gid: uint32(o.group), NoSetGroups: true}}
	if err := o.cmd.Start(); err != nil {
		l.Fatalf("%v: make ceph builds the programs", err)
	}
}

// end stops the node, and shows the end of its log if the test has failed.
func (o *node) end(l *lab) {
	_ = o.cmd.Process.Signal(syscall.SIGTERM)
	_ = o.cmd.Wait()
	if content, _ := os.ReadFile(o.path + ".log"); l.Failed() {
		l.Logf("%s:\n%s", o.path, content[max(0, len(content)-20_000):])
	}
}

// stopRetaining lets deletions reach Ceph at once. A new deployment retains every deleted volume.
func (n *nodes) stopRetaining() {
	n.Helper()
	if _, err := n.api.SetRetention(n.Context(), client.Retention{Scope: "none"}); err != nil {
		n.Fatal(err)
	}
}

// settled waits until every member serves a site.
func (n *nodes) settled(site string) {
	n.Helper()
	n.eventually(3*time.Minute, "all members at "+site, func() error {
		cl, err := n.api.Cluster(n.Context(), clusterName)
		if err != nil || len(cl.Members) != len(n.all) || !cl.Settled() || cl.ActiveBackendID != site {
			return fmt.Errorf("got %+v, %w", cl, err)
		}
		return nil
	})
}

// create creates volumes, and waits until they are available.
func (n *nodes) create(count int) (all []driverhost.Volume) {
	n.Helper()
	for i := range count {
		v, err := n.api.CreateVolume(n.Context(), client.VolumeRequest{Name: fmt.Sprint("volume", i), Size: 1, VolumeType: "replicated"})
		if err != nil {
			n.Fatal(err)
		}
		all = append(all, driverhost.Volume{ID: v.ID})
	}
	n.available(all)
	return all
}

func (n *nodes) available(all []driverhost.Volume) {
	n.Helper()
	n.eventually(time.Minute, fmt.Sprintf("%d volumes available", len(all)), func() error {
		for _, v := range all {
			if seen, err := n.api.Volume(n.Context(), v.ID); err != nil || seen.Status != "available" {
				return fmt.Errorf("got %+v, %w", seen, err)
			}
		}
		return nil
	})
}

// switchOver requests a planned failover, and waits until every member has followed it.
func (n *nodes) switchOver(site string) {
	n.Helper()
	if f := n.requestFailover(site, client.Planned); f.Phase != client.PhaseDone || f.Partial() {
		n.Fatalf("got %+v, want a complete failover", f)
	}
	n.settled(site)
}

// requestFailover requests a failover, and returns it when it has ended.
func (n *nodes) requestFailover(site, mode string) client.Failover {
	n.Helper()
	return n.follow(client.FailoverRequest{Cluster: clusterName, BackendID: site, Mode: mode, AllowWorkingSite: true, Reason: "test"})
}

func (n *nodes) follow(req client.FailoverRequest) client.Failover {
	n.Helper()
	begin := time.Now()
	f, err := n.api.RequestFailover(n.Context(), req, "")
	if err != nil {
		n.Fatal(err)
	}
	for f, err = range n.api.FollowFailover(n.Context(), f.ID) {
		if err != nil {
			n.Fatal(err)
		}
		n.Logf("%.1f s: %s, attempt %d by %s %s", time.Since(begin).Seconds(), f.Phase, f.Attempt, f.Executor, f.Error)
	}
	return f
}

// TestDeployment loses the primary site of three nodes that run the driver program, and
// returns to it. Users of the API create the volumes and request the failovers.
func TestDeployment(t *testing.T) { withEach(t, deployment) }

func deployment(t *testing.T, driver program) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	n := l.startNodes(driver)
	n.stopRetaining()
	all := n.create(4)
	n.leadsTo("default", all[0])
	l.writeAll(a, all, "before the disaster")
	want := l.sums(a, all)
	l.replicated(b, all, want)
	n.settlesASwitch(a, b, all[1:2])
	want = l.sums(a, all)
	unknown, kept := l.unknown(a, b)

	var lost string
	l.loseSiteAfter(func() {
		l.writeAll(a, all[2:3], "lost in the disaster")
		lost = l.sums(a, all[2:3])
	})
	n.failOverWith(target, crash())
	n.available(all)
	n.leadsTo(target, all[0])
	if got := l.sums(b, all); got != want {
		t.Errorf("site b has\n%s\nwant\n%s", got, want)
	}
	if err := n.api.EnableCluster(t.Context(), clusterName); err != nil {
		t.Fatal(err)
	}
	if err := n.api.DeleteVolume(t.Context(), all[0].ID); err != nil {
		t.Fatal(err)
	}
	deleted := all[0]
	all = append(all[1:], n.create(1)...)
	l.writeAll(b, all, "after the disaster")
	want = l.sums(b, all)

	l.control("start a")
	rescued := n.rescue(all[1])
	l.has(b, rescued, lost)
	l.closed("a", all)
	n.succeeds("reprotect", clusterName, "--yes", "--wait")
	l.replicated(a, all, want)
	l.replicated(a, rescued, lost)
	if _, err := sizeOf(a, deleted); !errors.Is(err, ceph.ErrNotFound) {
		t.Errorf("open an image that was deleted at the other site: got %v, want %v", err, ceph.ErrNotFound)
	}
	for _, pool := range []*rados.IOContext{a, b} {
		if got := l.sums(pool, unknown); got != kept {
			t.Errorf("an image that the log does not know has %s, want %s", got, kept)
		}
	}

	n.switchOver("default")
	n.available(all)
	if got := l.sums(a, all); got != want {
		t.Errorf("site a has\n%s\nwant\n%s", got, want)
	}
	l.writeAll(a, all, "after the failback")
}

// unknown makes a mirrored volume that the log does not know, as if an older backup had been
// restored. It also returns the sum of its data.
func (l *lab) unknown(primary, secondary *rados.IOContext) (one []driverhost.Volume, sum string) {
	l.Helper()
	one = volumes(1)
	name := "volume-" + one[0].ID
	if _, err := ceph.Create2(primary, name, 1<<30, ceph.FeatureExclusiveLock|ceph.FeatureJournaling, 22); err != nil {
		l.Fatal(err)
	}
	image, err := ceph.OpenImage(primary, name, ceph.NoSnapshot)
	if err == nil {
		err = errors.Join(image.SetMetadata(wholeKey, "true"), image.MirrorEnable(ceph.ImageMirrorModeJournal), image.Close())
	}
	if err != nil {
		l.Fatal(err)
	}
	l.writeAll(primary, one, "unknown to the log")
	sum = l.sums(primary, one)
	l.replicated(secondary, one, sum)
	return one, sum
}

// reprotectSite waits until the agent has closed a site that a failover has left, and
// requests that it follows the active one again.
func (n *nodes) reprotectSite(site string, all []driverhost.Volume) {
	n.Helper()
	n.eventually(time.Minute, "old site closed", func() error {
		cl, err := n.api.Cluster(n.Context(), clusterName)
		if err != nil || len(cl.OldSites) != 1 || cl.OldSites[0].State != "closed" {
			return fmt.Errorf("got %+v, %w", cl.OldSites, err)
		}
		return nil
	})
	n.closed(poolsOf[site], all)
	if _, err := n.api.Reprotect(n.Context(), clusterName, site, ""); err != nil {
		n.Fatal(err)
	}
	n.eventually(3*time.Minute, "resynced", func() error {
		cl, err := n.api.Cluster(n.Context(), clusterName)
		if err != nil || len(cl.OldSites) != 0 {
			return fmt.Errorf("got %+v, %w", cl.OldSites, err)
		}
		return nil
	})
}
