//go:build disaster

// Package disaster_test destroys real deployments, and brings them back with the commands of
// docs/runbooks.md. Every node is a process with files and sockets of its own.
package disaster_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

var binary = flag.String("bin", "", "absolute path of lockstep")

// patience bounds every wait for the deployment.
const patience = time.Minute

const cluster = "prod@files"

// deployment is a set of nodes that share two sites.
type deployment struct {
	*testing.T
	dir   string
	nodes []*node
	setup setup
}

// setup is how a deployment differs from the usual one. All fields are optional.
type setup struct {
	sites    []string // the sites of the nodes; default: three nodes without one
	founders int      // how many nodes start the deployment together, while the others join it; default: all
	driver   string   // a driver program whose sites are directories, instead of the file driver
	settings string   // further lines of the configuration
	program  string   // the lockstep whose agents the nodes run; default: binary
}

// node is one process with its configuration.
type node struct {
	name, site, config, data string
	api, gossip              string // host:port
	program                  string // the lockstep whose agent it runs; empty: binary
	cut                      bool   // its processes have a network of their own
	cmd                      *exec.Cmd
	ended                    chan error
	stuck                    *os.File // the lock of a driver process that cannot be killed; nil without one
}

// found starts a deployment of the given size, and waits until all its services work.
func found(t *testing.T, size int) *deployment {
	t.Helper()
	return foundAt(t, make([]string, size)...)
}

// witness is the site of a node without backends.
const witness = "witness"

// foundAt is like found, with one node at each of the given sites.
func foundAt(t *testing.T, sites ...string) *deployment {
	t.Helper()
	return setup{sites: sites}.found(t)
}

// found starts the deployment, and waits until all its services work.
func (s setup) found(t *testing.T) *deployment {
	t.Helper()
	if s.sites == nil {
		s.sites = make([]string, 3)
	}
	sites := s.sites
	d := &deployment{T: t, dir: t.TempDir(), setup: s}
	for _, site := range []string{"default", "site-b"} {
		if err := os.Mkdir(filepath.Join(d.dir, site), 0o750); err != nil {
			t.Fatal(err)
		}
	}
	var serving []*node
	founders := cmp.Or(s.founders, len(sites))
	for i, site := range sites {
		expect := founders
		if i >= founders {
			expect = 0
		}
		n := d.add(fmt.Sprintf("node%d", i+1), site, expect)
		if site != witness {
			serving = append(serving, n)
		}
	}
	d.start(d.nodes...)
	d.allCurrent(serving...)
	d.run(d.nodes[0], "type", "create", "replicated", "--replicated")
	return d
}

// add configures a further node at a site, which expects the given number of founders.
func (d *deployment) add(name, site string, expect int) *node {
	d.Helper()
	n := &node{name: name, site: site, config: filepath.Join(d.dir, name+".yaml"), data: filepath.Join(d.dir, name), program: d.setup.program}
	d.nodes = append(d.nodes, n)
	d.configure(n, expect)
	return n
}

// configure gives a node new addresses.
func (d *deployment) configure(n *node, expect int) {
	d.Helper()
	port, err := freeport.Find(d.Context(), 3)
	if err != nil {
		d.Fatal(err)
	}
	at := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", port+i) }
	n.api, n.gossip = at(0), at(2)
	text := fmt.Sprintf(`node: %s
site: "%s"
deployment: east
data_dir: %s
bootstrap_expect: %d
api: {listen: "%s"}
raft: {listen: "%s"}
gossip: {listen: "%s", join: ["%s"]}
`, n.name, n.site, n.data, expect, n.api, at(1), n.gossip, d.nodes[0].gossip)
	if n.site != witness {
		text += d.backend()
	}
	text += d.setup.settings
	if err := os.WriteFile(n.config, []byte(text), 0o600); err != nil {
		d.Fatal(err)
	}
}

// backend returns the part of a configuration that makes a node a member of the cluster.
func (d *deployment) backend() string {
	driver, site, options := "file", "", ", replication_interval: 100ms"
	if d.setup.driver != "" { // it makes its directories itself
		driver, site, options = d.setup.driver+"\n    targets: [site-b]", "site", ""
	}
	return fmt.Sprintf(`backends:
  - name: files
    cluster: %s
    driver: %s
    options: {sites: {default: %s, site-b: %s}%s}
`, cluster, driver, filepath.Join(d.dir, "default", site), filepath.Join(d.dir, "site-b", site), options)
}

// start starts the agents of nodes.
func (d *deployment) start(nodes ...*node) {
	d.Helper()
	for _, n := range nodes {
		log, err := os.OpenFile(filepath.Join(d.dir, n.name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			d.Fatal(err)
		}
		n.cmd = n.command(context.WithoutCancel(d.Context()), "agent", "--config", n.config)
		if n.program != "" {
			n.cmd.Path = n.program
		}
		n.cmd.Stdout, n.cmd.Stderr = log, log
		if err := errors.Join(n.cmd.Start(), log.Close()); err != nil {
			d.Fatal(err)
		}
		cmd, ended := n.cmd, make(chan error, 1)
		n.ended = ended
		go func() { ended <- cmd.Wait(); close(ended) }()
		d.Cleanup(func() { d.kill(n) })
	}
}

// kill ends agents with SIGKILL. A killed agent may be killed again.
func (d *deployment) kill(nodes ...*node) {
	for _, n := range nodes {
		_ = n.cmd.Process.Kill() // it may have ended
		<-n.ended                //nolint:errcheck // it was killed
	}
}

// stop ends an agent as an operator does. It may have ended before.
func (d *deployment) stop(n *node) {
	d.Helper()
	err := n.cmd.Process.Signal(syscall.SIGTERM)
	if errors.Is(err, os.ErrProcessDone) {
		return
	}
	if err != nil {
		d.Fatal(err)
	}
	if err := <-n.ended; err != nil {
		d.Errorf("%s ended with %v", n.name, err)
	}
}

// lose destroys the disks of nodes.
func (d *deployment) lose(nodes ...*node) {
	d.Helper()
	d.kill(nodes...)
	for _, n := range nodes {
		if err := os.RemoveAll(n.data); err != nil {
			d.Fatal(err)
		}
	}
}

// lockstep runs a command of an operator at a node, and returns its exit code and output.
func (d *deployment) lockstep(at *node, args ...string) (code int, out string) {
	d.Helper()
	ctx, cancel := context.WithTimeout(d.Context(), patience)
	defer cancel()
	cmd := at.command(ctx, args...)
	cmd.Env = append(cmd.Environ(), "LOCKSTEP_ADDR="+at.api)
	raw, err := cmd.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode(), string(raw)
	}
	if err != nil {
		d.Fatalf("lockstep %s: %v", strings.Join(args, " "), err)
	}
	return 0, string(raw)
}

// run runs a command that must succeed.
func (d *deployment) run(at *node, args ...string) string {
	d.Helper()
	code, out := d.lockstep(at, args...)
	if code != 0 {
		d.Fatalf("lockstep %s: exit code %d\n%s", strings.Join(args, " "), code, out)
	}
	return out
}

// refused runs a command that must fail with the given exit code and text.
func (d *deployment) refused(at *node, code int, says string, args ...string) {
	d.Helper()
	if got, out := d.lockstep(at, args...); got != code || !strings.Contains(out, says) {
		d.Errorf("lockstep %s: exit code %d, want %d and %q\n%s", strings.Join(args, " "), got, code, says, out)
	}
}

// await waits until cond returns an empty string, which otherwise says what is missing.
func (d *deployment) await(cond func() string) {
	d.Helper()
	end := time.After(patience)
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		missing := cond()
		if missing == "" {
			return
		}
		select {
		case <-tick.C:
		case <-end:
			d.Fatalf("still %s after %v", missing, patience)
		}
	}
}

// allCurrent waits until the services of nodes work on the committed site.
func (d *deployment) allCurrent(nodes ...*node) {
	d.Helper()
	d.await(func() string {
		code, out := d.lockstep(nodes[0], "cluster", "show", cluster, "-o", "json")
		var shown client.Cluster
		if code != 0 || json.Unmarshal([]byte(out), &shown) != nil {
			return "without an answer: " + out
		}
		for _, n := range nodes {
			state := "unregistered"
			for _, m := range shown.Members {
				if m.Node == n.name {
					state = m.State
				}
			}
			if state != "current" {
				return fmt.Sprintf("%s is %s", n.name, state)
			}
		}
		return ""
	})
}

// volume creates a replicated volume and returns its name.
func (d *deployment) volume(at *node, name string) string {
	d.Helper()
	d.run(at, "volume", "create", "--size", "1", "--type", "replicated", "--name", name, "--wait")
	return name
}

// replicated creates the volume kept, waits until the other site has it, and returns its
// name.
func (d *deployment) replicated(at *node) string {
	d.Helper()
	d.volume(at, kept)
	d.await(func() string {
		if out := d.run(at, "cluster", "show", cluster); !strings.Contains(strings.Join(strings.Fields(out), " "), "site-b yes yes yes") {
			return "not replicated: " + out
		}
		return ""
	})
	return kept
}

// has checks that the volumes are available, or in use by a server.
func (d *deployment) has(at *node, volumes ...string) {
	d.Helper()
	for _, name := range volumes {
		if out := d.run(at, "volume", "show", name); !strings.Contains(out, "available") && !strings.Contains(out, "in-use") {
			d.Errorf("volume %s:\n%s", name, out)
		}
	}
}
