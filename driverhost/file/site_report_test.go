package file_test

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// sites reads the sites of a backend like a process without a driver.
func (b *backend) sites() map[string]driverhost.SiteReport {
	b.t.Helper()
	reports, err := file.NewReader()(b.t.Context(), b.cfg)
	must(b.t, err)
	all := map[string]driverhost.SiteReport{}
	for _, r := range reports {
		all[r.BackendID] = r
	}
	return all
}

// opening opens a driver for a cluster whose sites are bound to these storages.
func (b *backend) opening(identities map[string]string) *file.Driver {
	b.t.Helper()
	d, err := file.Open(b.t.Context(), b.cfg, driverhost.OpenRequest{Node: "n", Host: "n@files", ActiveBackendID: primary, Identities: identities})
	must(b.t, err)
	b.t.Cleanup(func() { must(b.t, d.Close()) })
	return d
}

func TestSitesReportTheirIdentityAndToken(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	for id, r := range b.sites() {
		if r.Identity != "" || !strings.Contains(r.Error, "no site is set up") {
			t.Errorf("report of site %s, which was never set up: %+v", id, r)
		}
	}
	if _, err := os.Stat(b.path(primary)); err == nil {
		t.Error("reading the sites created a directory")
	}
	d := b.open("n1", primary)
	create(t, d, epoch(1), replicated("v1"))
	before := b.sites()
	for _, r := range before {
		if r.Error != "" || len(r.Identity) < 20 {
			t.Errorf("%+v", r)
		}
	}
	if r := before[primary]; !r.InUse || r.Volumes != 1 || r.Token != epoch(1) {
		t.Errorf("report of the primary: %+v", r)
	}
	b.synced(d, secondary)
	res, err := failover(t.Context(), d, epoch(2), secondary, replicated("v1"))
	noneFailed(t, res, err)
	if r := b.sites()[secondary]; !r.InUse || r.Since != epoch(2) || r.Token != epoch(2) || r.Identity != before[secondary].Identity {
		t.Errorf("report of the secondary: %+v", r)
	}
	if r := b.sites()[primary]; r.InUse {
		t.Errorf("report of the primary: %+v", r)
	}
	b.away(primary)
	if r := b.sites()[primary]; r.Error == "" || r.Identity != "" {
		t.Errorf("report of an unreachable site: %+v", r)
	}
}

// A driver never creates a site again that it has found before. If the directory is
// suddenly empty, its file system is not mounted.
func TestSiteThatWasFoundIsNotCreatedAgain(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary) // in a new deployment, so it is told no identities
	must(t, d.Close())         // or a round that is under way leaves its record in the empty directory
	must(t, d.LookAt(t.Context(), primary, secondary))
	back := b.away(secondary)
	must(t, os.Mkdir(b.path(secondary), 0o700))
	empty := listing(t, b.path(secondary))
	wantErr(t, d.LookAt(t.Context(), primary, secondary), fs.ErrNotExist)
	if made := listing(t, b.path(secondary)); made != empty {
		t.Errorf("the driver created a site in an empty mount point:\n%s", made)
	}
	must(t, os.RemoveAll(b.path(secondary)))
	back()
	must(t, d.LookAt(t.Context(), primary, secondary))
}

func TestOnlyATargetWithAnEmptyDirectoryIsASetupFault(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	faults := func() []driverhost.SetupFault {
		stats, err := d.Stats(t.Context())
		must(t, err)
		return stats.SetupFaults
	}
	if got := faults(); len(got) != 0 {
		t.Errorf("a new target has the faults %+v", got)
	}

	b.away(secondary)
	if got := faults(); len(got) != 0 {
		t.Errorf("a target without its directory has the faults %+v", got)
	}

	must(t, os.Mkdir(b.path(secondary), 0o700))
	if got := faults(); len(got) != 1 || got[0].Code != driverhost.SetupEmptySite || got[0].BackendID != secondary {
		t.Errorf("an empty target has the faults %+v", got)
	}
}

// If a replication group has failed over alone, its token also counts for the site.
func TestSiteReportsTheTokensOfItsGroups(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	v := replicated("v1")
	v.Group, v.Site = "g1", primary
	create(t, d, epoch(1), v)
	b.synced(d, secondary)
	_, err := d.Failover(t.Context(), driverhost.FailoverRequest{
		Token: epoch(7), ID: "f", From: primary, Target: secondary, Group: "g1", Volumes: []driverhost.Volume{v},
		Groups: []driverhost.GroupMove{{ID: "g1", From: primary, Target: secondary}},
	})
	must(t, err)
	if r := b.sites()[secondary]; r.Token != epoch(7) || r.InUse || r.Volumes != 1 {
		t.Errorf("%+v", r)
	}
}

// If a site's directory holds foreign storage, the driver reads no data there, writes
// none and creates no site.
func TestForeignDirectoryIsNotTouched(t *testing.T) {
	t.Parallel()
	other := newBackend(t, secondary)
	theirs := other.open("n9", primary)
	create(t, theirs, epoch(1), replicated("v1"))
	must(t, theirs.Close())
	for name, spoil := range map[string]func(b *backend){
		"another site's directory": func(b *backend) { b.cfg.Sites[primary] = other.path(primary) },
		"an empty mount point": func(b *backend) {
			b.cfg.Sites[primary] = filepath.Join(t.TempDir(), "empty")
			must(t, os.Mkdir(b.cfg.Sites[primary], 0o700))
		},
		"no directory": func(b *backend) { b.cfg.Sites[primary] = filepath.Join(t.TempDir(), "none") },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBackend(t, secondary)
			must(t, b.open("n1", primary).Close())
			found := b.sites()
			identities := map[string]string{primary: found[primary].Identity, secondary: found[secondary].Identity}
			spoil(b)
			was := listing(t, b.path(primary))
			d := b.opening(identities)
			err := d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{
				Token: epoch(1), ActiveBackendID: primary, Identity: identities[primary],
			})
			if err == nil {
				t.Error("the driver accepts the directory as the active site")
			}
			if _, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v2")}); err == nil {
				t.Error("the driver created a volume there")
			}
			_, err = d.Failover(t.Context(), driverhost.FailoverRequest{
				Token: epoch(5), ID: "f", From: secondary, Target: primary, Identity: identities[primary],
			})
			if err == nil || name == "another site's directory" && !errors.Is(err, driverhost.ErrInvalidReplicationTarget) {
				t.Errorf("promotion of the foreign directory: %v", err)
			}
			if is := listing(t, b.path(primary)); is != was {
				t.Errorf("the directory has changed:\n%s\nwas\n%s", is, was)
			}
		})
	}
}

// listing returns every path in a directory, with sizes.
func listing(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	_ = filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // the directory does not exist
		}
		all.WriteString(strings.TrimPrefix(path, dir) + " ")
		if f, err := os.Open(path); err == nil {
			_, _ = io.CopyN(&all, f, 1<<16) // a volume has a GiB
			_ = f.Close()
		}
		all.WriteString("\n")
		return nil
	})
	return all.String()
}
