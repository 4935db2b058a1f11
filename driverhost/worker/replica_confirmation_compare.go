package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// confirmationLock lets one member of a cluster at a time compare the replicas that await their confirmation.
	confirmationLock = "lockstep:confirmation"

	// The first call of a comparison tells whether the driver needs the others, so it does little work.
	firstComparisonBytes = 1 << 20
	comparisonBytes      = 256 << 20

	// comparisonTurn is how long comparisons continue before the member looks for further replicas.
	comparisonTurn = 10 * time.Second

	// The pause after a failed comparison doubles between these bounds.
	firstComparisonPause = 2 * time.Second
	lastComparisonPause  = 2 * time.Minute
)

var errComparisonUnclear = errors.New("the replica differs, or could not be compared completely")

// changeComparer compares the changes of replicas that have caught up. Unlike the background verification it
// keeps no rate, because a site loss before the end of a comparison blocks the volume.
type changeComparer struct {
	*member

	status  *conditionReporter
	records *recordConverter
	process driverhost.Process
	driver  driverhost.Verifier
}

// changeComparison is the progress of one replica's comparison.
type changeComparison struct {
	offset  int64
	begun   bool
	dueAt   time.Time
	isEqual bool

	restarts int // after failures
}

// compareAll takes turns with the comparisons of some replicas, and passes each equal one to confirm.
func (c *changeComparer) compareAll(
	ctx context.Context, epoch uint64, replicas []*awaitedReplica, confirm func(context.Context, []*awaitedReplica) error,
) error {
	isPaused := func(r *awaitedReplica) bool { return time.Now().Before(r.comparison.dueAt) }
	due := slices.DeleteFunc(replicas, isPaused)
	if len(due) == 0 {
		return nil
	}

	unlock, err := c.status.acquireLock(ctx, confirmationLock)
	if err != nil {
		return err
	}
	defer unlock()

	// The replica that has waited longest for a call comes first, so that no large volume holds up the others.
	slices.SortStableFunc(due, func(a, b *awaitedReplica) int { return a.comparison.dueAt.Compare(b.comparison.dueAt) })
	var equal []*awaitedReplica
	var firstFailure error
	for end := time.Now().Add(comparisonTurn); len(due) > 0 && time.Now().Before(end) && ctx.Err() == nil; {
		r := due[0]
		due = due[1:]

		err := c.advance(ctx, epoch, r)
		switch {
		case err != nil:
			r.comparison.restartLater()
			firstFailure = cmp.Or(firstFailure, err)
		case r.comparison.isEqual:
			equal = append(equal, r)
		default:
			// Confirm the short comparisons before a long one continues.
			firstFailure = cmp.Or(firstFailure, confirm(ctx, equal))
			equal = nil
			due = append(due, r)
		}
	}
	return cmp.Or(confirm(ctx, equal), firstFailure)
}

func (c *changeComparison) restartLater() {
	pause := sleep.Backoff(firstComparisonPause, lastComparisonPause, c.restarts)
	*c = changeComparison{restarts: c.restarts + 1, dueAt: time.Now().Add(pause)}
}

// advance makes the next call of a comparison. After an error, the comparison must begin again.
func (c *changeComparer) advance(ctx context.Context, epoch uint64, r *awaitedReplica) error {
	if r.comparison.isEqual { // only its confirmation has failed
		return nil
	}
	result, err := c.compare(ctx, epoch, r)
	if err != nil {
		return err
	}
	if err := c.reportFindings(ctx, epoch, r.id, &result); err != nil {
		return err
	}

	// Where replication damages no changes, the recovery point is evidence enough.
	isGiven := func(snapshot string) bool { return slices.Contains(r.givenSnapshots, snapshot) }
	hasGaps := result.Incomplete || slices.ContainsFunc(result.UncomparedSnapshots, isGiven)
	isUnclear := result.Problem != "" || (result.AtRisk && hasGaps)
	hasStalled := !result.Done && result.Next == r.comparison.offset && result.Work == 0
	if isUnclear || hasStalled {
		return errComparisonUnclear
	}
	r.comparison.isEqual = result.Done || !result.AtRisk //mutant:zeroed-data-need-no-comparison
	r.comparison.offset = result.Next
	r.comparison.begun = true
	r.comparison.dueAt = time.Now()
	return nil
}

// compare makes one driver call. The gate cancels it when a failover or a further change of the volume begins.
func (c *changeComparer) compare(ctx context.Context, epoch uint64, r *awaitedReplica) (driverhost.VerifyResult, error) {
	isAwaited := func(s *fsm.State) bool {
		d, _ := s.Divergence(r.id.volume, r.id.site)
		v, _ := s.Volume(r.id.volume)
		return d.Index == r.index && hasStableReplicas(&v) && tokenOf(s, c.svc.Host).Epoch == epoch && s.Moving() == nil
	}
	admitted, token, leave, err := c.gate.enter(ctx, purpose{fsm.CallVolume, isAwaited})
	if err != nil {
		return driverhost.VerifyResult{}, err
	}
	stopWatching := c.watchCopy(admitted, c.process)
	defer stopWatching()
	defer leave()

	req := c.request(c.records.describer(admitted, c.process), r)
	req.Token = token
	bounded, cancel := driverhost.WithProgressTimeout(admitted, verifyCallTimeout)
	defer cancel()
	return c.driver.VerifyReplica(bounded, req)
}

func (c *changeComparer) request(d describer, r *awaitedReplica) driverhost.VerifyRequest {
	volume, _ := d.Volume(r.id.volume)
	req := driverhost.VerifyRequest{Volume: d.volume(volume), Target: r.id.site, Offset: r.comparison.offset, MaxBytes: firstComparisonBytes}
	if r.comparison.begun {
		req.MaxBytes = comparisonBytes
	}

	// With the verification turned off, nothing writes to replicas.
	isOn := !d.ClusterVerification(c.clusterName(d.State)).Policy.Off
	for status := range d.Verifications(&volume) {
		if status.Site == r.id.site {
			req.Repair = isOn && status.MayRepair
		}
	}
	for _, id := range d.VolumeSnapshots(volume.ID) {
		if sn, _ := d.Snapshot(id); sn.Status == fsm.StatusAvailable {
			req.Snapshots = append(req.Snapshots, d.snapshot(id))
		}
	}
	return req
}

// reportFindings commits what a call has found, like the background verification. That must precede the confirmation.
func (c *changeComparer) reportFindings(ctx context.Context, epoch uint64, id replicaID, result *driverhost.VerifyResult) error {
	if result.Repaired > 0 {
		c.logger.Warn("replica differed from its volume, and was repaired", "volume", id.volume, "site", id.site, "bytes", result.Repaired)
	}

	var isNewRisk bool
	c.state.View(func(s *fsm.State) { isNewRisk = result.AtRisk && !s.ClusterVerification(c.clusterName(s)).AtRisk })
	if result.Problem != "" || result.Repaired > 0 || isNewRisk {
		found := fsm.VerificationReport{
			VolumeID: id.volume, Site: id.site, Allocated: result.Allocated, Repaired: result.Repaired,
			Problem: sanitizeLabel(sanitizeText(result.Problem)), AtRisk: result.AtRisk,
		}
		if err := c.report(ctx, fsm.ReportVerification{Host: c.svc.Host, Epoch: epoch, Reports: []fsm.VerificationReport{found}}); err != nil {
			return err
		}
	}

	for chunk := range slices.Chunk(result.ChangedSnapshots, fsm.MaxVerified) {
		if err := c.report(ctx, fsm.ReportChangedSnapshots{Host: c.svc.Host, Epoch: epoch, Site: id.site, Snapshots: chunk}); err != nil {
			return err
		}
	}
	return nil
}
