package process

import (
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// maxBlocksAnswer bounds the answer about a range, in bytes. An extent for each sector of a span fits.
const maxBlocksAnswer = 2 * driverhost.MaxBlocks

func jobToWire(req driverhost.BlocksJob) *driverpb.BlocksJob {
	wire := &driverpb.BlocksJob{
		Call: callWith(req.Token), Job: req.Job, Volume: volumeToWire(req.Volume), Draft: req.Draft,
		Write: req.Write, Freeze: req.Freeze, Resume: req.Resume, Track: req.Track, Since: req.Since, Note: req.Note,
	}
	if req.Snapshot != nil {
		wire.Snapshot = snapshotToWire(*req.Snapshot)
	}
	return wire
}

func jobOf(wire *driverpb.BlocksJob) driverhost.BlocksJob {
	req := driverhost.BlocksJob{
		Token: tokenIn(wire), Job: wire.GetJob(), Volume: volumeOf(wire.GetVolume()), Draft: wire.GetDraft(),
		Write: wire.GetWrite(), Freeze: wire.GetFreeze(), Resume: wire.GetResume(), Track: wire.GetTrack(), Since: wire.GetSince(), Note: wire.GetNote(),
	}
	if wire.Snapshot != nil {
		req.Snapshot = new(snapshotOf(wire.GetSnapshot()))
	}
	return req
}

func rangeToWire(req driverhost.BlocksRequest) *driverpb.BlocksRequest {
	return &driverpb.BlocksRequest{Call: callWith(req.Token), Job: req.Job, Offset: req.Offset, Length: req.Length}
}

func rangeOf(wire *driverpb.BlocksRequest) driverhost.BlocksRequest {
	return driverhost.BlocksRequest{Token: tokenIn(wire), Job: wire.GetJob(), Offset: wire.GetOffset(), Length: wire.GetLength()}
}

func extentToWire(e driverhost.Extent) *driverpb.Extent {
	return &driverpb.Extent{Offset: e.Offset, Length: e.Length}
}

func extentOf(e *driverpb.Extent) driverhost.Extent {
	return driverhost.Extent{Offset: e.GetOffset(), Length: e.GetLength()}
}
