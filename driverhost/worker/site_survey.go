package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// surveyLock is the lock of a cluster that lets one member at a time make a survey.
const surveyLock = "lockstep survey"

// snapshotSearchTimeout bounds how long a failover looks for snapshots without progress before it switches.
const snapshotSearchTimeout = 10 * time.Second

// surveyTimeout is how long a survey may make no progress, so that a hung call does not keep the
// lock. It doubles after each timeout, for a large backend whose driver reports no progress.
const (
	surveyTimeout       = time.Minute
	maxTimeoutDoublings = 8
)

// surveyor asks the storage where the groups, volumes and snapshots are, and commits what differs from the
// records. Only the task loop uses it.
type surveyor struct {
	*member

	status  *conditionReporter
	records *recordConverter

	timeoutDoublings int // one for each survey that timed out, up to maxTimeoutDoublings
}

// survey asks the driver where the volumes are, and commits what differs from the records. The
// driver must have been told its site, so that the storage refuses the calls of earlier epochs.
func (sv *surveyor) survey(ctx context.Context, driver driverhost.Driver, task fsm.Task) error {
	unlock, err := sv.status.acquireLock(ctx, surveyLock)
	if err != nil {
		return err
	}
	defer unlock()

	cl, _ := sv.cfg.State.Applied().Cluster(task.Cluster)
	if cl.Survey.AskedIn == 0 {
		return nil // another member has completed the survey
	}

	// Each survey that has timed out gives the next twice as long.
	ctx, cancel := driverhost.WithProgressTimeout(ctx, surveyTimeout<<sv.timeoutDoublings)
	defer cancel()

	// The survey's driver calls do not pass the gate, so they are counted separately.
	sv.gate.ungated.Add(1)
	defer sv.gate.ungated.Add(-1)

	report := fsm.ReportFound{Host: sv.svc.Host, Epoch: task.Epoch, Survey: cl.Survey.AskedIn}
	if finder, ok := finderOf(driver); ok {
		report.Unreached, err = sv.findAll(ctx, finder, task, report)
	} else if cl.Survey.Moved && driver.Capabilities().Failover {
		err = sv.promoteAgain(ctx, driver, task, report)
	}
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		sv.timeoutDoublings = min(sv.timeoutDoublings+1, maxTimeoutDoublings)
	}
	if err != nil {
		return fmt.Errorf("compare the records with the storage: %w", err)
	}

	sv.logger.Info("records compared with the storage", "epoch", task.Epoch)
	report.Done = true
	return sv.report(ctx, report)
}

// finderOf returns the driver as a Finder, and whether the driver supports Find.
func finderOf(driver driverhost.Driver) (driverhost.Finder, bool) {
	finder, ok := driver.(driverhost.Finder)
	return finder, ok && driver.Capabilities().Find
}

// findAll asks for the groups, then for the volumes, then for the snapshots. Each request says
// what the answers before it have corrected. It returns the sites that did not answer.
func (sv *surveyor) findAll(
	ctx context.Context, finder driverhost.Finder, task fsm.Task, report fsm.ReportFound,
) (unreached []string, err error) {
	addGroups := func(s *fsm.State, req *driverhost.FindRequest) {
		req.Groups = driverhost.GroupSites{}
		for g := range s.Moves(task.Cluster, "") {
			req.Groups[g.ID] = g.From
		}
	}
	addVolumes := func(s *fsm.State, req *driverhost.FindRequest) {
		for v := range s.ReplicatedVolumes(task.Cluster) {
			req.Volumes = append(req.Volumes, listed(s, v))
		}
		for v := range s.UnreplicatedVolumes(task.Cluster) {
			req.Volumes = append(req.Volumes, volumeOf(v))
		}
	}
	addSnapshots := func(s *fsm.State, req *driverhost.FindRequest) {
		for sn := range s.SnapshotsIn(task.Cluster) {
			if _, lost := s.LostAt(sn.VolumeID); !lost {
				req.Snapshots = append(req.Snapshots, describer{State: s}.snapshot(sn.ID))
			}
		}
	}

	for _, addRecords := range []func(*fsm.State, *driverhost.FindRequest){addGroups, addVolumes, addSnapshots} {
		// Build each request from the current state, which includes the corrections of the previous answer.
		req := driverhost.FindRequest{ActiveBackendID: task.Target}
		addRecords(sv.cfg.State.Applied(), &req)
		unreachedNow, err := sv.findAndReport(ctx, finder, req, report)
		if err != nil {
			return nil, err
		}
		unreached = append(unreached, unreachedNow...)
	}

	slices.Sort(unreached)
	return slices.Compact(unreached), nil
}

// findAndReport makes one call, unless there is nothing to ask for, and commits its result.
func (sv *surveyor) findAndReport(
	ctx context.Context, finder driverhost.Finder, req driverhost.FindRequest, report fsm.ReportFound,
) (unreached []string, err error) {
	if len(req.Groups)+len(req.Volumes)+len(req.Snapshots) == 0 {
		return nil, nil
	}
	found, err := finder.Find(ctx, req)
	if err != nil {
		return nil, err
	}
	return found.Unreached, sv.reportFound(ctx, req, found, report)
}

// promoteAgain surveys a storage that has failed over, with a driver that cannot find volumes.
// A failover to the active site changes nothing, and its result says where the volumes are.
// No drain precedes this failover, so it first waits for running calls: a driver does not expect
// a cancelled call to be still running during a promotion.
func (sv *surveyor) promoteAgain(ctx context.Context, driver driverhost.Driver, task fsm.Task, report fsm.ReportFound) error {
	if err := sv.gate.awaitIdle(ctx); err != nil { //mutant:promoted-again-beside-a-call
		return err
	}

	s := sv.cfg.State.Applied()
	req := driverhost.FailoverRequest{
		Token: driverhost.Token{Epoch: task.Epoch, Claim: task.Claim}, ID: fmt.Sprint("survey-", report.Survey),
		From: task.Target, Target: task.Target, Identity: sv.boundIdentity(task.Target),
	}
	req.Volumes, req.Others = divide(s, &fsm.Failover{Cluster: task.Cluster, Target: task.Target})
	for g := range s.Moves(task.Cluster, "") {
		req.Groups = append(req.Groups, driverhost.GroupMove{ID: g.ID, From: g.From, Target: g.From})
	}

	result, err := driver.Failover(ctx, req)
	if isRefusal(err) {
		sv.logger.Warn("driver does not say where the volumes are, keeping the records", "error", err)
		return nil
	}
	if err != nil {
		return err
	}

	// The result says nothing about the other sites, so they count as unreached.
	allSites := append(s.Targets(task.Cluster), fsm.DefaultBackendID)
	otherSites := slices.DeleteFunc(allSites, func(site string) bool { return site == task.Target })
	found := driverhost.FindResult{Unreached: otherSites}
	for _, r := range result.Volumes {
		one := driverhost.FoundVolume{ID: r.VolumeID}
		if !r.Failed {
			v, _ := s.Volume(r.VolumeID)
			one.Site = listed(s, v).Site
			one.VolumeUpdate = r.VolumeUpdate
		}
		found.Volumes = append(found.Volumes, one)
	}
	return sv.reportFound(ctx, driverhost.FindRequest{}, found, report)
}

// findSnapshots commits which snapshots the target of a promotion has. After a forced failover, the
// newest snapshots may be missing. Any failover may bring back a snapshot that the former primary lacked.
// Errors are only logged, because they must not stop the switch.
func (sv *surveyor) findSnapshots(ctx context.Context, driver driverhost.Driver, a claimedAttempt, result driverhost.FailoverResult) {
	finder, ok := finderOf(driver)
	if !ok {
		return
	}

	// Ask only for the snapshots of volumes that are now open at the target.
	failed := map[string]bool{}
	for _, r := range result.Volumes {
		if r.Failed {
			failed[r.VolumeID] = true
		}
	}
	s := sv.cfg.State.Applied()
	req := driverhost.FindRequest{ActiveBackendID: a.task.Target}
	for sn := range s.SnapshotsIn(a.task.Cluster) {
		v, _ := s.Volume(sn.VolumeID)
		promoted := a.promotes(&v) && !failed[v.ID]
		if promoted {
			one := describer{State: s}.snapshot(sn.ID)
			one.Volume.Site = a.task.Target
			req.Snapshots = append(req.Snapshots, one)
		}
	}

	// The switch is not committed yet, so the report carries the old epoch.
	ctx, cancel := driverhost.WithProgressTimeout(ctx, snapshotSearchTimeout)
	defer cancel()
	report := fsm.ReportFound{Host: sv.svc.Host, Epoch: a.task.Epoch - 1}
	if _, err := sv.findAndReport(ctx, finder, req, report); err != nil {
		sv.logger.Warn("snapshots not checked at the target", "failover", a.task.Failover, "error", err)
	}
}

// promotes reports whether the attempt concerns a volume.
func (a claimedAttempt) promotes(v *fsm.Volume) bool {
	if a.completes {
		return v.Missed() // a volume that is still missed afterwards has a failed result
	}

	inScope := a.task.Group == "" || a.task.Group == v.ReplicaGroup
	return v.Replicated && inScope
}

// reportFound commits the findings that differ from the records.
func (sv *surveyor) reportFound(
	ctx context.Context, req driverhost.FindRequest, found driverhost.FindResult, report fsm.ReportFound,
) error {
	report.Unreached = found.Unreached
	all := report
	for _, id := range slices.Sorted(maps.Keys(found.Groups)) {
		all.Groups = append(all.Groups, fsm.GroupFound{ID: id, Site: found.Groups[id]})
	}

	for _, v := range found.Volumes {
		update, err := sv.records.updateOf(ctx, v.VolumeUpdate)
		if err != nil {
			return err
		}
		all.Volumes = append(all.Volumes, fsm.VolumeFound{
			ID: v.ID, Site: v.Site, Closed: v.Closed, Size: v.SizeGiB, Replicated: v.Replicated, VolumeUpdate: update,
		})

		owner := v.Owner
		ownerKnown := owner.Since > 0
		if ownerKnown {
			all.Owners = append(all.Owners, fsm.Owner{
				ID:        v.ID,
				ProjectID: sanitizeLabel(owner.ProjectID),
				UserID:    sanitizeLabel(owner.UserID),
				Since:     fsm.Time(owner.Since),
			})
		}
	}

	// An answer about a snapshot holds only for the site at which the driver was asked to look.
	sites := make(map[string]string, len(req.Snapshots))
	for _, sn := range req.Snapshots {
		sites[sn.ID] = sn.Volume.Site
	}
	for _, sn := range found.Snapshots {
		if site, asked := sites[sn.ID]; asked {
			all.Snapshots = append(all.Snapshots, fsm.SnapshotFound{ID: sn.ID, Site: site, Absent: sn.Absent})
		}
	}

	// Most findings confirm the records. Only the others go into the log.
	changes := sv.cfg.State.Applied().News(all)
	return errors.Join(
		reportChunks(ctx, sv.member, changes.Groups, func(part []fsm.GroupFound) fsm.Command {
			c := report
			c.Groups = part
			return c
		}),
		reportChunks(ctx, sv.member, changes.Owners, func(part []fsm.Owner) fsm.Command {
			c := report
			c.Owners = part
			return c
		}),
		reportChunks(ctx, sv.member, changes.Volumes, func(part []fsm.VolumeFound) fsm.Command {
			c := report
			c.Volumes = part
			return c
		}),
		reportChunks(ctx, sv.member, changes.Snapshots, func(part []fsm.SnapshotFound) fsm.Command {
			c := report
			c.Snapshots = part
			return c
		}),
	)
}
