package members

import (
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

var (
	midnight = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	inTime   = preflight.LagStep{State: preflight.LagOK, Peak: time.Second, MaxLoss: 10 * time.Second}
)

func second(n int) time.Time { return midnight.Add(time.Duration(n) * time.Second) }

// sample repeats a sample between two seconds after midnight.
func sample(s *siteLags, from, to int, step preflight.LagStep) {
	for at := second(from); at.Before(second(to)); at = at.Add(sampleLagsEvery) {
		s.addSample(at, step)
	}
}

func wantStates(t *testing.T, steps []preflight.LagStep, want ...preflight.LagState) {
	t.Helper()
	if !slices.EqualFunc(steps, want, func(step preflight.LagStep, state preflight.LagState) bool { return step.State == state }) {
		t.Errorf("got %+v, want the states %v", steps, want)
	}
}

func TestAnOutageCountsInEachOfItsMinutes(t *testing.T) {
	t.Parallel()
	s := newSiteLags(second(25))
	sample(s, 25, 110, inTime)
	sample(s, 110, 194, preflight.LagStep{State: preflight.LagInterrupted, Peak: -1, MaxLoss: inTime.MaxLoss})
	sample(s, 194, 300, inTime)
	const ok, out = preflight.LagOK, preflight.LagInterrupted
	wantStates(t, s.minutes.read(s.since, second(301)), ok, out, out, out, ok, ok)
	wantStates(t, s.hours.read(s.since, second(301)), out)
}

func TestOneGoodSampleMakesNoMinuteGood(t *testing.T) {
	t.Parallel()
	s := newSiteLags(midnight)
	sample(s, 0, 62, inTime)
	sample(s, 180, 240, inTime)
	const ok, unmeasured = preflight.LagOK, preflight.LagUnmeasured
	minutes := s.minutes.read(s.since, second(255))
	wantStates(t, minutes, ok, unmeasured, unmeasured, ok, unmeasured)
	wantStates(t, s.hours.read(s.since, second(255)), unmeasured)
	if minutes[2].MaxLoss != inTime.MaxLoss {
		t.Errorf("no RPO target judges the gap: %+v", minutes[2])
	}
}

func TestAMinuteKeepsTheTargetOfItsTime(t *testing.T) {
	t.Parallel()
	over := preflight.LagStep{State: preflight.LagOver, Peak: 20 * time.Second, MaxLoss: 10 * time.Second}
	raised := preflight.LagStep{State: preflight.LagOK, Peak: 20 * time.Second, MaxLoss: time.Hour}
	s := newSiteLags(midnight)
	sample(s, 0, 90, over)
	sample(s, 90, 180, raised)
	if got, want := s.minutes.read(s.since, second(179)), []preflight.LagStep{over, over, raised}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAnotherNodeFillsAGap(t *testing.T) {
	t.Parallel()
	ours := newSiteLags(midnight)
	sample(ours, 0, 90, inTime)
	theirs := newSiteLags(second(80))
	sample(theirs, 80, 180, inTime)
	now := second(179)
	for range 2 {
		ours.fillGaps(theirs.stored(now), now, now)
		wantStates(t, ours.minutes.read(ours.since, now), preflight.LagOK, preflight.LagOK, preflight.LagOK)
		wantStates(t, ours.hours.read(ours.since, now), preflight.LagOK)
	}
}

func TestADayOfLagsKeepsNothingOlder(t *testing.T) {
	t.Parallel()
	s := newSiteLags(midnight)
	sample(s, 0, 60, inTime)
	for age, wantPeak := range map[time.Duration]time.Duration{24*time.Hour - time.Second: time.Second, 24 * time.Hour: -1} {
		if got := s.minutes.read(s.since, midnight.Add(age)); len(got) != lagMinutes || got[0].Peak != wantPeak {
			t.Errorf("after %s: %d minutes, the first %+v", age, len(got), got[0])
		}
	}
}

func TestAnotherNodesOutageChangesNoSampledMinute(t *testing.T) {
	t.Parallel()
	ours := newSiteLags(midnight)
	sample(ours, 0, 120, inTime)
	theirs := newSiteLags(midnight)
	sample(theirs, 0, 60, preflight.LagStep{State: preflight.LagInterrupted, Peak: -1})
	sample(theirs, 60, 180, inTime)
	now := second(180)
	ours.fillGaps(theirs.stored(now), now, now)
	const ok = preflight.LagOK
	wantStates(t, ours.minutes.read(ours.since, now), ok, ok, ok, ok)
	wantStates(t, ours.hours.read(ours.since, now), ok)
}

// upgraded returns the history of a node that has left version 1 at a second, after it was saved and loaded again.
func upgraded(at int, minutes, hours []time.Duration) *siteLags {
	now := second(at)
	past := pastLags{Now: now, MinutePeaks: map[string][]time.Duration{"b": minutes}}
	if hours != nil {
		past.HourPeaks = map[string][]time.Duration{"b": hours}
	}
	first := newSiteLags(now)
	first.restore(past.bySite()["b"], now, now)
	again := newSiteLags(now)
	again.restore(first.stored(now), now, now)
	return again
}

func TestMigratedTimeWithoutALagIsNotUnmeasured(t *testing.T) {
	t.Parallel()
	const at = 2*3600 + 30
	minutes := append([]time.Duration{time.Second}, slices.Repeat([]time.Duration{-1}, 120)...)
	s := upgraded(at, minutes, []time.Duration{time.Second, -1, -1})
	sample(s, at, at+90, preflight.LagStep{State: preflight.LagInUse, Peak: -1})
	now := second(at + 89)
	wantStates(t, s.hours.read(s.since, now), preflight.LagOK, preflight.LagUnknown, preflight.LagInUse)
	wantStates(t, s.minutes.read(s.since, now)[119:], preflight.LagUnknown, preflight.LagInUse, preflight.LagInUse)
}

func TestTheStepOfTheUpgradeNeverMeetsTheTarget(t *testing.T) {
	t.Parallel()
	for peak, want := range map[time.Duration]preflight.LagStep{
		time.Minute: {State: preflight.LagOver, Peak: time.Minute, MaxLoss: inTime.MaxLoss},
		time.Second: {State: preflight.LagOK, Peak: time.Second},
	} {
		s := upgraded(30, []time.Duration{peak}, []time.Duration{peak})
		sample(s, 30, 120, inTime)
		if got := s.minutes.read(s.since, second(119)); !slices.Equal(got, []preflight.LagStep{want, inTime}) {
			t.Errorf("after a lag of %s, the minutes are %+v", peak, got)
		}
		if got := s.hours.read(s.since, second(119)); !slices.Equal(got, []preflight.LagStep{want}) {
			t.Errorf("after a lag of %s, the hours are %+v", peak, got)
		}
	}
}

func TestAHistoryWithoutHoursIsKept(t *testing.T) {
	t.Parallel()
	s := upgraded(90, []time.Duration{time.Minute, time.Second}, nil)
	want := []preflight.LagStep{{State: preflight.LagOK, Peak: time.Minute}}
	if got := s.hours.read(s.since, second(90)); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
