package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"text/template"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode"
)

// The names that every lab uses.
const (
	Backend    = "aa"
	Cluster    = "chaos@aa"
	Deployment = "chaos"
)

// Sites returns the backend ids, the primary first.
func Sites() []string { return []string{"default", "site-b", "site-c"} }

// Options configures a lab.
type Options struct {
	Dir          string        // existing directory for all files
	Binary       string        // absolute path of lockstep
	Nodes        int           // at least 1
	Quick        *Quick        // nil: the nodes have the default timing
	PromoteDelay time.Duration // delay of every promotion, so that random faults hit some
}

// Quick is a timing that lets short faults outlast a lease.
type Quick struct {
	Raft  raftnode.Timing
	Lease raftnode.LeaseTiming
}

// Lab is a deployment with means to break it.
type Lab struct {
	Network *Network
	Nodes   []*Node

	options Options
	held    *os.File // marks the directory as in use
}

// nodesName is the name of the directory that holds the nodes.
const nodesName = "nodes"

// New creates the disks, the network and the configurations. It does not start the agents.
func New(ctx context.Context, o Options) (l *Lab, err error) {
	l = &Lab{options: o}
	defer func() {
		if err != nil {
			err = errors.Join(err, l.Close(ctx))
		}
	}()
	if l.held, err = hold(o.Dir); err != nil {
		return l, fmt.Errorf("another run works in %s: %w", o.Dir, err)
	}
	recoverDisks(ctx, o.Dir)
	if l.Network, err = newNetwork(o.Nodes); err != nil {
		return l, fmt.Errorf("network: %w", err)
	}
	for id := 1; id <= o.Nodes; id++ {
		n := &Node{ID: id, Name: "node" + strconv.Itoa(id), network: l.Network}
		n.Dir = filepath.Join(o.Dir, nodesName, n.Name)
		n.argv = []string{o.Binary, "agent", "--config", n.Config()}
		if err := os.MkdirAll(n.Dir, 0o750); err != nil {
			return l, err
		}
		if n.Disk, err = newDisk(ctx, n.Dir); err != nil {
			return l, err
		}
		l.Nodes = append(l.Nodes, n)
		if err := l.WriteConfig(n, o.Nodes); err != nil {
			return l, err
		}
	}
	return l, nil
}

// SiteDir returns the directory of a site.
func (l *Lab) SiteDir(site string) string { return filepath.Join(l.options.Dir, "sites", site) }

const configText = `node: {{.Node}}
deployment: {{.Deployment}}
data_dir: {{.Data}}
log_level: info
bootstrap_expect: {{.Expect}}
insecure: true
api: {listen: "{{index .Listen 0}}"}
raft:
  listen: "{{index .Listen 1}}"
  timing:
    snapshot_interval: 5s
    snapshot_threshold: 512
    trailing_logs: 1000
{{- with .Quick}}
    heartbeat: {{.Raft.Heartbeat}}
    election: {{.Raft.Election}}
    leader_lease: {{.Raft.LeaderLease}}
    commit: {{.Raft.Commit}}
lease: {duration: {{.Lease.Duration}}, kill: {{.Lease.Kill}}, grace: {{.Lease.Grace}}, clock_error: {{.Lease.ClockError}}}
failover: {drain: 8s, promote: 20s, switch: 10s}
{{- end}}
gossip:
  listen: "{{index .Listen 2}}"
  join: [{{range $i, $a := .Join}}{{if $i}}, {{end}}"{{$a}}"{{end}}]
backends:
  - name: {{.Backend}}
    cluster: {{.Cluster}}
    driver: file
    options:
      sites:
{{- range $id, $dir := .Sites}}
        {{$id}}: {{$dir}}
{{- end}}
      replication_interval: 250ms
      last_sync_timeout: 2s
      promote_delay: {{.PromoteDelay}}
`

// WriteConfig writes the configuration of a node. With expect 0, the node joins an
// existing deployment.
func (l *Lab) WriteConfig(n *Node, expect int) error {
	tmpl, err := template.New("config").Parse(configText)
	if err != nil {
		return fmt.Errorf("template: %w", err)
	}
	sites := map[string]string{}
	for _, site := range Sites() {
		sites[site] = strconv.Quote(l.SiteDir(site))
	}
	var listen, join []string
	for _, service := range []Service{API, Raft, Gossip} {
		listen = append(listen, l.Network.Address(n.ID, service))
	}
	for id := 1; id <= l.options.Nodes; id++ {
		join = append(join, l.Network.Address(id, Gossip))
	}
	var text bytes.Buffer
	err = tmpl.Execute(&text, map[string]any{
		"Node": n.Name, "Deployment": Deployment, "Data": strconv.Quote(n.Disk.Data()), "Expect": expect,
		"Listen": listen, "Join": join, "Quick": l.options.Quick, "Backend": Backend, "Cluster": Cluster,
		"Sites": sites, "PromoteDelay": l.options.PromoteDelay,
	})
	if err != nil {
		return fmt.Errorf("template: %w", err)
	}
	return os.WriteFile(n.Config(), text.Bytes(), 0o600)
}

// UseDefaults gives every node the default timing from its next start.
func (l *Lab) UseDefaults() error {
	l.options.Quick = nil
	for _, n := range l.Nodes {
		if err := l.WriteConfig(n, l.options.Nodes); err != nil {
			return err
		}
	}
	return nil
}

// Close ends all processes and unmounts all disks, whatever their state.
func (l *Lab) Close(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	var errs []error
	for _, n := range l.Nodes {
		if n.Disk != nil {
			errs = append(errs, n.Disk.Go())
		}
		for _, driver := range n.Drivers() {
			_ = syscall.Kill(driver, syscall.SIGKILL) // an error means that the process has exited
		}
		n.Kill()
	}
	for _, n := range l.Nodes {
		errs = append(errs, n.AwaitEnd(ctx))
		if n.Disk != nil {
			errs = append(errs, n.Disk.close())
		}
	}
	if l.Network != nil {
		errs = append(errs, l.Network.Close())
	}
	if l.held != nil {
		errs = append(errs, l.held.Close())
	}
	return errors.Join(errs...)
}
