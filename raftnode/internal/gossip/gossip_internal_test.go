package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/memberlist"

	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

func someMeta() identity.Meta {
	return identity.Meta{Deployment: "east", Raft: "127.0.0.1:9777", API: "127.0.0.1:9776", Format: 1, Version: "v0.1.0"}
}

// start runs gossip for a node. The stop function ends it like the end of Run's context.
func start(t *testing.T, node string, change func(*Config)) (g *List, stop func()) {
	t.Helper()
	cfg := Config{Bind: "127.0.0.1:0", Node: node, Meta: someMeta(), Logger: hclog.NewNullLogger()}
	change(&cfg)
	g, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- g.Run(ctx) }()
	stop = func() {
		if ctx.Err() != nil {
			return
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(stop)
	return g, stop
}

// livePeerNames returns the names of the live peers that g sees.
func livePeerNames(g *List) []string {
	var names []string
	for _, peer := range g.Peers() {
		if peer.Alive {
			names = append(names, peer.ID)
		}
	}
	return names
}

// seesExactly reports whether g sees the named peers alive, and no others.
func seesExactly(g *List, names ...string) bool { return slices.Equal(livePeerNames(g), names) }

func TestNodesFindEachOtherThroughAnyAddress(t *testing.T) {
	t.Parallel()
	a, _ := start(t, "a", func(*Config) {})
	b, _ := start(t, "b", func(c *Config) { c.Seeds = []string{a.Addr()} })
	_, port, _ := strings.Cut(b.Addr(), ":")
	c, stopC := start(t, "c", func(c *Config) {
		c.KnownAddresses = func() []string { return []string{"localhost:" + port} }
		c.Meta.HasState = true
	})
	for _, g := range []*List{a, b, c} {
		testkit.Eventually(t, func() bool { return seesExactly(g, "a", "b", "c") })
	}
	got, ok := a.Peer("c")
	want := someMeta()
	want.HasState = true
	if !ok || got.Meta != want || got.Addr != c.Addr() {
		t.Errorf("a knows c as %+v", got)
	}

	want.Format = 2
	if err := c.UpdateMeta(want); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, func() bool { peer, _ := a.Peer("c"); return peer.Meta == want })

	stopC()
	testkit.Eventually(t, func() bool { return seesExactly(a, "a", "b") })
	if got, ok := a.Peer("c"); !ok || got.Alive || got.Addr != c.Addr() {
		t.Errorf("a node that left is known as %+v, want its last address", got)
	}
}

func TestANodeThatCrashedIsNoticedAndComesBackUnasked(t *testing.T) {
	t.Parallel()
	a, _ := start(t, "a", func(*Config) {})
	b, err := New(Config{Bind: "127.0.0.1:0", Node: "b", Meta: someMeta(), Logger: hclog.NewNullLogger()})
	if err != nil {
		t.Fatal(err)
	}
	if err := b.join(t.Context()); err != nil { // without seeds there is no address to fail
		t.Fatal(err)
	}
	if _, err := a.list.Join([]string{b.Addr()}); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, func() bool { return seesExactly(a, "a", "b") })
	if err := b.Close(); err != nil { // without a farewell, as after kill -9
		t.Fatal(err)
	}
	testkit.Eventually(t, func() bool { return seesExactly(a, "a") })
	// The new b has no seeds, so a must find it at its old address.
	again, _ := start(t, "b", func(c *Config) { c.Bind = b.Addr() })
	testkit.Eventually(t, func() bool { return seesExactly(a, "a", "b") && seesExactly(again, "a", "b") })
}

func TestDeploymentsNeverMixOverGossip(t *testing.T) {
	t.Parallel()
	var log testkit.Buffer
	a, _ := start(t, "a", func(c *Config) {
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Debug})
	})
	b, _ := start(t, "b", func(c *Config) { c.Seeds = []string{a.Addr()} })
	west := func(c *Config) { c.Meta.Deployment = "west" }
	x, _ := start(t, "x", func(c *Config) { west(c); c.Seeds = []string{a.Addr(), b.Addr()} })
	y, _ := start(t, "b", func(c *Config) { west(c); c.Seeds = []string{x.Addr(), a.Addr()} })
	testkit.Eventually(t, func() bool {
		return seesExactly(a, "a", "b") && seesExactly(b, "a", "b") &&
			seesExactly(x, "b", "x") && seesExactly(y, "b", "x")
	})

	for range 3 {
		_, err := x.list.Join([]string{a.Addr()})
		testkit.WantError(t, err, `of another deployment, "east"; this one is "west"`)
		_, err = a.list.Join([]string{y.Addr()})
		testkit.WantError(t, err, `of another deployment, "west"; this one is "east"`)
	}
	if !seesExactly(a, "a", "b") || !seesExactly(x, "b", "x") {
		t.Errorf("deployments have mixed: a sees %s, x sees %s", livePeerNames(a), livePeerNames(x))
	}
	if n := strings.Count(log.String(), errForeign.Error()); n != 1 {
		t.Errorf("logged %d times, want once:\n%s", n, log.String())
	}
	if peer, _ := a.Peer("b"); peer.Addr != b.Addr() {
		t.Errorf("the other deployment's node of the same name has taken its place: %+v", peer)
	}
}

func TestGossipIsEncryptedByAKey(t *testing.T) {
	t.Parallel()
	key := bytes.Repeat([]byte("k"), 32)
	with := func(keys ...[]byte) func(*Config) { return func(c *Config) { c.Keys = keys } }
	a, _ := start(t, "a", with(key))
	b, _ := start(t, "b", func(c *Config) { c.Keys, c.Seeds = [][]byte{key}, []string{a.Addr()} })
	testkit.Eventually(t, func() bool { return seesExactly(a, "a", "b") && seesExactly(b, "a", "b") })
	for name, keys := range map[string][][]byte{"without a key": nil, "with another key": {bytes.Repeat([]byte("x"), 32)}} {
		c, _ := start(t, "c", with(keys...))
		if _, err := c.list.Join([]string{a.Addr()}); err == nil {
			t.Errorf("a node %s has joined", name)
		}
		if got := livePeerNames(c); !slices.Equal(got, []string{"c"}) {
			t.Errorf("a node %s sees %s", name, got)
		}
	}
	if got := livePeerNames(a); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("after strangers came, a sees %s", got)
	}
	d, _ := start(t, "d", func(c *Config) { c.Keys, c.Seeds = [][]byte{bytes.Repeat([]byte("y"), 32)}, []string{a.Addr()} })
	testkit.Eventually(t, func() bool { return strings.Contains(d.Problem(), "the same gossip.key_file") })
	if problem := b.Problem(); problem != "" {
		t.Errorf("a node that sees another one says %q", problem)
	}
}

// Two nodes replace their gossip key in three steps. They must never lose contact, and
// the old key must no longer admit other nodes.
func TestGossipKeyIsReplacedWithoutARestart(t *testing.T) {
	t.Parallel()
	before, after := bytes.Repeat([]byte("b"), 32), bytes.Repeat([]byte("a"), 16)
	a, _ := start(t, "a", func(c *Config) { c.Keys = [][]byte{before} })
	b, _ := start(t, "b", func(c *Config) { c.Keys, c.Seeds = [][]byte{before}, []string{a.Addr()} })
	testkit.Eventually(t, func() bool { return seesExactly(a, "a", "b") && seesExactly(b, "a", "b") })
	for step, keys := range [][][]byte{{before, after}, {after, before}, {after}} {
		for i, node := range []*List{a, b} {
			if err := node.SetKeys(keys); err != nil {
				t.Fatal(err)
			}
			meta := someMeta()
			meta.Version = fmt.Sprintf("step %d of %d", step, i)
			if err := node.UpdateMeta(meta); err != nil {
				t.Fatal(err)
			}
			heard := func(by *List) bool {
				peer, _ := by.Peer(node.list.LocalNode().Name)
				return peer.Meta.Version == meta.Version
			}
			testkit.Eventually(t, func() bool { return heard(a) && heard(b) })
			if !seesExactly(a, "a", "b") || !seesExactly(b, "a", "b") {
				t.Errorf("step %d: a sees %s, b sees %s", step, livePeerNames(a), livePeerNames(b))
			}
		}
	}
	late, _ := start(t, "c", func(c *Config) { c.Keys = [][]byte{before} })
	if _, err := late.list.Join([]string{a.Addr()}); err == nil {
		t.Error("a node with the old key has joined")
	}
	for want, keys := range map[string][][]byte{
		"gossip key 2 of 5 bytes: must be": {after, []byte("short")},
		"changes only with a restart":      nil,
	} {
		testkit.WantError(t, a.SetKeys(keys), want)
	}
	if got := a.keys.GetKeys(); len(got) != 1 || !bytes.Equal(got[0], after) {
		t.Errorf("refused keys have changed the ring: %d keys", len(got))
	}
}

func TestGossipConfigurationIsChecked(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*Config){
		`node "a@b"`:                             func(c *Config) { c.Node = "a@b" },
		`gossip address "localhost:9778"`:        func(c *Config) { c.Bind = "localhost:9778" },
		`gossip address "127.0.0.1:99999"`:       func(c *Config) { c.Bind = "127.0.0.1:99999" },
		`gossip advertise address "10.0.0.1"`:    func(c *Config) { c.Advertise = "10.0.0.1" },
		`gossip key 1 of 5 bytes: must be 16, 2`: func(c *Config) { c.Keys = [][]byte{[]byte("short")} },
		`deployment ""`:                          func(c *Config) { c.Meta.Deployment = "" },
		`raft address "127.0.0.1"`:               func(c *Config) { c.Meta.Raft = "127.0.0.1" },
		`api address ":9776"`:                    func(c *Config) { c.Meta.API = ":9776" },
		"format 0: must be at least 1":           func(c *Config) { c.Meta.Format = 0 },
		"bootstrap_expect -1":                    func(c *Config) { c.Meta.Expect = -1 },
		"shorten deployment (4), raft address (14), api address (14) or version (600)": func(c *Config) {
			c.Meta.Version = strings.Repeat("v", 600)
		},
	} {
		cfg := Config{Bind: "127.0.0.1:0", Node: "a", Meta: someMeta(), Logger: hclog.NewNullLogger()}
		change(&cfg)
		_, err := New(cfg)
		testkit.WantError(t, err, want)
	}
	taken, _ := start(t, "a", func(*Config) {})
	_, err := New(Config{Bind: taken.Addr(), Node: "b", Meta: someMeta(), Logger: hclog.NewNullLogger()})
	testkit.WantError(t, err, "gossip address \""+taken.Addr())
	moved := someMeta()
	moved.Deployment = "west"
	testkit.WantError(t, taken.UpdateMeta(moved), `deployment "west": a node of "east" cannot change it`)
	testkit.WantError(t, taken.UpdateMeta(identity.Meta{}), "deployment")
}

func TestSeedsThatAreAliveAreNotJoinedAgain(t *testing.T) {
	t.Parallel()
	a, _ := start(t, "a", func(*Config) {})
	b, _ := start(t, "b", func(c *Config) { c.Seeds = []string{a.Addr()} })
	testkit.Eventually(t, func() bool { return seesExactly(b, "a", "b") })
	if missing := b.missingAddresses(t.Context()); len(missing) > 0 {
		t.Errorf("b looks for %v", missing)
	}
	b.seeds = append(slices.Clone(b.seeds), b.Addr(), "127.0.0.1:1", "no port")
	if missing := b.missingAddresses(t.Context()); !slices.Equal(missing, []string{"127.0.0.1:1", "no port"}) {
		t.Errorf("b looks for %v", missing)
	}
	if err := b.join(t.Context()); err == nil || errors.Is(err, context.Canceled) {
		t.Errorf("joining without addresses: %v", err)
	}
}

func TestMemberlistLogsAtItsLevel(t *testing.T) {
	t.Parallel()
	var log testkit.Buffer
	w := newMemberlistLog(hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Info, DisableTime: true}))
	for _, line := range []string{
		"2026/01/02 03:04:05 [ERR] memberlist: one\n",
		"2026/01/02 03:04:05 [INFO] memberlist: two\n",
		"2026/01/02 03:04:05 [DEBUG] memberlist: three\n",
		"2026/01/02 03:04:05 [WARN] memberlist: four " + errForeign.Error() + "\n",
		"five",
	} {
		if n, err := w.Write([]byte(line)); n != len(line) || err != nil {
			t.Errorf("%q: %d, %v", line, n, err)
		}
	}
	if got, want := log.String(), "[WARN]  one\n[INFO]  two\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Every packet without the right key makes memberlist log a line. The number of such
// lines must be limited.
func TestMemberlistCannotFillTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log testkit.Buffer
		w := newMemberlistLog(hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Info, DisableTime: true}))
		line := []byte("2026/01/02 03:04:05 [ERR] memberlist: Decrypt packet failed " + strings.Repeat("x", 10000) + "\n")
		for range 10000 {
			_, _ = w.Write(line)
		}
		if got := strings.Count(log.String(), "\n"); got != logLines || len(log.String()) > 2*logLines*maxLine {
			t.Errorf("%d lines, %d bytes", got, len(log.String()))
		}
		<-time.After(logEvery)
		_, _ = w.Write(line)
		if want := "lines=9980"; !strings.Contains(log.String(), want) {
			t.Errorf("the log does not say %s", want)
		}
	})
}

// An invented name that comes and goes endlessly must cause only a few log lines.
func TestNodesThatComeAndGoCannotFillTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log testkit.Buffer
		v := newDelegate(Config{}, nil, hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Info, DisableTime: true}))
		for range 1000 {
			v.NotifyJoin(named("flapping"))
			v.NotifyLeave(named("flapping"))
		}
		if got := strings.Count(log.String(), "\n"); got != maxEvents {
			t.Errorf("%d lines", got)
		}
		<-time.After(logEvery)
		v.NotifyJoin(named("flapping"))
		if want := "lines=1900"; !strings.Contains(log.String(), want) {
			t.Errorf("the log does not say %s", want)
		}
	})
}

func TestJitterStaysWithinAQuarter(t *testing.T) {
	t.Parallel()
	for range 1000 {
		if d := jitter(time.Second); d < 750*time.Millisecond || d > 1250*time.Millisecond {
			t.Fatalf("got %v", d)
		}
	}
}

func TestWhoIsAdmittedToGossip(t *testing.T) {
	t.Parallel()
	encoded := func(change func(*identity.Meta)) []byte {
		meta := someMeta()
		change(&meta)
		raw, err := meta.Encode()
		if err != nil {
			t.Fatal(err)
		}
		return raw
	}
	same := encoded(func(*identity.Meta) {})
	for name, test := range map[string]struct {
		node string
		meta []byte
		want string
	}{
		"a node of the deployment":       {"b", same, ""},
		"a node of another deployment":   {"b", encoded(func(m *identity.Meta) { m.Deployment = "west" }), errForeign.Error()},
		"a node that says nothing":       {"b", nil, "decode gossip meta"},
		"a node that says noise":         {"b", []byte("\xff\x00noise"), "decode gossip meta"},
		"a node that says too much":      {"b", bytes.Repeat([]byte{0x41}, 513), "at most 512"},
		"a node with half an address":    {"b", bytes.Replace(same, []byte(":9777"), []byte("x9777"), 1), "raft address"},
		"a node whose name is no name":   {"b/../c", same, `node "b/../c"`},
		"a node with no name in the end": {"", same, `node ""`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			view := &delegate{deployment: "east", logger: hclog.NewNullLogger(), foreignDeployments: map[string]bool{}, peers: map[string]identity.Peer{}}
			node := &memberlist.Node{Name: test.node, Meta: test.meta, Addr: []byte{127, 0, 0, 1}, Port: 1}
			testkit.WantError(t, view.NotifyAlive(node), test.want)
			testkit.WantError(t, view.NotifyMerge([]*memberlist.Node{{Name: "a", Meta: same}, node}), test.want)
		})
	}
}
