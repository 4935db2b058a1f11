package host_test

import (
	"context"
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

// scene is a machine with one voter, and the guests "db", "scratch" and "diskless".
type scene struct {
	*testing.T
	*machine

	order lease.Order
	cut   bool
}

func newScene(t *testing.T, mode lease.Mode) *scene {
	s := &scene{T: t, machine: newMachine(), order: lease.Order{Exempt: []string{"plain"}}}
	s.setMode(mode)
	err := errors.Join(s.startGuest("db", "plain", "replicated"), s.startGuest("scratch", "plain"), s.startGuest("diskless"))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *scene) setMode(mode lease.Mode) {
	s.order.Mode = mode
	s.order.Version.Index++
	s.run(3)
}

// run ignores errors, because the tests look at their effects.
func (s *scene) run(seconds int) {
	for range seconds {
		s.advance(time.Second)
		if s.guard == nil {
			continue
		}
		if !s.cut {
			s.guard.Receive(lease.Answer{
				Node: "a", Voters: []string{"a"}, Granted: s.order.Mode != lease.Fenced, State: s.order.Version, Order: &s.order,
			}, s.uptime)
		}
		_ = s.guard.TendWatchdog()
		_ = s.guard.Reconcile(s.Context())
	}
}

func (s *scene) runCutOff(seconds int) {
	s.cut = true
	s.run(seconds)
	s.cut = false
}

func (s *scene) wantWriters(want ...string) {
	s.Helper()
	got := slices.DeleteFunc([]string{"db", "scratch", "diskless"}, func(id string) bool { return !s.writes(id) })
	if !slices.Equal(got, want) {
		s.Fatalf("the writers are %v, want %v", got, want)
	}
}

func TestG24_OnlyGuestsWithReplicatedVolumesPauseAndResume(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.guests = append(s.guests, host.Guest{ID: "paused by its owner", Volumes: []string{"other"}, Paused: true})
	s.runCutOff(300)
	s.wantWriters("scratch", "diskless")

	s.guest("diskless").Volumes = []string{"attached during the cut"}
	s.runCutOff(1)
	s.wantWriters("scratch")

	s.killGuard()
	s.startGuard()
	s.run(2)
	s.wantWriters("db", "scratch", "diskless")
	if s.writes("paused by its owner") {
		t.Error("the guard has resumed a guest that it had not paused")
	}
}

func TestG24_OnlyASuccessfulPausePostponesTheReset(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		s := newScene(t, lease.Enforce)
		s.pauseHangs = hangs
		s.runCutOff(40)
		s.libvirtDown = true
		s.runCutOff(25)
		if (s.resets > 0) != hangs {
			t.Errorf("the pause hangs: %t; %d resets", hangs, s.resets)
		}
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

func TestG24_AFenceIsConfirmedOnceTheGuestsAreDestroyed(t *testing.T) {
	s := newScene(t, lease.Enforce)
	s.libvirtDown = true
	s.setMode(lease.Fenced)
	if s.guard.Report().Obeyed == s.order.Version {
		t.Fatal("the guard confirms while its guest exists")
	}
	s.libvirtDown = false
	s.run(100)
	s.wantWriters("scratch", "diskless")
	if s.guest("db") != nil || s.guard.Report().Obeyed != s.order.Version || s.retired != 1 {
		t.Errorf("guests %v, report %v, retired %d times", s.guests, s.guard.Report(), s.retired)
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

func TestG24_AGuardWithoutAWatchdogDoesNotEnforce(t *testing.T) {
	s := newScene(t, lease.Observe)
	s.noWatchdog = true
	s.setMode(lease.Enforce)
	if report := s.guard.Report(); report.Enforcing || report.Problem != errBroken.Error() {
		t.Errorf("the report is %+v", report)
	}
	s.runCutOff(100)
	s.wantWriters("db", "scratch", "diskless")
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

func TestG24_AGuardWithoutAHookOrLibvirtDoesNotBeginToEnforce(t *testing.T) {
	for _, lacksHook := range []bool{false, true} {
		s := newScene(t, lease.Observe)
		s.noHook = lacksHook
		s.libvirtDown = !lacksHook
		s.setMode(lease.Enforce)
		if report := s.guard.Report(); report.Enforcing || report.Problem != errBroken.Error() {
			t.Errorf("the hook is missing: %t, and the report is %+v", lacksHook, report)
		}
		s.runCutOff(100)
		s.wantWriters("db", "scratch", "diskless")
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
		errRun := host.Run(ended, cfg, m, host.NewClient(cfg, nil))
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
	client := host.NewClient(host.Config{TokenFile: tokenFile}, nil)
	for _, want := range []string{"is missing or empty: copy", "403 Forbidden: No guard has this token."} {
		if _, err := client.Ask(t.Context(), node.Listener.Addr().String(), lease.Report{}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if err := os.WriteFile(tokenFile, []byte("token"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnObservingGuardReportsThatLibvirtFails(t *testing.T) {
	s := newScene(t, lease.Observe)
	for _, down := range []bool{true, false} {
		s.libvirtDown = down
		s.run(90)
		if problem := s.guard.Report().Problem; (problem != "") != down {
			t.Errorf("libvirt is down: %t, and the problem is %q", down, problem)
		}
	}
}

func TestAnOrderThatPrecedesTheWatchdogIsNoProblem(t *testing.T) {
	s := newScene(t, lease.Observe)
	s.order.Mode = lease.Enforce
	s.order.Version.Index++
	s.guard.Receive(lease.Answer{Node: "a", Voters: []string{"a"}, Granted: true, State: s.order.Version, Order: &s.order}, s.uptime)
	if err := s.guard.Reconcile(t.Context()); err != nil || s.guard.Report().Enforcing {
		t.Errorf("before the watchdog is armed: got %v and %+v, want no error and no enforcing", err, s.guard.Report())
	}
	s.run(1)
	if report := s.guard.Report(); !report.Enforcing {
		t.Errorf("with a watchdog: got %+v, want an enforcing guard", report)
	}
}
