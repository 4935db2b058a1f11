package bench_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// BenchmarkIdle measures what three nodes with the default settings and the file driver take
// while nothing happens. Each iteration lasts for ten seconds.
func BenchmarkIdle(b *testing.B) {
	d := start(b, setup{files: true})
	<-time.After(10 * time.Second) // the work of the start is over then
	var total float64
	for b.Loop() {
		total += d.idle(b)
	}
	b.ReportMetric(total/float64(b.N), "%-of-a-core")
	processes := d.processes(b)
	b.ReportMetric(float64(sum(b, processes, "smaps_rollup", `Pss: +(\d+)`))/1024, "MiB-PSS")
	b.ReportMetric(float64(sum(b, processes, "smaps_rollup", `Pss_Anon: +(\d+)`))/1024, "MiB-private")
}

// idle returns the percentage of a core that all processes take over ten seconds.
func (d *deployment) idle(b *testing.B) float64 {
	b.Helper()
	processes := d.processes(b)
	before, began := sum(b, processes, "task/*/schedstat", `^(\d+)`), time.Now()
	<-time.After(10 * time.Second)
	used := time.Duration(sum(b, processes, "task/*/schedstat", `^(\d+)`) - before)
	return 100 * used.Seconds() / time.Since(began).Seconds()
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
