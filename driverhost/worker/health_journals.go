package worker

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	// The growth of the journals is averaged over journalWindow, and needs at least journalSampleEvery.
	journalSampleEvery = 30 * time.Second
	journalWindow      = 15 * time.Minute

	// journalLag is the lag from which a healthy target counts as behind. While replication keeps up,
	// journals also grow for a while, and are then trimmed.
	journalLag = time.Minute

	// journalWarning is the time until the pool is full from which the journals count as a fault. The
	// alert LockstepJournalsFillPool has the same.
	journalWarning = 24 * time.Hour

	// These bound what a driver can make the agent keep and compute.
	maxJournalSites = 16
	maxUntilFull    = 365 * 24 * time.Hour
)

// journalForecast estimates when journals fill their pools. The zero value has measured nothing.
type journalForecast struct {
	samples map[string][]journalSample // by site, since replication fell behind; the oldest first
	latest  []preflight.Journals
}

type journalSample struct {
	driverhost.JournalStats

	at time.Time
}

// note adds a measurement.
func (f *journalForecast) note(now time.Time, stats *driverhost.Stats) {
	isBehind := isReplicationBehind(stats)
	earlier := f.samples
	f.samples = map[string][]journalSample{}
	f.latest = nil
	for _, j := range stats.Journals[:min(len(stats.Journals), maxJournalSites)] {
		shown := preflight.Journals{BackendID: sanitizeLabel(j.BackendID), Bytes: j.Bytes, FreeBytes: j.FreeBytes}
		if isBehind {
			current := journalSample{JournalStats: j, at: now}
			samples := withSample(earlier[j.BackendID], current)
			f.samples[j.BackendID] = samples
			shown.UntilFull = untilFull(samples[0], current)
		}
		f.latest = append(f.latest, shown)
	}
}

func isReplicationBehind(stats *driverhost.Stats) bool {
	return slices.ContainsFunc(slices.Concat(stats.Targets, stats.Groups), func(t driverhost.TargetStats) bool {
		return !t.Healthy || t.Unhealthy > 0 || t.Lag < 0 || t.Lag >= journalLag
	})
}

// journalSpace returns the space that the journals of a cluster's active site take.
func journalSpace(s *fsm.State, cluster, pool string, stats *driverhost.Stats) fsm.Amount {
	cl, _ := s.Cluster(cluster)
	for _, j := range stats.Journals {
		if j.BackendID == cl.ActiveBackendID {
			return amountOf(float64(j.Bytes) / (1 << 30))
		}
	}

	// A driver that has just started does not know the size yet. Journals shrink only when replication catches up.
	if isReplicationBehind(stats) {
		last, _ := s.Space(cluster).Of(pool)
		return last.Journals
	}
	return 0
}

// withSample drops the samples that have left the window, and adds the current one if it is due.
func withSample(samples []journalSample, current journalSample) []journalSample {
	samples = slices.DeleteFunc(samples, func(s journalSample) bool { return current.at.Sub(s.at) > journalWindow })
	if len(samples) == 0 || current.at.Sub(samples[len(samples)-1].at) >= journalSampleEvery {
		samples = append(samples, current)
	}
	return samples
}

// untilFull returns 0 unless the journals grow. New data in the volumes take space too, so the loss
// of free space counts if it is greater.
func untilFull(first, current journalSample) time.Duration {
	elapsed := current.at.Sub(first.at)
	if elapsed < journalSampleEvery || current.Bytes <= first.Bytes {
		return 0
	}
	growth := max(float64(current.Bytes-first.Bytes), float64(first.FreeBytes)-float64(current.FreeBytes))
	left := float64(current.FreeBytes) / growth * float64(elapsed)
	return max(time.Duration(min(left, float64(maxUntilFull))), time.Second)
}

// faults returns a fault for each site whose journals will soon fill their pool.
func (f *journalForecast) faults() []preflight.SetupFault {
	var faults []preflight.SetupFault
	for _, j := range f.latest {
		if j.UntilFull == 0 || j.UntilFull >= journalWarning || j.FreeBytes == 0 { // the driver reports a full pool
			continue
		}
		faults = append(faults, preflight.SetupFault{
			Code:      preflight.SetupJournalGrowth,
			BackendID: j.BackendID,
			Message:   explain.Journals(j),
			Remedy:    "restore replication, or add capacity, because a full pool blocks all writes",
		})
	}
	return faults
}
