package file_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/driverhost/internal/testkit"
)

// outside creates a file that no driver may touch, and returns a check for that.
func outside(t *testing.T) (path string, untouched func()) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(path, []byte("secret"), 0o640))
	return path, func() {
		t.Helper()
		data, err := os.ReadFile(path)
		must(t, err)
		info, err := os.Stat(path)
		must(t, err)
		if string(data) != "secret" || info.Mode().Perm() != 0o640 {
			t.Errorf("a file outside the site has %d bytes and mode %v", len(data), info.Mode())
		}
		beside, err := os.ReadDir(filepath.Dir(path))
		must(t, err)
		if len(beside) != 1 {
			t.Errorf("a driver wrote outside the site: %v", beside)
		}
	}
}

// byLink creates a link to target at a path.
func byLink(t *testing.T, target, path string) {
	t.Helper()
	must(t, os.RemoveAll(path))
	must(t, os.Symlink(target, path))
}

// No call at a site follows a link that another user has placed there, in any part of a
// path.
//
//race:slow It repeats its work on real files many times.
func TestNoLinkIsFollowed(t *testing.T) {
	t.Parallel()
	v, sn := replicated("v1"), driverhost.Snapshot{ID: "s1", Volume: replicated("v1")}
	calls := map[string]func(t *testing.T, d *file.Driver) error{
		"create": func(t *testing.T, d *file.Driver) error {
			_, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v2")})
			return err
		},
		"extend": func(t *testing.T, d *file.Driver) error {
			return failure(d.ExtendVolume(t.Context(), driverhost.ExtendVolumeRequest{Token: epoch(1), Volume: v, NewSizeGiB: 2}))
		},
		"snapshot": func(t *testing.T, d *file.Driver) error {
			return failure(d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: sn}))
		},
		"clone": func(t *testing.T, d *file.Driver) error {
			_, err := d.CreateVolumeFrom(t.Context(), driverhost.CopyRequest{Token: epoch(1), Volume: replicated("v2"), Source: &driverhost.Volume{ID: "v1"}})
			return err
		},
		"adopt": func(t *testing.T, d *file.Driver) error {
			_, err := manage(t, d, epoch(1), replicated("v2"), "lun")
			return err
		},
		"list": func(t *testing.T, d *file.Driver) error {
			_, err := d.ManageableVolumes(t.Context(), driverhost.ManageableRequest{Limit: 100})
			return err
		},
		"fence": func(t *testing.T, d *file.Driver) error {
			return d.Demote(t.Context(), driverhost.DemoteRequest{Token: epoch(2), ID: "f1", From: primary, Target: secondary, Volumes: []driverhost.Volume{v}})
		},
		"prove": func(t *testing.T, d *file.Driver) error {
			return d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: epoch(1), ActiveBackendID: primary})
		},
	}
	for _, kind := range []struct {
		link   string // a link to a directory, if it replaces one of the site's
		follow []string
	}{
		{"volumes/volume-v1", []string{"extend", "snapshot", "clone", "fence"}},
		{"volumes", []string{"create", "extend", "snapshot", "clone", "adopt", "fence"}},
		{"volumes/volume-v2.tmp", []string{"create"}},
		{"snapshots", []string{"snapshot"}},
		{"meta", []string{"create", "adopt"}},
		{"import", []string{"adopt", "list"}},
		{"import/lun", []string{"adopt"}},
		{"adopting", []string{"adopt"}},
		{"token", []string{"create", "fence", "prove"}},
		{"lock", []string{"create", "fence", "prove"}},
		{"journal", []string{"create"}},
		{"probe", []string{"prove"}},
		{"", []string{"create", "list", "prove"}}, // the site's own directory
		{"..", []string{"create", "list", "prove"}},
	} {
		for _, call := range kind.follow {
			t.Run(fmt.Sprintf("%s by %s", kind.link, call), func(t *testing.T) {
				t.Parallel()
				b := newBackendInMemory(t, secondary)
				d := b.open("n1", primary)
				create(t, d, epoch(1), v)
				b.synced(d, secondary)
				must(t, d.Close())
				b.lay("lun", gib)
				secret, untouched := outside(t)
				target, path := secret, b.path(primary, kind.link)
				if info, err := os.Stat(path); err == nil && info.IsDir() {
					target = filepath.Join(testkit.MemoryDir(t), "aside")
					must(t, os.Rename(path, target))
				}
				byLink(t, target, path)
				err := calls[call](t, d)
				if err == nil || !strings.Contains(err.Error(), "symbolic link") {
					t.Errorf("%v, want a refusal that names the link", err)
				}
				untouched()
			})
		}
	}
}

func TestPromotionMovesNoFileThroughALink(t *testing.T) {
	t.Parallel()
	for dir, files := range map[string]int{"replicas": 1, "volumes": 0} {
		b := newBackend(t, secondary)
		d := b.quiet()
		req := manyReplicated(t, d, 1)
		elsewhere := filepath.Join(t.TempDir(), dir)
		must(t, os.Rename(b.path(secondary, dir), elsewhere))
		byLink(t, elsewhere, b.path(secondary, dir))
		_, err := d.Failover(t.Context(), driverhost.FailoverRequest{Token: epoch(2), ID: "f", From: primary, Target: secondary, Volumes: req.Volumes})
		if err == nil || !strings.Contains(err.Error(), "symbolic link") {
			t.Errorf("%s: %v, want a refusal that names the link", dir, err)
		}
		if found, err := os.ReadDir(elsewhere); err != nil || len(found) != files {
			t.Errorf("%s: behind the link are %v, want %d files: %v", dir, found, files, err)
		}
	}
}

// A file in import/ may be replaced between its first check and its move. It is then
// rejected and returned to import/, because the final check happens where only the
// driver's user has access.
func TestFileThatIsExchangedIsNotAdopted(t *testing.T) {
	t.Parallel()
	for name, exchange := range map[string]func(t *testing.T, lun string){
		"for a link":                func(t *testing.T, lun string) { secret, _ := outside(t); byLink(t, secret, lun) },
		"for a qcow2 image":         func(t *testing.T, lun string) { must(t, os.WriteFile(lun, []byte("QFI\xfb and so on"), 0o600)) },
		"for a file with two names": func(t *testing.T, lun string) { must(t, os.Link(lun, lun+"2")) },
		"for an empty file":         func(t *testing.T, lun string) { must(t, os.Truncate(lun, 0)) },
		"for a directory":           func(t *testing.T, lun string) { must(t, os.Remove(lun)); must(t, os.Mkdir(lun, 0o700)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d := b.open("n1", primary)
			must(t, d.Close()) // end its replication
			lun := b.lay("lun", gib)
			exchanged := false
			d.OnSync(func(f *os.File) error {
				if filepath.Base(filepath.Dir(f.Name())) == "meta" && !exchanged { // after the first check, before the move
					exchanged = true
					exchange(t, lun)
				}
				return f.Sync()
			})
			_, err := manage(t, d, epoch(1), replicated("v1"), "lun")
			if err == nil || !exchanged {
				t.Fatalf("the driver adopted an exchanged file (%v)", exchanged)
			}
			missing(t, b.volume(primary, "v1"))
			missing(t, b.path(primary, "adopting", "volume-v1"))
			missing(t, b.path(primary, "meta", "volume-v1"))
			if _, err := os.Lstat(lun); err != nil {
				t.Error(err)
			}
		})
	}
}

// If a crash interrupts the check of a file, the next call first returns the file to
// import/.
func TestHalfAdoptedFileIsReleased(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	half := func() {
		t.Helper()
		sidecar := `{"name":"volume-v1","volume":"v1","replicated":true,"reference":"lun"}`
		must(t, os.WriteFile(b.path(primary, "meta", "volume-v1"), []byte(sidecar+"\n"), 0o600))
		must(t, os.Rename(b.lay("lun", gib), b.path(primary, "adopting", "volume-v1")))
	}
	half()
	must(t, d.UnmanageVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v1")}))
	if _, size := head(t, b.path(primary, "import", "lun")); size != gib {
		t.Errorf("the file has %d bytes", size)
	}
	half()
	must(t, os.Chmod(b.path(primary, "adopting"), 0o777)) //nolint:gosec // too permissive on purpose
	_, err := manage(t, d, epoch(1), replicated("v1"), "lun")
	must(t, err)
	if _, size := head(t, b.volume(primary, "v1")); size != gib {
		t.Errorf("the volume has %d bytes", size)
	}
	if info, err := os.Stat(b.path(primary, "adopting")); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("other users can reach the file during its adoption: %v, %v", info.Mode(), err)
	}
}
