package worker_test

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestASaveIsSealedAndCountsOnlyInItsEpoch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, w := &vendor{driver: newDriver()}, newWorld(t)
		d.can.Whole = true
		w.must(fsm.FinalizeFormat{Format: fsm.Format})
		opened := make(chan driverhost.OpenRequest, 1)
		n := start(w, d.driver, func(cfg *worker.Config, svc *worker.Service) {
			cfg.Sealer, svc.Open = &d.sealer, func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
				opened <- req
				return opener(d.driver, d)(ctx, req)
			}
		})
		n.lease.grant()
		req := <-opened
		synctest.Wait()
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: hostName}})
		synctest.Wait()
		n.must(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s", VolumeID: "v"}})
		synctest.Wait()

		next := driverhost.Token{Epoch: req.Token.Epoch + 1} // as in a promotion
		if _, err := req.Save(t.Context(), driverhost.Save{Token: next, VolumeID: "v", Update: driverhost.VolumeUpdate{ProviderAuth: new("secret")}}); err != nil {
			t.Fatal(err)
		}
		saved, err := req.Save(t.Context(), driverhost.Save{Token: req.Token, SnapshotID: "s"})
		if err != nil || saved.Snapshot.Volume.Details.ProviderAuth != "secret" {
			t.Errorf("the driver sees %+v: %v", saved.Snapshot, err)
		}
		if v, _ := w.Applied().Volume("v"); strings.Contains(v.ProviderAuth, "secret") {
			t.Errorf("the log has %q", v.ProviderAuth)
		}
		for want, change := range map[error]driverhost.Save{
			driverhost.ErrFenced: {Token: driverhost.Token{Epoch: req.Token.Epoch - 1}, VolumeID: "v", Name: new("late")},
			fs.ErrNotExist:       {Token: req.Token, AttachmentID: "gone", Mountpoint: new("/dev/vdb")},
		} {
			if _, err := req.Save(t.Context(), change); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	})
}
