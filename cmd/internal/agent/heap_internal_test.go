package agent

import "testing"

func TestOnlyASmallBusyNodeKeepsMoreGarbage(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	for name, tc := range map[string]struct {
		perSecond, live uint64
		want            int
	}{
		"idle":                         {mib, 4 * mib, 100},
		"busy":                         {32 * mib, 8 * mib, 400},
		"very busy":                    {900 * mib, 8 * mib, 800},
		"busy, and never collected":    {900 * mib, 0, 1600},
		"busy, with a million volumes": {900 * mib, 500 * mib, 100},
	} {
		if got := garbagePercent(recentPeak(0, tc.perSecond), tc.live); got != tc.want {
			t.Errorf("%s: GOGC %d, want %d", name, got, tc.want)
		}
	}
}

func TestTheAllowanceOutlastsAPauseButNotAnIdleMinute(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	after := func(idleSeconds int) int {
		peak := recentPeak(0, 900*mib)
		for range idleSeconds {
			peak = recentPeak(peak, mib)
		}
		return garbagePercent(peak, 4*mib)
	}
	if pause, minute := after(10), after(60); pause != 800 || minute != 100 {
		t.Errorf("GOGC %d after ten idle seconds and %d after sixty, want 800 and 100", pause, minute)
	}
}
