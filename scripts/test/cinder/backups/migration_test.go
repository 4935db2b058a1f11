//go:build backups

package backups_test

import (
	"cmp"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// newMigrationLab starts two nodes for each driver, so the two ends of a migration share none. Each cluster is DRIVER@DRIVER.
func newMigrationLab(t testing.TB, drivers ...string) (l *lab, of map[string]*lab) {
	t.Helper()
	l, of = emptyLab(t, setup{}), map[string]*lab{}
	for _, driver := range drivers {
		of[driver] = emptyLab(t, setup{driver: driver})
		backend := of[driver].backend()
		for range 2 {
			l.Configure(l.Add(""), fmt.Sprintf("deployment: moves\nbootstrap_expect: %d\nbackends:\n  - {name: %s, cluster: %[2]s@%[2]s, %s}\n", 2*len(drivers), driver, backend))
		}
	}
	l.start()
	for _, driver := range drivers {
		_, err := l.api.CreateVolumeType(l.Context(), client.VolumeTypeRequest{Name: driver, ExtraSpecs: map[string]string{"volume_backend_name": driver}})
		l.Must(err)
	}
	return l, of
}

// storedAs returns the name id of a volume.
func (l *lab) storedAs(volume string) string {
	v, err := l.api.Volume(l.Context(), volume)
	l.Must(err)
	return cmp.Or(v.NameID, v.ID)
}

func TestAVolumeMigratesThroughEveryDriver(t *testing.T) {
	l, of := newMigrationLab(t, "files", "ceph", "hosted")
	db, kept := l.typed("volume create --size 1 --type files --wait"), l.Path("kept")
	of["files"].write(db, 1, 0, 1)
	of["files"].write(db, 2, 300, 200)
	l.tool("cp", of["files"].address(db), kept)
	from := "files"
	for _, to := range []string{"ceph", "hosted", "files"} {
		source := of[from].address(l.storedAs(db))
		l.typed("volume retype " + db + " " + to + " --migrate")
		job := l.awaitJob("the job has begun", func(j client.Job) bool { return j.ID != "" })
		l.Must(l.api.SteerJob(l.Context(), job.ID, client.JobChange{Bandwidth: new(int64(1))}))
		if shown := l.Run(l.Nodes[0], "volume", "show", db); !strings.Contains(shown, "job "+job.ID+" to "+to) {
			t.Errorf("the volume is shown without its job:\n%s", shown)
		}
		l.killMember(l.awaitJob("the job is under way", func(j client.Job) bool { return j.Done > 0 }))
		for _, n := range l.Nodes[2*slices.Index([]string{"files", "ceph", "hosted"}, from):][:2] { // one of them lends the source
			l.Kill(n)
			l.Start(n)
			l.awaitReady()
		}
		l.Run(l.Nodes[0], "volume", "job", "throttle", job.ID, "0") // fails if the kills came too late
		l.awaitJob("the source is deleted", func(j client.Job) bool { return j.Kind == "" })
		l.same(kept, of[to].address(l.storedAs(db)))
		if from = to; exec.CommandContext(t.Context(), "qemu-img", "info", source).Run() == nil {
			t.Errorf("%s is left", source)
		}
	}
}

// BenchmarkMigration moves a half-empty volume from files to Ceph, between two nodes.
func BenchmarkMigration(b *testing.B) {
	l, of := newMigrationLab(b, "files", "ceph")
	l.Pace.For = 30 * time.Minute // one command waits for the whole copy
	db := l.typed(fmt.Sprintf("volume create --size %d --type files --wait", *gib))
	of["files"].fill(db)
	source, baseline, idle := of["files"].address(db), of["ceph"].address("baseline"), l.peakMiB()
	l.tool("sync")
	began := time.Now()
	l.tool("qemu-img", "convert", "-f", "raw", "-O", "raw", source, baseline)
	l.same(source, baseline)
	theirs := time.Since(began)
	l.typed("volume retype " + db + " ceph --migrate --wait")
	ours, added := time.Since(began)-theirs, l.peakMiB()-idle
	l.same(baseline, of["ceph"].address(l.storedAs(db)))
	b.ReportMetric(ours.Seconds(), "migration-s")
	b.ReportMetric(theirs.Seconds(), "qemu-img-s")
	b.ReportMetric(added, "added-MiB")
	b.ReportMetric(added+idle, "node-MiB")
	if ours > theirs*3/2 || added > 256 {
		b.Errorf("the migration takes %v and %.0f MiB more than the idle %.0f, and qemu-img %v", ours, added, idle, theirs)
	}
}
