package worker

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestTheForecastSaysWhenJournalsFillTheirPool(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	healthy := driverhost.TargetStats{Healthy: true, Lag: time.Second}
	for name, tc := range map[string]struct {
		target           driverhost.TargetStats
		growth, freeLoss uint64 // per minute
		free             uint64 // after an hour
		want             time.Duration
		wantFault        string
	}{
		"link outage":             {growth: gib, freeLoss: gib, free: 90 * gib, want: 90 * time.Minute, wantFault: "full in about 90 minutes"},
		"new data take space too": {growth: gib, freeLoss: 2 * gib, free: 600 * gib, want: 5 * time.Hour, wantFault: "full in about 5 hours"},
		"slow link":               {target: driverhost.TargetStats{Healthy: true, Lag: time.Hour}, growth: gib, free: 60 * gib, want: time.Hour, wantFault: "take 60.0 GiB"},
		"days are left":           {growth: gib, freeLoss: gib, free: 2880 * gib, want: 48 * time.Hour},
		"idle volumes":            {freeLoss: gib, free: gib},
		"replication keeps up":    {target: healthy, growth: gib, freeLoss: gib, free: gib},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var f journalForecast
			now := time.Unix(0, 0)
			for minute := range uint64(61) {
				now = now.Add(time.Minute)
				journals := []driverhost.JournalStats{{BackendID: "default", Bytes: minute * tc.growth, FreeBytes: tc.free + (60-minute)*tc.freeLoss}}
				f.note(now, &driverhost.Stats{Targets: []driverhost.TargetStats{tc.target}, Journals: journals})
			}
			if got := f.latest[0].UntilFull; got != tc.want {
				t.Errorf("full in %v, want %v", got, tc.want)
			}
			var message string
			for _, fault := range f.faults() {
				message += fault.Message
			}
			if !strings.Contains(message, tc.wantFault) || (message == "") != (tc.wantFault == "") {
				t.Errorf("got the fault %q, want %q", message, tc.wantFault)
			}
			if kept := len(f.samples["default"]); kept > 16 {
				t.Errorf("%d samples are kept for a window of 15 minutes", kept)
			}

			f.note(now.Add(time.Second), &driverhost.Stats{Targets: []driverhost.TargetStats{healthy}, Journals: []driverhost.JournalStats{{BackendID: "default", Bytes: 99 * gib, FreeBytes: gib}}})
			if len(f.faults()) > 0 {
				t.Errorf("the fault outlasts the outage: %+v", f.faults())
			}
		})
	}
}
