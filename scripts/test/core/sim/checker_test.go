package sim

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// TestTheCheckerSees runs histories in worlds that violate the assumptions behind every
// guarantee. A checker that reports nothing there proves nothing elsewhere.
func TestTheCheckerSees(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it searches through whole histories")
	}
	for _, world := range []struct {
		name   string
		first  int64 // seed of the first history; a later one may be the first with a report
		change func(*Options)
		says   []string // the checker must report one of these
	}{
		{"disks that acknowledge what they have not synced", 15, func(o *Options) { o.Liars = true }, []string{"G13:", "G2:", "G6:", "G8:"}},
		{"clocks that are off by more than the margin", 51, func(o *Options) { o.Drift = 0.6 }, []string{"G4:", "G3:"}},
		{"replication that stalls after a failed answer", 23, func(o *Options) { o.Sulking = true }, []string{"gave up waiting for"}},
	} {
		t.Run(world.name, func(t *testing.T) {
			t.Parallel()
			for seed := world.first; seed < world.first+200; seed++ {
				heard := hear(t, seed, world.change)
				if heard == "" {
					continue
				}
				for _, says := range world.says {
					if strings.Contains(heard, says) {
						t.Logf("seed %d: %s", seed, heard)
						return
					}
				}
			}
			t.Error("the checker reported nothing")
		})
	}
}

// hear runs one history and returns what the checker reports.
func hear(t *testing.T, seed int64, change func(*Options)) (said string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		listener := &listener{TB: t}
		var story sync.WaitGroup
		story.Go(func() { newStory(listener, seed, nil, change).run() }) // the history may end its goroutine, so it needs its own
		story.Wait()
		said = listener.text()
	})
	return said
}

// listener records test failures instead of failing the test.
type listener struct {
	testing.TB
	mu   sync.Mutex
	said []string
}

func (l *listener) hear(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.said = append(l.said, text)
}

func (l *listener) text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.said, "; ")
}

// Error implements [testing.TB].
func (l *listener) Error(args ...any) { l.hear(fmt.Sprint(args...)) }

// Errorf implements [testing.TB].
func (l *listener) Errorf(format string, args ...any) { l.hear(fmt.Sprintf(format, args...)) }

// Fatal implements [testing.TB].
func (l *listener) Fatal(args ...any) {
	l.Error(args...)
	l.FailNow()
}

// Fatalf implements [testing.TB].
func (l *listener) Fatalf(format string, args ...any) {
	l.Errorf(format, args...)
	l.FailNow()
}

// Failed implements [testing.TB].
func (l *listener) Failed() bool { return l.text() != "" }

// FailNow implements [testing.TB]. It ends the goroutine, but not the test.
func (l *listener) FailNow() { runtime.Goexit() }

// TestOneMemberAtATimeIsJudged checks that the array reports two members that do the same
// work at once.
func TestOneMemberAtATimeIsJudged(t *testing.T) {
	t.Parallel()
	now := func() time.Duration { return 0 }
	begins := func(a *Array, host, work string, late bool) {
		p := &process{node: host, clock: now, rate: 1, now: now, died: make(chan struct{})}
		c := &call{driver: &driver{array: a, host: host, agent: p}, host: host, kind: volumeCall, work: work}
		if late {
			c.driver.late.agent = p
		}
		a.g16OneWorker(c)
		a.inFlight[c] = struct{}{}
	}
	tests := map[string]struct {
		host, work string
		late       bool // the first member's process survives a kill
		wrong      bool
	}{
		"the same operation at another member":                     {host: "b", work: "creation of v", wrong: true},
		"another operation at another member":                      {host: "b", work: "deletion of v"},
		"the same operation again at one member":                   {host: "a", work: "creation of v"},
		"a call without an operation":                              {host: "b"},
		"the same operation, while the first call cannot be ended": {host: "b", work: "creation of v", late: true},
	}
	for name, test := range tests {
		a := newArray("c", newLeases(now, lease().Duration), NewCoverage())
		first := "creation of v"
		if test.work == "" {
			first = ""
		}
		begins(a, "a", first, test.late)
		begins(a, test.host, test.work, false)
		if said := a.Violations(); (len(said) > 0) != test.wrong {
			t.Errorf("%s: violations %q, want some: %v", name, said, test.wrong)
		}
	}
}

// TestRefusedPromotionHidesARecovery checks that a driver does not find the recovered deployment
// below the greater token of a promotion that was refused before the recovery.
func TestRefusedPromotionHidesARecovery(t *testing.T) {
	t.Parallel()
	a := newArray("c", newLeases(func() time.Duration { return 0 }, lease().Duration), NewCoverage())
	a.tokens.seen[a.promoted] = driverhost.Token{Epoch: 2, Claim: 94}
	a.tokens.shown[1] = driverhost.Token{Epoch: 1, Claim: 1000}
	d := &driver{array: a, host: "a", agent: &process{in: &incarnation{}}, found: map[uint64]uint64{}}
	d.look()
	a.leftBehindIsFenced(&call{driver: d, host: "a", kind: promoteCall, epoch: 2, claim: 153})
	if said := a.Violations(); len(d.found) > 0 || len(said) > 0 {
		t.Errorf("the driver found %v, violations %q", d.found, said)
	}
}

// TestDeploymentLeftBehindIsJudged checks that the array reports calls of a deployment that a
// recovery has left behind, but not a promotion that it claimed before.
func TestDeploymentLeftBehindIsJudged(t *testing.T) {
	t.Parallel()
	now := func() time.Duration { return 0 }
	const looked = 10 // log index at which the driver has seen that the recovered deployment uses the storage
	tests := map[string]struct {
		kind  callKind
		claim uint64
		then  callKind // a second call under the same claim
		wrong bool
	}{
		"a volume call": {kind: volumeCall, claim: looked - 1, wrong: true},
		"a promotion that was claimed after the look":  {kind: promoteCall, claim: looked + 1, wrong: true},
		"a promotion that was claimed before the look": {kind: promoteCall, claim: looked},
		"a volume call after such a promotion":         {kind: promoteCall, claim: looked, then: volumeCall},
	}
	for name, test := range tests {
		a := newArray("c", newLeases(now, lease().Duration), NewCoverage())
		a.tokens.shown[1] = driverhost.Token{Epoch: 2, Claim: 1000}
		left := &process{in: &incarnation{}}
		d := &driver{array: a, host: "a", agent: left, found: map[uint64]uint64{1: looked}}
		for _, kind := range []callKind{test.kind, test.then} {
			if kind != "" {
				a.leftBehindIsFenced(&call{driver: d, host: "a", kind: kind, epoch: 3, claim: test.claim})
			}
		}
		if said := a.Violations(); (len(said) > 0) != test.wrong {
			t.Errorf("%s: violations %q, want some: %v", name, said, test.wrong)
		}
	}
}

// TestOnlyASurveyMayPromoteBesideAnotherMember checks the one exception that G3 has.
func TestOnlyASurveyMayPromoteBesideAnotherMember(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		host          string
		survey, wrong bool
	}{
		"a failover":                 {host: "b", wrong: true},
		"a survey of the same one":   {host: "a", survey: true, wrong: true},
		"a survey of another member": {host: "b", survey: true},
	} {
		a := newArray("c", newLeases(func() time.Duration { return 0 }, lease().Duration), NewCoverage())
		d := &driver{array: a, agent: &process{in: &incarnation{}}}
		a.inFlight[&call{driver: d, host: "a", kind: volumeCall, epoch: 3}] = struct{}{}
		a.g3SingleSite(&call{driver: d, host: test.host, kind: promoteCall, epoch: 5, survey: test.survey})
		if said := a.Violations(); (len(said) > 0) != test.wrong {
			t.Errorf("%s: violations %q, want some: %v", name, said, test.wrong)
		}
	}
}
