package preflight

import (
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// ReplicaReport sums up a driver's measurement of each replica at one site. Its size does not grow
// with the number of volumes. Readers share it, so it never changes.
type ReplicaReport struct {
	At time.Time `json:"at"` // of the measurement, on the clock of the recovery points

	Replicating int `json:"replicating"`
	Syncing     int `json:"syncing"`
	Broken      int `json:"broken"`
	New         int `json:"new"` // those of the syncing ones that are the first copy of a new volume

	// Lag covers the replicating replicas, and WorstLag all but the new ones. Each is negative if unknown.
	Lag      time.Duration `json:"lag"`
	WorstLag time.Duration `json:"worst_lag"`

	// Worst lists the broken replicas, then the syncing ones, then the replicating ones from the
	// oldest recovery point to the newest. The list may end early.
	Worst []Replica `json:"worst"`

	// If a forced failover would return a disk to a recovery point, the fields above count from that point.
	// Newest is then the report on the replicas themselves. It is nil without such a disk.
	Newest *ReplicaReport `json:"newest,omitempty"`
}

// NewestWrites returns the report that applies if no disk returns to a recovery point. The report may be nil.
func (r *ReplicaReport) NewestWrites() *ReplicaReport {
	if r == nil || r.Newest == nil {
		return r
	}
	return r.Newest
}

// Replica is the condition of one volume's replica.
type Replica struct {
	VolumeID      string            `json:"id"`
	Problem       fsm.RecoveryCause `json:"problem,omitempty"`       // broken or syncing; empty while it is replicating
	RecoveryPoint time.Time         `json:"recovery_point,omitzero"` // zero if unknown
	Error         string            `json:"error,omitempty"`         // the driver's words
	New           bool              `json:"new,omitempty"`           // it is syncing as the first copy of a new volume
}

// LateVolumes returns the volumes whose lag is unknown or exceeds a limit, apart from new ones, and the
// lag of the rest. It returns none unless some replica is replicating within the limit, because only then
// does the order of the list show that the unlisted ones are too. The report may be nil.
func (r *ReplicaReport) LateVolumes(limit time.Duration) (late []string, othersLag time.Duration) {
	if r == nil {
		return nil, 0
	}
	for _, replica := range r.Worst {
		lag := r.LagOf(replica.RecoveryPoint)
		switch {
		case replica.New:
		case lag < 0, lag > limit:
			late = append(late, replica.VolumeID)
		case replica.Problem == "":
			return late, max(othersLag, lag)
		default:
			othersLag = max(othersLag, lag)
		}
	}
	return nil, 0 //mutant:all-replicas-late-and-tolerated
}

// Excluded counts the replicas that Lag does not cover. The report may be nil.
func (r *ReplicaReport) Excluded() int {
	if r == nil {
		return 0
	}
	return r.Broken + r.Syncing
}

// Shortened returns a report that lists at most n replicas. The report may be nil.
func (r *ReplicaReport) Shortened(n int) *ReplicaReport {
	if r == nil || len(r.Worst) <= n {
		return r
	}
	short := *r
	short.Worst = r.Worst[:n]
	short.Newest = r.Newest.Shortened(n)
	return &short
}

// LagOf returns the lag of a recovery point at the time of the measurement, or -1 for the zero time.
func (r *ReplicaReport) LagOf(recoveryPoint time.Time) time.Duration {
	if recoveryPoint.IsZero() {
		return -1
	}
	return max(r.At.Sub(recoveryPoint), 0)
}

// Lookup returns a function that finds a volume's replica, and reports whether the list has it. For
// any other volume, the function returns the worst that the order of the list allows.
func (r *ReplicaReport) Lookup() func(volumeID string) (_ Replica, listed bool) {
	byVolume := make(map[string]Replica, len(r.Worst))
	for _, replica := range r.Worst {
		byVolume[replica.VolumeID] = replica
	}
	var unlisted Replica
	switch {
	case len(r.Worst) < r.Excluded():
		unlisted.Problem = fsm.RecoveryUnmeasured
	case len(r.Worst) > r.Excluded():
		unlisted.RecoveryPoint = r.Worst[len(r.Worst)-1].RecoveryPoint
	case r.Lag >= 0:
		unlisted.RecoveryPoint = r.At.Add(-r.Lag)
	}
	return func(volumeID string) (Replica, bool) {
		if replica, listed := byVolume[volumeID]; listed {
			return replica, true
		}
		return unlisted, false
	}
}

// complete reports whether the list has every replica that the driver knows.
func (r *ReplicaReport) complete() bool { return len(r.Worst) == r.Replicating+r.Excluded() }

func (r *ReplicaReport) anyBroken() bool { return r != nil && r.Broken > 0 }

// Replicas tells which volumes the lag of the check "replication" does not cover.
type Replicas struct {
	Cluster  string
	Named    []Replica // broken or syncing
	Unnamed  int       // further ones
	Outdated bool      // not all of them are first copies that will complete by themselves
}

// A first copy does not warn, because some volume is always new in a busy cluster, and each change of
// a result invalidates the plan that the operator is reading.
func (r Replicas) warns() bool { return r.Outdated }

func (r Replicas) fingerprint() string {
	broken := 0
	for _, replica := range r.Named {
		if replica.Problem == fsm.RecoveryBroken {
			broken++
		}
	}
	return strconv.Itoa(broken)
}

// measuredSources returns the replications to the target that have a recent report on single
// replicas: from the active site, and from the sites of groups.
func (s subject) measuredSources() []Replication {
	cl := s.cluster()
	all := append([]Replication{s.replicationTo(s.To)}, GroupReplications(s.state, &cl, s.Evidence)...)
	return slices.DeleteFunc(all, func(r Replication) bool {
		// An old report can still name a problem, but does not prove that all replicas are healthy.
		old := !r.isRecent()
		return r.BackendID != s.To || r.Replicas == nil || (old && r.Replicas.Excluded() == 0)
	})
}

func (s subject) checkReplicas() Finding {
	if len(s.measuredSources()) == 0 {
		return nil
	}
	return s.excludedReplicas()
}

// brokenReplicas returns the IDs of the volumes whose replica at the target is broken, and how many
// more the reports count without naming them.
func (s subject) brokenReplicas() (named map[string]bool, unnamed int) {
	named = map[string]bool{}
	total := 0
	for _, source := range s.measuredSources() {
		total += source.Replicas.Broken
		for _, replica := range source.Replicas.Worst {
			if replica.Problem == fsm.RecoveryBroken {
				named[replica.VolumeID] = true
			}
		}
	}
	return named, max(total-len(named), 0)
}

func (s subject) excludedReplicas() Replicas {
	found := Replicas{Cluster: s.Cluster}
	for _, source := range s.measuredSources() {
		report := source.Replicas
		listed := report.Shortened(report.Excluded()).Worst
		unlisted := report.Excluded() - len(listed)
		moving := slices.DeleteFunc(slices.Clone(listed), func(r Replica) bool { return !s.moves(r.VolumeID) })
		found.Named = append(found.Named, moving...)
		found.Unnamed += unlisted
		if len(moving)+unlisted > 0 && (report.Excluded() > report.New || source.stalled()) {
			found.Outdated = true
		}
	}
	return found
}
