//go:build compat

package compat_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

const (
	cluster   = "prod@files"
	primary   = "default"
	secondary = "site-b"
)

// deployment is a set of agents with TLS and tokens, which share two sites.
type deployment struct {
	*testing.T

	dir    string
	nodes  []*node
	token  string
	https  *http.Client
	driver object       // keys of the backend that differ from the file driver's
	extra  object       // further keys of the configuration
	active string       // the site in use
	asked  atomic.Int64 // counts requests, so that the nodes take turns

	// allowsAttached gives the consent that a switchover with an attached volume needs since 0.7.0.
	allowsAttached bool

	// snapshotEvery is the number of log entries after which a node takes a snapshot. It
	// applies from the node's next start.
	snapshotEvery int

	mu      sync.Mutex         // guards the processes of the nodes, and written
	written map[string]content // by the id of a replicated volume
}

type node struct {
	name    string
	port    int // of the API; those of Raft and gossip follow
	process *devcluster.Process
}

func (n *node) address(offset int) string { return fmt.Sprintf("127.0.0.1:%d", n.port+offset) }

// security returns the parent of the commands for certificates and tokens.
func (v version) security() []string {
	if v.commit != "" && !v.isDocumented {
		return nil
	}
	return []string{"security"}
}

// plan prepares a deployment without starting it. The given version makes its certificates
// and its token.
func plan(t *testing.T, v version, size int) *deployment {
	t.Helper()
	d := &deployment{T: t, dir: devcluster.TestDir(t), active: primary, snapshotEvery: rarely, written: map[string]content{}}
	t.Cleanup(func() { d.stop(d.nodes...) })
	security := func(args ...string) string {
		return run(t, d.dir, slices.Concat([]string{v.program(t)}, v.security(), args)...)
	}
	security("tls", "ca", "create", "--deployment", "east")
	security("tls", "gossip-key", "create")
	for i := range size {
		port, err := freeport.Find(t.Context(), 3)
		must(t, err)
		d.nodes = append(d.nodes, &node{name: fmt.Sprint("node", i+1), port: port})
		security("tls", "cert", "create", d.nodes[i].name, "--host", "127.0.0.1")
	}

	var made object
	must(t, json.Unmarshal([]byte(security("token", "create", "--user", "alice", "--role", "admin", "-o", "json")), &made))
	d.token = text(made, "token")
	d.save("alice.token", d.token)
	d.saveJSON("tokens.yaml", object{"tokens": []any{made["entry"]}})

	ca, err := os.ReadFile(d.path("tls/ca.pem"))
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	d.https = &http.Client{Timeout: answerWithin, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	t.Cleanup(d.https.CloseIdleConnections)
	return d
}

func (d *deployment) path(names ...string) string {
	return filepath.Join(append([]string{d.dir}, names...)...)
}

func (d *deployment) save(name, text string) {
	d.Helper()
	must(d.T, os.WriteFile(d.path(name), []byte(text), 0o600))
}

func (d *deployment) saveJSON(name string, value any) { // JSON is YAML, too
	d.Helper()
	text, err := json.Marshal(value)
	must(d.T, err)
	d.save(name, string(text))
}

// configure writes the configuration of a node, and returns its path.
func (d *deployment) configure(n *node) string {
	d.Helper()
	var join []string
	for _, other := range d.nodes {
		if other != n {
			join = append(join, other.address(2))
		}
	}
	backend := object{
		"name": "files", "cluster": cluster, "driver": "file",
		"options": object{"sites": object{primary: d.path(primary), secondary: d.path(secondary)}},
	}
	maps.Copy(backend, d.driver)
	config := object{
		"node": n.name, "deployment": "east", "data_dir": d.path(n.name), "bootstrap_expect": len(d.nodes),
		"tls":      object{"ca": d.path("tls/ca.pem"), "cert": d.path("tls", n.name+".pem"), "key": d.path("tls", n.name+"-key.pem")},
		"auth":     object{"mode": "tokens", "tokens": d.path("tokens.yaml")},
		"api":      object{"listen": n.address(0)},
		"raft":     object{"listen": n.address(1), "timing": object{"snapshot_interval": "1s", "snapshot_threshold": d.snapshotEvery}},
		"gossip":   object{"listen": n.address(2), "key_file": d.path("tls/gossip.key"), "join": join},
		"backends": []any{backend},
	}
	maps.Copy(config, d.extra)
	d.saveJSON(n.name+".yaml", config)
	return d.path(n.name + ".yaml")
}

// launch starts agents of a version, and does not wait for them.
func (d *deployment) launch(v version, nodes ...*node) {
	d.Helper()
	program := v.program(d.T)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range nodes {
		var err error
		n.process, err = devcluster.StartProcess(d.Context(), []string{program, "agent", "--config", d.configure(n)}, d.path(n.name+".log"))
		must(d.T, err)
	}
}

// start starts agents of a version, and waits until the whole deployment serves.
func (d *deployment) start(v version, nodes ...*node) {
	d.Helper()
	d.launch(v, nodes...)
	d.await("all nodes serve, with "+v.name+" on "+nodes[0].name, d.serves)
}

// stop ends agents as an operator does.
func (d *deployment) stop(nodes ...*node) {
	var ending sync.WaitGroup
	d.mu.Lock()
	for _, n := range nodes {
		process := n.process
		n.process = nil
		ending.Go(func() {
			if err := process.End(); err != nil {
				d.Error(err)
			}
		})
	}
	d.mu.Unlock()
	ending.Wait()
}

// running returns the nodes that were started and not stopped.
func (d *deployment) running() []*node {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(d.nodes), func(n *node) bool { return n.process == nil })
}

// serves returns an error unless all nodes are ready, and their services work on the active site.
func (d *deployment) serves() error {
	for _, n := range d.nodes {
		if _, err := d.send(n, request{method: http.MethodGet, path: "/readyz"}); err != nil {
			return err
		}
	}
	shown, err := d.read("/v1/clusters/" + cluster)
	if err != nil {
		return err
	}
	members := list(shown, "members")
	if len(members) != len(d.nodes) || slices.ContainsFunc(members, func(m any) bool { return text(m, "state") != "current" }) {
		return fmt.Errorf("members %v", members)
	}
	return nil
}

// eventually repeats check until it returns nil. It gives up at once if an agent has ended.
func (d *deployment) eventually(what string, check func() error) error {
	return devcluster.Await(d.Context(), what, func() error {
		if err := d.crashed(); err != nil {
			return devcluster.Hopeless(fmt.Errorf("waited until %s: %w", what, err))
		}
		return check()
	})
}

func (d *deployment) await(what string, check func() error) {
	d.Helper()
	must(d.T, d.eventually(what, check))
}

func (d *deployment) crashed() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.nodes {
		if n.process == nil {
			continue
		}
		if code, ok := n.process.Exited(); ok {
			lines := strings.Split(strings.TrimSpace(d.log(n)), "\n")
			return fmt.Errorf("%s has ended with exit code %d: %s", n.name, code, lines[len(lines)-1])
		}
	}
	return nil
}

// log returns what all processes of a node have logged.
func (d *deployment) log(n *node) string {
	log, err := os.ReadFile(d.path(n.name + ".log"))
	if err != nil {
		d.Error(err)
	}
	return string(log)
}

// lockstep runs a command line of a version against the running nodes, without a terminal.
func (d *deployment) lockstep(v version, line string) (string, error) {
	var addrs []string
	for _, n := range d.running() {
		addrs = append(addrs, n.address(0))
	}
	argv := []string{v.program(d.T), "--addr", strings.Join(addrs, ","), "--cacert", "tls/ca.pem", "--token-file", "alice.token"}
	return output(d.Context(), d.dir, append(argv, strings.Fields(line)...)...)
}

// succeed repeats a command line until it succeeds, because a busy machine may lose its leader.
func (d *deployment) succeed(v version, line string) (out string) {
	d.Helper()
	d.await(v.name+" succeeds with: lockstep "+line, func() (err error) {
		out, err = d.lockstep(v, line)
		return err
	})
	return out
}

// exitCode returns the exit code for an error of output, or -1 if the program did not exit by itself.
func exitCode(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	if err != nil {
		return -1
	}
	return 0
}
