package file_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// aside returns the files that the primary has set aside.
func (b *backend) aside() []string {
	b.t.Helper()
	paths, err := filepath.Glob(b.path(primary, "aside", "*"))
	must(b.t, err)
	return paths
}

// follows has the primary, which has returned, follow the secondary.
func follows(t *testing.T, d *file.Driver) {
	t.Helper()
	must(t, d.LookAt(t.Context(), secondary, primary))
	must(t, d.Round(t.Context(), secondary, primary, epoch(2)))
}

func TestG17_ReturnedSiteSetsItsOwnDataAside(t *testing.T) {
	t.Parallel()
	b, d, _ := returned(t)
	write(t, b.volume(primary, "v1"), 0, pattern(3))
	follows(t, d)
	checkVolume(t, b.replica(primary, "v1"), gib, 2)
	must(t, d.Discard(t.Context(), driverhost.DiscardRequest{BackendID: primary, Mark: "of other files"}))
	if len(b.aside()) != 1 {
		t.Fatalf("set aside: %q", b.aside())
	}
	checkVolume(t, b.aside()[0], gib, 3)

	sites, err := d.Sites(t.Context())
	must(t, err)
	for _, s := range sites {
		if want := "of volume-v1, in aside/ of the site's directory"; s.BackendID == primary && s.Aside.Where != want {
			t.Errorf("the report says %q, want %q", s.Aside.Where, want)
		}
		must(t, d.Discard(t.Context(), driverhost.DiscardRequest{BackendID: s.BackendID, Mark: s.Aside.Mark}))
	}
	if left := b.aside(); len(left) > 0 {
		t.Errorf("after they were discarded: %q", left)
	}
}

func TestReturnedSiteWithoutOwnDataSetsNothingAside(t *testing.T) {
	t.Parallel()
	b, d, _ := returned(t)
	follows(t, d)
	checkVolume(t, b.replica(primary, "v1"), gib, 2)
	if got := b.aside(); len(got) > 0 {
		t.Errorf("set aside: %q", got)
	}
}

// The volume has stopped its replication at the secondary, while the primary was away.
func TestG17_ForcedFailbackKeepsAVolumeThatStayed(t *testing.T) {
	t.Parallel()
	b, d, v := returned(t)
	must(t, failure(d.RetypeVolume(t.Context(), driverhost.RetypeVolumeRequest{Token: epoch(2), Volume: v})))
	v.Replicated, v.Site = false, secondary
	back := b.away(secondary)
	must(t, failure(d.Failover(t.Context(), driverhost.FailoverRequest{Token: epoch(3), ID: "back", From: secondary, Target: primary, Others: []driverhost.Volume{v}})))
	use(t, primary, epoch(3), d)
	back()
	must(t, d.LookAt(t.Context(), primary, secondary))
	must(t, d.Round(t.Context(), primary, secondary, epoch(3)))
	checkVolume(t, b.volume(secondary, "v1"), gib, 2)
}

// A failover has opened the secondary, and its end was never committed.
func TestG17_OnlyACommittedSiteIsReplicated(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	g := grouped("g1", primary)
	create(t, d, epoch(1), g)
	write(t, b.in(primary), 0, pattern(1))
	alike(t, b.in(primary), b.replicaIn(secondary))
	must(t, d.Close())
	write(t, b.in(primary), 0, pattern(2))
	back := b.away(primary)
	res, err := d.Failover(t.Context(), moveGroup(epoch(2), primary, secondary, g))
	noneFailed(t, res, err)
	back()

	tell := func(token driverhost.Token, groups *driverhost.GroupSites) {
		must(t, d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: primary, Groups: groups}))
		_ = d.ReplicateGroups(t.Context(), primary) // it may refuse
	}
	tell(epoch(1), nil)
	checkVolume(t, b.in(primary), gib, 2)
	tell(driverhost.Token{Epoch: 2, Claim: 200}, &driverhost.GroupSites{}) // a later failover has chosen the primary
	checkVolume(t, b.in(primary), gib, 2)

	tell(driverhost.Token{Epoch: 2, Claim: 200}, &driverhost.GroupSites{group: secondary})
	eventually(t, "the committed site is replicated", func() bool {
		_ = d.ReplicateGroups(t.Context(), primary) // the first round may only close the site
		_, err := os.Stat(b.replicaIn(primary))
		return err == nil
	})
}

// The log has forgotten the volume, so no failover has promoted it or its snapshot.
func TestSnapshotOfAForgottenVolumeBlocksNoFailback(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	must(t, failure(d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: v}})))
	must(t, d.Close())
	must(t, failure(planned(t.Context(), d, epoch(2), primary, secondary)))
	must(t, failure(planned(t.Context(), d, epoch(3), secondary, primary)))
}

func TestSiteThatHasJustGoneIsNotMadeAgain(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	b.away(secondary)
	wantErr(t, d.MakeDir(secondary, b.path(secondary, "groups", group)), os.ErrNotExist)
}

func TestForgottenVolumeOfAGroupCanBeAdopted(t *testing.T) {
	t.Parallel()
	const id = "0f0e0d0c-0b0a-4908-8706-050403020100"
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	create(t, d, epoch(1), grouped(id, primary))
	write(t, b.path(primary, "groups", group, "volumes", "volume-"+id), 0, pattern(1))
	found, err := d.ManageableVolumes(t.Context(), driverhost.ManageableRequest{Limit: 9})
	if err != nil || len(found) != 1 || found[0].Unsafe != "" {
		t.Fatalf("got %+v, %v", found, err)
	}
	must(t, failure(d.ManageVolume(t.Context(), driverhost.ManageVolumeRequest{Token: epoch(1), Volume: replicated("v1"), Reference: found[0].Reference})))
	checkVolume(t, b.volume(primary, "v1"), gib, 1)
}

// The last copy of a forced failover has little time, and reading a file in place may take all of it.
func TestReplicasAreUpdatedBeforeFilesInPlaceAreRead(t *testing.T) {
	t.Parallel()
	b, d, _ := returned(t)
	follows(t, d)
	must(t, failure(d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(2), Volume: driverhost.Volume{ID: "v0", SizeGiB: 1, Replicated: true}})))
	must(t, os.WriteFile(b.volume(primary, "v0"), nil, 0o400))
	write(t, b.volume(secondary, "v1"), 0, pattern(3))
	ctx, timeIsUp := context.WithCancel(t.Context())
	defer timeIsUp()
	d.OnSync(func(f *os.File) error {
		if f.Name() == b.path(primary, "volumes") { // v0 has left its place
			timeIsUp()
		}
		return nil
	})
	if err := d.Round(ctx, secondary, primary, epoch(2)); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want the end of the round", err)
	}
	checkVolume(t, b.replica(primary, "v1"), gib, 3)
}
