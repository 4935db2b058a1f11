//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// TestStaleToken sends old tokens to a pool. All drivers keep them in the same record, so a
// pool also refuses those that are older than what another driver has sent.
func TestStaleToken(t *testing.T) { withEach(t, staleToken) }

func staleToken(t *testing.T, driver program) {
	l := newLab(t)
	stale := l.token()
	other, token := l.primary()
	d, ctx := l.start(driver, t.Output()), driverhost.WithDeadline(t.Context(), forever{})
	defer d.Close()
	v := volumes(1)[0]
	for what, change := range map[string]func() error{
		"create": func() error {
			_, err := d.CreateVolume(ctx, driverhost.VolumeRequest{Token: stale, Volume: v})
			return err
		},
		"delete": func() error { return d.DeleteVolume(ctx, driverhost.VolumeRequest{Token: stale, Volume: v}) },
		"close": func() error {
			return d.CloseSite(ctx, driverhost.SiteRequest{Token: stale, BackendID: "default", ActiveBackendID: target})
		},
		"fail over": func() error {
			_, err := d.Failover(ctx, driverhost.FailoverRequest{Token: stale, ID: "f1", From: target, Target: "default", Volumes: []driverhost.Volume{v}})
			return err
		},
		"use a site": func() error {
			return d.FailoverCompleted(ctx, driverhost.FailoverCompletedRequest{Token: stale, ActiveBackendID: "default"})
		},
	} {
		if err := change(); !errors.Is(err, driverhost.ErrFenced) {
			t.Errorf("%s with a stale token: got %v, want %v", what, err, driverhost.ErrFenced)
		}
	}
	if _, err := sizeOf(l.client("a"), v); !errors.Is(err, ceph.ErrNotFound) {
		t.Errorf("open the image: got %v, want %v", err, ceph.ErrNotFound)
	}

	// Many members raise the token at once. The greatest one must stay.
	done := make(chan error)
	for i := range 20 {
		go func() {
			done <- d.FailoverCompleted(ctx, driverhost.FailoverCompletedRequest{
				Token: driverhost.Token{Epoch: token.Epoch, Claim: token.Claim + uint64(i)}, ActiveBackendID: "default",
			})
		}()
	}
	for range 20 {
		if err := <-done; err != nil && !errors.Is(err, driverhost.ErrFenced) {
			t.Error(err)
		}
	}
	for _, one := range []driverhost.Driver{d, other} {
		reports, err := one.Sites(ctx)
		if err != nil || len(reports) != 2 {
			t.Fatalf("got %+v, %v; want two sites", reports, err)
		}
		if r := reports[0]; r.Token.Claim != token.Claim+19 || r.Since.Epoch == 0 || !r.InUse || r.Identity == "" {
			t.Errorf("got %+v, want a site in use that has seen claim %d", r, token.Claim+19)
		}
	}
}

// TestStorageAheadOfTheLog has another deployment use the pools, as after a recovery beside a
// running majority. The members of the first one must notice, and change nothing until an
// operator adopts the storage.
func TestStorageAheadOfTheLog(t *testing.T) { withEach(t, storageAhead) }

func storageAhead(t *testing.T, driver program) {
	l := newLab(t)
	n := l.startNodes(driver)
	n.create(1)
	other := driverhost.FailoverCompletedRequest{Token: driverhost.Token{Epoch: 7, Claim: 1}, ActiveBackendID: "default"}
	if err := l.driver("default").FailoverCompleted(t.Context(), other); err != nil {
		t.Fatal(err)
	}

	var seen client.Cluster
	n.eventually(time.Minute, "the storage is ahead", func() (err error) {
		seen, err = n.api.Cluster(t.Context(), clusterName)
		if err == nil && seen.Error == "" {
			err = fmt.Errorf("got %+v", seen)
		}
		return err
	})
	if _, err := n.api.CreateVolume(t.Context(), client.VolumeRequest{Name: "late", Size: 1, VolumeType: "replicated"}); err == nil {
		t.Error("a volume was created although the storage is ahead of the log")
	}
	_, err := n.api.RequestFailover(t.Context(), client.FailoverRequest{Cluster: clusterName, BackendID: target, Mode: client.Forced, AllowWorkingSite: true}, "")
	if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Code != "storage_ahead" {
		t.Errorf("got %v, want a refusal because the storage is ahead of the log", err)
	}
	if err := n.api.AdoptCluster(t.Context(), clusterName, clusterName, seen.Shown); err != nil {
		t.Fatal(err)
	}
	n.settled("default")
	n.create(1)
}
