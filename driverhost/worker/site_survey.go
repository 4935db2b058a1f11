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

// snapshotsWithin bounds how long a failover looks for snapshots without progress before it switches.
const snapshotsWithin = 10 * time.Second

// surveyWithin is how long a survey may make no progress, so that a hung call does not keep the
// lock. It doubles after each timeout, for a large backend whose driver reports no progress.
const (
	surveyWithin  = time.Minute
	mostDoublings = 8
)

// surveyor asks the storage where the groups, volumes and snapshots are, and commits what differs from the
// records. Only the task loop uses it.
type surveyor struct {
	*member

	status  *conditionReporter
	records *recordConverter

	slowSurveys int // surveys that timed out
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
		return nil // another member has made it
	}

	// Each survey that has timed out gives the next twice as long.
	ctx, cancel := driverhost.WithProgressTimeout(ctx, surveyWithin<<sv.slowSurveys)
	defer cancel()
	sv.gate.ungated.Add(1)
	defer sv.gate.ungated.Add(-1)

	report := fsm.ReportFound{Host: sv.svc.Host, Epoch: task.Epoch, Survey: cl.Survey.AskedIn}
	if finder, ok := finderOf(driver); ok {
		report.Unreached, err = sv.findAll(ctx, finder, task, report)
	} else if cl.Survey.Moved && driver.Capabilities().Failover {
		err = sv.promoteAgain(ctx, driver, task, report)
	}
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		sv.slowSurveys = min(sv.slowSurveys+1, mostDoublings)
	}
	if err != nil {
		return fmt.Errorf("compare the records with the storage: %w", err)
	}

	sv.logger.Info("records compared with the storage", "epoch", task.Epoch)
	report.Done = true
	return sv.report(ctx, report)
}

func finderOf(driver driverhost.Driver) (driverhost.Finder, bool) {
	finder, ok := driver.(driverhost.Finder)
	return finder, ok && driver.Capabilities().Find
}

// findAll asks for the groups, then for the volumes, then for the snapshots. Each request says
// what the answers before it have corrected. It returns the sites that did not answer.
func (sv *surveyor) findAll(
	ctx context.Context, finder driverhost.Finder, task fsm.Task, report fsm.ReportFound,
) (unreached []string, err error) {
	for _, ask := range []func(*fsm.State, *driverhost.FindRequest){
		func(s *fsm.State, req *driverhost.FindRequest) {
			req.Groups = driverhost.GroupSites{}
			for g := range s.Moves(task.Cluster, "") {
				req.Groups[g.ID] = g.From
			}
		},
		func(s *fsm.State, req *driverhost.FindRequest) {
			for v := range s.ReplicatedVolumes(task.Cluster) {
				req.Volumes = append(req.Volumes, listed(s, v))
			}
			for v := range s.UnreplicatedVolumes(task.Cluster) {
				req.Volumes = append(req.Volumes, volumeOf(v))
			}
		},
		func(s *fsm.State, req *driverhost.FindRequest) {
			for sn := range s.SnapshotsIn(task.Cluster) {
				if _, lost := s.LostAt(sn.VolumeID); !lost {
					req.Snapshots = append(req.Snapshots, describer{State: s}.snapshot(sn.ID))
				}
			}
		},
	} {
		// Build each request from the current state, which includes the corrections of the previous answer.
		req := driverhost.FindRequest{ActiveBackendID: task.Target}
		ask(sv.cfg.State.Applied(), &req)
		silent, err := sv.findAndReport(ctx, finder, req, report)
		if err != nil {
			return nil, err
		}
		unreached = append(unreached, silent...)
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
// A failover to the site in use changes nothing, and its result says where the volumes are.
// No drain precedes it, and a driver expects no cancelled call to run beside a promotion.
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
	found := driverhost.FindResult{Unreached: slices.DeleteFunc(allSites, func(site string) bool { return site == task.Target })}
	for _, r := range result.Volumes {
		one := driverhost.FoundVolume{ID: r.VolumeID}
		if v, _ := s.Volume(r.VolumeID); !r.Failed {
			one.Site = listed(s, v).Site
			one.VolumeUpdate = r.VolumeUpdate
		}
		found.Volumes = append(found.Volumes, one)
	}
	return sv.reportFound(ctx, driverhost.FindRequest{}, found, report)
}

// findSnapshots commits which snapshots the target of a promotion has. A forced one may lack
// the newest, and any may bring back one that the old site lacked. No failure stops the switch.
func (sv *surveyor) findSnapshots(ctx context.Context, driver driverhost.Driver, a claimedAttempt, result driverhost.FailoverResult) {
	finder, ok := finderOf(driver)
	if !ok || !sv.supports(fsm.ReportFound{}) {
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
		if v, _ := s.Volume(sn.VolumeID); a.promotes(&v) && !failed[v.ID] {
			one := describer{State: s}.snapshot(sn.ID)
			one.Volume.Site = a.task.Target
			req.Snapshots = append(req.Snapshots, one)
		}
	}

	// The switch is not committed yet, so the report carries the old epoch.
	ctx, cancel := driverhost.WithProgressTimeout(ctx, snapshotsWithin)
	defer cancel()
	report := fsm.ReportFound{Host: sv.svc.Host, Epoch: a.task.Epoch - 1}
	if _, err := sv.findAndReport(ctx, finder, req, report); err != nil {
		sv.logger.Warn("snapshots not checked at the target", "failover", a.task.Failover, "error", err)
	}
}

// promotes reports whether the attempt concerns a volume.
func (a claimedAttempt) promotes(v *fsm.Volume) bool {
	if a.completes {
		return v.Missed() // those that stay so have a failed result
	}
	return v.Replicated && (a.task.Group == "" || a.task.Group == v.ReplicaGroup)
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
		if o := v.Owner; o.Since > 0 && sv.supports(fsm.ReportFound{Owners: []fsm.Owner{{}}}) {
			all.Owners = append(all.Owners, fsm.Owner{
				ID:        v.ID,
				ProjectID: sanitizeLabel(o.ProjectID),
				UserID:    sanitizeLabel(o.UserID),
				Since:     fsm.Time(o.Since),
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
	news := sv.cfg.State.Applied().News(all)
	return errors.Join(
		reportChunks(ctx, sv.member, news.Groups, func(part []fsm.GroupFound) fsm.Command {
			c := report
			c.Groups = part
			return c
		}),
		reportChunks(ctx, sv.member, news.Owners, func(part []fsm.Owner) fsm.Command {
			c := report
			c.Owners = part
			return c
		}),
		reportChunks(ctx, sv.member, news.Volumes, func(part []fsm.VolumeFound) fsm.Command {
			c := report
			c.Volumes = part
			return c
		}),
		reportChunks(ctx, sv.member, news.Snapshots, func(part []fsm.SnapshotFound) fsm.Command {
			c := report
			c.Snapshots = part
			return c
		}),
	)
}
