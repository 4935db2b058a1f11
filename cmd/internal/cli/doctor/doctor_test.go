package doctor_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/doctor"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/raftnode"
)

func TestRedacted(t *testing.T) {
	t.Parallel()
	text, err := doctor.Redacted([]byte("node: node1\nbackends:\n  - name: san\n    driver: /opt/vendor\n    options: {san_login: hunter1, nested: {san_password: hunter2}}\n  - name: other\n" +
		"webhooks: {pager: {url: 'https://a.example/hunter3', expiry: 2h}}\ntraces: {url: 'https://a.example/hunter4'}\n"))
	if err != nil || strings.Contains(string(text), "hunter") {
		t.Errorf("%s, %v", text, err)
	}
	for _, kept := range []string{"node1", "san", "/opt/vendor", "other", "pager", "2h"} {
		if !strings.Contains(string(text), kept) {
			t.Errorf("%q is missing:\n%s", kept, text)
		}
	}
	if text, err := doctor.Redacted([]byte("password: [hunter2")); err == nil || text != nil {
		t.Errorf("a file that cannot be read became %q", text)
	}
}

// Somebody else listens on a port of a stopped agent, and one other node answers.
func TestPortsAndWays(t *testing.T) {
	t.Parallel()
	other, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = other.Close() }()
	taken := other.Addr().String()
	cfg := config.Config{
		API: config.API{Listen: taken}, Raft: config.Raft{Listen: "127.0.0.1:0"},
		Gossip: config.Gossip{Listen: "127.0.0.1:0", Join: []string{"127.0.0.1:0", taken, "127.0.0.1:1"}},
	}
	for name, tc := range map[string]struct {
		found []doctor.Finding
		want  []doctor.Result
	}{
		"ports": {doctor.Ports(t.Context(), cfg), []doctor.Result{doctor.Broken, doctor.Sound, doctor.Sound}},
		"ways":  {doctor.Ways(t.Context(), cfg, nil), []doctor.Result{doctor.Sound, doctor.Warning, doctor.Sound}},
	} {
		if len(tc.found) != len(tc.want) {
			t.Fatalf("%s: %v", name, tc.found)
		}
		for i, want := range tc.want {
			if tc.found[i].Result != want {
				t.Errorf("%s: %+v, want %s", name, tc.found[i], want)
			}
		}
	}
	ways := doctor.Ways(t.Context(), cfg, map[string]string{taken: "node2", "127.0.0.1:1": "node3"})
	for i, want := range []string{"node2 at " + taken + " answers in", "node3", "node2 at " + taken + " takes"} {
		if !strings.Contains(ways[i].Message, want) {
			t.Errorf("got %q, want %q", ways[i].Message, want)
		}
	}
}

func TestDistance(t *testing.T) {
	t.Parallel()
	for trip, says := range map[time.Duration]string{time.Millisecond: "within", 302 * time.Millisecond: "within", time.Second: "move the nodes closer"} {
		if got := doctor.Distance("node2", trip); !strings.Contains(got.Message, says) || (got.Result == doctor.Sound) != (says == "within") {
			t.Errorf("%v: %+v, want %q", trip, got, says)
		}
	}
}

func TestTimingOfAnEarlierReleaseIsAWarning(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	if got := doctor.Patience(cfg); got != nil {
		t.Errorf("the defaults: %+v", got)
	}
	cfg.Lease.Duration = raftnode.QuickLeaseTiming().Duration
	if got := doctor.Patience(cfg); len(got) != 1 || got[0].Result != doctor.Warning || !strings.HasPrefix(got[0].Message, "lease.duration is 2.2s (default 20s), so") {
		t.Errorf("got %+v", got)
	}
}
