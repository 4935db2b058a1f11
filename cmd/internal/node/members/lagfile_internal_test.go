package members

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// keeping runs a node's [Members.KeepLags] on a directory while do runs, and returns the node's log.
func keeping(t *testing.T, dir string, do func(*Members)) string {
	t.Helper()
	var log bytes.Buffer
	m := &Members{logger: hclog.New(&hclog.LoggerOptions{Output: &log})}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- m.KeepLags(ctx, dir) }()
	synctest.Wait()
	do(m)
	stop()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	return log.String()
}

func measure(m *Members, lag time.Duration) {
	m.history.addSample("c", "site-b", time.Now(), preflight.LagStep{State: preflight.LagOK, Peak: lag})
}

// peaks returns the lags of site-b, with -1 for a gap.
func peaks(bySite map[string][]preflight.LagStep) (all []time.Duration) {
	for _, step := range bySite["site-b"] {
		all = append(all, max(step.Peak, -1))
	}
	return all
}

func TestThirtyDaysOfLagsOutlastRestartsAndNothingOlderDoes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		keeping(t, dir, func(m *Members) {
			measure(m, time.Second)
			time.Sleep(time.Minute)
			measure(m, 9*time.Second)
			time.Sleep(saveLagsEvery)
			if _, err := os.Stat(filepath.Join(dir, lagFileName)); err != nil {
				t.Errorf("a crash would lose the history: %v", err)
			}
		})
		time.Sleep(2 * time.Hour)
		keeping(t, dir, func(m *Members) {
			measure(m, 2*time.Second)
			if got, want := peaks(m.HourlyLags("c", time.Now())), []time.Duration{9 * time.Second, -1, 2 * time.Second}; !slices.Equal(got, want) {
				t.Errorf("hours: got %v, want %v", got, want)
			}
			if got := peaks(m.Lags("c", time.Now())); len(got) != 127 || got[0] != time.Second {
				t.Errorf("minutes: got %v", got)
			}
		})
		time.Sleep(30*24*time.Hour - time.Hour)
		keeping(t, dir, func(m *Members) {
			if got := peaks(m.HourlyLags("c", time.Now())); len(got) != lagHours || slices.Max(got) != 2*time.Second {
				t.Errorf("after 30 days: %d hours, up to %s", len(got), slices.Max(got))
			}
			if left := m.history.dropExpired(time.Now().Add(time.Hour)); len(left) > 0 {
				t.Errorf("an hour later, the history still has %v", left)
			}
		})
	})
}

func TestReleasedHistoriesOfLagsOpen(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"2084af5c", "84f3403d"} {
		t.Run(release, func(t *testing.T) { openReleasedLags(t, release) })
	}
}

// The code of the release wrote its history. It measured 1 s in the first minute of the simulated clock, 9 s in the
// second, and 2 s two hours later.
func openReleasedLags(t *testing.T, release string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", release))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2*time.Hour + time.Minute)
		check := func(m *Members) {
			if got, want := peaks(m.HourlyLags("c", time.Now())), []time.Duration{9 * time.Second, -1, 2 * time.Second}; !slices.Equal(got, want) {
				t.Errorf("hours: got %v, want %v", got, want)
			}
			minutes := slices.Concat([]time.Duration{time.Second, 9 * time.Second}, slices.Repeat([]time.Duration{-1}, 119), []time.Duration{2 * time.Second})
			if got := peaks(m.Lags("c", time.Now())); !slices.Equal(got, minutes) {
				t.Errorf("minutes: got %v, want %v", got, minutes)
			}
			if got, want := m.Lags("c", time.Now())["site-b"][1], (preflight.LagStep{State: preflight.LagOK, Peak: 9 * time.Second}); got != want {
				t.Errorf("the second minute: got %+v, want %+v", got, want)
			}
		}
		if log := keeping(t, dir, check); log != "" {
			t.Errorf("the node has logged %q", log)
		}

		// The node has saved it in the current version.
		if log := keeping(t, dir, check); log != "" {
			t.Errorf("after the migration, the node has logged %q", log)
		}
	})
}

func TestNoFileOfLagsStopsANode(t *testing.T) {
	t.Parallel()
	const first = `{"version":1,"clusters":{"c":{"now":"2000-01-01T00:00:00Z","by_site":{"site-b":[7000000000]},"hours_by_site":{"site-b":[7000000000]}}}}`
	for name, try := range map[string]struct {
		content, warning string
		peak             time.Duration
		isKept           bool
	}{
		"version 1":     {content: first, peak: 7 * time.Second},
		"cut short":     {content: first[:60], warning: "damaged", peak: time.Second},
		"empty":         {warning: "damaged", peak: time.Second},
		"without times": {content: `{"version":1,"clusters":{"c":{"hours_by_site":{"site-b":[7000000000]}}}}`, peak: time.Second},
		"too new":       {content: `{"version":3,"clusters":[]}`, warning: "a later release", peak: time.Second, isKept: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				path := filepath.Join(t.TempDir(), lagFileName)
				if err := os.WriteFile(path, []byte(try.content), 0o600); err != nil {
					t.Fatal(err)
				}
				log := keeping(t, filepath.Dir(path), func(m *Members) {
					measure(m, time.Second)
					if got := peaks(m.HourlyLags("c", time.Now())); !slices.Equal(got, []time.Duration{try.peak}) {
						t.Errorf("got %v, want %s", got, try.peak)
					}
				})
				if !strings.Contains(log, try.warning) || (log == "") != (try.warning == "") {
					t.Errorf("got the log %q, want %q", log, try.warning)
				}
				after, err := os.ReadFile(path)
				if err != nil || (try.isKept && string(after) != try.content) || (!try.isKept && !strings.Contains(string(after), `"now":"2000-`)) {
					t.Errorf("afterwards, the file has %q, %v", after, err)
				}
			})
		})
	}
}
