package bench_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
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

// backends returns the section backends of every node's configuration.
func (d *deployment) backends() string {
	d.Helper()
	driver, err := filepath.Abs(os.Args[0])
	d.Must(err)
	uses := fmt.Sprintf("driver: %s, targets: [site-b], options: {dir: %s}", driver, d.Dir)
	if d.files {
		uses = fmt.Sprintf("driver: file, options: {sites: {default: %[1]s/default, site-b: %[1]s/site-b}}", d.Dir)
	}
	text := []byte("backends:\n")
	for _, cluster := range d.clusterNames() {
		_, backend, _ := strings.Cut(cluster, "@")
		text = fmt.Appendf(text, "  - {name: %s, cluster: %s, %s}\n", backend, cluster, uses)
	}
	return string(text)
}

// setup is what differs between the measured deployments.
type setup struct {
	program  string        // path of lockstep; empty: that of -bin
	logs     string        // directory for the nodes' logs; empty: discard them
	settings string        // further lines of each configuration
	clusters int           // each node serves all of them; zero means one
	apart    time.Duration // the round trip between nodes
	files    bool          // use the file driver, and not one that answers at once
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
	*devcluster.Deployment
	setup

	client *client.Client
}

// start runs three nodes until the test ends.
func start(tb testing.TB, s setup) *deployment {
	tb.Helper()
	pace := devcluster.Pace{Every: 50 * time.Millisecond, For: 2 * time.Minute}
	d := &deployment{Deployment: &devcluster.Deployment{TB: tb, Program: cmp.Or(s.program, *binary), Dir: tb.TempDir(), Pace: pace}, setup: s}
	d.Must(errors.Join(os.Mkdir(d.Path("default"), 0o700), os.Mkdir(d.Path("site-b"), 0o700)))
	for range 3 {
		n := d.Add("")
		n.Log = os.DevNull
		if s.logs != "" {
			n.Log = filepath.Join(s.logs, n.Name+".log")
		}
		d.Configure(n, "deployment: bench\nbootstrap_expect: 3\n"+d.backends()+s.settings)
		if s.apart > 0 {
			d.moveAway(n)
		}
	}
	d.Start(d.Nodes...)
	// Keep one idle connection for each concurrent client.
	keep := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}}
	d.client = d.Client(client.Options{HTTP: keep}, d.Nodes...)
	d.settle()
	return d
}

// settle waits until all members serve.
func (d *deployment) settle() {
	d.Helper()
	d.Await("all members serve", func() error {
		for _, name := range d.clusterNames() {
			if cl, err := d.client.Cluster(d.Context(), name); err != nil || len(cl.Members) < 3 || !cl.Settled() {
				return errors.Join(err, fmt.Errorf("%s has %+v", name, cl.Members))
			}
		}
		return nil
	})
}

func (d *deployment) leader() *devcluster.Agent {
	d.Helper()
	status, err := d.client.Status(d.Context())
	d.Must(err)
	return d.Node(status.Leader)
}

func (d *deployment) follower() *devcluster.Agent {
	d.Helper()
	return d.Nodes[(slices.Index(d.Nodes, d.leader())+1)%len(d.Nodes)]
}
