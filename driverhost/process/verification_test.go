package process_test

import (
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func verifyResult() driverhost.VerifyResult {
	return driverhost.VerifyResult{
		Next: 1, Done: true, Work: 2, Allocated: 3, Repaired: 4, Problem: "differs", Incomplete: true, ChangedSnapshots: []string{"s"}, AtRisk: true,
		UncomparedSnapshots: []string{"u"},
	}
}

func (d *tested) VerifyReplica(_ context.Context, req driverhost.VerifyRequest) (driverhost.VerifyResult, error) {
	d.note(said("verify", req))
	return verifyResult(), nil
}

func TestAVerificationReachesTheDriver(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, _ := opened(t, config(dir, ""), leased(ample), nil)
	verifier, ok := p.(driverhost.Verifier)
	if !ok {
		t.Fatalf("%T lacks the call", p)
	}
	volume := driverhost.Volume{ID: "v", Site: "default"}
	req := driverhost.VerifyRequest{
		Token: driverhost.Token{Epoch: 3, Claim: 9}, Volume: volume, Target: "site-b", Snapshots: []driverhost.Snapshot{{ID: "s", Volume: volume}},
		Full: true, Offset: 5, MaxBytes: 6, Repair: true, Quick: true, SkipBefore: time.Unix(7, 0).UTC(),
	}
	if got, err := verifier.VerifyReplica(t.Context(), req); err != nil || !reflect.DeepEqual(got, verifyResult()) {
		t.Errorf("got %+v, %v", got, err)
	}
	await(t, dir, said("verify", req))
}
