//go:build disaster

// Package disaster_test destroys real deployments, and brings them back with the commands of
// docs/runbooks.md. Every node is a process with files and sockets of its own.
package disaster_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var binary = flag.String("bin", "", "absolute path of lockstep")

const cluster = "prod@files"

// deployment is a set of nodes that share two sites.
type deployment struct {
	*devcluster.Deployment

	setup setup
	stuck *os.File // the lock of a driver process that cannot be killed; nil without one
}

// setup is how a deployment differs from the usual one. All fields are optional.
type setup struct {
	sites    []string // the sites of the nodes; default: three nodes without one
	founders int      // how many nodes start the deployment together, while the others join it; default: all
	driver   string   // a driver program whose sites are directories, instead of the file driver
	settings string   // further lines of the configuration
	program  string   // the lockstep whose agents the nodes run; default: binary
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
	pace := devcluster.Pace{Every: 100 * time.Millisecond, For: devcluster.Patience}
	d := &deployment{Deployment: &devcluster.Deployment{TB: t, Program: *binary, Dir: devcluster.TestDir(t), Pace: pace}, setup: s}
	d.Must(errors.Join(os.Mkdir(d.Path("default"), 0o750), os.Mkdir(d.Path("site-b"), 0o750)))
	expect := cmp.Or(s.founders, len(s.sites))
	for i, site := range s.sites {
		if i == expect {
			expect = 0 // the others join
		}
		n := d.Add(site)
		n.Program = s.program
		d.configure(n, expect)
	}
	d.Start(d.Nodes...)
	d.allCurrent(d.Nodes...)
	d.Run(d.Nodes[0], "volume", "type", "create", "replicated", "--replicated")
	return d
}

// configure gives a node new addresses. It expects the given number of founders.
func (d *deployment) configure(n *devcluster.Agent, expect int) {
	d.Helper()
	text := fmt.Sprintf("deployment: east\nbootstrap_expect: %d\n", expect)
	if n.Site != witness {
		text += d.backend()
	}
	d.Configure(n, text+d.setup.settings)
}

// client returns a client for some nodes.
func (d *deployment) client(nodes ...*devcluster.Agent) *client.Client {
	d.Helper()
	return d.Client(client.Options{Patience: devcluster.Patience}, nodes...)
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
`, cluster, driver, d.Path("default", site), d.Path("site-b", site), options)
}

// refused runs a command that must fail with the given exit code and text.
func (d *deployment) refused(at *devcluster.Agent, code int, says string, args ...string) {
	d.Helper()
	if got, out := d.Try(at, args...); got != code || !strings.Contains(out, says) {
		d.Errorf("lockstep %s: exit code %d, want %d and %q\n%s", strings.Join(args, " "), got, code, says, out)
	}
}

// adopt adopts the storage. A member may report it anew between the command's look and its commit.
// The command then says to look again, and so it is repeated.
func (d *deployment) adopt(at *devcluster.Agent) {
	d.Helper()
	d.Await("the storage is adopted", func() error {
		code, out := d.Try(at, "cluster", "adopt", cluster, "--yes")
		if code == 0 {
			return nil
		}
		err := fmt.Errorf("exit code %d\n%s", code, out)
		if !strings.Contains(out, "look again") {
			return devcluster.Hopeless(err)
		}
		return err
	})
}

// allCurrent waits until the services of nodes work on the committed site.
func (d *deployment) allCurrent(nodes ...*devcluster.Agent) {
	d.Helper()
	d.Await("the members are current", func() error {
		code, out := d.Try(nodes[0], "cluster", "show", cluster, "-o", "json")
		var shown client.Cluster
		if code != 0 || json.Unmarshal([]byte(out), &shown) != nil {
			return errors.New(out)
		}
		for _, n := range nodes {
			state := "unregistered"
			for _, m := range shown.Members {
				if m.Node == n.Name {
					state = m.State
				}
			}
			if state != "current" && n.Site != witness {
				return fmt.Errorf("%s is %s", n.Name, state)
			}
		}
		return nil
	})
}

// volume creates a replicated volume and returns its name.
func (d *deployment) volume(at *devcluster.Agent, name string) string {
	d.Helper()
	d.Run(at, "volume", "create", "--size", "1", "--type", "replicated", "--name", name, "--wait")
	return name
}

// replicated creates the volume kept, waits until the other site has it, and returns its
// name.
func (d *deployment) replicated(at *devcluster.Agent) string {
	d.Helper()
	d.volume(at, kept)
	d.AwaitOutput(at, 0, "site-b yes following", "cluster", "show", cluster)
	return kept
}

// has checks that the volumes are available, or in use by a server.
func (d *deployment) has(at *devcluster.Agent, volumes ...string) {
	d.Helper()
	for _, name := range volumes {
		if out := d.Run(at, "volume", "show", name); !strings.Contains(out, "available") && !strings.Contains(out, "in-use") {
			d.Errorf("volume %s:\n%s", name, out)
		}
	}
}
