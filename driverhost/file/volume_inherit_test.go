package file_test

import (
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestInheritedFileIsReplicated(t *testing.T) {
	t.Parallel()
	b, v := newBackend(t, secondary), replicated("v1")
	d, path := b.open("a", primary), b.volume(primary, v.ID)
	must(t, os.WriteFile(path, pattern(1), 0o600))
	must(t, os.Truncate(path, gib))
	for location, want := range map[string]int{"nas:/cinder": 1, path: 0} {
		v.ProviderLocation = location
		flaws, err := d.Inherit(t.Context(), driverhost.InheritRequest{Token: epoch(1), Volumes: []driverhost.Volume{v}})
		if err != nil || len(flaws) != want {
			t.Fatalf("at %s: flaws %v and %v, want %d", location, flaws, err, want)
		}
	}
	b.synced(d, secondary)
	same(t, b.replica(secondary, v.ID), path)
}
