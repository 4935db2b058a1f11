package worker

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// progressInterval is how often the log gets the progress of full passes. A restart repeats that much work.
const progressInterval = time.Minute

// verificationReports collects the results of many comparisons for one log entry. The passes over the changes
// that find nothing share one entry for the whole cluster.
type verificationReports struct {
	*member

	epoch    uint64
	schedule *verificationSchedule

	pending          map[replicaID]*fsm.VerificationReport
	changedSnapshots map[string][]string // by site
	equalSnapshots   map[string][]string // likewise
	hasResult        bool                // something is pending besides progress
	hasNewFinding    bool
	committedAt      time.Time

	hasComparedChanges bool // since changesReportedAt
	changesReportedAt  time.Time
}

func newVerificationReports(m *member, epoch uint64, schedule *verificationSchedule) *verificationReports {
	return &verificationReports{
		member: m, epoch: epoch, schedule: schedule, committedAt: time.Now(),
		pending: map[replicaID]*fsm.VerificationReport{}, changedSnapshots: map[string][]string{}, equalSnapshots: map[string][]string{},
	}
}

func (rs *verificationReports) of(r *trackedReplica) *fsm.VerificationReport {
	report := rs.pending[r.id]
	if report == nil {
		report = &fsm.VerificationReport{VolumeID: r.id.volume, Site: r.id.site}
		rs.pending[r.id] = report
	}
	report.Allocated = r.allocated
	return report
}

func (rs *verificationReports) addError(r *trackedReplica, text string) {
	rs.of(r).Error = text
	rs.hasResult = true
}

func (rs *verificationReports) addResult(job *verificationJob, pass fsm.VerificationPass, result driverhost.VerifyResult) {
	r := job.replica
	if len(result.ChangedSnapshots) > 0 {
		rs.changedSnapshots[r.id.site] = append(rs.changedSnapshots[r.id.site], result.ChangedSnapshots...)
		rs.hasResult = true
	}
	rs.hasComparedChanges = rs.hasComparedChanges || (result.Done && !pass.Flawed)
	differed := result.Repaired > 0 || result.Problem != ""
	if job.kind != fullPass && !differed {
		return
	}

	report := rs.of(r)
	report.Repaired += max(result.Repaired, 0)
	report.Problem = cmp.Or(sanitizeLabel(sanitizeText(result.Problem)), report.Problem)
	rs.hasResult = rs.hasResult || differed || result.Done
	rs.hasNewFinding = rs.hasNewFinding || (result.Problem != "" && !r.status.Faulty)
	if job.kind != fullPass {
		return
	}
	report.Pass = pass
	report.Ended = result.Done
	report.AtRisk = result.AtRisk
	report.Error = ""
	if result.Done && pass.Flawed && !r.status.Faulty && result.Problem == "" {
		report.Error = "the driver could not compare all of it, for example because it is written too often"
	}
}

// addEqualSnapshots follows a pass that has left no difference in the volume. It counts the snapshots that were
// in the requests of both its first and its last call.
func (rs *verificationReports) addEqualSnapshots(job *verificationJob, inLastCall []string, result driverhost.VerifyResult) {
	id := job.replica.id
	var awaited []string
	rs.state.View(func(s *fsm.State) {
		if volume, exists := s.Volume(id.volume); exists {
			awaited = s.UncomparedSnapshots(&volume, id.site)
		}
	})
	for _, snapshot := range awaited {
		wasAsked := slices.Contains(job.snapshots, snapshot) && slices.Contains(inLastCall, snapshot)
		if wasAsked && !slices.Contains(result.UncomparedSnapshots, snapshot) && !slices.Contains(result.ChangedSnapshots, snapshot) {
			rs.equalSnapshots[id.site] = append(rs.equalSnapshots[id.site], snapshot)
			rs.hasResult = true
		}
	}
}

// commitIfDue commits the pending reports, unless they are only recent progress.
func (rs *verificationReports) commitIfDue(ctx context.Context) error {
	if !rs.hasResult && time.Since(rs.committedAt) < progressInterval {
		return rs.commitChangesIfDue(ctx)
	}

	// Forget each finding only after its commit, so that a later call repeats what has failed.
	for site, ids := range rs.changedSnapshots {
		if err := reportChangedSnapshots(ctx, rs.member, rs.epoch, site, ids); err != nil {
			return err
		}
		delete(rs.changedSnapshots, site)
	}

	for site, ids := range rs.equalSnapshots {
		err := reportChunks(ctx, rs.member, ids, func(part []string) fsm.Command {
			return fsm.ReportEqualSnapshots{Host: rs.svc.Host, Epoch: rs.epoch, Site: site, Snapshots: part}
		})
		if err != nil {
			return err
		}
		delete(rs.equalSnapshots, site)
	}

	for ids := range slices.Chunk(slices.Collect(maps.Keys(rs.pending)), fsm.MaxVerified) {
		if err := rs.commit(ctx, ids); err != nil {
			return err
		}
	}

	rs.hasResult = false
	rs.hasNewFinding = false
	rs.committedAt = time.Now()
	return rs.commitChangesIfDue(ctx)
}

// commitChangesIfDue tells the log how old the last passes over the changes are. While none ends, as during an
// outage, the log's record ages by itself.
func (rs *verificationReports) commitChangesIfDue(ctx context.Context) error {
	isDue := time.Since(rs.changesReportedAt) >= min(progressInterval, rs.schedule.policy.Period/10)
	if !rs.hasComparedChanges || !isDue {
		return nil
	}
	if err := rs.report(ctx, rs.comparedChanges()); err != nil {
		return err
	}
	rs.hasComparedChanges = false
	rs.changesReportedAt = time.Now()
	return nil
}

// comparedChanges sums up all replicas. It names those that have missed a pass, so that one of them does not make
// all others look late.
func (rs *verificationReports) comparedChanges() fsm.ReportComparedChanges {
	report := fsm.ReportComparedChanges{Host: rs.svc.Host, Epoch: rs.epoch}
	oldestFirst := slices.SortedFunc(maps.Values(rs.schedule.replicas), func(a, b *trackedReplica) int { return a.changesAt.Compare(b.changesAt) })
	for _, r := range oldestFirst {
		report.Covers = max(report.Covers, r.status.Since)
		age := time.Since(r.changesAt) // fsm.NeverCompared for the zero time
		hasMissed := age > 2*rs.schedule.changeInterval(r)
		isSlower := r.mayBeAtRisk && !r.atRisk // until the log learns that it is not at risk
		if (hasMissed || isSlower) && len(report.Exceptions) < fsm.MaxVerified {
			report.Exceptions = append(report.Exceptions, fsm.ReplicaAge{VolumeID: r.id.volume, Site: r.id.site, Age: age})
			continue
		}
		report.AllAge = max(report.AllAge, age)
		if r.mayBeAtRisk {
			report.AtRiskAge = max(report.AtRiskAge, age)
		}
	}
	return report
}

func (rs *verificationReports) commit(ctx context.Context, ids []replicaID) error {
	reports := make([]fsm.VerificationReport, len(ids))
	for i, id := range ids {
		reports[i] = *rs.pending[id]
	}
	err := rs.report(ctx, fsm.ReportVerification{Host: rs.svc.Host, Epoch: rs.epoch, Reports: reports})
	if err != nil {
		return err
	}
	for _, id := range ids {
		delete(rs.pending, id)
	}
	return nil
}

// reportChangedSnapshots commits what a driver has said about the replicas of snapshots at a site.
func reportChangedSnapshots(ctx context.Context, m *member, epoch uint64, site string, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	s := m.cfg.State.Applied()
	known := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(ids))), func(id string) bool {
		_, exists := s.Snapshot(id)
		return !exists
	})
	return reportChunks(ctx, m, known, func(part []string) fsm.Command {
		return fsm.ReportChangedSnapshots{Host: m.svc.Host, Epoch: epoch, Site: site, Snapshots: part}
	})
}
