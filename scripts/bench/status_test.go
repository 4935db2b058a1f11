package bench_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// BenchmarkStatus compares the command status and the web overview with those of -previous, each on its own
// deployment with 100,000 volumes. The two take turns. See make bench-status.
func BenchmarkStatus(b *testing.B) {
	const volumes = 100_000
	if *previous == "" {
		b.Skip("needs -previous")
	}
	for _, attached := range []int{volumes / 2, 0} {
		b.Run(fmt.Sprint("attached=", attached), func(b *testing.B) {
			now := start(b, setup{})
			before := start(b, setup{program: *previous})
			for _, d := range []*deployment{now, before} {
				backup, _ := d.backupWith(b, volumes, attached)
				d.restoreBackup(b, backup)
			}
			compareScreens(b, fmt.Sprintf(" of %d protected", volumes), now, before)
		})
	}
}

// compareScreens fails unless the first deployment shows its count in time. Such a screen says counted.
func compareScreens(b *testing.B, counted string, now, before *deployment) {
	b.Helper()
	const atMost = 1.5 // times the baseline
	nodes := map[*deployment]*devcluster.Agent{now: now.follower(), before: before.follower()}
	screens := map[string]func(*deployment) string{
		"status":   func(d *deployment) string { return d.Run(nodes[d], "status") },
		"overview": func(d *deployment) string { return d.overview(b, nodes[d]) },
	}
	now.Await("the volumes are counted", func() error {
		if screen := screens["status"](now); !strings.Contains(screen, counted) {
			return errors.New(screen)
		}
		return nil
	})

	took := map[string][]time.Duration{}
	baseline := map[string][]time.Duration{}
	for b.Loop() {
		for name, show := range screens {
			began := time.Now()
			show(before)
			baseline[name] = append(baseline[name], time.Since(began))

			began = time.Now()
			screen := show(now)
			took[name] = append(took[name], time.Since(began))
			if !strings.Contains(screen, counted) {
				b.Fatalf("%s lacks the count:\n%s", name, screen)
			}
		}
	}
	for name := range screens {
		report(b, "ms-"+name, median(took[name]))
		report(b, "ms-"+name+"-baseline", median(baseline[name]))
		b.Logf("%s: %s, baseline %s", name, median(took[name]), median(baseline[name])) // a failed benchmark reports no metric
		if ratio := float64(median(took[name])) / float64(median(baseline[name])); ratio > atMost {
			b.Errorf("%s takes %.2f times as long as the baseline, want at most %.1f", name, ratio, atMost)
		}
	}
}

func (d *deployment) overview(b *testing.B, n *devcluster.Agent) string {
	b.Helper()
	req, err := http.NewRequestWithContext(d.Context(), http.MethodGet, "http://"+n.API+"/ui", http.NoBody)
	must(b, err)
	resp, err := http.DefaultClient.Do(req)
	must(b, err)
	body, err := io.ReadAll(resp.Body)
	must(b, errors.Join(err, resp.Body.Close()))
	if resp.StatusCode != http.StatusOK {
		b.Fatalf("%s: %s", resp.Status, body)
	}
	return string(body)
}
