//go:build ceph

package rbd_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

const (
	lagTolerance = time.Minute // by how much the reported lag may exceed the real one
	idleSamples  = 10          // how many idle replicas are read, beside those of all attached volumes
)

// replicaSample is what the test has read from a replica, without asking Lockstep or rbd-mirror.
type replicaSample struct {
	sequenceState

	at time.Time // when the read ended
}

func (v *trackedVolume) addSample(state sequenceState, at time.Time) {
	v.samples = append(v.samples, replicaSample{sequenceState: state, at: at})
}

func (v *trackedVolume) lastSample() replicaSample { return v.samples[len(v.samples)-1] }

// arrivedComplete returns the last write of the newest copy that is known to be complete: the
// replica held an exact prefix, and rbd-mirror has since begun to copy later writes.
func (v *trackedVolume) arrivedComplete() int {
	for _, sample := range slices.Backward(v.samples) {
		if sample.exact && sample.newest < v.lastSample().newest {
			return sample.newest
		}
	}
	return 0
}

func (p *busyPool) sampleReplica(v *trackedVolume) error {
	state, err := v.read(p.pools[p.standby])
	if err != nil {
		return err
	}
	v.addSample(state, time.Now())
	return nil
}

func (p *busyPool) sampleReplicas() { p.check(p.forEach(p.sampled, p.sampleReplica)) }

// runUnderLoad waits until Lockstep reports a recovery point for every volume, and has replicas
// verified. Then it compares the reports with the replicas for a seeded time, which is long enough to
// expose a report that is stuck.
func (p *busyPool) runUnderLoad() {
	began := time.Now()
	p.await("recovery points reported", func() (left int, example string) {
		p.keepBusy()
		points := p.reportedRecoveryPoints()
		for _, v := range p.tracked {
			if points[v.id].Before(began) {
				left++
				example = fmt.Sprintf("volume %s is at %s", v.id, points[v.id].Format(time.DateTime))
			}
		}
		return left, example
	})

	p.checkVerification()

	duration := lagTolerance*3/2 + time.Duration(p.random.Int64N(int64(lagTolerance/2)))
	end := time.Now().Add(duration)
	for {
		p.keepBusy()
		p.compareLag()
		if time.Now().After(end) {
			return
		}
		time.Sleep(min(pollInterval, time.Until(end)))
	}
}

// compareLag checks that the reported recovery points are neither too new nor too old.
func (p *busyPool) compareLag() {
	p.sampleReplicas()
	asked := time.Now()
	points := p.reportedRecoveryPoints()
	err := p.forEach(p.sampled, func(v *trackedVolume) error {
		reported := points[v.id]
		if reported.IsZero() {
			return fmt.Errorf("no recovery point is reported at %s", asked.Format(time.TimeOnly))
		}
		if oldest := p.oldestAcceptable(v, asked); reported.Before(oldest) {
			return fmt.Errorf("the reported lag of %v is %v above the tolerance", asked.Sub(reported), oldest.Sub(reported))
		}

		// The replica may have advanced between the sample and the report.
		want := v.history().countBefore(reported)
		if v.lastSample().newest < want {
			if err := p.sampleReplica(v); err != nil {
				return err
			}
		}
		if got := v.lastSample().newest; got < want {
			return fmt.Errorf("the reported lag of %v is too low: the replica ends at write %d, want %d", asked.Sub(reported), got, want)
		}
		return nil
	})
	if err != nil {
		p.Error(err)
	}

	var realLag, reportedLag time.Duration
	for _, v := range p.sampled {
		sample := v.lastSample()
		realLag = max(realLag, sample.at.Sub(sample.recoveryPoint(v.history())))
		reportedLag = max(reportedLag, asked.Sub(points[v.id]))
	}
	p.progressf("longest lag: real %v, reported %v", realLag.Round(time.Second), reportedLag.Round(time.Second))
}

// recoveryPoint returns when the first write that the replica lacked began, or else the time of the sample.
func (s replicaSample) recoveryPoint(history writeHistory) time.Time {
	if s.newest < history.countBefore(s.at) {
		return history[s.newest].began
	}
	return s.at
}

// oldestAcceptable returns the oldest recovery point that Lockstep may report for a volume now.
//
// With journal mirroring, that is the real one less the tolerance. With snapshot mirroring, the real
// one jumps by a whole interval when a copy ends, so the tolerance is the time to notice that jump.
func (p *busyPool) oldestAcceptable(v *trackedVolume, now time.Time) time.Time {
	history := v.history()
	for _, sample := range slices.Backward(v.samples) {
		switch {
		case !sample.exact || sample.newest == 0:
			continue
		case p.mode == rbd.Journal:
			return sample.recoveryPoint(history).Add(-lagTolerance)
		case now.Sub(sample.at) >= lagTolerance:
			// The mirror snapshot was taken after its newest write began. Ceph reports its time in whole seconds.
			return history[min(sample.newest, len(history))-1].began.Truncate(time.Second)
		}
	}
	return time.Time{}
}

// reportedRecoveryPoints returns the recovery point of each volume that has one, by id.
// From then on, such a volume may not miss a failover.
func (p *busyPool) reportedRecoveryPoints() map[string]time.Time {
	protection, err := p.api.WholeProtection(p.Context(), client.ProtectionQuery{Cluster: clusterName, All: true}, time.Second)
	p.check(err)
	points := map[string]time.Time{}
	for _, v := range protection.Volumes {
		if !v.RecoveryPoint.IsZero() {
			points[v.ID] = v.RecoveryPoint
			delete(p.churn.uncopied, v.ID)
		}
	}
	return points
}
