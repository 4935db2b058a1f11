package advice

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Verification says how many replicas of a cluster are known to equal their volumes. It has no final period.
func Verification(v client.Verification) Sentence {
	switch preflight.VerificationState(v.State) {
	case preflight.VerificationUnsupported:
		return say(Warn, "%s: replicas are not verified, because the driver cannot compare them", v.Cluster)
	case preflight.VerificationOff:
		return say(Warn, "%s: replicas are not verified, because verification is turned off", v.Cluster)
	case preflight.VerificationOn:
	}

	total := v.Verified + v.Pending + v.Overdue + v.Differing
	if total == 0 {
		return say(Unknown, "%s: no volume has a replica to verify; a former primary is verified once it is reprotected", v.Cluster)
	}

	replicated := VolumesAndDisks(total, v.Disks, "replicated")
	parts := []string{fmt.Sprintf("%s: %d of %s verified within %s", v.Cluster, v.Verified, replicated, LongSpan(v.Period))}
	level := Good
	if v.Pending > 0 {
		level = Busy
		parts = append(parts, fmt.Sprint(v.Pending, " pending"))
	}
	if v.Overdue > 0 {
		level = Warn
		parts = append(parts, fmt.Sprint(v.Overdue, " overdue"))
	}
	if v.Differing > 0 {
		level = Bad
		parts = append(parts, fmt.Sprint(v.Differing, " with a replica that differs"))
	}

	s := Sentence{Level: level, Text: strings.Join(parts, ", ")}
	if v.Changes != nil {
		changes := changesClause(*v.Changes)
		s.Text += "; " + changes.Text
		s.Level = slices.MinFunc([]Level{s.Level, changes.Level}, CompareUrgency)
	}
	return s
}

// LongSpan shortens a duration of the API, such as 168h0m0s, to 7 days.
func LongSpan(duration string) string {
	d, err := time.ParseDuration(duration)
	if err != nil || d == 0 {
		return duration
	}
	if d < 24*time.Hour {
		return explain.Span(d)
	}
	return explain.RetentionPeriod(d)
}

// VerificationWarnings returns what an operator should know besides the replicas that differ. The warnings
// have no final period.
func VerificationWarnings(v client.Verification) (warnings []string) {
	show := "lockstep cluster verification show " + v.Cluster
	if v.Overdue > 0 {
		warnings = append(warnings, fmt.Sprintf("%s: verification is overdue for %s; to see why, type: %s",
			v.Cluster, VolumesAndDisks(v.Overdue, v.OverdueDisks, ""), show))
	}
	if late := lateChanges(v.Changes); late != "" {
		warnings = append(warnings, fmt.Sprintf("%s: %s; for the details, type: %s", v.Cluster, late, show))
	}
	if v.TooLarge {
		warnings = append(warnings, TooLargeToVerify(v))
	}

	if v.ChangedSnapshotCount == 0 {
		return warnings
	}
	consequence := "a failover would change the data"
	if slices.ContainsFunc(v.ChangedSnapshots, isPromoted) {
		consequence = "a failover has changed the data of at least one"
	}
	return append(warnings, fmt.Sprintf("%s: replication has damaged %s, and %s; to see what to do, type: %s",
		v.Cluster, explain.Count(v.ChangedSnapshotCount, "snapshot"), consequence, show))
}

func isPromoted(c client.ChangedSnapshot) bool { return c.Promoted }

// HasDamagedSnapshotReplica reports whether a failover would change the data of a snapshot.
func HasDamagedSnapshotReplica(v client.Verification) bool {
	return slices.ContainsFunc(v.ChangedSnapshots, func(c client.ChangedSnapshot) bool { return !c.Promoted })
}

// ReplicaRemedy says what to do about the replicas that differ. It is empty if none does.
func ReplicaRemedy(v client.Verification) string {
	if v.Differing == 0 {
		return ""
	}
	return "A replica that may be the better copy is not repaired. If the detail says so, check the volume's data. " +
		"To keep them and overwrite the replica, type: lockstep cluster verification start " + v.Cluster + " VOLUME --trust-volume"
}

// SnapshotRemedies says what to do about the changed snapshots of a cluster.
func SnapshotRemedies(v client.Verification) (remedies []string) {
	if HasDamagedSnapshotReplica(v) {
		remedies = append(remedies, "The replica of a snapshot cannot be repaired, but the snapshot is intact at the active site. "+
			"Before a failover, create a volume from the snapshot or back it up, and then delete the snapshot.")
	}
	if slices.ContainsFunc(v.ChangedSnapshots, isPromoted) {
		remedies = append(remedies, "A failback brings back a snapshot that a failover has changed, unless the former primary was resynced. "+
			"Otherwise delete the snapshot, or accept its data: openstack volume snapshot set --state available SNAPSHOT")
	}
	return remedies
}

func changedSnapshotSteps(cl client.Cluster) []Step {
	if cl.ChangedSnapshotCount == 0 {
		return nil
	}
	return []Step{{
		Code: "snapshots_damaged", Level: Warn,
		Subject: cl.Name,
		Summary: "replication has damaged " + explain.Count(cl.ChangedSnapshotCount, "snapshot"),
		Action:  "see which, and what to do",
		Task:    taskShowVerification.In(cl.Name),
	}}
}

// TooLargeToVerify explains [client.Verification].TooLarge.
func TooLargeToVerify(v client.Verification) string {
	return fmt.Sprintf("%s: verifying all replicas takes %s, which is longer than the period of %s; "+
		"to raise the rate, type: lockstep cluster verification set %s --rate %d",
		v.Cluster, LongSpan(v.PassTime), LongSpan(v.Period), v.Cluster, sufficientRate(v))
}

// sufficientRate returns the MiB per second at which a full pass takes half of the period.
func sufficientRate(v client.Verification) int64 {
	period, err := time.ParseDuration(v.Period)
	if err != nil || period <= 0 {
		return 0
	}
	return int64(2*float64(v.AllocatedBytes>>20)/period.Seconds()) + 1
}

// changedSnapshotNotes names the snapshots that a failover has promoted with other bytes, or has put into error.
func changedSnapshotNotes(f client.Failover) (notes []string) {
	for _, id := range f.ChangedSnapshots {
		notes = append(notes, "snapshot "+id+" has changed, because replication had damaged its replica")
	}
	if named := uint64(len(f.ChangedSnapshots)); f.ChangedSnapshotCount > named {
		notes = append(notes, "replication had also damaged "+explain.Count(f.ChangedSnapshotCount-named, "further snapshot"))
	}
	if f.ClosedSnapshotCount > 0 {
		notes = append(notes, fmt.Sprintf("%s had not been compared with the replica, and got the status error: %s; "+
			"check the data, and then type: openstack volume snapshot set --state available SNAPSHOT",
			explain.Count(f.ClosedSnapshotCount, "snapshot"), someSets(f.ClosedSnapshots, f.ClosedSnapshotCount)))
	}
	return notes
}
