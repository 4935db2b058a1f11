package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// verifiesReplica damages a replica. The driver must report that until it may repair it.
func (r *run) verifiesReplica(ctx context.Context, v *driverhost.Volume) error {
	verifier, ok := r.driver.(driverhost.Verifier)
	if !ok {
		return errors.New("the driver declares the capability verify, and lacks the call")
	}
	if err := errors.Join(r.writes(ctx, v, undamaged), r.awaitSync(ctx, r.other())); err != nil {
		return err
	}
	req := driverhost.VerifyRequest{Token: r.token, Volume: *v, Target: r.other(), Full: true, MaxBytes: 4 << 20}
	req.Volume.Site = r.active
	if problem, err := wholePass(ctx, verifier, req); err != nil || problem != "" {
		return errors.Join(fmt.Errorf("a sound replica is not verified: %s", problem), err)
	}
	if err := r.verifiesChanges(ctx, verifier, v, req); err != nil {
		return err
	}

	// The damage is a change too, although not one that a quick pass must see.
	if _, err := r.Lab.run(ctx, nil, nil, "damage", r.other(), v.ID); err != nil {
		return err
	}
	changes := req
	changes.Full = false
	if problem, err := wholePass(ctx, verifier, changes); err != nil || problem == "" {
		return errors.Join(errors.New("the pass over the changes does not report the damage"), err)
	}
	for _, pass := range []string{"first", "second"} {
		if problem, err := wholePass(ctx, verifier, req); err != nil || problem == "" {
			return errors.Join(fmt.Errorf("the %s pass without a repair does not report the damage", pass), err)
		}
	}

	req.Repair = true
	if _, err := wholePass(ctx, verifier, req); err != nil {
		return err
	}
	req.Repair = false
	if problem, err := wholePass(ctx, verifier, req); err != nil || problem != "" {
		return errors.Join(fmt.Errorf("the replica is not verified after its repair: %s", problem), err)
	}
	return r.holds(ctx, v, undamaged)
}

// verifiesChanges writes to a verified volume. Passes over the changes must end, and report no difference.
func (r *run) verifiesChanges(ctx context.Context, verifier driverhost.Verifier, v *driverhost.Volume, req driverhost.VerifyRequest) error {
	req.Full = false
	for _, req.Quick = range []bool{true, false} {
		if err := errors.Join(r.writes(ctx, v, undamaged), r.awaitSync(ctx, r.other())); err != nil {
			return err
		}
		if problem, err := wholePass(ctx, verifier, req); err != nil || problem != "" {
			return errors.Join(fmt.Errorf("the changes of a sound replica are not verified (quick: %v): %s", req.Quick, problem), err)
		}
	}
	return nil
}

// wholePass returns the problem that a pass has found. Like an agent, it repeats a call that could not compare.
func wholePass(ctx context.Context, verifier driverhost.Verifier, req driverhost.VerifyRequest) (problem string, err error) {
	ctx, cancel := context.WithTimeout(ctx, replicaTimeout)
	defer cancel()
	for ctx.Err() == nil {
		var result driverhost.VerifyResult
		result, err = verifier.VerifyReplica(ctx, req)
		if err != nil || (result.Incomplete && result.Problem == "") {
			_ = sleep.For(ctx, 200*time.Millisecond)
			continue
		}
		problem = cmp.Or(problem, result.Problem)
		if result.Done {
			return problem, nil
		}
		req.Offset = result.Next
	}
	return "", errors.Join(errors.New("the pass does not end"), err)
}
