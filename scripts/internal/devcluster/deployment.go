package devcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

// Deployment is a set of agents for a test that needs more than lockstep dev offers: its own
// settings, drivers or releases. Its methods end the test if they fail.
type Deployment struct {
	testing.TB

	Program string   // path of lockstep
	Dir     string   // holds the files of all nodes
	Pace    Pace     // of Await; it also bounds each command
	Env     []string // further variables for the operator's commands
	Nodes   []*Agent
}

// Agent is one node of a [Deployment]. A test may change its fields between two starts.
type Agent struct {
	*Process // the latest one

	Name, Site        string
	Config, Data, Log string // paths
	API, Gossip       string // host:port
	Program           string // the lockstep that the agent runs; empty: that of the deployment

	// Command prepares a process on the node's machine: the agent, or an operator's command.
	Command func(ctx context.Context, program string, args ...string) *exec.Cmd
}

// Must ends the test if err is not nil.
func (d *Deployment) Must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

// Path returns the path of a file in the deployment's directory.
func (d *Deployment) Path(names ...string) string {
	return filepath.Join(d.Dir, filepath.Join(names...))
}

// Write writes a file in the deployment's directory.
func (d *Deployment) Write(name, content string) {
	d.Helper()
	d.Must(os.WriteFile(d.Path(name), []byte(content), 0o600))
}

// Add adds the next of node1, node2 and so on. Its site may be empty.
func (d *Deployment) Add(site string) *Agent {
	name := fmt.Sprint("node", len(d.Nodes)+1)
	n := &Agent{Name: name, Site: site, Config: d.Path(name + ".yaml"), Data: d.Path(name), Log: d.Path(name + ".log"), Command: exec.CommandContext}
	d.Nodes = append(d.Nodes, n)
	return n
}

// Node returns the node with the given name.
func (d *Deployment) Node(name string) *Agent {
	d.Helper()
	for _, n := range d.Nodes {
		if n.Name == name {
			return n
		}
	}
	d.Fatalf("no node is named %q", name)
	return nil
}

// Configure gives a node new addresses, and lets it join the first node. The settings are the
// rest of its configuration. Indented lines at their start continue the section gossip.
func (d *Deployment) Configure(n *Agent, settings string) {
	d.Helper()
	port, err := freeport.Find(d.Context(), 3)
	d.Must(err)
	at := func(i int) string { return fmt.Sprint("127.0.0.1:", port+i) }
	n.API, n.Gossip = at(0), at(2)
	d.Must(os.WriteFile(n.Config, fmt.Appendf(nil, `node: %s
site: %q
data_dir: %s
snapshots: {directory: %q}
api: {listen: %q}
raft: {listen: %q}
gossip:
  listen: %q
  join: [%q]
%s`, n.Name, n.Site, n.Data, n.Data+"-backups", n.API, at(1), n.Gossip, d.Nodes[0].Gossip, settings), 0o600))
}

// Start starts agents, and does not wait for them. The end of the test kills them.
func (d *Deployment) Start(nodes ...*Agent) {
	d.Helper()
	for _, n := range nodes {
		p, err := start(n.Command(context.WithoutCancel(d.Context()), cmp.Or(n.Program, d.Program), "agent", "--config", n.Config), n.Log)
		d.Must(err)
		d.Cleanup(p.Kill)
		n.Process = p
	}
}

// Stop ends agents as an operator does. Those that still run must exit with code 0.
func (d *Deployment) Stop(nodes ...*Agent) {
	d.Helper()
	for _, n := range nodes {
		running := n.Running()
		d.Must(n.End())
		if code, _ := n.Exited(); running && code != 0 {
			d.Errorf("%s ended with exit code %d", n.Name, code)
		}
	}
}

// Kill ends agents with SIGKILL.
func (*Deployment) Kill(nodes ...*Agent) {
	for _, n := range nodes {
		n.Kill()
	}
}

// Lose kills agents, and destroys their data directories.
func (d *Deployment) Lose(nodes ...*Agent) {
	d.Helper()
	d.Kill(nodes...)
	for _, n := range nodes {
		d.Must(os.RemoveAll(n.Data))
	}
}

// Try runs lockstep as an operator at a node, and returns its exit code and output.
func (d *Deployment) Try(at *Agent, args ...string) (code int, out string) {
	d.Helper()
	ctx, cancel := context.WithTimeout(d.Context(), d.Pace.For)
	defer cancel()
	cmd := at.Command(ctx, d.Program, args...)
	cmd.Env = append(append(cmd.Environ(), "LOCKSTEP_ADDR="+at.API), d.Env...)
	raw, err := cmd.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode(), string(raw)
	}
	d.Must(err)
	return 0, string(raw)
}

// Run is like Try, for a command that must succeed.
func (d *Deployment) Run(at *Agent, args ...string) string {
	d.Helper()
	code, out := d.Try(at, args...)
	if code != 0 {
		d.Fatalf("lockstep %s: exit code %d\n%s", strings.Join(args, " "), code, out)
	}
	return out
}

// Client returns a client of some nodes.
func (d *Deployment) Client(options client.Options, nodes ...*Agent) *client.Client {
	d.Helper()
	c, err := client.New(APIs(nodes), options)
	d.Must(err)
	return c
}

// Await calls check until it returns nil.
func (d *Deployment) Await(what string, check func() error) {
	d.Helper()
	d.Must(d.Pace.Await(d.Context(), what, check))
}

// AwaitOutput repeats a command until it exits with the given code, and prints a text. The
// width of columns and the ends of lines do not count.
func (d *Deployment) AwaitOutput(at *Agent, code int, text string, args ...string) {
	d.Helper()
	d.Await(fmt.Sprintf("lockstep %s prints %q, with exit code %d", strings.Join(args, " "), text, code), func() error {
		if got, out := d.Try(at, args...); got != code || !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			return fmt.Errorf("exit code %d\n%s", got, out)
		}
		return nil
	})
}

// APIs returns the addresses of nodes.
func APIs(nodes []*Agent) (addrs []string) {
	for _, n := range nodes {
		addrs = append(addrs, n.API)
	}
	return addrs
}
