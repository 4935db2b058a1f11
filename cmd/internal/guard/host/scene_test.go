package host_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// scene is a machine with one voter, and the guests "db", "scratch" and "diskless".
type scene struct {
	*testing.T
	*machine

	order     lease.Order
	cut       bool
	evacuated []string // the guests whose volumes the voter refuses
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
			s.answer()
		}
		_ = s.guard.TendWatchdog()
		s.reconcile(s.Context())
	}
}

func (s *scene) answer() {
	uses := s.guard.Uses()
	s.guard.Receive(lease.Answer{
		Node: "a", Voters: []string{"a"}, Granted: s.order.Mode != lease.Fenced, State: s.order.Version, Order: &s.order,
		Refused: slices.DeleteFunc(slices.Clone(uses), func(use lease.Use) bool { return !slices.Contains(s.evacuated, use.Guest) }),
	}, s.uptime, uses)
}

func (s *scene) runCutOff(seconds int) {
	s.cut = true
	s.run(seconds)
	s.cut = false
}

func (s *scene) restartGuard() {
	s.killGuard()
	s.startGuard()
}

// stopGuard ends the guard as systemd does.
func (s *scene) stopGuard() error {
	defer s.killGuard()
	return s.guard.Stop(s.Context())
}

func (s *scene) wantWriters(want ...string) {
	s.Helper()
	got := slices.DeleteFunc([]string{"db", "scratch", "diskless"}, func(id string) bool { return !s.writes(id) })
	if !slices.Equal(got, want) {
		s.Fatalf("the writers are %v, want %v; the problem is %q", got, want, s.guard.Report().Problem)
	}
}

func (s *scene) wantResets(want int) {
	s.Helper()
	if s.resets != want {
		s.Fatalf("the host was reset %d times, want %d", s.resets, want)
	}
}

// wantProblem wants no problem if the text is empty.
func (s *scene) wantProblem(text string) {
	s.Helper()
	if got := s.guard.Report().Problem; !strings.Contains(got, text) || (text == "" && got != "") {
		s.Fatalf("the problem is %q, want %q", got, text)
	}
}

func (s *scene) counts() bool { return s.guard.Report().Enforcing }

func (s *scene) hasObeyed() bool { return s.guard.Report().Obeyed == s.order.Version }

// rehearse lets the guard work on a request for a while, and returns the result.
func (s *scene) rehearse(meanwhile func()) (host.Rehearsal, error) {
	s.Helper()
	requestedAt, err := s.RequestRehearsal()
	if err != nil {
		s.Fatal(err)
	}
	meanwhile()
	s.run(120)
	return s.AwaitRehearsal(s.Context(), requestedAt)
}
