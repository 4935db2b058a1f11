package worker_test

import (
	"context"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (vault) Streams(driverhost.Image) bool { return true }

func (d vault) Fetch(ctx context.Context, _ driverhost.Image, _ int64, to backupstore.Disk, p backupstore.Progress) error {
	return d.copyWith(ctx, to.Write, backupstore.Progress{Reached: p.Reached})
}

func (d vault) Send(ctx context.Context, _ driverhost.Image, _ int64, from backupstore.Disk, p backupstore.Progress) error {
	return d.copyWith(ctx, from.Read, backupstore.Progress{Reached: p.Reached})
}

func (d vault) Abandon(ctx context.Context, _ driverhost.Image) error {
	return d.call(ctx, "abandon", "")
}

func (d vault) PublishBlocks(ctx context.Context, _ driverhost.BlocksJob) (driverhost.VolumeUpdate, error) {
	return d.update, d.call(ctx, "publish", "")
}

func TestARawImageIsCopiedByAJob(t *testing.T) {
	t.Parallel()
	const begin, end, check = "attach resume=false, halfway from=0, ", "detach track=false", "halfway from=0, "
	const publish = "flush, publish, " + end
	create, reimage, upload := fromImage("w", "raw"), fsm.ReimageVolume{ID: "idle", Image: fsm.Image{ID: "i"}}, fsm.UploadVolume{ID: "idle", Image: fsm.Image{ID: "i"}}
	stall, failover := (*node).stalls, func(n *node) { n.switchTo("f") }
	cancel := func(n *node) { n.must(fsm.SteerJob{Operation: slices.Collect(n.Applied().Jobs())[0].ID, Cancel: true}) }
	for name, test := range map[string]struct {
		ask          fsm.Command
		fails, hangs string // calls
		event        func(*node)
		calls        string // from the event on
		volume       string
		status       fsm.VolumeStatus
	}{
		"new volume":             {create, "", "", nil, begin + publish, "w", fsm.StatusAvailable},
		"wrong bytes":            {create, "halfway", "", nil, begin + end, "w", fsm.StatusError},
		"cancelled":              {create, "", "halfway", cancel, end, "w", fsm.StatusError},
		"stall in the middle":    {create, "", "flush", stall, publish, "w", fsm.StatusAvailable},
		"stall at the end":       {create, "", "publish", stall, "publish, " + end, "w", fsm.StatusAvailable},
		"failover at the end":    {create, "", "publish", failover, end + ", " + begin + publish, "w", fsm.StatusAvailable},
		"reimage":                {reimage, "", "", nil, check + begin + publish, "idle", fsm.StatusAvailable},
		"reimage of wrong bytes": {reimage, "halfway", "", nil, check + end, "idle", fsm.StatusError},
		"switch after a refusal": {reimage, "publish", "detach", failover, end, "idle", fsm.StatusError},
		"upload":                 {upload, "", "", nil, begin + end, "idle", fsm.StatusAvailable},
		"cancelled upload":       {upload, "", "halfway", cancel, end + ", abandon", "idle", fsm.StatusAvailable},
	} {
		bubble(t, name, func(t *testing.T) {
			n := withVault(t)
			if n.on(test.fails, answers(errBroken)); test.event == nil {
				n.works(test.calls, func() { n.must(test.ask) })
			} else {
				n.holds(test.hangs, test.ask)
				n.works(test.calls, func() { test.event(n) })
			}
			n.shows(test.volume, test.status)
			for op := range n.Applied().Jobs() {
				t.Errorf("left: %+v", op)
			}
		})
	}
}
