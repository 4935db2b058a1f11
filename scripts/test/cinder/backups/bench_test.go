//go:build backups

package backups_test

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var gib = flag.Int64("gib", 1, "size of the benchmark's volume")

// BenchmarkBesideCinder times Lockstep's whole commands against Cinder's posix driver without its service.
func BenchmarkBesideCinder(b *testing.B) {
	for _, compression := range []string{"zlib", "zstd"} {
		b.Run(compression, func(b *testing.B) {
			l := newLab(b, setup{kind: "directory", compression: compression})
			cinder := l.startCinder("cinder.backup.drivers.posix.PosixBackupDriver")
			id := l.typed(fmt.Sprint("volume create --wait --type __DEFAULT__ --size ", *gib))
			source, idle := l.address(id), l.peakMiB()
			l.fill(id)
			for b.Loop() {
				var ours string
				theirs := &backupstore.Backup{ID: uuid.NewString(), VolumeID: id, Size: *gib << 30}
				race(b, "backup", 1, func() { ours = l.typed("volume backup create --wait " + id) }, func() { cinder("save", compression, theirs, source) })
				race(b, "restore", 1, func() { ours = l.typed("volume backup restore --wait " + ours) }, func() { cinder("restore", "", theirs, l.emptyFile(theirs.Size)) })
				l.same(source, l.address(ours))
			}
			checkJobMemory(b, l.peakMiB()-idle)
		})
	}
}

// BenchmarkIncrementBesideCinder changes a hundredth of a volume on Ceph, in 100 places of each GiB. Both
// sides then build on the same full backup.
func BenchmarkIncrementBesideCinder(b *testing.B) {
	l := newLab(b, setup{kind: "directory", driver: "ceph", compression: "zstd"})
	id := l.typed(fmt.Sprint("volume create --wait --type __DEFAULT__ --size ", *gib))
	l.fill(id)
	full, service := l.exported(l.typed("volume backup create --wait " + id))
	var places []int64
	for i := range 100 * *gib {
		places = append(places, i*10<<20)
	}
	l.put(id, random(255, 108<<10), places...)
	cinder := l.startCinder(service)
	for b.Loop() {
		theirs := &backupstore.Backup{ID: uuid.NewString(), VolumeID: id, Size: full.Size, Parent: full}
		race(b, "increment", 5, func() { l.typed("volume backup create --incremental --wait " + id) }, func() { cinder("save", "zstd", theirs, l.address(id)) })
	}
}

// checkJobMemory fails if a node and its driver have grown by more than a job may need.
func checkJobMemory(b *testing.B, grownMiB float64) {
	b.Helper()
	b.ReportMetric(grownMiB, "job-MiB")
	if grownMiB > 256 {
		b.Errorf("a job takes %.0f MiB", grownMiB)
	}
}

// race fails unless our work is some times as fast as theirs.
func race(b *testing.B, name string, times float64, ours, theirs func()) {
	b.Helper()
	var took [2]float64
	for i, work := range []func(){ours, theirs} {
		began := time.Now()
		work()
		took[i] = time.Since(began).Seconds()
	}
	b.ReportMetric(took[0], name+"-s")
	b.ReportMetric(took[1], "cinder-"+name+"-s")
	if times*took[0] > took[1] {
		b.Errorf("the %s takes %.1f s, and Cinder's %.1f s", name, took[0], took[1])
	}
}

// fill makes a quarter of each GiB random, and a quarter text.
func (l *lab) fill(volume string) {
	var text []byte
	for dice := rand.New(rand.NewPCG(1, 1)); len(text) < 256<<20; {
		text = fmt.Appendf(text, "%08x ", dice.Uint32N(2000)*2654435761)
	}
	for i := range *gib {
		l.write(volume, byte(i), i<<10, 256)
		l.put(volume, text, i<<30+256<<20)
	}
}

// peakMiB returns the greatest memory that a node has had, together with its driver.
func (l *lab) peakMiB() (most float64) {
	for _, n := range l.Nodes {
		var sum, kib float64
		for _, pid := range append(devcluster.Children(n.PID()), n.PID()) {
			status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
			if _, peak, ok := bytes.Cut(status, []byte("VmHWM:")); err == nil && ok { // a reader of sites may have ended
				_, err = fmt.Sscan(string(peak), &kib)
				l.Must(err)
				sum += kib / 1024
			}
		}
		most = max(most, sum)
	}
	return most
}
