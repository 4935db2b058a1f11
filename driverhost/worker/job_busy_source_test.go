package worker_test

import (
	"context"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestOwnerLearnsThatAVolumeWasTooBusyToCopy(t *testing.T) {
	t.Parallel()
	bubble(t, "snapshot and backup", func(t *testing.T) {
		n := withVault(t)
		n.on("snapshot", answers(driverhost.ErrBusy))
		n.on("attach", answers(driverhost.ErrBusy))
		n.must(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "busy", VolumeID: "idle"}})
		n.must(backUp("busy", "used"))
		time.Sleep(time.Minute)

		causes := 0
		for m := range n.Applied().Failures(0) {
			if m.Why != nil && m.Why.Reason == fsm.SourceBusy {
				causes++
			}
		}
		if causes != 2 {
			t.Errorf("%d messages name the cause, want 2", causes)
		}
	})
}

func TestUploadOfAnAttachedVolumeReadsAFrozenCopy(t *testing.T) {
	t.Parallel()
	for volume, want := range map[string]bool{"idle": false, "used": true} {
		bubble(t, volume, func(t *testing.T) {
			n := withVault(t)
			frozen := make(chan bool, 1)
			n.on("frozen copy", func(context.Context) error {
				frozen <- true
				return nil
			})
			n.must(fsm.UploadVolume{ID: volume, Image: fsm.Image{ID: "i"}, Force: true})
			time.Sleep(time.Minute)
			if got := len(frozen) > 0; got != want {
				t.Errorf("frozen: got %t, want %t", got, want)
			}
		})
	}
}
