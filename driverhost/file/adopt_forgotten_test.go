package file_test

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// manageable returns the driver's list by reference, with the reason why an entry must
// not be adopted.
func manageable(t *testing.T, d *file.Driver) map[string]string {
	t.Helper()
	all, err := d.ManageableVolumes(t.Context(), driverhost.ManageableRequest{Limit: 100})
	must(t, err)
	found := map[string]string{}
	for _, m := range all {
		found[m.Reference] = m.Unsafe
	}
	return found
}

// old creates a volume that only an earlier log knew, with data and a snapshot.
func (b *backend) old(d *file.Driver, isReplicated bool) {
	b.t.Helper()
	v := driverhost.Volume{ID: "old", SizeGiB: 1, Replicated: isReplicated}
	create(b.t, d, epoch(1), v)
	f, err := os.OpenFile(b.volume(primary, "old"), os.O_WRONLY, 0)
	must(b.t, err)
	_, err = f.WriteAt(pattern(7), 0)
	must(b.t, err)
	must(b.t, f.Close())
	must(b.t, failure(d.CreateSnapshot(b.t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s-old", Volume: v}})))
	b.synced(d, secondary)
}

// A volume that only an earlier log knew is listed by its name, adopted by a rename, and
// replicated under its new name. Its old replica is deleted. The volume survives a
// planned failover and the failback.
func TestVolumeOfAnEarlierLogIsAdopted(t *testing.T) {
	t.Parallel()
	for name, was := range map[string]bool{"replicated": true, "not replicated": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d := b.open("n1", primary)
			b.old(d, was)
			if unsafe, ok := manageable(t, d)["volume-old"]; !ok || unsafe != "" {
				t.Fatalf("the driver lists the volume: %t, with the warning %q", ok, unsafe)
			}
			for range 2 { // the answer to the first call may be lost
				did, err := manage(t, d, epoch(1), replicated("v1"), "volume-old")
				must(t, err)
				want := driverhost.ManagedVolume{SizeGiB: 1, ProviderID: new("volume-old"), ProviderLocation: new(b.volume(primary, "v1"))}
				if !reflect.DeepEqual(did, want) {
					t.Fatalf("got %+v, want %+v", did, want)
				}
			}
			missing(t, b.volume(primary, "old"))
			missing(t, b.path(primary, "meta", "volume-old"))
			if got := readBlock(t, b.volume(primary, "v1"), 0); string(got) != string(pattern(7)) {
				t.Error("the volume has other bytes")
			}
			b.synced(d, secondary)
			b.synced(d, secondary)
			same(t, b.volume(primary, "v1"), b.replica(secondary, "v1"))
			missing(t, b.replica(secondary, "old"))
			if _, listed := manageable(t, d)["volume-old"]; listed {
				t.Error("the driver still lists the adopted volume")
			}
			for e, target := range []string{secondary, primary} {
				from := map[string]string{secondary: primary, primary: secondary}[target]
				req := driverhost.FailoverRequest{Token: epoch(uint64(e) + 2), ID: target, From: from, Target: target, Planned: true, Volumes: []driverhost.Volume{replicated("v1")}}
				res, err := d.Failover(t.Context(), req)
				noneFailed(t, res, err)
				use(t, target, req.Token, d)
				if got := readBlock(t, b.volume(target, "v1"), 0); string(got) != string(pattern(7)) {
					t.Errorf("the volume has other bytes at %s", target)
				}
				b.synced(d, from)
			}
		})
	}
}

// After a crash at any step of an adoption, repeating the call completes the adoption.
func TestReclaimAfterACrash(t *testing.T) {
	t.Parallel()
	sidecar := `{"name":"volume-v1","volume":"v1","replicated":true,"reference":"volume-old"}` + "\n"
	for name, steps := range map[string]func(t *testing.T, b *backend){
		"after it wrote the sidecar": func(*testing.T, *backend) {},
		"after it renamed the file": func(t *testing.T, b *backend) {
			t.Helper()
			must(t, os.Rename(b.volume(primary, "old"), b.volume(primary, "v1")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d := b.open("n1", primary)
			b.old(d, true)
			must(t, os.WriteFile(b.path(primary, "meta", "volume-v1"), []byte(sidecar), 0o600))
			steps(t, b)
			did, err := manage(t, d, epoch(1), replicated("v1"), "volume-old")
			must(t, err)
			if did.SizeGiB != 1 {
				t.Errorf("got %+v", did)
			}
			missing(t, b.path(primary, "meta", "volume-old"))
			b.synced(d, secondary)
			b.synced(d, secondary)
			same(t, b.volume(primary, "v1"), b.replica(secondary, "v1"))
			missing(t, b.replica(secondary, "old"))
		})
	}
}

// A volume is a replica at the new site if the failover did not list it, or interrupted
// its adoption. It can be adopted there.
func TestVolumeLeftBehindIsAdopted(t *testing.T) {
	t.Parallel()
	for name, taken := range map[string]bool{"unknown": false, "adopted before": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d := b.open("n1", primary)
			b.old(d, true)
			if taken {
				_, err := manage(t, d, epoch(1), replicated("v1"), "volume-old")
				must(t, err)
				b.synced(d, secondary)
				b.synced(d, secondary)
			}
			res, err := failover(t.Context(), d, epoch(2), secondary)
			noneFailed(t, res, err)
			use(t, secondary, epoch(2), d)
			_, err = manage(t, d, epoch(2), replicated("v1"), "volume-old")
			must(t, err)
			if got := readBlock(t, b.volume(secondary, "v1"), 0); string(got) != string(pattern(7)) {
				t.Error("the volume has other bytes")
			}
		})
	}
}

// If a name exists both in import/ and among the volumes, neither file is adopted.
func TestAmbiguousReferenceIsRefused(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	b.old(d, true)
	b.lay("volume-old", gib)
	if _, err := manage(t, d, epoch(1), replicated("v1"), "volume-old"); err == nil || !strings.Contains(err.Error(), "rename the file") {
		t.Errorf("got %v", err)
	}
	if unsafe := manageable(t, d)["volume-old"]; unsafe == "" {
		t.Error("the driver lists an ambiguous reference as safe")
	}
	if _, err := manage(t, d, epoch(1), replicated("v1"), "volume-none"); err == nil || !strings.Contains(err.Error(), "does not exist") {
		t.Errorf("got %v", err)
	}
	missing(t, b.volume(primary, "v1"))
}
