package fsm_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

const minute = 60 * second

// quota returns a command that any request may carry and whose effect is easy to see.
func quota(project string, most int64) fsm.Command {
	return fsm.SetQuota{ProjectID: project, Limits: []fsm.Limit{{Resource: fsm.ResourceVolumes, Max: most}}}
}

// allowed returns the limit of project p.
func (l *log) allowed() int64 {
	q, _ := l.s.Quota("p")
	most, _ := q.Limit(fsm.ResourceVolumes)
	return most
}

// others applies requests of other clients, spread over a time.
func (l *log) others(count int, over fsm.Time) {
	l.tb.Helper()
	for range count {
		l.now += over / fsm.Time(count)
		if err := l.request(fmt.Sprint("other", l.index), quota("other", 1)); err != nil {
			l.tb.Fatal(err)
		}
	}
}

// restart continues the log with a state restored from its snapshot.
func (l *log) restart() {
	l.tb.Helper()
	var snapshot bytes.Buffer
	if _, err := l.s.WriteTo(&snapshot); err != nil {
		l.tb.Fatal(err)
	}
	restored, err := fsm.ReadState(&snapshot)
	if err != nil {
		l.tb.Fatal(err)
	}
	if a, b := digestOf(l.tb, l.s), digestOf(l.tb, restored); a != b {
		l.tb.Errorf("a snapshot restores a different state: digest %x, want %x", a, b)
	}
	l.s = restored
}

func digestOf(tb testing.TB, s *fsm.State) [32]byte {
	tb.Helper()
	sum, err := s.Digest()
	if err != nil {
		tb.Fatal(err)
	}
	return sum
}

// For ten minutes a repeated request has no second effect, however many other requests
// there are.
func TestG7_RepeatsAreKnownForTenMinutes(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		meanwhile func(l *log)
		known     bool
	}{
		"at once":                             {func(*log) {}, true},
		"after 60,000 other requests":         {func(l *log) { l.others(60_000, 9*minute) }, true},
		"just before ten minutes have passed": {func(l *log) { l.others(600, 10*minute) }, true},
		"after an hour":                       {func(l *log) { l.others(3600, 60*minute) }, false},
		"after an hour without requests":      {func(l *log) { l.now += 60 * minute; l.others(1, 0) }, true},
		"a clock that is ahead":               {func(l *log) { l.now += 24 * 60 * minute; l.others(500, 9*minute) }, true},
		"a clock that goes back":              {func(l *log) { l.others(300, 5*minute); l.now -= 60 * minute; l.others(300, 4*minute) }, true},
		"leaders whose clocks disagree": {func(l *log) {
			for range 3 {
				l.now += 60 * minute
				l.others(100, 90*second)
				l.now -= 60 * minute
				l.others(100, 90*second)
			}
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLog(t)
			if err := l.request("mine", quota("p", 1)); err != nil {
				t.Fatal(err)
			}
			l.others(1, second)
			l.do(quota("p", 2)) // from another client, whose change must not be lost
			tc.meanwhile(l)
			l.restart()
			if err := l.request("mine", quota("p", 1)); err != nil {
				t.Fatal(err)
			}
			if want := map[bool]int64{true: 2, false: 1}[tc.known]; l.allowed() != want {
				t.Errorf("limit after the repeated request: %d, want %d", l.allowed(), want)
			}
		})
	}
}

// One key stands for one request. The state rejects another request with the same key,
// whichever client comes first.
func TestG7_AKeyThatIsReusedIsRefused(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	first, other := fsm.RequestID("key", "this"), fsm.RequestID("key", "that")
	if err := l.request(first, quota("p", 1)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := l.request(other, quota("p", 2)); fsm.CodeOf(err) != fsm.ErrReused {
			t.Errorf("the same key with another request: %v, want %v", err, fsm.ErrReused)
		}
		if l.allowed() != 1 {
			t.Errorf("the rejected request changed the quota to %d", l.allowed())
		}
		if err := l.request(first, quota("p", 3)); err != nil || l.allowed() != 1 {
			t.Errorf("first request repeated: %v, quota %d", err, l.allowed())
		}
		l.restart()
	}
	if seen, err := l.s.Repeated(other); !seen || fsm.CodeOf(err) != fsm.ErrReused {
		t.Errorf("Repeated = %t, %v", seen, err)
	}
	if seen, err := l.s.Repeated(fsm.RequestID("another", "this")); seen || err != nil {
		t.Errorf("Repeated of a new key = %t, %v", seen, err)
	}
}

// A rejected request stays rejected, even after its message is forgotten. The memory for
// refusals is bounded.
func TestG7_ARefusalIsAnsweredAgain(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	refused := func(id string) error { return l.request(id, fsm.ExtendVolume{ID: "v", Size: 2}) }
	first := refused("mine")
	if fsm.CodeOf(first) != fsm.ErrNotFound {
		t.Fatal(first)
	}
	l.do(fsm.RegisterService{Host: lone, Node: "node1"}, fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: lone}})
	l.finishOps(lone)
	if err := refused("mine"); err == nil || err.Error() != first.Error() {
		t.Errorf("repeated: %v, want %v", err, first)
	}
	for i := range 1<<14 + 1 {
		if err := l.request(fmt.Sprint("other", i), fsm.ExtendVolume{ID: "nowhere", Size: 2}); fsm.CodeOf(err) != fsm.ErrNotFound {
			t.Fatal(err)
		}
	}
	l.restart()
	if err := refused("mine"); fsm.CodeOf(err) != fsm.ErrNotFound {
		t.Errorf("repeated after its message was forgotten: %v, want %v", err, fsm.ErrNotFound)
	}
	if v, _ := l.s.Volume("v"); v.Size != 1 {
		t.Errorf("the repeated request extended the volume to %d", v.Size)
	}
}
