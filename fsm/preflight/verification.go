package preflight

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// VerificationState says whether a cluster verifies its replicas. The API shows these values.
type VerificationState string

// Values of VerificationState.
const (
	VerificationOn          VerificationState = "on"
	VerificationOff         VerificationState = "off"
	VerificationUnsupported VerificationState = "unsupported" // by the driver
)

// VerificationResult is what the background verification says about a replica. The API shows these values.
type VerificationResult string

// Values of VerificationResult.
const (
	Verified   VerificationResult = "verified"   // every allocated byte was equal within the period
	Pending    VerificationResult = "pending"    // its first period has not ended, or a drill has found it faulty
	Unverified VerificationResult = "unverified" // and the cluster does not verify
	Overdue    VerificationResult = "overdue"
	Differs    VerificationResult = "differs"
)

func (r VerificationResult) rank() int {
	return slices.Index([]VerificationResult{"", Verified, Pending, Unverified, Overdue, Differs}, r)
}

// maxVerificationProblems bounds the lists of a [VerificationSummary].
const maxVerificationProblems = 100

// Verification judges the replicas of one cluster at one time.
type Verification struct {
	fsm.ClusterVerification

	State VerificationState

	state *fsm.State
	now   fsm.Time
}

// NewVerification returns that of a cluster.
func NewVerification(state *fsm.State, cluster string, now time.Time) *Verification {
	v := &Verification{ClusterVerification: state.ClusterVerification(cluster), state: state, now: fsm.TimeOf(now)}
	can, _ := state.Abilities(cluster)
	switch {
	case !can.Verify:
		v.State = VerificationUnsupported
	case v.Policy.Off:
		v.State = VerificationOff
	default:
		v.State = VerificationOn
	}
	return v
}

// VerifiedReplica is the result for the replica of a volume at one site.
type VerifiedReplica struct {
	VolumeID   string
	Site       string
	Result     VerificationResult
	VerifiedAt fsm.Time // 0: never
	Detail     string   // what differs, or why the replica could not be compared; may be empty
}

// Of returns the worst replica of a volume. Its Result is empty without a replica.
func (v *Verification) Of(volume *fsm.Volume) VerifiedReplica {
	return v.worst(volume.ID, slices.Collect(v.state.Verifications(volume)))
}

// At returns the replica of a volume at one site, and [fsm.State.ChangesComparedAt] for it. Both are zero without one.
func (v *Verification) At(volume *fsm.Volume, site string) (VerifiedReplica, fsm.Time) {
	for status := range v.state.Verifications(volume) {
		if status.Site == site {
			return v.judge(volume.ID, &status), v.state.ChangesComparedAt(volume, status)
		}
	}
	return VerifiedReplica{}, 0
}

// ChangesComparedAt returns [fsm.State.ChangesComparedAt] for the replica of a volume where that is the earliest.
func (v *Verification) ChangesComparedAt(volume *fsm.Volume) fsm.Time {
	_, at := v.oldestChanges(volume, slices.Collect(v.state.Verifications(volume)))
	return at
}

func (v *Verification) worst(volume string, replicas []fsm.VerificationStatus) (worst VerifiedReplica) {
	for i := range replicas {
		r := v.judge(volume, &replicas[i])
		sameButOlder := r.Result == worst.Result && r.VerifiedAt < worst.VerifiedAt
		if r.Result.rank() > worst.Result.rank() || sameButOlder {
			worst = r
		}
	}
	return worst
}

func (v *Verification) judge(volume string, status *fsm.VerificationStatus) VerifiedReplica {
	r := VerifiedReplica{VolumeID: volume, Site: status.Site, VerifiedAt: status.VerifiedAt, Detail: status.Error}
	if status.Faulty {
		for _, f := range v.state.SuspectsOf(volume) {
			if f.Site == status.Site && f.Differs {
				r.Result = Differs
				r.Detail = f.Problem
				return r
			}
		}
	}

	switch {
	case status.VerifiedAt != 0 && v.now.Sub(status.VerifiedAt) < v.Policy.Period && !status.Faulty:
		r.Result = Verified
	case v.State != VerificationOn:
		r.Result = Unverified
	case v.now >= status.OverdueAt(v.Policy):
		r.Result = Overdue
	default:
		r.Result = Pending
	}
	return r
}

// VerificationSummary counts the volumes of a cluster by their worst replica.
type VerificationSummary struct {
	Volumes   map[VerificationResult]int
	Requested int      // volumes for which an operator's request is open
	OldestAt  fsm.Time // the oldest verification; 0 if no volume is verified

	// Problems are the first replicas that differ, are overdue, or could not be compared. The worst come first.
	Problems []VerifiedReplica

	// Repaired are the first replicas that were repaired since the last request for them.
	Repaired []RepairedReplica

	ChangedSnapshots  []fsm.ChangedSnapshot // at any target
	PromotedSnapshots []string              // ids of those that a failover has promoted with other bytes
}

// RepairedReplica is a replica that has differed from its volume.
type RepairedReplica struct {
	VolumeID string
	Site     string
	Bytes    int64 // 0 if the storage has repaired it by other means
}

func (sum *VerificationSummary) addRepaired(volume string, replicas []fsm.VerificationStatus) {
	for i := range replicas {
		if r := &replicas[i]; r.RepairedSinceRequest() && len(sum.Repaired) < maxVerificationProblems {
			sum.Repaired = append(sum.Repaired, RepairedReplica{VolumeID: volume, Site: r.Site, Bytes: r.Repaired})
		}
	}
}

// Summary looks at every replicated volume of the cluster, and counts the users' volumes that it should include.
func (v *Verification) Summary(include func(*fsm.Volume) bool) VerificationSummary {
	sum := VerificationSummary{Volumes: map[VerificationResult]int{}}
	problems := map[VerificationResult][]VerifiedReplica{}
	for volume, replicas := range v.state.ClusterVerifications(v.Cluster) {
		requested := false
		for i := range replicas {
			requested = requested || replicas[i].Requested()
		}
		if volume.Retained() || !include(volume) {
			continue
		}

		if requested && v.State == VerificationOn {
			sum.Requested++
		}
		sum.addRepaired(volume.ID, replicas)

		r := v.worst(volume.ID, replicas)
		sum.Volumes[r.Result]++
		if r.VerifiedAt != 0 && (sum.OldestAt == 0 || r.VerifiedAt < sum.OldestAt) {
			sum.OldestAt = r.VerifiedAt
		}
		if (r.Result == Overdue || r.Detail != "") && len(problems[r.Result]) < maxVerificationProblems {
			problems[r.Result] = append(problems[r.Result], r)
		}
	}

	all := slices.Concat(problems[Differs], problems[Overdue], problems[Pending], problems[Verified])
	sum.Problems = all[:min(len(all), maxVerificationProblems)]
	v.addSnapshots(&sum, include)
	return sum
}

// ChangedSnapshotCount counts the snapshots of a [VerificationSummary], without looking at every volume.
func (v *Verification) ChangedSnapshotCount() int {
	var sum VerificationSummary
	v.addSnapshots(&sum, func(*fsm.Volume) bool { return true })
	return len(sum.ChangedSnapshots) + len(sum.PromotedSnapshots)
}

func (v *Verification) addSnapshots(sum *VerificationSummary, include func(*fsm.Volume) bool) {
	isIncluded := func(snapshot string) bool {
		sn, _ := v.state.Snapshot(snapshot)
		volume, visible := v.state.VisibleVolume(sn.VolumeID)
		return visible && include(&volume)
	}
	for _, site := range v.state.BackendIDs(v.Cluster) {
		for c := range v.state.ChangedSnapshots(v.Cluster, "", site) {
			if isIncluded(c.SnapshotID) {
				sum.ChangedSnapshots = append(sum.ChangedSnapshots, c)
			}
		}
	}
	for id := range v.state.PromotedChangedSnapshots(v.Cluster) {
		if isIncluded(id) {
			sum.PromotedSnapshots = append(sum.PromotedSnapshots, id)
		}
	}
}
