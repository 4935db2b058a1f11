package file_test

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// unmount replaces a directory of the primary by an empty one, or removes a file there. It
// returns a function that undoes that.
func (b *backend) unmount(path string) (mount func()) {
	b.t.Helper()
	at, away := b.path(primary, path), b.path(primary, strings.ReplaceAll(path, "/", "-")+"-away")
	fi, err := os.Stat(at)
	must(b.t, err)
	must(b.t, os.Rename(at, away))
	if fi.IsDir() {
		must(b.t, os.Mkdir(at, 0o700))
	}
	return func() {
		b.t.Helper()
		must(b.t, os.RemoveAll(at))
		must(b.t, os.Rename(away, at))
	}
}

// A round copies the volumes that meta/ at the source lists. If a volume is missing there,
// its replica is old, and a planned switchover to it would lose acknowledged writes.
func TestPlannedRefusesVolumesThatTheSourceDoesNotList(t *testing.T) {
	t.Parallel()
	for name, unmounted := range map[string][]string{
		"one volume":                  {"meta/volume-v1"},
		"no volume":                   {"meta"},
		"no volume, and has no files": {"meta", "volumes"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d := b.open("node1", primary)
			v := replicated("v1")
			create(t, d, epoch(1), v)
			write(t, b.volume(primary, "v1"), 0, pattern(1))
			b.synced(d, secondary)
			must(t, d.Close())
			write(t, b.volume(primary, "v1"), 0, pattern(2))
			var mounts []func()
			for _, path := range unmounted {
				mounts = append(mounts, b.unmount(path))
			}
			refused := func(err error) {
				t.Helper()
				if err == nil || !strings.Contains(err.Error(), "volume-v1: its replica at site-b is old") {
					t.Errorf("switchover: %v", err)
				}
				missing(t, b.volume(secondary, "v1"))
			}
			_, err := d.Failover(t.Context(), driverhost.FailoverRequest{
				Token: epoch(2), ID: "f", From: primary, Target: secondary, Planned: true, Volumes: []driverhost.Volume{v},
			})
			refused(err)
			wantErr(t, err, driverhost.ErrUnableToFailOver)
			must(t, d.FreezeBackend(t.Context(), epoch(1))) // the old site is open again
			refused(d.Demote(t.Context(), driverhost.DemoteRequest{Token: epoch(3), ID: "g", From: primary, Target: secondary, Volumes: []driverhost.Volume{v}}))
			for _, mount := range mounts {
				mount()
			}
			res, err := planned(t.Context(), d, epoch(4), primary, secondary, v)
			noneFailed(t, res, err)
			if got := readBlock(t, b.volume(secondary, "v1"), 0); !bytes.Equal(got, pattern(2)) {
				t.Error("the switchover lost written data")
			}
		})
	}
}

// A volume that was not replicated before a disaster exists only at the lost site. The
// other site never lists it, and that refuses no failback.
func TestFailbackRestoresAVolumeThatWasNeverReplicated(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	b.synced(d, secondary)
	must(t, d.Close())
	create(t, d, epoch(1), v)
	write(t, b.volume(primary, "v1"), 0, pattern(1))
	back := b.away(primary)
	res, err := failover(t.Context(), d, epoch(2), secondary, v)
	must(t, err)
	if !res.Volumes[0].Failed {
		t.Fatal("this test proves nothing: the volume was replicated")
	}
	use(t, secondary, epoch(2), d)
	back()
	must(t, d.LookAt(t.Context(), secondary, primary)) // fences the returned site
	must(t, d.Round(t.Context(), secondary, primary, epoch(2)))
	res, err = planned(t.Context(), d, epoch(3), secondary, primary, v)
	noneFailed(t, res, err)
	checkVolume(t, b.volume(primary, "v1"), gib, 1)
}

// While meta/ at the source is not mounted, no writes are copied. Every round says so.
func TestRoundFailsWithoutTheListOfVolumes(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.quiet()
	create(t, d, epoch(1), replicated("v1"))
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	mount := b.unmount("meta")
	if err := d.Round(t.Context(), primary, secondary, epoch(1)); err == nil || !strings.Contains(err.Error(), "volume-v1: its replica at site-b is old") {
		t.Errorf("without meta/: %v", err)
	}
	mount()
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
}
