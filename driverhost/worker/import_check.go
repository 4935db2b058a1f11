package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	checkAtOnce  = 200             // records in one call and one log entry, unless a volume has more snapshots
	checkWithin  = 5 * time.Minute // for a call without progress
	mostFindings = 2000            // that one log entry takes
)

// importChecker compares the records that were imported from Cinder with the storage.
type importChecker struct {
	*member

	records *recordConverter

	round atomic.Uint64 // of the import, when the driver was opened
}

// run compares imported records with the storage whenever this member owes that. The log
// has the progress, so any driver can continue. A driver sees at most one round.
func (ic *importChecker) run(ctx context.Context, driver driverhost.Process) {
	checking := func(s *fsm.State) bool { return s.Move().Phase == fsm.MoveChecking }
	ctx, stop := ic.state.contextWhile(ctx, checking)
	defer stop()
	pause := newBackoff(ic.cfg.Retry)
	var logged lastLogged
	for ctx.Err() == nil {
		ic.state.waitUntil(ctx, ic.owesCheck)
		ic.gate.await(ctx, fsm.CallLook, ic.owesCheck)
		err := ic.checkBatch(ctx, driver)
		if err == nil || ctx.Err() != nil {
			pause.reset()
			continue
		}
		if logged.changes(err.Error()) {
			ic.logger.Warn("imported volumes not checked, retrying", "error", err)
		}
		pause.wait(ctx)
	}
}

// owesCheck is false for the driver of an earlier round, which may not have been closed yet.
func (ic *importChecker) owesCheck(s *fsm.State) bool {
	_, owed := s.OwedCheck(ic.svc.Host, 0)
	return owed && s.Move().Round == ic.round.Load()
}

// checkBatch checks the next batch and reports. After a driver's error, another member tries it.
func (ic *importChecker) checkBatch(ctx context.Context, driver driverhost.Process) error {
	admitted, token, leave, err := ic.gate.enter(ctx, purpose{fsm.CallLook, ic.owesCheck})
	if err != nil {
		return err
	}
	defer leave()

	// The records may be newer than the state that has admitted the call, so check again that it is owed.
	d := ic.records.describer(admitted, driver)
	batch, owed := d.OwedCheck(ic.svc.Host, checkAtOnce)
	if !owed || tokenOf(d.State, ic.svc.Host) != token {
		return errSuperseded
	}

	req := d.inherited(batch)
	req.Token = token
	flaws, err := flawsOf(admitted, driver, batch.Site, req)
	if err == nil {
		err = noteFlaws(&batch.Report, req, flaws)
	}

	// A cancelled check says nothing about the storage, and is not reported.
	switch {
	case admitted.Err() != nil:
		return context.Cause(admitted)
	case err != nil:
		batch.Report.Error = sanitizeText(err.Error()) //mutant:failed-check-passes
	case batch.Report.Done && batch.Site != fsm.DefaultBackendID:
		// Cinder does not say how it left the site.
		batch.Report.OldSite = oldSite(driver.Capabilities(), fsm.Forced, "")
	}
	return errors.Join(err, ic.report(ctx, batch.Report))
}

// inherited describes a batch. Its volumes have the site that Cinder uses, which the state may not show yet.
func (d describer) inherited(batch fsm.CheckBatch) (req driverhost.InheritRequest) {
	sites := map[string]string{}
	for _, v := range batch.Volumes {
		req.Volumes = append(req.Volumes, d.volume(v))
		sites[v.ID] = v.Site
	}
	for _, sn := range batch.Snapshots {
		described := d.snapshot(sn.ID)
		described.Volume.Site = sites[sn.VolumeID]
		req.Snapshots = append(req.Snapshots, described)
	}
	return req
}

// flawsOf checks records with the best call that a driver has. It ends a driver that hangs.
func flawsOf(ctx context.Context, driver driverhost.Process, active string, req driverhost.InheritRequest) ([]driverhost.Flaw, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(context.Canceled)
	ctx, stopTimeout := afterNoProgress(ctx, checkWithin, func() { cancel(errNoAnswer) })
	defer stopTimeout()
	ctx, stopKill := afterNoProgress(ctx, checkWithin+responseTimeout, driver.Kill)
	defer stopKill()

	if inheritor, ok := driver.(driverhost.Inheritor); ok && driver.Capabilities().Inherit {
		if flaws, err := inheritor.Inherit(ctx, req); !errors.Is(err, errors.ErrUnsupported) {
			return flaws, err
		}
	}

	// Without Inherit, use Find. If the driver lacks that too, all records are reported as unchecked.
	var found driverhost.FindResult
	if finder, ok := finderOf(driver); ok {
		var err error
		find := driverhost.FindRequest{ActiveBackendID: active, Volumes: req.Volumes, Snapshots: req.Snapshots}
		found, err = finder.Find(ctx, find)
		if err != nil {
			return nil, err
		}
	}
	return flawsIn(found, req)
}

// noteFlaws adds a driver's answer to a report. The log keeps the first finding about a record.
func noteFlaws(report *fsm.ReportChecked, req driverhost.InheritRequest, flaws []driverhost.Flaw) error {
	asked := map[string]fsm.Finding{}
	for _, v := range req.Volumes {
		asked[v.ID] = fsm.Finding{VolumeID: v.ID}
	}
	for _, sn := range req.Snapshots {
		asked[sn.ID] = fsm.Finding{SnapshotID: sn.ID}
	}

	var unchecked []string
	for _, flaw := range flaws {
		finding, known := asked[flaw.ID]
		switch {
		case flaw.Kind == driverhost.FlawUnchecked:
			unchecked = append(unchecked, flaw.Problem)
		case !known: // the log would drop it, and the import would look sound
			return fmt.Errorf("the driver reports a flaw of %.80q, which is not the id of a record in its request: %s",
				flaw.ID, flaw.Problem)
		case len(report.Findings) < mostFindings:
			finding.Kind = findingKind(flaw.Kind)
			finding.Detail = sanitizeLabel(sanitizeText(flaw.Problem))
			report.Findings = append(report.Findings, finding)
		}
	}

	slices.Sort(unchecked)
	report.Unchecked = sanitizeText(strings.Join(slices.Compact(unchecked), "; "))
	return nil
}

func findingKind(kind driverhost.FlawKind) fsm.FindingKind {
	kinds := map[driverhost.FlawKind]fsm.FindingKind{driverhost.FlawSize: fsm.FindingSize, driverhost.FlawNotFollowing: fsm.FindingNotFollowing}
	if known, ok := kinds[kind]; ok {
		return known
	}
	return fsm.FindingMissing
}
