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
		"busy":                         {8 * mib, 8 * mib, 400},
		"very busy":                    {900 * mib, 8 * mib, 800},
		"busy, and never collected":    {900 * mib, 0, 1600},
		"busy, with a million volumes": {900 * mib, 500 * mib, 100},
	} {
		if got := garbagePercent(allowance(0, tc.perSecond), tc.live); got != tc.want {
			t.Errorf("%s: GOGC %d, want %d", name, got, tc.want)
		}
	}
}

func TestTheAllowanceOutlastsAPauseButNotFiveIdleMinutes(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	after := func(idleSeconds int) int {
		allowed := allowance(0, 900*mib)
		for range idleSeconds {
			allowed = allowance(allowed, mib)
		}
		return garbagePercent(allowed, 4*mib)
	}
	if pause, idle := after(60), after(300); pause != 900 || idle != 100 {
		t.Errorf("GOGC %d after an idle minute and %d after five, want 900 and 100", pause, idle)
	}
}
