package file_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// obstruct keeps a file of a site from being created or written, even by root.
func (b *backend) obstruct(site, name string) {
	b.t.Helper()
	err := fs.ErrExist
	for errors.Is(err, fs.ErrExist) { // meanwhile a driver may create it again, or a file in it
		if err = os.RemoveAll(b.path(site, name)); err == nil {
			err = os.Mkdir(b.path(site, name), 0o700)
		}
	}
	must(b.t, err)
	must(b.t, os.WriteFile(b.path(site, name, "x"), nil, 0o600))
}

// ErrNotBegun tells a failure before the first effect from a later one. After it, the
// active site serves as if the call had never been made.
//
//race:slow It repeats its work on real files many times.
func TestNotBegunOnlyBeforeTheFirstEffect(t *testing.T) {
	t.Parallel()
	promote := func(ctx context.Context, d *file.Driver) error {
		_, err := failover(ctx, d, epoch(2), secondary, replicated("v1"))
		return err
	}
	demote := func(ctx context.Context, d *file.Driver) error {
		return d.Demote(ctx, driverhost.DemoteRequest{
			Token: epoch(2), ID: "f", From: primary, Target: secondary, Volumes: []driverhost.Volume{replicated("v1")},
		})
	}
	for name, tc := range map[string]struct {
		call  func(context.Context, *file.Driver) error
		fault func(b *backend)
		begun bool
	}{
		"promotion: no target":                         {promote, func(b *backend) { b.away(secondary) }, false},
		"promotion: the target's token is no file":     {promote, func(b *backend) { b.obstruct(secondary, "token") }, false},
		"promotion: the target's token is damaged":     {promote, func(b *backend) { must(b.t, os.WriteFile(b.path(secondary, "token"), []byte("x"), 0o600)) }, false},
		"promotion: the target cannot be locked":       {promote, func(b *backend) { b.obstruct(secondary, "lock") }, false},
		"promotion: the target's token is not written": {promote, func(b *backend) { b.obstruct(secondary, "token.tmp") }, false},
		"promotion: the target has seen a later token": {promote, func(b *backend) { b.raise(secondary, 9) }, false},
		"promotion: the journal is not written":        {promote, func(b *backend) { b.obstruct(secondary, "journal") }, true},
		"promotion: replicas do not move": {promote, func(b *backend) {
			b.obstruct(secondary, "staging")
			b.away(primary)
			must(b.t, os.RemoveAll(b.path(secondary, "staging")))
		}, true},
		"demotion: no target":                         {demote, func(b *backend) { b.away(secondary) }, false},
		"demotion: no source":                         {demote, func(b *backend) { b.away(primary) }, false},
		"demotion: the source cannot be locked":       {demote, func(b *backend) { b.obstruct(primary, "lock") }, false},
		"demotion: the source's token is not written": {demote, func(b *backend) { b.obstruct(primary, "token.tmp") }, false},
		"demotion: the source has seen a later token": {demote, func(b *backend) { b.raise(primary, 9) }, false},
		"demotion: the journal is not written":        {demote, func(b *backend) { b.obstruct(primary, "journal") }, true},
		"demotion: the last round is not possible":    {demote, func(b *backend) { b.obstruct(secondary, "replication") }, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackendInMemory(t, secondary)
			d := b.open("node1", primary)
			create(t, d, epoch(1), replicated("v1"))
			b.synced(d, secondary)
			must(t, d.Close()) // or a round meets the fault half made
			tc.fault(b)
			err := tc.call(t.Context(), d)
			if err == nil || errors.Is(err, driverhost.ErrNotBegun) == tc.begun {
				t.Fatalf("site changed: %v, but the driver returned %v", tc.begun, err)
			}
		})
	}
}

// raise makes the site see a later epoch.
func (b *backend) raise(site string, n uint64) {
	b.t.Helper()
	d := b.open("node9", primary)
	_, err := failover(b.t.Context(), d, epoch(n), site, replicated("v1"))
	must(b.t, err)
	must(b.t, d.Close())
}

// If one part of a failover does not begin, the other parts are undone. Otherwise the
// outcome is unknown.
func TestNotBegunCoversAllParts(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	g, v := grouped("g1", primary), replicated("v1")
	create(t, d, epoch(1), g)
	create(t, d, epoch(1), v)
	alike(t, b.in(primary), b.replicaIn(secondary))
	groups := b.path(secondary, "groups")
	b.obstruct(secondary, "groups/"+group+"/token")
	req := driverhost.FailoverRequest{
		Token: epoch(2), ID: "all", From: primary, Target: secondary, Volumes: []driverhost.Volume{v, g},
		Groups: []driverhost.GroupMove{{ID: group, From: primary, Target: secondary}},
	}
	_, err := d.Failover(t.Context(), req)
	wantErr(t, err, driverhost.ErrNotBegun)
	create(t, d, epoch(1), replicated("v2"))
	b.synced(d, secondary) // the backend's target accepts replicas again

	err = d.Demote(t.Context(), driverhost.DemoteRequest{
		Token: epoch(2), ID: "all", From: primary, Target: secondary, Volumes: req.Volumes, Groups: req.Groups,
	})
	if err == nil || errors.Is(err, driverhost.ErrNotBegun) {
		t.Errorf("with one part of %s demoted, the driver returned %v", groups, err)
	}
}

// A planned switchover to a site that cannot be written does not begin, and the active
// site stays unchanged.
func TestDemoteBeginsNothingWithoutAWritableTarget(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	create(t, d, epoch(1), replicated("v1"))
	b.synced(d, secondary)
	must(t, os.Chmod(b.path(secondary), 0o500))
	if r := b.sites()[secondary]; r.Identity == "" || !strings.Contains(r.Error, "permission denied") {
		t.Errorf("reported as %+v", r)
	}
	err := d.Demote(t.Context(), driverhost.DemoteRequest{Token: epoch(2), ID: "f", From: primary, Target: secondary, Volumes: []driverhost.Volume{replicated("v1")}})
	wantErr(t, err, driverhost.ErrNotBegun)
	create(t, d, epoch(1), replicated("v2"))
	must(t, os.Chmod(b.path(secondary), 0o700))
	if r := b.sites()[secondary]; r.Error != "" {
		t.Errorf("reported as %+v", r)
	}
}
