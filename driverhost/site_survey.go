package driverhost

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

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

// survey asks the driver where the volumes are, and commits what differs from the records. The
// driver must have been told its site, so that the storage refuses the calls of earlier epochs.
func (w *worker) survey(ctx context.Context, driver Driver, task fsm.Task) error {
	unlock, err := w.acquireLock(ctx, surveyLock)
	if err != nil {
		return err
	}
	defer unlock()
	cl, _ := w.cfg.State.Applied().Cluster(task.Cluster)
	if cl.Survey.AskedIn == 0 {
		return nil // another member has made it
	}
	ctx, cancel := WithProgressTimeout(ctx, surveyWithin<<w.slowSurveys)
	defer cancel()
	w.ungated.Add(1)
	defer w.ungated.Add(-1)
	report := fsm.ReportFound{Host: w.svc.Host, Epoch: task.Epoch, Survey: cl.Survey.AskedIn}
	if finder, ok := finderOf(driver); ok {
		report.Unreached, err = w.findAll(ctx, finder, task, report)
	} else if cl.Survey.Moved && driver.Capabilities().Failover {
		err = w.promoteAgain(ctx, driver, task, report)
	}
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		w.slowSurveys = min(w.slowSurveys+1, mostDoublings)
	}
	if err != nil {
		return fmt.Errorf("compare the records with the storage: %w", err)
	}
	w.logger.Info("records compared with the storage", "epoch", task.Epoch)
	report.Done = true
	return w.report(ctx, report)
}

func finderOf(driver Driver) (Finder, bool) {
	finder, ok := driver.(Finder)
	return finder, ok && driver.Capabilities().Find
}

// findAll asks for the groups, then for the volumes, then for the snapshots. Each request says
// what the answers before it have corrected. It returns the sites that did not answer.
func (w *worker) findAll(ctx context.Context, finder Finder, task fsm.Task, report fsm.ReportFound) (unreached []string, err error) {
	for _, ask := range []func(*fsm.State, *FindRequest){
		func(s *fsm.State, req *FindRequest) {
			req.Groups = GroupSites{}
			for g := range s.Moves(task.Cluster, "") {
				req.Groups[g.ID] = g.From
			}
		},
		func(s *fsm.State, req *FindRequest) {
			for v := range s.ReplicatedVolumes(task.Cluster) {
				req.Volumes = append(req.Volumes, listed(s, v))
			}
			for v := range s.UnreplicatedVolumes(task.Cluster) {
				req.Volumes = append(req.Volumes, volumeOf(v))
			}
		},
		func(s *fsm.State, req *FindRequest) {
			for sn := range s.SnapshotsIn(task.Cluster) {
				if _, lost := s.LostAt(sn.VolumeID); !lost {
					req.Snapshots = append(req.Snapshots, describer{State: s}.snapshot(sn.ID))
				}
			}
		},
	} {
		req := FindRequest{ActiveBackendID: task.Target}
		ask(w.cfg.State.Applied(), &req)
		silent, err := w.find(ctx, finder, req, report)
		if err != nil {
			return nil, err
		}
		unreached = append(unreached, silent...)
	}
	slices.Sort(unreached)
	return slices.Compact(unreached), nil
}

// find makes one call, unless there is nothing to ask for, and commits its result.
func (w *worker) find(ctx context.Context, finder Finder, req FindRequest, report fsm.ReportFound) (unreached []string, err error) {
	if len(req.Groups)+len(req.Volumes)+len(req.Snapshots) == 0 {
		return nil, nil
	}
	found, err := finder.Find(ctx, req)
	if err != nil {
		return nil, err
	}
	return found.Unreached, w.reportFound(ctx, req, found, report)
}

// reportReturned makes another survey due if a site answers that the last one has missed.
func (w *worker) reportReturned(ctx context.Context, sites []SiteReport) error {
	var cl fsm.Cluster
	w.state.View(func(s *fsm.State) { cl, _ = s.Cluster(w.clusterName(s)) })
	for _, site := range sites {
		if site.Identity != "" && cl.Survey.Awaits(site.BackendID) {
			return w.report(ctx, fsm.ReportFound{Host: w.svc.Host, Epoch: cl.Epoch, Returned: site.BackendID})
		}
	}
	return nil
}

// promoteAgain surveys a storage that has failed over, with a driver that cannot find volumes.
// A failover to the site in use changes nothing, and its result says where the volumes are.
// No drain precedes it, and a driver expects no cancelled call to run beside a promotion.
func (w *worker) promoteAgain(ctx context.Context, driver Driver, task fsm.Task, report fsm.ReportFound) error {
	if err := w.gate.awaitIdle(ctx); err != nil { //mutant:promoted-again-beside-a-call
		return err
	}
	s := w.cfg.State.Applied()
	req := FailoverRequest{
		Token: Token{Epoch: task.Epoch, Claim: task.Claim}, ID: fmt.Sprint("survey-", report.Survey),
		From: task.Target, Target: task.Target, Identity: w.identity(task.Target),
	}
	req.Volumes, req.Others = divide(s, &fsm.Failover{Cluster: task.Cluster, Target: task.Target})
	for g := range s.Moves(task.Cluster, "") {
		req.Groups = append(req.Groups, GroupMove{ID: g.ID, From: g.From, Target: g.From})
	}
	result, err := driver.Failover(ctx, req)
	if isRefusal(err) {
		w.logger.Warn("driver does not say where the volumes are, keeping the records", "error", err)
		return nil
	}
	if err != nil {
		return err
	}
	found := FindResult{Unreached: slices.DeleteFunc(append(s.Targets(task.Cluster), fsm.DefaultBackendID), func(site string) bool { return site == task.Target })}
	for _, r := range result.Volumes {
		one := FoundVolume{ID: r.VolumeID}
		if v, _ := s.Volume(r.VolumeID); !r.Failed {
			one.Site, one.VolumeUpdate = listed(s, v).Site, r.VolumeUpdate
		}
		found.Volumes = append(found.Volumes, one)
	}
	return w.reportFound(ctx, FindRequest{}, found, report)
}

// findSnapshots commits which snapshots the target of a promotion has. A forced one may lack
// the newest, and any may bring back one that the old site lacked. No failure stops the switch.
func (w *worker) findSnapshots(ctx context.Context, driver Driver, a claimedAttempt, result FailoverResult) {
	finder, ok := finderOf(driver)
	if !ok || !w.supports(fsm.ReportFound{}) {
		return
	}
	failed := map[string]bool{}
	for _, r := range result.Volumes {
		if r.Failed {
			failed[r.VolumeID] = true
		}
	}
	s, req := w.cfg.State.Applied(), FindRequest{ActiveBackendID: a.task.Target}
	for sn := range s.SnapshotsIn(a.task.Cluster) {
		if v, _ := s.Volume(sn.VolumeID); a.promotes(&v) && !failed[v.ID] {
			one := describer{State: s}.snapshot(sn.ID)
			one.Volume.Site = a.task.Target
			req.Snapshots = append(req.Snapshots, one)
		}
	}
	ctx, cancel := WithProgressTimeout(ctx, snapshotsWithin)
	defer cancel()
	if _, err := w.find(ctx, finder, req, fsm.ReportFound{Host: w.svc.Host, Epoch: a.task.Epoch - 1}); err != nil {
		w.logger.Warn("snapshots not checked at the target", "failover", a.task.Failover, "error", err)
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
func (w *worker) reportFound(ctx context.Context, req FindRequest, found FindResult, report fsm.ReportFound) error {
	report.Unreached = found.Unreached
	all := report
	for _, id := range slices.Sorted(maps.Keys(found.Groups)) {
		all.Groups = append(all.Groups, fsm.GroupFound{ID: id, Site: found.Groups[id]})
	}
	for _, v := range found.Volumes {
		update, err := w.updateOf(ctx, v.VolumeUpdate)
		if err != nil {
			return err
		}
		all.Volumes = append(all.Volumes, fsm.VolumeFound{
			ID: v.ID, Site: v.Site, Closed: v.Closed, Size: v.SizeGiB, Replicated: v.Replicated, VolumeUpdate: update,
		})
		if o := v.Owner; o.Since > 0 && w.supports(fsm.ReportFound{Owners: []fsm.Owner{{}}}) {
			all.Owners = append(all.Owners, fsm.Owner{ID: v.ID, ProjectID: sanitizeLabel(o.ProjectID), UserID: sanitizeLabel(o.UserID), Since: fsm.Time(o.Since)})
		}
	}
	sites := make(map[string]string, len(req.Snapshots))
	for _, sn := range req.Snapshots {
		sites[sn.ID] = sn.Volume.Site
	}
	for _, sn := range found.Snapshots {
		if site, asked := sites[sn.ID]; asked {
			all.Snapshots = append(all.Snapshots, fsm.SnapshotFound{ID: sn.ID, Site: site, Absent: sn.Absent})
		}
	}
	news := w.cfg.State.Applied().News(all)
	return errors.Join(
		reportChunks(ctx, w, news.Groups, func(part []fsm.GroupFound) fsm.Command { c := report; c.Groups = part; return c }),
		reportChunks(ctx, w, news.Owners, func(part []fsm.Owner) fsm.Command { c := report; c.Owners = part; return c }),
		reportChunks(ctx, w, news.Volumes, func(part []fsm.VolumeFound) fsm.Command { c := report; c.Volumes = part; return c }),
		reportChunks(ctx, w, news.Snapshots, func(part []fsm.SnapshotFound) fsm.Command { c := report; c.Snapshots = part; return c }),
	)
}
