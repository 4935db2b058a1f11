package ui_test

import (
	"net/http"
	"net/url"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	shopCopies  = "/ui/copies/" + shopID
	restoreForm = shopCopies + "/restore_point/p1"
)

func (s *shopCloud) history() fsm.PointHistory {
	return s.Known().PointHistory(apitest.ClusterAA, shopID)
}

func (s *shopCloud) isLocked() (locked bool) {
	s.nova.Edit(shopID, func(g *novatest.Guest) { locked = g.Locked })
	return locked
}

// restoreWith sends the form of a restore, and ends the next try of its rollback with a problem, which may be empty.
func (s *shopCloud) restoreWith(t *testing.T, b *browser, problem string) apitest.Answer {
	t.Helper()
	form := b.fill(restoreForm, "confirm=shop")
	answers := make(chan apitest.Answer, 1)
	go func() { answers <- b.open(restoreForm, form) }()
	synctest.Wait()
	if !s.history().Rollback.IsOpen() {
		t.Fatalf("no rollback has begun: %s", (<-answers).Body)
	}
	if !s.isLocked() {
		t.Error("the instance is not locked")
	}
	s.TryRollback(t, problem)
	return <-answers
}

func TestAPartialRestoreNeedsConsentOnThePage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.RecordDisks(t, fsm.DiskOwner{ID: shopID, Name: "shop", Project: apitest.Project, Host: "c1", Stage: fsm.DisksCopying}, "_disk")
		b := s.browserOf(t, auth.RoleOperator)
		for _, path := range []string{shopPage, "/ui/volumes/data"} {
			wantText(t, sectionOf(b.open(path, nil), "copies"), `href="`+restoreForm+`"`, `/point-settings"`, "is off")
		}
		apitest.WantStatus(t, b.open(restoreForm, b.fill(restoreForm, "confirm=shop")), http.StatusBadRequest) // the point lacks the new disk
		if s.history().Rollback != nil {
			t.Error("a partial restore has begun without consent")
		}
	})
}

func TestAPageRestoresAPointAndDiscardsTheKeptWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		b := s.browserOf(t, auth.RoleOperator)
		apitest.WantStatus(t, b.open(restoreForm, b.fill(restoreForm, "confirm=shop")), http.StatusConflict) // it runs
		s.nova.Edit(shopID, func(g *novatest.Guest) {
			g.State = instances.Stopped
			g.PoweredOn = false
		})
		apitest.WantStatus(t, b.open(restoreForm, b.fill(restoreForm, "")), http.StatusBadRequest)

		inOtherTab := b.fill(restoreForm, "confirm=shop")
		failed := s.restoreWith(t, b, "the pool is full")
		apitest.WantStatus(t, failed, http.StatusConflict)
		wantText(t, failed, "the pool is full")
		apitest.WantStatus(t, s.restoreWith(t, b, ""), http.StatusSeeOther)
		if s.isLocked() {
			t.Error("the instance is still locked")
		}

		wantText(t, b.open(restoreForm, inOtherTab), "The situation has changed")

		kept := s.history().Rollback.KeepAs
		discard := shopCopies + "/discard_kept/" + kept
		wantText(t, b.open(clusterPage+"/kept-writes", nil), `href="`+shopCopies+`"`)
		wantText(t, b.open(shopCopies, nil), `href="`+discard+`"`)
		apitest.WantStatus(t, b.open(discard, b.fill(discard, "")), http.StatusBadRequest)
		wantNoText(t, b.submit(discard, b.fill(discard, "confirm="+kept[:13])), kept)
	})
}

func TestATimeInAGapNeedsConsentOnThePage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.Do(t, fsm.SetPointPolicy{Cluster: apitest.ClusterAA, Policy: fsm.PointPolicy{History: 24 * time.Hour}})
		time.Sleep(time.Hour)
		b := s.browserOf(t, auth.RoleOperator)
		apitest.WantStatus(t, b.open(shopCopies+"/at?time=soon", nil), http.StatusBadRequest)

		path := b.open(shopCopies+"/at?time=1m&copy=true", nil).Header.Get("Location")
		disk := url.Values{"disk": {"vol-data: data, 1 GiB"}}.Encode()
		before := s.Known().VolumeCount()
		apitest.WantStatus(t, b.open(path, b.fill(path, disk)), http.StatusBadRequest)
		b.submit(path, b.fill(path, disk+"&allow_gap=Use+the+much+older+point"))
		if added := s.Known().VolumeCount() - before; added != 1 {
			t.Errorf("got %d new volumes, want 1", added)
		}
	})
}

func TestAPageUndeletesAVolumeWithoutANameAndCopiesItsSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const snapshot = "00000000-0000-4000-8000-000000000051"
		s := newShop(t)
		s.Do(t, replicatedVolume("boot", " ", apitest.Project))
		s.Locate(t)
		s.Do(t, fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: snapshot, VolumeID: "boot", ProjectID: apitest.Project}})
		s.Locate(t)
		s.Do(t, fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll}}, fsm.DeleteVolume{ID: "boot", Cascade: true})
		s.Work(t)

		const undelete = "/ui/copies/boot/undelete_volume/boot"
		b := s.browserOf(t, auth.RoleOperator)
		wantText(t, b.open("/ui/copies/boot", nil), "Copies of boot", "of boot, at default", `href="`+undelete+`"`)
		b.submit(undelete, b.fill(undelete, ""))

		const restore = "/ui/copies/boot/restore_snapshot/" + snapshot
		owner := s.browserOf(t, auth.RoleMember)
		wantText(t, owner.open("/ui/volumes/boot", nil), `href="`+restore+`"`)
		owner.submit(restore, owner.fill(restore, "name=again"))
		if created := slices.Collect(s.Known().VolumesWith(fsm.ByName, "again", 0)); len(created) != 1 || created[0].SnapshotID != snapshot {
			t.Errorf("got %+v", created)
		}
		apitest.WantStatus(t, owner.open("/ui/copies/ledger", nil), http.StatusNotFound)
	})
}
