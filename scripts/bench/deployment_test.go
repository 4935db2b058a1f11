package bench_test

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

var binary = flag.String("bin", "../../bin/lockstep", "lockstep program to measure; 'make build' builds it")

const clusterName = "bench@instant"

// TestMain lets the test binary run as the driver of the measured deployment.
func TestMain(m *testing.M) {
	if os.Getenv("LOCKSTEP_DRIVER") == "" {
		os.Exit(m.Run())
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	sites := func(context.Context, []byte) ([]driverhost.SiteReport, error) { return nil, nil }
	if err := process.Serve(ctx, openInstant, sites); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1) //nolint:gocritic // the driver has ended
	}
}

// configure writes the configuration of a node, and returns its path.
func (d *deployment) configure(tb testing.TB, i int) string {
	tb.Helper()
	at := func(i, kind int) string { return "127.0.0.1:" + d.ports[3*i+kind] }
	driver, err := filepath.Abs(os.Args[0])
	if err != nil {
		tb.Fatal(err)
	}
	path := filepath.Join(d.dir, nodeName(i)+".yaml")
	text := fmt.Appendf(nil, `
node: %[1]s
deployment: bench
data_dir: %[2]s/%[1]s
bootstrap_expect: 3
api: {listen: %[3]q}
raft: {listen: %[4]q}
gossip: {listen: %[5]q, join: [%[6]q]}
%[7]s
backends:
`, nodeName(i), d.dir, at(i, 0), at(i, 1), at(i, 2), at(0, 2), d.settings)
	for _, cluster := range d.clusterNames() {
		_, backend, _ := strings.Cut(cluster, "@")
		uses := fmt.Sprintf("driver: %s, targets: [site-b], options: {dir: %s}", driver, d.dir)
		if d.files {
			uses = fmt.Sprintf("driver: file, options: {sites: {default: %[1]s/default, site-b: %[1]s/site-b}}", d.dir)
		}
		text = fmt.Appendf(text, "  - {name: %s, cluster: %s, %s}\n", backend, cluster, uses)
	}
	if err := os.WriteFile(path, text, 0o600); err != nil {
		tb.Fatal(err)
	}
	return path
}

// setup is what differs between the measured deployments.
type setup struct {
	logs     string // directory for the nodes' logs; empty: discard them
	settings string // further lines of each configuration
	clusters int    // each node serves all of them; zero means one
	files    bool   // use the file driver, and not one that answers at once
}

func (s setup) clusterNames() []string {
	names := []string{clusterName}
	for i := 1; i < s.clusters; i++ {
		names = append(names, fmt.Sprint(clusterName, i))
	}
	return names
}

// deployment is a deployment of three nodes.
type deployment struct {
	setup

	client *client.Client
	dir    string
	ports  []string
	nodes  []*exec.Cmd // by number; nil while a node is dead
}

// start runs three nodes until the test ends.
func start(tb testing.TB, s setup) *deployment {
	tb.Helper()
	d := &deployment{dir: tb.TempDir(), setup: s, nodes: make([]*exec.Cmd, 3)}
	for _, site := range []string{"default", "site-b"} {
		if err := os.Mkdir(filepath.Join(d.dir, site), 0o700); err != nil {
			tb.Fatal(err)
		}
	}
	base, err := freeport.Find(tb.Context(), 9)
	if err != nil {
		tb.Fatal(err)
	}
	for port := base; port < base+9; port++ {
		d.ports = append(d.ports, strconv.Itoa(port))
	}
	var addrs []string
	for i := range d.nodes {
		d.run(tb, i)
		addrs = append(addrs, "127.0.0.1:"+d.ports[3*i])
	}
	tb.Cleanup(func() {
		for i := range d.nodes {
			d.kill(i)
		}
	})
	// Keep one idle connection for each concurrent client.
	keep := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}}
	c, err := client.New(addrs, client.Options{HTTP: keep})
	if err != nil {
		tb.Fatal(err)
	}
	d.client = c
	d.await(tb)
	return d
}

// run starts a node with its existing data.
func (d *deployment) run(tb testing.TB, i int) {
	tb.Helper()
	cmd := exec.CommandContext(tb.Context(), *binary, "agent", "--config", d.configure(tb, i))
	if d.logs != "" {
		log, err := os.OpenFile(filepath.Join(d.logs, nodeName(i)+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			tb.Fatal(err)
		}
		defer func() { _ = log.Close() }() // the node has its own descriptor
		cmd.Stderr = log
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
	if err := cmd.Start(); err != nil {
		tb.Fatalf("%v: build it with make build", err)
	}
	d.nodes[i] = cmd
}

// kill ends a node with SIGKILL.
func (d *deployment) kill(i int) {
	if d.nodes[i] == nil {
		return
	}
	_ = d.nodes[i].Process.Kill()
	_ = d.nodes[i].Wait()
	d.nodes[i] = nil
}

func nodeName(i int) string { return fmt.Sprintf("node%d", i+1) }

// await waits until all members serve.
func (d *deployment) await(tb testing.TB) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), 2*time.Minute)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	waits := func(name string) bool {
		cl, err := d.client.Cluster(ctx, name)
		return err != nil || len(cl.Members) < 3 || !cl.Settled()
	}
	for ; ; <-tick.C {
		if !slices.ContainsFunc(d.clusterNames(), waits) {
			return
		}
		if ctx.Err() != nil {
			tb.Fatal("the deployment is not ready after two minutes")
		}
	}
}
