package file_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/driverhost/internal/testkit"
)

// quiet opens a driver that replicates only when a test tells it to.
func (b *backend) quiet() *file.Driver {
	b.t.Helper()
	b.cfg.ReplicationInterval = time.Hour
	b.cfg.LastSyncTimeout = time.Minute // the default is too short for a busy machine
	d := b.open("node1", primary)
	must(b.t, d.Close())
	d.OnSync(func(*os.File) error { return nil })
	return d
}

// at returns the backend in another directory, with the state that a power loss has left.
func (b *backend) at(t *testing.T, s diskState) *backend {
	t.Helper()
	root := testkit.MemoryDir(t)
	s.restore(t, root)
	next := &backend{t: t, cfg: b.cfg}
	next.cfg.Sites = map[string]string{}
	for id := range b.cfg.Sites {
		next.cfg.Sites[id] = filepath.Join(root, id)
	}
	return next
}

func (b *backend) root() string { return filepath.Dir(b.cfg.Sites[primary]) }

// siteState returns the role and the token of a site. No power loss may damage them.
func (b *backend) siteState(site string) (role string, token driverhost.Token) {
	b.t.Helper()
	role, token, err := file.SiteState(b.path(site))
	must(b.t, err)
	return role, token
}

// replicatedBackend returns a backend with two volumes at both sites. The first volume
// has been written to since the last round.
func replicatedBackend(t *testing.T) (*backend, *file.Driver, []driverhost.Volume) {
	t.Helper()
	b := newBackend(t, secondary)
	d := b.quiet()
	vs := []driverhost.Volume{replicated("v1"), replicated("v2")}
	for i, v := range vs {
		create(t, d, epoch(1), v)
		write(t, b.volume(primary, v.ID), 0, pattern(byte(i+1)))
	}
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	write(t, b.volume(primary, "v1"), 0, pattern(7))
	return b, d, vs
}

// After a power loss at any point of a failover, the active site has all volumes in
// place. The failover can be repeated or given up. If it is given up, the next failover
// promotes what the old site got since, and not the leftovers of the first one.
//
//race:slow It repeats its work on real files many times.
func TestPowerLostWhileASiteIsOpened(t *testing.T) {
	t.Parallel()
	b, d, vs := replicatedBackend(t)
	cut := newPowerCut(t, b.root())
	d.OnSync(cut.sync)
	res, err := failover(t.Context(), d, epoch(2), secondary, vs...)
	noneFailed(t, res, err)
	cut.eachLeft(func(t *testing.T, s diskState, returned bool) {
		left := b.at(t, s)
		role, token := left.siteState(secondary)
		if returned && (role != "active" || token != epoch(2)) {
			t.Errorf("the promoted site is %s with token %v", role, token)
		}
		if moved, _ := filepath.Glob(left.path(secondary, "volumes", "*")); len(moved) != 0 && role != "opening" && role != "active" {
			t.Errorf("the site is %s, so the next attempt would claim that nothing has begun, but it has %v", role, moved)
		}
		if role == "active" {
			for _, v := range vs {
				if _, err := os.Stat(left.volume(secondary, v.ID)); err != nil {
					t.Errorf("the site in use lacks a volume: %v", err)
				}
			}
			if deltas, _ := filepath.Glob(left.path(secondary, "staging", "*.delta")); len(deltas) != 0 {
				t.Errorf("the site in use has deltas that were applied: %v", deltas)
			}
		}
		d := left.quiet()
		res, err := failover(t.Context(), d, driverhost.Token{Epoch: 2, Claim: 101}, secondary, vs...)
		noneFailed(t, res, err)
		checkVolume(t, left.volume(secondary, "v1"), gib, 7)
		checkVolume(t, left.volume(secondary, "v2"), gib, 2)

		left = b.at(t, s)
		d = left.quiet()
		res, err = failover(t.Context(), d, epoch(3), primary, vs...)
		noneFailed(t, res, err)
		write(t, left.volume(primary, "v1"), 0, pattern(9))
		res, err = failover(t.Context(), d, epoch(4), secondary, vs...)
		noneFailed(t, res, err)
		checkVolume(t, left.volume(secondary, "v1"), gib, 9)
	})
}

// Closing a site stores the token before any volume becomes read-only. A power loss
// therefore never leaves a site that accepts calls for read-only volumes.
//
//race:slow It repeats its work on real files many times.
func TestPowerLostWhileASiteIsClosed(t *testing.T) {
	t.Parallel()
	b, d, vs := replicatedBackend(t)
	cut := newPowerCut(t, b.root())
	d.OnSync(cut.sync)
	must(t, d.Demote(t.Context(), driverhost.DemoteRequest{Token: epoch(2), ID: "p", From: primary, Target: secondary, Volumes: vs}))
	cut.eachLeft(func(t *testing.T, s diskState, returned bool) {
		left := b.at(t, s)
		role, token := left.siteState(primary)
		if closed := token == epoch(2) && role == "demoted"; !closed && (returned || mode(t, left.volume(primary, "v1")) == 0o400) {
			t.Errorf("the closed site is %s with token %v", role, token)
		}
		res, err := planned(t.Context(), left.quiet(), driverhost.Token{Epoch: 2, Claim: 101}, primary, secondary, vs...)
		noneFailed(t, res, err)
		checkVolume(t, left.volume(secondary, "v1"), gib, 7)
	})
}

// The token is raised first, even if the file modes cannot be changed.
func TestTokenIsRaisedAlthoughModesCannotBeSet(t *testing.T) {
	t.Parallel()
	b, d, vs := replicatedBackend(t)
	must(t, os.Rename(b.path(primary, "volumes"), b.path(primary, "aside")))
	must(t, os.WriteFile(b.path(primary, "volumes"), nil, 0o600))
	if err := d.Demote(t.Context(), driverhost.DemoteRequest{Token: epoch(2), ID: "p", From: primary, Target: secondary, Volumes: vs}); err == nil {
		t.Error("a site whose volumes cannot be listed was closed")
	}
	_, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v3")})
	wantErr(t, err, driverhost.ErrFenced)
}

// An answer of the driver still holds after a power loss. A call that a power loss has
// interrupted can be repeated.
//
//race:slow It repeats its work on real files many times.
func TestPowerLostInACall(t *testing.T) {
	t.Parallel()
	v1, v3 := replicated("v1"), replicated("v3")
	snapshot := driverhost.Snapshot{ID: "s1", Volume: v1}
	for name, tt := range map[string]struct {
		call  func(t *testing.T, d *file.Driver) error
		holds func(t *testing.T, b *backend, d *file.Driver)
	}{
		"create": {
			func(t *testing.T, d *file.Driver) error {
				_, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: v3})
				return err
			},
			func(t *testing.T, b *backend, d *file.Driver) {
				must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
				same(t, b.volume(primary, "v3"), b.replica(secondary, "v3"))
			},
		},
		"extend": {
			func(t *testing.T, d *file.Driver) error {
				return failure(d.ExtendVolume(t.Context(), driverhost.ExtendVolumeRequest{Token: epoch(1), Volume: v1, NewSizeGiB: 2}))
			},
			func(t *testing.T, b *backend, _ *file.Driver) { checkVolume(t, b.volume(primary, "v1"), 2*gib, 7) },
		},
		"snapshot": {
			func(t *testing.T, d *file.Driver) error {
				return failure(d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: snapshot}))
			},
			func(t *testing.T, b *backend, _ *file.Driver) {
				checkVolume(t, b.path(primary, "snapshots", "snapshot-s1"), gib, 7)
			},
		},
		"delete": {
			func(t *testing.T, d *file.Driver) error {
				return d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: v1})
			},
			func(t *testing.T, b *backend, d *file.Driver) {
				missing(t, b.volume(primary, "v1"))
				must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
				missing(t, b.replica(secondary, "v1"))
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, d, _ := replicatedBackend(t)
			cut := newPowerCut(t, b.root())
			d.OnSync(cut.sync)
			must(t, tt.call(t, d))
			cut.eachLeft(func(t *testing.T, s diskState, returned bool) {
				left := b.at(t, s)
				d := left.quiet()
				if !returned {
					must(t, tt.call(t, d))
				}
				tt.holds(t, left, d)
			})
		})
	}
}

// If the power fails while the sites of a new backend are created, they can be created
// again. Only the primary is then active.
//
//race:slow It repeats its work on real files many times.
func TestPowerLostWhileSitesAreMade(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	cut := newPowerCut(t, b.root())
	must(t, file.PrepareSites(t.Context(), b.cfg, cut.sync))
	cut.eachLeft(func(t *testing.T, s diskState, returned bool) {
		left := b.at(t, s)
		if returned {
			left.siteState(primary)
			left.siteState(secondary)
		}
		d := left.quiet()
		create(t, d, epoch(1), replicated("v1"))
		must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
		if role, _ := left.siteState(primary); role != "active" {
			t.Errorf("the primary is %s", role)
		}
		if role, _ := left.siteState(secondary); role != "secondary" {
			t.Errorf("the other site is %s", role)
		}
	})
}
