package process

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// VerifyReplica implements [driverhost.Verifier].
func (r *remote) VerifyReplica(ctx context.Context, req driverhost.VerifyRequest) (driverhost.VerifyResult, error) {
	out, err := r.driver.VerifyReplica(ctx, verifyRequestToWire(req))
	return verifyResultOf(out), err
}

// VerifyReplica implements [driverpb.VerificationServer].
func (s *server) VerifyReplica(ctx context.Context, req *driverpb.VerifyRequest) (*driverpb.VerifyResponse, error) {
	result, err := optional(ctx, s.driver, driverhost.Verifier.VerifyReplica, verifyRequestOf(req))
	return verifyResultToWire(result, err), nil
}

func verifyRequestToWire(req driverhost.VerifyRequest) *driverpb.VerifyRequest {
	return &driverpb.VerifyRequest{
		Call: callWith(req.Token), Volume: volumeToWire(req.Volume), Target: req.Target, Snapshots: each(req.Snapshots, snapshotToWire),
		Full: req.Full, Offset: req.Offset, MaxBytes: req.MaxBytes, Repair: req.Repair, TrustVolume: req.TrustVolume,
		Quick: req.Quick, SkipBefore: nanos(req.SkipBefore),
	}
}

func verifyRequestOf(req *driverpb.VerifyRequest) driverhost.VerifyRequest {
	return driverhost.VerifyRequest{
		Token: tokenIn(req), Volume: volumeOf(req.GetVolume()), Target: req.GetTarget(), Snapshots: each(req.GetSnapshots(), snapshotOf),
		Full: req.GetFull(), Offset: req.GetOffset(), MaxBytes: req.GetMaxBytes(), Repair: req.GetRepair(), TrustVolume: req.GetTrustVolume(),
		Quick: req.GetQuick(), SkipBefore: timeOf(req.GetSkipBefore()),
	}
}

func verifyResultToWire(r driverhost.VerifyResult, err error) *driverpb.VerifyResponse {
	return &driverpb.VerifyResponse{
		Failure: failureOf(err), Next: r.Next, Done: r.Done, Work: r.Work, Allocated: r.Allocated, Repaired: r.Repaired,
		Problem: utf8Of(r.Problem), Incomplete: r.Incomplete, ChangedSnapshots: each(r.ChangedSnapshots, utf8Of), AtRisk: r.AtRisk,
		UncomparedSnapshots: each(r.UncomparedSnapshots, utf8Of),
	}
}

func verifyResultOf(r *driverpb.VerifyResponse) driverhost.VerifyResult {
	return driverhost.VerifyResult{
		Next: r.GetNext(), Done: r.GetDone(), Work: r.GetWork(), Allocated: r.GetAllocated(), Repaired: r.GetRepaired(),
		Problem: r.GetProblem(), Incomplete: r.GetIncomplete(), ChangedSnapshots: r.GetChangedSnapshots(), AtRisk: r.GetAtRisk(),
		UncomparedSnapshots: r.GetUncomparedSnapshots(),
	}
}
