package preflight

import (
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Health says how well the active site replicates to a target.
type Health string

// Values of Health.
const (
	Unmeasured Health = "unmeasured"
	Stale      Health = "stale"   // the measurement is too old to count
	Untold     Health = "untold"  // the driver cannot tell
	Broken     Health = "broken"  // the target is not replicating
	Follows    Health = "follows" // the target is replicating
)

// LongLag is the lag from which a plan warns. The alert LockstepLagHigh has the same.
const LongLag = 5 * time.Minute

// Replication tells which writes a target lacks.
type Replication struct {
	Measurement

	Health     Health
	Age        time.Duration // of the measurement
	SourceLost bool          // no member reaches the active site
	Group      Group         // zero unless this is about a group at another site
	Earlier    bool          // the request asks for earlier recovery points, whose loss this does not cover
}

func (r Replication) warns() bool       { return r.Health != Follows || r.Lag < 0 || r.Lag >= LongLag }
func (Replication) fingerprint() string { return "" }

func (s subject) checkReplication() Finding {
	r := s.targetReplication()
	r.Earlier = s.Moment.Before != 0
	return r
}

// targetReplication returns the worst replication among the volumes that would fail over.
func (s subject) targetReplication() Replication {
	cl := s.cluster()
	r := s.worstReplication(s.state, &cl, s.Group, s.To)
	r.SourceLost = r.Group.ID == "" && s.activeSite(s.state, &cl).State == SiteLost
	return r
}

func (e Evidence) replicationTo(target string) Replication {
	m, measured := e.measurement(target)
	r := e.classify(m)
	if !measured {
		r.Health = Unmeasured
	}
	return r
}

func (e Evidence) classify(m Measurement) Replication {
	r := Replication{Measurement: m, Health: Follows, Age: e.Now.Sub(m.At)}
	switch {
	case m.Recalled:
		r.Health = Unmeasured
	case e.stale(m):
		r.Health = Stale
	case m.Untold:
		r.Health = Untold
	case !m.Reachable || !m.Healthy:
		r.Health = Broken
	}
	return r
}

// Lacks returns the span of writes that the target lacks, and when that was measured. The span
// is negative if it is unknown. For a lost site it ends at the last contact, because members
// cannot tell whether servers still write there. It may not cover broken and syncing replicas.
func (r Replication) Lacks() (span time.Duration, at time.Time) {
	switch {
	case r.Health == Stale:
		return -1, time.Time{}
	case r.SourceLost && r.Replicas.Excluded() > 0 && r.Replicas.Lag >= 0:
		return r.Replicas.Lag, r.Replicas.At
	case r.SourceLost && r.Contact.LagKnown:
		return lagOf(r.Contact), r.Contact.At.Time()
	case r.Replicas != nil && r.Replicas.Lag < 0:
		return -1, r.At
	}
	return r.LossLag(), r.At
}

// worstLag is like Lag, and covers all replicas except the first copies of new volumes.
func (r Replication) worstLag() time.Duration {
	switch {
	case r.Replicas == nil:
		return r.Lag
	case r.Lag < 0, r.Replicas.WorstLag < 0 && r.Replicas.anyBroken():
		return -1
	}
	return max(r.Lag, r.Replicas.WorstLag)
}

// isRecent reports whether there is a measurement that still counts.
func (r Replication) isRecent() bool { return r.Health != Unmeasured && r.Health != Stale }

// Faulty reports whether the link or any replica is broken.
func (r Replication) Faulty() bool { return r.Health == Broken || r.Replicas.anyBroken() }

// stalled reports whether the target has stopped catching up.
func (r Replication) stalled() bool { return r.Health == Broken || r.Contact.Down }

// mayLack reports whether a volume was created after the target's last sync. An adopted
// volume is older than its record.
func (r Replication) mayLack(v *fsm.Volume) bool {
	return r.Health != Stale && r.Lag >= 0 && v.Reference == "" && v.CreatedAt.Time().After(r.At.Add(-r.Lag))
}
