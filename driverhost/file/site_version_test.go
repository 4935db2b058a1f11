package file_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// The volume and the snapshot in the sites of df4a9ef.
const (
	oldVolume   = "9d769515-3367-58a6-ba54-071aac33a968"
	oldSnapshot = "snapshot-70e28f50-403d-49fd-8790-5fd3e9e5c6ca"
)

// releasedSites returns the sites that an agent of df4a9ef left after a switchover to site-b.
// They are in an archive, because git keeps neither empty directories nor modes.
func releasedSites(t *testing.T) *backend {
	t.Helper()
	b := newBackend(t, "site-b")
	packed, err := os.ReadFile("testdata/df4a9ef/sites.tar.gz")
	must(t, err)
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	must(t, err)
	for archive := tar.NewReader(unpacked); ; {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return b
		}
		must(t, err)
		path := b.path(primary, "..", entry.Name)
		if entry.FileInfo().IsDir() {
			must(t, os.Mkdir(path, 0o700))
			continue
		}
		content, err := io.ReadAll(archive)
		must(t, errors.Join(err, os.WriteFile(path, content, entry.FileInfo().Mode())))
	}
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	f, err := os.Open(path)
	must(t, err)
	defer f.Close()
	got, err := io.ReadAll(io.LimitReader(f, block)) // a promotion grows a volume to its size
	if err != nil || strings.TrimRight(string(got), "\x00") != strings.TrimRight(want, "\x00") {
		t.Errorf("%s: got %q, %v, want %q", path, got, err, want)
	}
}

func TestSitesOfVersion1FailBack(t *testing.T) {
	t.Parallel()
	b := releasedSites(t)
	if calls := b.journal(primary, file.CallCreateVolume); len(calls) != 1 || calls[0].Volume != oldVolume {
		t.Errorf("the journal has %+v", calls)
	}
	d := b.open("node1", "site-b")
	wantErr(t, failure(d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("late")})), driverhost.ErrFenced)
	use(t, "site-b", driverhost.Token{Epoch: 2, Claim: 22}, d)
	write(t, b.volume("site-b", oldVolume), 0, []byte("AFTER"))
	res, err := planned(t.Context(), d, epoch(3), "site-b", primary, replicated(oldVolume))
	noneFailed(t, res, err)
	wantContent(t, b.volume(primary, oldVolume), "AFTER the failover\n")
	wantContent(t, b.path(primary, "snapshots", oldSnapshot), "at the snapshot\n")
}

func TestNewerFilesOfASiteAreRefusedAndKept(t *testing.T) {
	t.Parallel()
	newer := []byte(`{"version":2,"role":7}` + "\n")
	sum := sha256.Sum256(newer)
	for path, content := range map[string]string{
		"default/token":                                  string(newer),
		"default/synced":                                 string(newer),
		"site-b/meta/volume-" + oldVolume:                string(newer),
		"default/maps/volume-" + oldVolume:               string(newer),
		"default/staging/volume-" + oldVolume + ".delta": string(newer) + string(sum[:]),
	} {
		t.Run(strings.Split(path, "/")[1], func(t *testing.T) {
			t.Parallel()
			b := releasedSites(t)
			path := b.path(primary, "..", path)
			must(t, os.WriteFile(path, []byte(content), 0o600))
			write(t, b.volume("site-b", oldVolume), 0, []byte("AFTER"))
			d := b.open("node1", "site-b")
			use(t, "site-b", driverhost.Token{Epoch: 2, Claim: 22}, d)
			eventually(t, "the target is shown as newer", func() bool {
				stats, err := d.Stats(t.Context())
				return err == nil && strings.Contains(stats.Targets[0].Error, "upgrade this node")
			})
			wantContent(t, path, content)
			wantContent(t, b.replica(primary, oldVolume), "after the failover\n")
		})
	}
}

func TestNewerJournalIsRefused(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "journal")
	must(t, os.WriteFile(path, []byte(`{"version":2}`+"\n"), 0o600))
	if _, err := file.ReadJournal(path); err == nil || !strings.Contains(err.Error(), "version 2") {
		t.Errorf("got %v", err)
	}
}

// An empty primary beside a site that cannot be read is no new backend.
func TestNewerSiteKeepsThePrimaryFromBeingSetUp(t *testing.T) {
	t.Parallel()
	b := releasedSites(t)
	must(t, errors.Join(os.RemoveAll(b.path(primary)), os.WriteFile(b.path("site-b", "token"), []byte(`{"version":2}`), 0o600)))
	if d, err := file.Open(t.Context(), b.cfg, driverhost.OpenRequest{Node: "node1", Host: "node1@files", ActiveBackendID: primary}); err == nil {
		must(t, d.Close())
	}
	missing(t, b.path(primary, "token"))
}
