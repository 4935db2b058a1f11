//go:build terminal

package terminal_test

import (
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var binary = flag.String("bin", "", "absolute path of lockstep")

const (
	// patience bounds every wait for the deployment or the screen.
	patience = 90 * time.Second

	// attempt bounds the wait for one answer of a node.
	attempt = 10 * time.Second

	// look is the interval at which the test reads the screen and asks the nodes.
	look = 100 * time.Millisecond
)

// deployment is three nodes, and the operator in front of a terminal.
type deployment struct {
	*testing.T
	*devcluster.Cluster

	all    *testing.T     // of all stories, in which the nodes run
	pids   map[string]int // of the nodes that run
	screen *screen
}

func found(t *testing.T) *deployment {
	t.Helper()
	d := &deployment{T: t, all: t, pids: map[string]int{}}
	d.Cluster = devcluster.StartTest(t, *binary, devcluster.TestDir(t), "--targets", "site-b")
	for _, n := range d.Nodes {
		d.pids[n.Name] = n.PID
	}
	d.screen = open(t, strings.Join(d.Addrs(""), ","))
	return d
}

// kill ends nodes with SIGKILL, and waits until their processes are gone.
func (d *deployment) kill(names ...string) {
	d.Helper()
	for _, name := range names {
		pid := d.pids[name]
		delete(d.pids, name)
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			d.Fatalf("kill %s: %v", name, err)
		}
		d.await(name+" ends", func() error {
			if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) {
				return fmt.Errorf("process %d still exists", pid)
			}
			return nil
		})
	}
}

// start starts nodes that were killed.
func (d *deployment) start(names ...string) {
	d.Helper()
	for _, name := range names {
		n := d.node(name)
		p, err := devcluster.StartProcess(d.Context(), n.Argv, filepath.Join(n.Dir, "log"))
		if err != nil {
			d.Fatal(err)
		}
		d.pids[name] = p.PID()
		d.all.Cleanup(p.Kill)
	}
}

func (d *deployment) node(name string) devcluster.Node {
	d.Helper()
	n, err := d.Node(name)
	if err != nil {
		d.Fatal(err)
	}
	return n
}

func (d *deployment) await(what string, check func() error) {
	d.Helper()
	if err := devcluster.Await(d.Context(), what, check); err != nil {
		d.Fatal(err)
	}
}

// truth is what the nodes that run say about themselves.
type truth struct {
	leader   string // empty if none of them knows one
	alive    []string
	failover client.Failover // the newest
	cluster  client.Cluster
}

// truth asks the nodes, and not the command line. With a leader the answer is up to date.
func (d *deployment) truth() (truth, error) {
	now := truth{}
	var reader *client.Client
	for _, n := range d.Nodes {
		if d.pids[n.Name] == 0 {
			continue
		}
		c, err := client.New([]string{n.API}, client.Options{Patience: -1, Attempt: attempt})
		if err != nil {
			return now, err
		}
		s, err := c.Status(d.Context())
		if err != nil {
			return now, fmt.Errorf("%s: %w", n.Name, err)
		}
		if s.Leader != "" && d.pids[s.Leader] != 0 {
			now.leader = s.Leader
		}
		reader = c
	}
	if now.leader == "" {
		reader = reader.Stale()
	}
	return now, now.read(d, reader)
}

func (t *truth) read(d *deployment, c *client.Client) (err error) {
	peers, err := c.Peers(d.Context())
	if err != nil {
		return err
	}
	for _, p := range peers {
		if p.Alive {
			t.alive = append(t.alive, p.ID)
		}
	}
	slices.Sort(t.alive)
	for newest, err := range c.Failovers(d.Context(), "") {
		if err != nil {
			return err
		}
		t.failover = newest
		break
	}
	t.cluster, err = c.Cluster(d.Context(), d.Name)
	return err
}

// String names everything that a screen may have to show.
func (t truth) String() string {
	text := fmt.Sprintf("leader %q, alive %v, failover %s %s attempt %d of %s to %s (%s)", t.leader, t.alive, t.failover.ID, t.failover.Phase, t.failover.Attempt, t.failover.Executor, t.failover.Target, t.failover.Error)
	for _, m := range t.failover.Members {
		text += fmt.Sprintf(", %s %s down: %v", m.Host, m.State, m.Up != nil && !*m.Up)
	}
	text += fmt.Sprintf("; at %s, epoch %d, held: %v, disabled: %v", t.cluster.ActiveBackendID, t.cluster.Epoch, t.cluster.Held, t.cluster.Disabled)
	for _, m := range t.cluster.Members {
		text += ", " + m.Host + " " + m.State + " " + m.Error
	}
	return text
}
