package file_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// A site that returns can have an old copy of a volume in place, which its own files do not
// list as replicated. The copy must become a replica before a failback can open it.
func TestFailbackOpensNoOldCopy(t *testing.T) {
	t.Parallel()
	for name, retyped := range map[string]bool{"meta/ was not mounted for one round": false, "the site knows only the first of two retypes": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d := b.quiet()
			v := replicated("v1")
			retype := func(token driverhost.Token, to bool) {
				t.Helper()
				was := v
				was.Replicated = !to
				must(t, failure(d.RetypeVolume(t.Context(), driverhost.RetypeVolumeRequest{Token: token, Volume: was, Replicated: to})))
			}
			create(t, d, epoch(1), v)
			write(t, b.volume(primary, "v1"), 0, pattern(1))
			must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
			if retyped {
				retype(epoch(1), false) // the answer is lost with the site
			}
			back := b.away(primary)
			res, err := failover(t.Context(), d, epoch(2), secondary, v)
			noneFailed(t, res, err)
			use(t, secondary, epoch(2), d)
			if retyped {
				retype(epoch(2), false)
				retype(epoch(2), true)
			}
			write(t, b.volume(secondary, "v1"), 0, pattern(2))
			back()
			must(t, d.LookAt(t.Context(), secondary, primary))
			if !retyped {
				mount := b.unmount("meta")
				_ = d.Round(t.Context(), secondary, primary, epoch(2)) // may fail
				mount()
			}
			must(t, d.Round(t.Context(), secondary, primary, epoch(2)))
			res, err = planned(t.Context(), d, epoch(3), secondary, primary, v)
			noneFailed(t, res, err)
			if got := readBlock(t, b.volume(primary, "v1"), 0); !bytes.Equal(got, pattern(2)) {
				t.Error("the failback opened the old copy")
			}
		})
	}
}

// While groups/ is not mounted, a new volume of a group must not begin another site for it.
// The next failover would take that for the group's only data.
func TestGroupWithReplicasIsNotCreatedAgain(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	of := func(id string) driverhost.Volume {
		return driverhost.Volume{ID: id, SizeGiB: 1, Replicated: true, Group: "g", Site: primary}
	}
	create(t, d, epoch(1), of("v1"))
	eventually(t, "replica", func() bool {
		_, err := os.Stat(b.path(secondary, "groups", "g", "replicas", "volume-v1"))
		return err == nil
	})
	mount := b.unmount("groups")
	if _, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: of("v2")}); err == nil {
		t.Error("a volume was created beside the group's site")
	}
	mount()
	create(t, d, epoch(1), of("v2"))
}

// A released volume keeps a copy at the other site. If the file is used and adopted again,
// and the answer is lost with the site, the repeated call must not take that older copy.
func TestRepeatedAdoptionTakesNoOlderCopy(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.quiet()
	b.lay("lun", gib)
	must(t, failure(manage(t, d, epoch(1), replicated("v1"), "lun")))
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	must(t, d.UnmanageVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v1")}))
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	write(t, b.path(primary, "import", "lun"), 0, pattern(2))
	must(t, failure(manage(t, d, epoch(1), replicated("v2"), "lun")))
	back := b.away(primary)
	res, err := failover(t.Context(), d, epoch(2), secondary)
	noneFailed(t, res, err)
	use(t, secondary, epoch(2), d)
	if _, err := manage(t, d, epoch(2), replicated("v2"), "lun"); err == nil {
		t.Error("the older copy was adopted")
	}
	back()
	must(t, d.LookAt(t.Context(), secondary, primary))
	must(t, d.Round(t.Context(), secondary, primary, epoch(2)))
	found := false
	for _, path := range []string{b.volume(primary, "v2"), b.replica(primary, "v2"), b.path(primary, "import", "lun")} {
		if _, err := os.Stat(path); err == nil {
			found = found || bytes.Equal(readBlock(t, path, 0), pattern(2))
		}
	}
	if !found {
		t.Error("the newer data exist nowhere")
	}
}
