package file_test

import (
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Releasing a volume deletes no data. After a failover, the site in use may have only a
// replica, and the site that was lost the file of the operator. Each site keeps what it has.
//
//race:slow It repeats its work on real files many times.
func TestReleasedVolumeStaysAtEverySite(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		lost     bool // the old site is away until the volume is released
		half     bool // a crash has interrupted the adoption
		promoted []driverhost.Volume
	}{
		"as a replica":                            {},
		"as a replica, without the old site":      {lost: true},
		"as a volume":                             {promoted: []driverhost.Volume{replicated("v1")}},
		"as a volume, without the old site":       {lost: true, promoted: []driverhost.Volume{replicated("v1")}},
		"half adopted at the old site":            {half: true},
		"half adopted, and the old site was lost": {half: true, lost: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackendInMemory(t, secondary, third)
			d := b.open("n1", primary)
			b.lay("lun", gib)
			_, err := manage(t, d, epoch(1), replicated("v1"), "lun")
			must(t, err)
			b.synced(d, secondary)
			b.synced(d, third)
			back, original := b.away(primary), byte(7)
			old := b.path(primary) + "-away/"
			if tt.half {
				must(t, os.Rename(old+"volumes/volume-v1", old+"adopting/volume-v1"))
			} else if tt.lost {
				original = 9 // after the last round
				write(t, old+"volumes/volume-v1", 0, pattern(original))
			}
			if !tt.lost {
				back()
			}
			res, err := failover(t.Context(), d, epoch(2), secondary, tt.promoted...)
			noneFailed(t, res, err)
			use(t, secondary, epoch(2), d)
			for range 2 { // the answer to the first call may be lost
				must(t, d.UnmanageVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(2), Volume: replicated("v1")}))
			}
			if tt.lost {
				back()
			}
			for site, content := range map[string]byte{secondary: 7, third: 7, primary: original} {
				if site != secondary {
					b.synced(d, site)
				}
				released := b.path(site, "import", "volume-v1")
				if site == secondary || tt.half && site == primary {
					released = b.path(site, "import", "lun") // its old name, at the site in use
				}
				checkVolume(t, released, gib, content)
				if got := mode(t, released); got != 0o600 {
					t.Errorf("mode at %s is %o", site, got)
				}
				missing(t, b.path(site, "meta", "volume-v1"))
				missing(t, b.replica(site, "v1"))
			}
			_, err = manage(t, d, epoch(2), replicated("v2"), "lun")
			must(t, err)
			b.synced(d, primary)
			same(t, b.volume(secondary, "v2"), b.replica(primary, "v2"))
		})
	}
}
