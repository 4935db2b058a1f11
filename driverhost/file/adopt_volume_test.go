package file_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// lay puts a file of the given size, with recognisable bytes, into import/ at the
// primary.
func (b *backend) lay(name string, size int64) string {
	b.t.Helper()
	path := b.path(primary, "import", name)
	must(b.t, os.WriteFile(path, pattern(7), 0o600))
	must(b.t, os.Truncate(path, size))
	return path
}

func manage(t *testing.T, d *file.Driver, token driverhost.Token, v driverhost.Volume, ref string) (driverhost.ManagedVolume, error) {
	t.Helper()
	return d.ManageVolume(t.Context(), driverhost.ManageVolumeRequest{Token: token, Volume: v, Reference: ref})
}

// A file is adopted in place, extended to whole GiB, and replicated like any volume.
// After its release, it is a file with its old name again, at both sites.
func TestManageVolume(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	from := b.lay("lun", gib+5)
	for range 2 { // the answer to the first call may be lost
		did, err := manage(t, d, epoch(1), replicated("v1"), "lun")
		must(t, err)
		want := driverhost.ManagedVolume{SizeGiB: 2, ProviderID: new("lun"), ProviderLocation: new(b.volume(primary, "v1"))}
		if !reflect.DeepEqual(did, want) {
			t.Fatalf("got %+v, want %+v", did, want)
		}
	}
	missing(t, from)
	if got := readBlock(t, b.volume(primary, "v1"), 0); string(got) != string(pattern(7)) {
		t.Error("the volume has other bytes than the file")
	}
	b.synced(d, secondary)
	same(t, b.volume(primary, "v1"), b.replica(secondary, "v1"))

	for range 2 {
		must(t, d.UnmanageVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v1")}))
	}
	missing(t, b.volume(primary, "v1"))
	if _, size := head(t, from); size != 2*gib {
		t.Errorf("the file has %d bytes", size)
	}
	b.synced(d, secondary)
	missing(t, b.replica(secondary, "v1"))
	same(t, from, b.path(secondary, "import", "volume-v1"))
	if calls := b.journal(primary, file.CallManageVolume); len(calls) != 2 || calls[0].Volume != "v1" || calls[0].Outcome != file.OutcomeOK {
		t.Errorf("journal: %+v", calls)
	}
}

// An adopted volume fails over like any other. If it is released later, it gets its old
// name at the site that is active by then.
func TestAdoptedVolumeFailsOver(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	b.lay("lun", gib)
	_, err := manage(t, d, epoch(1), replicated("v1"), "lun")
	must(t, err)
	b.synced(d, secondary)
	res, err := failover(t.Context(), d, epoch(2), secondary, replicated("v1"))
	noneFailed(t, res, err)
	use(t, secondary, epoch(2), d)
	if _, err := manage(t, d, epoch(1), replicated("v2"), "lun"); !errors.Is(err, driverhost.ErrFenced) {
		t.Errorf("adoption under an old epoch: %v", err)
	}
	must(t, d.UnmanageVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(2), Volume: replicated("v1")}))
	if got := readBlock(t, b.path(secondary, "import", "lun"), 0); string(got) != string(pattern(7)) {
		t.Error("the file has other bytes than the volume")
	}
}

// ManageVolume rejects a reference to a missing or forbidden file, and leaves that file
// unchanged.
// The disk has damaged the last changes of a replica. An operator without the primary
// must be able to get at the rest of the data.
func TestReplicaWithDamagedChangesIsAdopted(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	write(t, b.volume(primary, "v1"), 0, pattern(1))
	b.synced(d, secondary)
	must(t, d.Close())
	b.away(primary)
	changes := b.path(secondary, "staging", "volume-v1.delta")
	must(t, os.WriteFile(changes, bytes.Repeat([]byte("damaged "), 16), 0o600))

	res, err := failover(t.Context(), d, epoch(2), secondary, v)
	must(t, err)
	if !res.Volumes[0].Failed || !strings.Contains(res.Volumes[0].Error, "remove staging/volume-v1.delta") {
		t.Errorf("results = %+v", res.Volumes[0])
	}
	use(t, secondary, epoch(2), d)
	adopt := driverhost.ManageVolumeRequest{Token: epoch(2), Volume: replicated("v2"), Reference: "volume-v1"}
	if _, err := d.ManageVolume(t.Context(), adopt); err == nil || !strings.Contains(err.Error(), "remove staging/volume-v1.delta") {
		t.Errorf("adoption with damaged changes: %v", err)
	}
	must(t, os.Remove(changes))
	if _, err := d.ManageVolume(t.Context(), adopt); err != nil {
		t.Fatal(err)
	}
	checkVolume(t, b.volume(secondary, "v2"), gib, 1)
}

func TestManageRefusesBadReferences(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	dir := b.path(primary, "import")
	must(t, os.Mkdir(filepath.Join(dir, "directory"), 0o700))
	must(t, os.WriteFile(filepath.Join(dir, "empty"), nil, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "image.qcow2"), []byte("QFI\xfb and so on"), 0o600))
	b.lay("linked", gib)
	must(t, os.Link(filepath.Join(dir, "linked"), b.path(primary, "other-name")))
	must(t, os.Symlink(b.path(primary, "token"), filepath.Join(dir, "link")))
	must(t, syscall.Mkfifo(filepath.Join(dir, "fifo"), 0o600))
	b.lay("good", gib)
	create(t, d, epoch(1), driverhost.Volume{ID: "taken", SizeGiB: 1})
	for ref, says := range map[string]string{
		"nope": "does not exist", "directory": "directory", "empty": "it is empty", "image.qcow2": "qcow2", "linked": "2 hard links",
		"link": "symbolic link", "fifo": "not a regular file", "../token": "no path", "..": "no path", "": "1 to 255 bytes",
		"a\nb": "no path", strings.Repeat("x", 256): "1 to 255 bytes", "\xff": "1 to 255 bytes",
	} {
		_, err := manage(t, d, epoch(1), replicated("v1"), ref)
		if err == nil || !strings.Contains(err.Error(), says) && ref != "link" && ref != "directory" {
			t.Errorf("%.20q: %v, want %q", ref, err, says)
		}
		missing(t, b.volume(primary, "v1"))
	}
	if _, err := manage(t, d, epoch(1), driverhost.Volume{ID: "taken", SizeGiB: 1}, "good"); err == nil {
		t.Error("the driver returned an existing volume as an adopted one")
	}
	must(t, d.UnmanageVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v1")})) // as a deletion after the refusal does
	all, err := d.ManageableVolumes(t.Context(), driverhost.ManageableRequest{Limit: 100})
	must(t, err)
	var safe []string
	for _, m := range all {
		if m.Unsafe == "" {
			safe = append(safe, m.Reference)
		}
	}
	if len(all) != 8 || strings.Join(safe, " ") != "good volume-taken" || all[0].Unsafe == "" {
		t.Errorf("Manageable = %+v", all)
	}
	var paged []driverhost.Manageable
	for page := all[:1]; len(page) > 0; {
		paged = append(paged, page...)
		page, err = d.ManageableVolumes(t.Context(), driverhost.ManageableRequest{After: page[len(page)-1].Reference, Limit: 3})
		must(t, err)
	}
	if !slices.Equal(paged, all) {
		t.Errorf("in pages: %+v\nat once: %+v", paged, all)
	}
}

// A crash between any two steps of an adoption leaves the file where it was, or the
// volume in place. Repeating the call completes the adoption.
func TestManageAfterACrash(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	b.lay("lun", 2*gib) // already extended
	sidecar := `{"name":"volume-v1","volume":"v1","replicated":true,"reference":"lun"}`
	must(t, os.WriteFile(b.path(primary, "meta", "volume-v1"), []byte(sidecar+"\n"), 0o600))
	did, err := manage(t, d, epoch(1), replicated("v1"), "lun")
	must(t, err)
	if did.SizeGiB != 2 {
		t.Errorf("got %+v", did)
	}
	// The volume was moved, but its sidecar is still there.
	must(t, os.Rename(b.volume(primary, "v1"), b.path(primary, "import", "lun")))
	must(t, d.UnmanageVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v1")}))
	missing(t, b.path(primary, "meta", "volume-v1"))
	if _, size := head(t, b.path(primary, "import", "lun")); size != 2*gib {
		t.Errorf("the file has %d bytes", size)
	}
}

// If another file has taken a volume's old name, that file stays.
func TestUnmanageOverwritesNothing(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	b.lay("lun", gib)
	_, err := manage(t, d, epoch(1), replicated("v1"), "lun")
	must(t, err)
	b.lay("lun", 3*gib)
	must(t, d.UnmanageVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v1")}))
	for name, want := range map[string]int64{"lun": 3 * gib, "volume-v1": gib} {
		if _, size := head(t, b.path(primary, "import", name)); size != want {
			t.Errorf("%s has %d bytes, want %d", name, size, want)
		}
	}
}

// A volume that becomes replicated gets replicas, with its snapshots, even if earlier
// rounds have skipped it. A volume that stops being replicated loses its replicas.
func TestRetypeVolume(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d, other := b.open("n1", primary), b.open("n2", primary)
	v := driverhost.Volume{ID: "v1", SizeGiB: 1}
	create(t, d, epoch(1), v)
	must(t, failure(d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: v}})))
	snapshot := b.path(secondary, "replicas", "snapshot-s1")
	retype := func(to bool) {
		t.Helper()
		old := v
		old.Replicated = !to
		req := driverhost.RetypeVolumeRequest{Token: epoch(1), Volume: old, Replicated: to, Snapshots: []driverhost.Snapshot{{ID: "s1"}, {ID: "gone"}}}
		for range 2 {
			must(t, failure(d.RetypeVolume(t.Context(), req)))
		}
		b.synced(d, secondary)
		b.synced(other, secondary)
	}
	b.synced(d, secondary)
	b.synced(other, secondary)
	missing(t, b.replica(secondary, "v1"))
	retype(true)
	same(t, b.volume(primary, "v1"), b.replica(secondary, "v1"))
	head(t, snapshot)
	retype(false)
	b.synced(d, secondary)
	missing(t, b.replica(secondary, "v1"))
	missing(t, snapshot)
	retype(true)
	same(t, b.volume(primary, "v1"), b.replica(secondary, "v1"))
	res, err := failover(t.Context(), d, epoch(2), secondary, replicated("v1"))
	noneFailed(t, res, err)
	use(t, secondary, epoch(2), d)
	if err := failure(d.RetypeVolume(t.Context(), driverhost.RetypeVolumeRequest{Token: epoch(2), Volume: driverhost.Volume{ID: "v9"}, Replicated: true})); err == nil {
		t.Error("the driver retyped a missing volume")
	}
}
