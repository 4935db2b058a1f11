package host_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

func TestG24_OnlyGuestsWithReplicatedVolumesPauseAndResume(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.addProcess("paused-by-its-owner", "other").paused = true
	s.runCutOff(300)
	s.wantWriters("scratch", "diskless")
	if !s.guest("db").paused {
		t.Error("the guard has stopped a process without a pause through libvirt")
	}

	s.guest("diskless").volumes = []string{"attached-during-the-cut"}
	s.runCutOff(6)
	s.wantWriters("scratch")

	s.restartGuard()
	s.run(2)
	s.wantWriters("db", "scratch", "diskless")
	if s.writes("paused-by-its-owner") {
		t.Error("the guard has resumed a guest that it had not paused")
	}
}

func TestG24_AnObservingGuardOnlyLogs(t *testing.T) {
	s := newScene(t, lease.Observe)
	var log strings.Builder
	s.Logger = hclog.New(&hclog.LoggerOptions{Output: &log})
	s.startGuard()
	s.runCutOff(300)
	s.wantWriters("db", "scratch", "diskless")
	if strings.Count(log.String(), `would pause guests: guests=["db"]`) != 1 || s.resetAt != 0 {
		t.Errorf("the watchdog resets at %v, and the log is %q", s.resetAt, log.String())
	}
}

func TestG24_TheFenceOutlastsTheSlowestReset(t *testing.T) {
	s := newScene(t, lease.Enforce)
	askedAt := s.uptime
	s.runCutOff(38)
	s.stallsFeed = true
	s.runCutOff(1)
	s.advance(18 * time.Second)
	_ = s.Feed()
	s.advance(19 * time.Second)
	s.killGuard()

	bound := lease.MaxStateAge + lease.Duration + 3*lease.WatchdogTimeout
	took := s.resetAt - askedAt
	if s.resets != 0 || took > bound || bound.Seconds()*(1+clockError) > lease.FenceWait.Seconds()*(1-clockError) {
		t.Errorf("the reset takes %v, its bound is %v, and the fence waits %v", took, bound, lease.FenceWait)
	}
}

func TestG24_AfterARebootGuestsWaitForTheGuard(t *testing.T) {
	s := newScene(t, lease.Enforce)
	startAll := func() {
		_ = s.startGuest("db", "replicated")
		_ = s.startGuest("diskless")
	}
	s.reboot()
	startAll()
	s.wantWriters()
	s.startGuard()
	s.runCutOff(100)
	startAll()
	s.wantWriters("diskless")
	s.run(1)
	startAll()
	s.wantWriters("db", "diskless")
}

func TestG24_AGuardThatLosesItsHookStopsCountingButStillPauses(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.noHook = true
	s.run(1)
	if report := s.guard.Report(); report.Enforcing || report.Problem != errBroken.Error() {
		t.Errorf("without the hook, the report is %+v", report)
	}
	s.runCutOff(100)
	s.wantWriters("scratch", "diskless")

	s.noHook = false
	s.run(2)
	if report := s.guard.Report(); !report.Enforcing || report.Problem != "" {
		t.Errorf("with the hook, the report is %+v", report)
	}
}

func TestG24_AQuorumRecoveryHoldsGuestsAndOutdatesOldNodes(t *testing.T) {
	s := newScene(t, lease.Enforce)
	leftBehind := s.order
	s.runCutOff(60)
	s.order.Version.Lineage++
	s.order.Hold = true
	s.run(60)
	s.wantWriters("scratch", "diskless")
	s.order.Hold = false
	s.setMode(lease.Enforce)
	s.wantWriters("db", "scratch", "diskless")
	s.order = leftBehind
	s.run(60)
	s.wantWriters("scratch", "diskless")
}

func TestG24_ALeaseNeedsAMajorityThatAgreesOnTheVoters(t *testing.T) {
	grants := lease.Grants{}
	add := func(node string, askedAt time.Duration, voters ...string) time.Duration {
		return grants.Add(lease.Answer{Node: node, Granted: true, Voters: voters}, askedAt)
	}
	got := []time.Duration{
		add("b", 1, "b", "d", "e"), add("d", 2, "a", "b", "c"), add("a", 3, "a", "b", "c"), add("c", 4, "a", "b", "c"),
		add("a", 5, "a", "b"), // half is no majority
	}
	if want := []time.Duration{0, 0, 0, 3 + lease.Duration, 0}; !slices.Equal(got, want) {
		t.Errorf("the leases end at %v, want %v", got, want)
	}
}

func TestAReleasedGuardMayBeKilled(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.setMode(lease.Observe)
	s.killGuard()
	s.run(300)
	s.wantWriters("db", "scratch", "diskless")
}

func TestAnOverrideResumesGuestsUntilTheHostHearsOfAFence(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.runCutOff(60)
	if err := s.SetOverride(true); err != nil {
		t.Fatal(err)
	}
	s.runCutOff(300)
	s.wantWriters("db", "scratch", "diskless")
	if s.guard.Report().Enforcing || s.resetAt != 0 {
		t.Error("the guard still enforces")
	}
	s.setMode(lease.Fenced)
	s.wantWriters("scratch", "diskless")
}

func TestBadConfigurationsNameTheirField(t *testing.T) {
	const named = "host: c1\ndeployment: d\n"
	for text, want := range map[string]string{
		"":                                     "host is missing",
		named:                                  "nodes has 0 entries",
		named + "nodes: ['https://a']":         "nodes[0]",
		named + "nodes: ['a:1']\nrun_dir: run": "absolute",
		named + "nodes: ['a:1']\nca: ca.pem":   "absolute",
		named + "nodes: ['a:1']\nwatchdog: /missing":   "watchdog: ",
		named + "nodes: ['a:1']\non_fence: [true now]": "separate items",
		named + "on_fence: true now":                   "a list is needed",
		named + "mode: enforce":                        "mode",
	} {
		path := filepath.Join(t.TempDir(), "guard.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, err := host.LoadConfig(path)
		if err == nil {
			err = cfg.Check()
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestACheckSaysThatAGuardWithoutAWatchdogCannotEnforce(t *testing.T) {
	for path, want := range map[string]string{
		"":          "no watchdog is configured",
		"/dev/null": "/dev/null is not a watchdog device",
		t.TempDir(): "is not a watchdog device",
	} {
		if err := (host.Config{Watchdog: path}).CheckWatchdog(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", path, err, want)
		}
	}
}

func TestAGuardRestartsDespiteATypoInItsConfiguration(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "guard.yaml")
	load := func(more string) (host.Config, error) {
		text := fmt.Sprintf("host: c1\ndeployment: d\nnodes: ['a:1']\nstate_dir: %[1]s/state\nrun_dir: %[1]s/run\ntoken_file: %[1]s/none\n", dir)
		if err := os.WriteFile(path, []byte(text+more), 0o600); err != nil {
			t.Fatal(err)
		}
		return host.LoadConfigOrLast(path)
	}
	start := func(cfg host.Config) lease.Report {
		ended, end := context.WithCancel(t.Context())
		end()
		m, errMachine := cfg.Machine(hclog.NewNullLogger())
		m.Hypervisor = newMachine()
		m.Processes = newMachine()
		errRun := host.Run(ended, cfg, m, host.NewClient(cfg, nil, m.Logger))
		g, errNew := host.New(m)
		if err := errors.Join(errMachine, errRun, errNew); err != nil {
			t.Fatal(err)
		}
		return g.Report()
	}

	if _, err := load("onfence: [typo]"); err == nil {
		t.Fatal("a guard that has never run accepts the typo")
	}
	valid, err := load("on_fence: [echo]")
	if err != nil || start(valid).Problem != "" {
		t.Fatalf("with a valid file: %v, %+v", err, start(valid))
	}
	last, err := load("onfence: [typo]")
	if err != nil || !slices.Equal(last.OnFence, valid.OnFence) {
		t.Fatalf("got %+v and %v, want the previous configuration", last, err)
	}
	if problem := start(last).Problem; !strings.Contains(problem, "onfence") || last.Check() == nil {
		t.Errorf("the problem is %q and the check returns %v, want the typo in both", problem, last.Check())
	}
}

func TestAGuardFindsALateTokenAndLogsWhyANodeRefusesIt(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"type": "about:blank", "detail": "No guard has this token."}`, http.StatusForbidden)
	}))
	defer node.Close()
	tokenFile := filepath.Join(t.TempDir(), "token")
	client := host.NewClient(host.Config{TokenFile: tokenFile, StateDir: t.TempDir()}, nil, hclog.NewNullLogger())
	for _, want := range []string{"is missing or empty: copy", "403 Forbidden: No guard has this token."} {
		if _, err := client.Ask(t.Context(), node.Listener.Addr().String(), lease.Request{}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if err := os.WriteFile(tokenFile, []byte("token"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTheCheckNeedsAMajorityThatAcceptsTheToken(t *testing.T) {
	voters := []string{"a", "b", "c"}
	for accepting := range 4 {
		var addresses []string
		var servers []*httptest.Server
		for i, name := range voters {
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if i >= accepting {
					w.WriteHeader(http.StatusForbidden)
				}
				_ = json.NewEncoder(w).Encode(lease.Answer{Node: name, Voters: voters, Addresses: addresses}) // the check shows a failure
			}))
			addresses = append(addresses, server.Listener.Addr().String())
			servers = append(servers, server)
		}
		for _, server := range servers {
			server.Start()
			t.Cleanup(server.Close)
		}
		cfg := host.Config{StateDir: t.TempDir(), TokenFile: filepath.Join(t.TempDir(), "token")}
		if err := os.WriteFile(cfg.TokenFile, []byte("token"), 0o600); err != nil {
			t.Fatal(err)
		}

		failures, err := host.NewClient(cfg, nil, hclog.NewNullLogger()).CheckNodes(t.Context(), addresses[:1])
		if (err == nil) != (accepting >= 2) || (len(failures) == 0) != (accepting == 3) {
			t.Errorf("%d voters accept the token: got %v, and the failures %v", accepting, err, failures)
		}
	}
}

func TestAnOrderThatPrecedesTheWatchdogIsNoProblem(t *testing.T) {
	s := newScene(t, lease.Observe)
	s.order.Mode = lease.Enforce
	s.order.Version.Index++
	s.guard.Receive(lease.Answer{Node: "a", Voters: []string{"a"}, Granted: true, State: s.order.Version, Order: &s.order}, s.uptime, nil)
	if err := s.guard.Reconcile(t.Context()); err != nil || s.guard.Report().Enforcing {
		t.Errorf("before the watchdog is armed: got %v and %+v, want no error and no enforcing", err, s.guard.Report())
	}
	s.run(1)
	if report := s.guard.Report(); !report.Enforcing {
		t.Errorf("with a watchdog: got %+v, want an enforcing guard", report)
	}
}
