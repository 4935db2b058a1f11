package bench_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var previous = flag.String("previous", "", "an earlier lockstep, as the baseline")

// memorySpread covers how much the memory of one program differs between two starts.
const memorySpread = 1.07

// BenchmarkIdle measures what three nodes with the default settings and the file driver take
// while nothing happens. Each iteration lasts for ten seconds. The nodes of -previous run in
// the same seconds, as the baseline. See make bench-idle.
func BenchmarkIdle(b *testing.B) {
	all := []*deployment{start(b, setup{files: true})}
	if *previous != "" {
		all = append(all, start(b, setup{files: true, program: *previous}))
	}
	<-time.After(10 * time.Second) // the work of the start is over then
	var shares []func() float64
	for _, d := range all {
		shares = append(shares, d.watchProcessor(b))
	}
	for b.Loop() {
		<-time.After(10 * time.Second)
	}
	for _, m := range []struct {
		unit  string
		below float64 // times the baseline
		of    func(i int) float64
	}{
		{"%-of-a-core", 1, func(i int) float64 { return shares[i]() }},
		{"MiB-PSS", memorySpread, func(i int) float64 { return all[i].memory(b, "Pss") }},
		{"MiB-private", memorySpread, func(i int) float64 { return all[i].memory(b, "Pss_Anon") }},
	} {
		got := m.of(0)
		b.ReportMetric(got, m.unit)
		if len(all) == 1 {
			continue
		}
		baseline := m.of(1)
		b.ReportMetric(baseline, m.unit+"-baseline")
		b.Logf("%s: %.1f, baseline %.1f", m.unit, got, baseline) // a failed benchmark reports no metric
		if got >= m.below*baseline {
			b.Errorf("%s: want less than %.1f", m.unit, m.below*baseline)
		}
	}
}

// memory adds up a line of smaps_rollup over all processes, in MiB.
func (d *deployment) memory(b *testing.B, line string) float64 {
	b.Helper()
	return float64(sum(b, d.processes(b), "smaps_rollup", line+`: +(\d+)`)) / 1024
}

// watchProcessor returns a function that gives the percentage of a core that all processes have
// taken since.
func (d *deployment) watchProcessor(b *testing.B) (share func() float64) {
	b.Helper()
	processes := d.processes(b)
	used := func() time.Duration { return time.Duration(sum(b, processes, "task/*/schedstat", `^(\d+)`)) }
	before, began := used(), time.Now()
	return func() float64 { return 100 * (used() - before).Seconds() / time.Since(began).Seconds() }
}

// processes returns the ids of the agents and their drivers.
func (d *deployment) processes(b *testing.B) (pids []string) {
	b.Helper()
	for _, node := range d.Nodes {
		for _, pid := range append(devcluster.Children(node.PID()), node.PID()) {
			pids = append(pids, strconv.Itoa(pid))
		}
	}
	return pids
}

// sum adds up the first number that an expression finds in each of some files of processes.
func sum(b *testing.B, pids []string, files, number string) (total int) {
	b.Helper()
	for _, pid := range pids {
		for _, text := range readProc(b, pid, files) {
			found := regexp.MustCompile(number).FindStringSubmatch(text)
			if found == nil {
				b.Fatalf("%s of process %s does not match %s", files, pid, number)
			}
			n, err := strconv.Atoi(found[1])
			must(b, err)
			total += n
		}
	}
	return total
}

func readProc(b *testing.B, pid, files string) (texts []string) {
	b.Helper()
	paths, err := filepath.Glob(fmt.Sprintf("/proc/%s/%s", pid, files))
	if len(paths) == 0 {
		b.Fatalf("process %s has no %s: %v", pid, files, err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		must(b, err)
		texts = append(texts, string(text))
	}
	return texts
}
