//go:build ceph

package rbd_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/api/client"
)

var runs = flag.Int("runs", 1, "number of forced failovers or drills with a fault in the middle")

// longestFailover bounds a forced failover with any of the faults. Each may cost an election and
// the grace of a lease, and a crash also the start of the drivers.
const longestFailover = 2 * time.Minute

// fault is something that goes wrong while the target is being promoted. Site is the
// target's name in the lab. It returns what ends the fault.
type fault struct {
	name  string
	begin func(n *nodes, f client.Failover, site string) (end func())
}

func faults() []fault {
	stop := func(daemon string) func(*nodes, client.Failover, string) func() {
		return func(n *nodes, _ client.Failover, site string) func() { return n.stall(site, daemon, 8*time.Second) }
	}
	return []fault{
		{"executor killed", func(n *nodes, f client.Failover, _ string) func() { return n.killed(n.named(f.Executor)) }},
		{"leader killed", func(n *nodes, _ client.Failover, _ string) func() { return n.killed(n.leader()) }},
		{"executor stopped", func(n *nodes, f client.Failover, _ string) func() { return stopped(n.named(f.Executor)) }},
		{"leader stopped", func(n *nodes, _ client.Failover, _ string) func() { return stopped(n.leader()) }},
		{"executor cut off", func(n *nodes, f client.Failover, _ string) func() { return n.cutOff(n.named(f.Executor)) }},
		{"mirror daemon of the target stopped", stop("mirror")},
		{"mirror daemon of the target killed", func(n *nodes, _ client.Failover, site string) func() {
			n.control("kill " + site + " mirror")
			return func() { n.control("mirror " + site) }
		}},
		{"target hangs for 8 s", stop("osd")},
	}
}

// crash kills the leader and the executor. Both start again at once, because the third node
// alone is no majority.
func crash() fault {
	return fault{"leader and executor killed", func(n *nodes, f client.Failover, _ string) func() {
		leader, executor := n.leader(), n.named(f.Executor)
		restart := n.killed(executor)
		if leader != executor {
			n.killed(leader)()
		}
		restart()
		return func() {}
	}}
}

// stopped stops a node, and returns what lets it continue.
func stopped(one *node) func() {
	_ = one.cmd.Process.Signal(syscall.SIGSTOP)
	return func() { _ = one.cmd.Process.Signal(syscall.SIGCONT) }
}

// cutOff drops all traffic between a node and the others. The node still reaches the storage.
func (n *nodes) cutOff(one *node) func() {
	filter := func(action string) {
		for _, protocol := range []string{"tcp", "udp"} {
			for _, end := range []string{"--sport", "--dport"} {
				args := []string{"-w", action, "OUTPUT", "-p", protocol, "-m", "owner", "--gid-owner", strconv.Itoa(one.group), end, "9776:9778", "-j", "DROP"}
				if out, err := exec.CommandContext(context.WithoutCancel(n.Context()), "iptables", args...).CombinedOutput(); err != nil {
					n.Errorf("iptables %q: %v: %s", args, err, out)
				}
			}
		}
	}
	filter("-A")
	return func() { filter("-D") }
}

// killed kills a node, and returns what starts it again.
func (n *nodes) killed(one *node) func() {
	_ = one.cmd.Process.Kill()
	_ = one.cmd.Wait()
	return func() { one.start(n.lab) }
}

// named returns the node of a service.
func (n *nodes) named(host string) *node {
	i := slices.IndexFunc(n.all, func(one *node) bool { return one.name+"@ceph" == host })
	if i < 0 {
		n.Fatalf("no node has the service %q", host)
	}
	return n.all[i]
}

func (n *nodes) leader() *node {
	status, err := n.api.Status(n.Context())
	if err != nil {
		n.Fatal(err)
	}
	return n.named(status.Leader + "@ceph")
}

// TestChaos forces failovers between the sites, with a fault in the middle of each. Every
// second time the old site still works, and a server then tries to write there.
func TestChaos(t *testing.T) {
	l := newLab(t)
	pools := map[string]*rados.IOContext{}
	for id, site := range poolsOf {
		pools[id] = l.client(site)
	}
	n := l.startNodes(ours)
	all := n.create(4)
	from, to := "default", target
	for run := range *runs {
		broken, lost := faults()[run%len(faults())], (run+run/len(faults()))%2 == 0 // each fault with and without the old site
		l.writeAll(pools[from], all, fmt.Sprintf("run %d", run))
		want := l.sums(pools[from], all)
		l.replicated(pools[to], all, want)
		l.control("mirror " + poolsOf[to]) // see restartMirror in scripts/testenv/ceph
		old := l.server(poolsOf[from], all[0])
		if lost {
			l.control("kill " + poolsOf[from])
		}
		begin := time.Now()
		f := n.failOverWith(to, broken)
		took := time.Since(begin)
		promoted := time.Now()
		if got := l.sums(pools[to], all); got != want {
			t.Errorf("run %d: site %s has\n%s\nwant\n%s", run, to, got, want)
		}
		l.writeAll(pools[to], all, fmt.Sprintf("after run %d", run))
		if !lost {
			n.closed(poolsOf[from], all)
		}
		t.Logf("RUN %d: %s, old site lost: %v: done after %.1f s, attempt %d", run, broken.name, lost, took.Seconds(), f.Attempt)
		if lost {
			l.control("start " + poolsOf[from])
		}
		if err := n.api.EnableCluster(t.Context(), clusterName); err != nil {
			t.Fatal(err)
		}
		before := n.logged(copiedAgain)
		n.reprotectSite(from, all)
		l.eventually(time.Minute, "server at the old site cut off", old.cutOff)
		if late := old.since(promoted); late > 0 && !lost {
			t.Errorf("run %d: the old site took %d writes after the promotion", run, late)
		} else {
			t.Logf("RUN %d: the old site took %d writes after the promotion", run, late)
		}
		t.Logf("RUN %d: %d images had split", run, n.logged(copiedAgain)-before)
		from, to = to, from
	}
}

// copiedAgain is what the driver logs for an image that rbd-mirror refuses to continue,
// because each site has data of its own.
const copiedAgain = "copying an image again"

// logged returns how often the nodes have logged a text.
func (n *nodes) logged(text string) (count int) {
	for _, one := range n.all {
		content, err := os.ReadFile(one.path + ".log")
		if err != nil {
			n.Fatal(err)
		}
		count += bytes.Count(content, []byte(text))
	}
	return count
}

// failOverWith forces a failover, begins the fault when the promotion begins, and returns
// the failover once all members have followed. If no member reaches the target, the
// failover ends as failed and is requested again, as an operator would.
func (n *nodes) failOverWith(site string, broken fault) (f client.Failover) {
	n.Helper()
	end := func() {}
	defer func() { end() }()
	begin, begun := time.Now(), false
	for f.Phase != client.PhaseDone {
		asked, err := n.api.RequestFailover(n.Context(), client.FailoverRequest{Cluster: clusterName, BackendID: site, Mode: client.Forced, AllowWorkingSite: true, Reason: broken.name}, "")
		if err != nil {
			n.Fatal(err)
		}
		for f, err = range n.api.FollowFailover(n.Context(), asked.ID) {
			if err != nil {
				n.Fatal(err)
			}
			if f.Phase == client.PhasePromoting && f.Executor != "" && !begun {
				begun = true
				end = broken.begin(n, f, poolsOf[site])
			}
		}
		n.Logf("%s: %s after %.1f s %s", broken.name, f.Phase, time.Since(begin).Seconds(), f.Error)
		if time.Since(begin) > longestFailover {
			status, err := exec.CommandContext(n.Context(), "ceph", "--connect-timeout", "5", "--conf", filepath.Join(n.dir, poolsOf[site], "ceph.conf"), "status").CombinedOutput()
			n.Logf("what Ceph says of the target: %v\n%s", err, status)
			n.Fatalf("%s: got %+v, want a failover that is done within %v", broken.name, f, longestFailover)
		}
	}
	end()
	end = func() {}
	n.settled(site)
	return f
}
