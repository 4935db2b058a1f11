package driverhost

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// progressInterval is how often the log gets the progress of full passes. A restart repeats that much work.
const progressInterval = time.Minute

// verificationReports collects the results of many comparisons for one log entry. A pass over the changes
// that finds nothing adds none.
type verificationReports struct {
	*member

	epoch uint64

	pending          map[replicaID]*fsm.VerificationReport
	changedSnapshots map[string][]string // by site
	hasResult        bool                // something is pending besides progress
	hasNewFinding    bool
	committedAt      time.Time
}

func newVerificationReports(m *member, epoch uint64) *verificationReports {
	return &verificationReports{
		member: m, epoch: epoch, committedAt: time.Now(),
		pending: map[replicaID]*fsm.VerificationReport{}, changedSnapshots: map[string][]string{},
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

func (rs *verificationReports) addResult(job *verificationJob, pass fsm.VerificationPass, result VerifyResult) {
	r := job.replica
	if len(result.ChangedSnapshots) > 0 {
		rs.changedSnapshots[r.id.site] = append(rs.changedSnapshots[r.id.site], result.ChangedSnapshots...)
		rs.hasResult = true
	}
	differed := result.Repaired > 0 || result.Problem != ""
	if !job.full && !differed {
		return
	}

	report := rs.of(r)
	report.Repaired += max(result.Repaired, 0)
	report.Problem = cmp.Or(sanitizeLabel(sanitizeText(result.Problem)), report.Problem)
	rs.hasResult = rs.hasResult || differed || result.Done
	rs.hasNewFinding = rs.hasNewFinding || (result.Problem != "" && !r.status.Faulty)
	if !job.full {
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

// commitIfDue commits the pending reports, unless they are only recent progress. Before log format 6, it drops them.
func (rs *verificationReports) commitIfDue(ctx context.Context) error {
	if !rs.hasResult && time.Since(rs.committedAt) < progressInterval {
		return nil
	}
	for site, ids := range rs.changedSnapshots {
		if err := reportChangedSnapshots(ctx, rs.member, rs.epoch, site, ids); err != nil {
			return err
		}
		delete(rs.changedSnapshots, site)
	}
	if !rs.supports(fsm.ReportVerification{}) {
		clear(rs.pending)
	}
	for ids := range slices.Chunk(slices.Collect(maps.Keys(rs.pending)), fsm.MaxVerified) {
		if err := rs.commit(ctx, ids); err != nil {
			return err
		}
	}
	rs.hasResult = false
	rs.hasNewFinding = false
	rs.committedAt = time.Now()
	return nil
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

// reportChangedSnapshots commits what a driver has said about the replicas of snapshots at a site, if the
// log format can hold that.
func reportChangedSnapshots(ctx context.Context, m *member, epoch uint64, site string, ids []string) error {
	if len(ids) == 0 || !m.supports(fsm.ReportChangedSnapshots{}) {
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
