package bench_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// BenchmarkManyFiles measures what grows with the empty volumes of the file driver: both kinds of
// failover, with the old site up, pages of the list, and the idle load. The baselines are the least
// that a failover and a round of replication ask of the file system.
func BenchmarkManyFiles(b *testing.B) {
	for _, volumes := range []int{1000, 10_000} {
		b.Run(fmt.Sprintf("volumes=%d", volumes), func(b *testing.B) {
			d := start(b, setup{files: true, logs: b.ArtifactDir()})
			d.fill(b, volumes)
			for b.Loop() {
				for _, to := range [][2]string{{"site-b", client.Planned}, {"default", client.Forced}} {
					d.awaitReplicas(to[0])
					report(b, "ms-"+to[1], d.failover(b, to[0], to[1]))
				}
				// The files of the site that was just left are no replicas yet.
				report(b, "ms-forced-at-once", max(d.failover(b, "site-b", client.Forced), d.failover(b, "default", client.Forced)))
			}
			d.awaitReplicas("site-b")
			report(b, "ms-by-name", d.page(b, "?name=v7", 1))
			report(b, "ms-by-status", d.page(b, "?status=error", 0))
			report(b, "ms-sorted", d.page(b, "?sort=name:asc&limit=100", 100))
			share := d.watchProcessor(b)
			<-time.After(10 * time.Second)
			b.ReportMetric(share(), "%-of-a-core")
			report(b, "ms-files-baseline", d.changeFiles(b, volumes))
			report(b, "ms-look-baseline", d.lookAtFiles(b))
		})
	}
}

var fileCount = flag.Int("files", 10_000, "volumes in BenchmarkPlannedFiles")

// BenchmarkPlannedFiles compares planned failovers of empty files with those of -previous. The two
// deployments take turns. See make bench-files.
func BenchmarkPlannedFiles(b *testing.B) {
	const atMost = 1.5 // times the baseline
	if *previous == "" {
		b.Skip("needs -previous")
	}
	all := []*deployment{start(b, setup{files: true}), start(b, setup{files: true, program: *previous})}
	for _, d := range all {
		d.fill(b, *fileCount)
	}
	took, next := make([][]time.Duration, len(all)), []string{"site-b", "site-b"}
	for b.Loop() {
		for _, from := range []string{"default", "site-b"} {
			for i, d := range all {
				all[1-i].awaitReplicas(next[1-i]) // or the work after its failover would count here
				d.awaitReplicas(next[i])
				took[i], next[i] = append(took[i], d.failover(b, next[i], client.Planned)), from
			}
		}
	}
	middle := func(i int) time.Duration { return slices.Sorted(slices.Values(took[i]))[len(took[i])/2] }
	report(b, "ms-planned", middle(0))
	report(b, "ms-planned-baseline", middle(1))
	b.Logf("%v, baseline %v", took[0], took[1]) // a failed benchmark reports no metric
	if ratio := float64(middle(0)) / float64(middle(1)); ratio > atMost {
		b.Errorf("%.2f times the baseline, want at most %.1f", ratio, atMost)
	}
}

// statsAge is more than the age of a member's last measurement.
const statsAge = 3 * time.Second

// awaitReplicas waits for a complete round of replication to a site that begins after the call.
func (d *deployment) awaitReplicas(site string) {
	d.Helper()
	began := time.Now()
	d.Await(site+" follows", func() error {
		cl, err := d.client.Cluster(d.Context(), clusterName)
		for _, r := range cl.Replication {
			lag, unknown := time.ParseDuration(r.Lag)
			if r.BackendID == site && r.Healthy && unknown == nil && lag+statsAge < time.Since(began) {
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("%+v", cl.Replication))
	})
}

// changeFiles returns how long it takes to make files read-only, and to move as many others and make
// them writable.
func (d *deployment) changeFiles(b *testing.B, n int) time.Duration {
	b.Helper()
	must(b, errors.Join(os.Mkdir(d.Path("old"), 0o700), os.Mkdir(d.Path("copies"), 0o700), os.Mkdir(d.Path("new"), 0o700)))
	file := func(dir string, i int) string { return d.Path(dir, fmt.Sprintf("volume-%036d", i)) }
	for i := range n {
		must(b, errors.Join(os.WriteFile(file("old", i), nil, 0o600), os.WriteFile(file("copies", i), nil, 0o400)))
	}
	began := time.Now()
	for i := range n {
		must(b, errors.Join(os.Chmod(file("old", i), 0o400), os.Rename(file("copies", i), file("new", i)), os.Chmod(file("new", i), 0o600)))
	}
	return time.Since(began)
}

// lookAtFiles returns how long it takes to open each file that changeFiles has moved, and to read its times.
func (d *deployment) lookAtFiles(b *testing.B) time.Duration {
	b.Helper()
	began := time.Now()
	files, err := os.ReadDir(d.Path("new"))
	must(b, err)
	for _, file := range files {
		f, err := os.Open(d.Path("new", file.Name()))
		must(b, err)
		_, err = f.Stat()
		must(b, errors.Join(err, f.Close()))
	}
	return time.Since(began)
}
