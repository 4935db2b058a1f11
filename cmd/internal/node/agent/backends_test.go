package agent_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/loopback"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/testmain"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// TestMain makes the test binary a driver program, which agents start.
func TestMain(m *testing.M) {
	if len(os.Args) != 3 || os.Args[1] != "driver" {
		os.Exit(testmain.RunWaitingTests(m))
	}
	if err := serveDriver(os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// hanging is the file driver. While a file exists, its calls never return.
type hanging struct {
	*file.Driver

	hung string // path of that file
}

func serveDriver(hung string) error {
	decode := func(options []byte) (file.Config, error) {
		hang(hung)
		cfg := file.DefaultConfig()
		return cfg, config.DecodeOptions(options, &cfg)
	}
	open := func(ctx context.Context, req driverhost.OpenRequest, options []byte) (driverhost.Driver, error) {
		cfg, err := decode(options)
		if err != nil {
			return nil, err
		}
		d, err := file.Open(ctx, cfg, req)
		return &hanging{d, hung}, err
	}
	read := file.NewReader()
	return process.Serve(context.Background(), open, func(ctx context.Context, options []byte) ([]driverhost.SiteReport, error) {
		cfg, err := decode(options)
		if err != nil {
			return nil, err
		}
		return read(ctx, cfg)
	})
}

func hang(path string) {
	if _, err := os.Stat(path); err == nil {
		select {}
	}
}

func (h *hanging) CreateVolume(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	hang(h.hung)
	return h.Driver.CreateVolume(ctx, req)
}

func (h *hanging) Stats(ctx context.Context) (driverhost.Stats, error) {
	hang(h.hung)
	return h.Driver.Stats(ctx)
}

// pair is a deployment whose nodes all have the backends "one" and "two", with a volume type
// for each. Every driver is a process.
type pair struct {
	*client.Client

	t    *testing.T
	host string // address of all nodes
	dir  string // has the sites of each backend, as BACKEND/SITE
}

// startPair starts the nodes. More is added to the configuration of the first backend, and
// settings to that of each node.
func startPair(t *testing.T, size int, more string, settings ...string) *pair {
	t.Helper()
	p := &pair{t: t, dir: t.TempDir(), host: loopback.Host(t)}
	var addrs []string
	for i := range size {
		text := p.node(i, size) + "backends:\n"
		for _, backend := range []string{"one", "two"} {
			text += fmt.Sprintf("- {name: %[1]s, cluster: prod@%[1]s, driver: /driver, targets: [site-b], options: {sites: {default: %[2]s/default, site-b: %[2]s/site-b}}%[3]s}\n",
				backend, filepath.Join(p.dir, backend), more)
			more = ""
		}
		text += strings.Join(settings, "")
		p.start(must[config.Config](t)(config.Parse("test.yaml", []byte(text))))
		addrs = append(addrs, "http://"+p.at(i, 0))
	}
	p.Client = must[*client.Client](t)(client.New(addrs, client.Options{Patience: time.Minute}))
	return p
}

func (p *pair) at(node, port int) string {
	return net.JoinHostPort(p.host, strconv.Itoa(7000+10*node+port))
}

// node returns the configuration of a node, without backends.
func (p *pair) node(i, expect int) string {
	return fmt.Sprintf(`
node: node%d
deployment: pair
data_dir: %q
bootstrap_expect: %d
api: {listen: %q}
raft: {listen: %q, timing: {heartbeat: 5s, election: 5s, leader_lease: 5s}} # a busy machine elects no other leader
lease: {duration: 30s, kill: 5s} # and ends no driver
gossip: {listen: %q, join: [%q]}
`, i, filepath.Join(p.dir, fmt.Sprint("node", i)), expect, p.at(i, 0), p.at(i, 1), p.at(i, 2), p.at(0, 2))
}

// addWitness starts a node without backends, and returns a client that asks only it.
func (p *pair) addWitness() *client.Client {
	const i = 9
	p.start(must[config.Config](p.t)(config.Parse("test.yaml", []byte(p.node(i, 0)))))
	return must[*client.Client](p.t)(client.New([]string{"http://" + p.at(i, 0)}, client.Options{}))
}

func (p *pair) start(cfg config.Config) {
	drivers := func(cfg config.Config, backend config.Backend) (driverhost.Backend, error) {
		return agent.Process(cfg, backend, []string{must[string](p.t)(os.Executable()), "driver", p.hung(backend.Name)})
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	log := &lines{}
	logger := hclog.New(&hclog.LoggerOptions{Name: cfg.Node, Level: hclog.Info, Output: log})
	go func() { ended <- agent.Run(ctx, cfg, "v1", drivers, logger) }()
	p.t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			p.t.Error(err)
		}
		if p.t.Failed() {
			p.t.Log(log)
		}
	})
}

// settled waits until all members of a backend's cluster work at a site.
func (p *pair) settled(backend, site string) {
	p.t.Helper()
	until(p.t, "prod@"+backend+" at "+site, func() bool {
		cl, err := p.Cluster(p.t.Context(), "prod@"+backend)
		return err == nil && cl.Settled() && cl.ActiveBackendID == site
	})
}

// creates creates a volume on a backend, and returns a function that reports whether it is
// available.
func (p *pair) creates(backend string) (available func() bool) {
	p.t.Helper()
	if err := p.EnsureVolumeType(p.t.Context(), backend, map[string]string{"volume_backend_name": backend}); err != nil {
		p.t.Fatal(err)
	}
	v := must[client.Volume](p.t)(p.CreateVolume(p.t.Context(), client.VolumeRequest{Name: backend, Size: 1, VolumeType: backend}))
	return func() bool {
		seen, err := p.Volume(p.t.Context(), v.ID)
		return err == nil && seen.Status == "available"
	}
}

// flees requests a forced failover of a backend to site-b.
func (p *pair) flees(backend string) {
	p.t.Helper()
	must[client.Failover](p.t)(p.RequestFailover(p.t.Context(), client.FailoverRequest{Cluster: "prod@" + backend, BackendID: "site-b", Mode: client.Forced, AllowWorkingSite: true}, ""))
}

// hung returns the file that makes the drivers of a backend hang.
func (p *pair) hung(backend string) string { return filepath.Join(p.dir, backend+".hung") }

// soon is shorter than an agent waits for the start of a driver, or for a call.
const soon = 9 * time.Second

// TestHungBackendDelaysNoOther has the drivers of one backend hang on every node. That delays
// neither the operations and the failover of the other backend, nor Raft. It measures time,
// so it does not run in parallel.
//
//race:slow It fails over real nodes.
func TestHungBackendDelaysNoOther(t *testing.T) {
	p := startPair(t, 3, "")
	for _, backend := range []string{"one", "two"} {
		p.settled(backend, "default")
		until(t, "a volume on "+backend, p.creates(backend))
	}
	before := must[client.Status](t)(p.Status(t.Context()))

	if err := os.WriteFile(p.hung("one"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	stuck := p.creates("one")
	soonCreates := func(state string) {
		begin := time.Now()
		until(t, "a volume on the other backend", p.creates("two"))
		if took := time.Since(begin); took > soon {
			t.Errorf("while a backend %s, a volume on the other one took %v", state, took)
		}
	}
	soonCreates("hangs")
	p.flees("one")
	soonCreates("is failing over")
	until(t, "a member to be shown as hung", func() bool {
		cl, err := p.Cluster(t.Context(), "prod@one")
		return err == nil && slices.ContainsFunc(cl.Members, func(m client.ClusterMember) bool { return m.Error != "" })
	})
	soonCreates("has no working driver")
	begin := time.Now()
	p.flees("two")
	p.settled("two", "site-b")
	if took := time.Since(begin); took > soon {
		t.Errorf("the failover of the other backend took %v", took)
	}
	if stuck() {
		t.Error("the drivers did not hang, so this test proves nothing")
	}
	if after := must[client.Status](t)(p.Status(t.Context())); after.Leader != before.Leader || after.Term != before.Term {
		t.Errorf("%s led in term %d, and then %s in term %d", before.Leader, before.Term, after.Leader, after.Term)
	}
}

// A secret file that is missing concerns only its backend, and only until it appears.
func TestMissingSecretFile(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	p := startPair(t, 1, ", secrets: {replication_interval: "+secret+"}")
	p.settled("two", "default")
	until(t, "a volume on the other backend", p.creates("two"))
	until(t, "an error that names the file", func() bool {
		cl, err := p.Cluster(t.Context(), "prod@one")
		return err == nil && len(cl.Members) == 1 && cl.Members[0].State == "error" && strings.Contains(cl.Members[0].Error, "secrets.replication_interval: open "+secret)
	})
	if err := os.WriteFile(secret, []byte("1s\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.settled("one", "default")
	until(t, "a volume on the backend", p.creates("one"))
}
